//! The plane of one node. Each input changes a little state; `settle` then derives everything that
//! follows from it.

use crate::{
    Command, Effect, Input, Map, Members, NodeStores, NodeView, Notice, Output, RemovalRefusal,
    Reply, Request, SILENCE, ShardId, View,
    announcement::{Announcement, Failures},
    election::Election,
    evacuation::Evacuation,
    leader::Leader,
    message::Body,
    preference::Preference,
    statistics::Statistics,
    stores::LocalStore,
    switch::Poll,
    voter::Voter,
};
use base::{Duration, HybridTime, Instant, LogIndex, NodeId, Now, Rng, Row};
use std::{
    cell::Cell,
    collections::{BTreeMap, VecDeque},
    mem,
    sync::Arc,
};

/// Interval at which leases are renewed and stores must report.
pub(crate) const TICK: Duration = Duration::from_millis(500);
/// A tick that is this late means that the process was paused.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// Longest time for which the handovers delay a stop, unless [`Input::HandOverAll`] has named
/// another.
const LEAVE_TIME_MAX: Duration = Duration::from_secs(7);

/// Settings of the plane on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// `None` if the node has no stores in this mode. It can still be a voter.
    pub stores: Option<NodeStores>,
    /// Number of nodes with which the cluster starts, if it is known. A new cache waits for no
    /// more.
    pub expect: Option<u32>,
}

/// A member of the cluster.
#[derive(Debug)]
pub(crate) struct Peer {
    pub(crate) generation: Option<HybridTime>,
    pub(crate) is_up: bool,
    /// Time of its last start, end or unplanned loss of a primary, as this node has seen it.
    pub(crate) since: Instant,
    pub(crate) announcement: Announcement,
    /// Version of the map in its last message.
    pub(crate) version: LogIndex,
    /// Size of the published messages that it has not confirmed.
    pub(crate) published_bytes: usize,
    /// Time from which dropped messages for it are reported again.
    pub(crate) next_notice: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The node cannot vote yet, or its replicas are not in sync.
    Starting,
    Running,
    /// The primaries hand over, until this time at most.
    HandingOver(Instant),
    /// The same, while the node waits for nothing else.
    Leaving(Instant),
    Left,
}

/// The plane, as a state machine.
pub struct Shards {
    pub(crate) me: NodeId,
    pub(crate) settings: Settings,
    pub(crate) now: Now,
    pub(crate) rng: Rng,
    pub(crate) started: Instant,
    /// Whether the node has started without a map. It may then replace a node that has lost its
    /// disk.
    pub(crate) is_new: bool,
    has_read_disk: bool,
    pub(crate) has_yielded_cache: bool,
    /// Time of the last `settle`. Deadlines after it are still open, even if a later input has
    /// arrived.
    settled: Instant,
    pub(crate) phase: Phase,
    /// Whether the map is at least as new as that of any earlier run of this node.
    pub(crate) is_caught_up: bool,
    /// The map as of the last applied entry.
    applied: Map,
    /// Version of the last map whose invariants were checked.
    pub(crate) checked_version: Cell<LogIndex>,
    /// The newest known map. Other nodes can be ahead of the log.
    pub(crate) map: Arc<Map>,
    /// The shard of each local store in `map`. Every input needs it, so it is searched only once.
    pub(crate) local_shards: BTreeMap<u8, ShardId>,
    pub(crate) view: Arc<View>,
    /// Whether something that the view shows may have changed.
    pub(crate) view_is_old: bool,
    pub(crate) members: Members,
    pub(crate) peers: BTreeMap<NodeId, Peer>,
    announced: Announcement,
    pub(crate) voter: Voter,
    /// The stores of this node that have reported, by number.
    pub(crate) stores: BTreeMap<u8, LocalStore>,
    /// See [`View::damaged`].
    damaged: BTreeMap<u8, Arc<str>>,
    pub(crate) elections: BTreeMap<ShardId, Election>,
    /// The shards without a replica that is in sync, and since when this node has seen them so.
    pub(crate) unreplicated: BTreeMap<ShardId, Instant>,
    pub(crate) statistics: Statistics,
    pub(crate) leader: Option<NodeId>,
    pub(crate) evacuation: Evacuation,
    pub(crate) preference: Preference,
    /// `None` unless this node is the consensus leader.
    pub(crate) leading: Option<Leader>,
    /// `None` unless this node is the leader, and a switch is open.
    pub(crate) poll: Option<Poll>,
    /// `None` while the cluster has no cache in this mode.
    next_tick: Option<Instant>,
    pub(crate) last_renewal: Instant,
    pub(crate) last_gossip: Instant,
    pub(crate) next_fetch: Instant,
    /// Messages of this node to itself.
    pub(crate) loopback: VecDeque<Body>,
    pub(crate) outputs: VecDeque<Output>,
}

impl Shards {
    /// Creates the plane of a starting node.
    #[must_use]
    pub fn new(me: NodeId, settings: Settings, now: Now, rng: Rng) -> Self {
        let is_starting = settings.stores.as_ref().is_some_and(|stores| !stores.has_bus);
        let view = Arc::new(View { is_starting, ..View::default() });
        Self {
            me,
            phase: if settings.stores.is_some() { Phase::Starting } else { Phase::Running },
            outputs: view.is_starting.then(|| Output::Publish(view.clone())).into_iter().collect(),
            settings,
            now,
            rng,
            started: now.instant,
            settled: now.instant,
            is_new: true,
            has_read_disk: false,
            has_yielded_cache: false,
            is_caught_up: false,
            applied: Map::default(),
            checked_version: Cell::default(),
            map: Arc::default(),
            local_shards: BTreeMap::new(),
            view,
            view_is_old: false,
            members: Members::default(),
            peers: BTreeMap::new(),
            announced: Announcement::default(),
            voter: Voter::new(now.instant),
            stores: BTreeMap::new(),
            damaged: BTreeMap::new(),
            elections: BTreeMap::new(),
            unreplicated: BTreeMap::new(),
            statistics: Statistics::default(),
            leader: None,
            evacuation: Evacuation::default(),
            preference: Preference::default(),
            leading: None,
            poll: None,
            next_tick: None,
            last_renewal: now.instant,
            last_gossip: now.instant,
            next_fetch: now.instant,
            loopback: VecDeque::new(),
        }
    }

    /// Handles an input.
    pub fn step(&mut self, now: Now, input: Input) {
        self.now = now;
        match input {
            Input::Restore(rows) => return self.restore(&rows),
            Input::Reset => return self.applied = Map::default(),
            Input::Applied if self.applied.version <= self.map.version => return,
            Input::Restored => {
                // Later rows come from a snapshot of another node.
                if !mem::replace(&mut self.has_read_disk, true) {
                    self.is_new = self.applied.caches.is_empty();
                }
                self.take_map(self.applied.clone());
            }
            Input::Applied => self.take_map(self.applied.clone()),
            Input::CaughtUp => {
                self.take_map(self.applied.clone());
                self.is_caught_up = true;
            }
            Input::Leader(leader) => {
                self.leader = leader;
                self.leading = (leader == Some(self.me)).then(Leader::default);
            }
            Input::Evacuate(targets) => self.evacuation.targets = targets,
            Input::Members(members) => self.set_members(members),
            Input::Peer(from, message) => self.receive(from, message),
            Input::PeerUp(node) => return self.forget_publications(node),
            Input::Report(store, report) => self.take_report(store, report),
            Input::Damage(store, reason) => self.set_damage(store, reason),
            Input::Address(ip) => {
                self.settings.stores.iter_mut().for_each(|stores| stores.ip = Some(ip));
            }
            Input::Load(store, load) => self.report_load(store, load),
            Input::Promotion(store, it) => return self.note_promotion_event(store, it),
            Input::Publish(store, publications) => return self.publish(store, publications),
            Input::Request { from, id, request: Request::RemoveCache(cache) } => {
                self.request_removal(from, id, cache);
            }
            Input::Request { from, id, request } => {
                let reply = self.answer(request.clone());
                if let (Request::HandOver { shard, to }, Reply::Begun(_)) = (request, &reply) {
                    self.announce_choice(shard, to);
                }
                self.outputs.push_back(Output::Reply { to: from, id, reply });
            }
            Input::HandOverAll(limit) => self.phase = Phase::HandingOver(now.instant.after(limit)),
            Input::Leave => {
                self.phase = match self.phase {
                    Phase::HandingOver(until) | Phase::Leaving(until) => Phase::Leaving(until),
                    Phase::Starting | Phase::Running | Phase::Left => {
                        Phase::Leaving(now.instant.after(LEAVE_TIME_MAX))
                    }
                };
            }
            Input::Wake => {}
        }
        self.settle();
    }

    /// Applies a committed entry. [`Input::Applied`] must follow.
    pub fn apply(&mut self, index: LogIndex, command: Command) -> plane::Applied<Reply> {
        let before: Vec<ShardId> = self.applied.shards.keys().copied().collect();
        let is_removal = matches!(command, Command::RemoveCache { .. });
        let has_changed = self.applied.apply(index, command);
        let rows = if has_changed { self.applied.rows_of(index, &before) } else { Vec::new() };
        let outcome = if is_removal {
            Reply::Removal(has_changed.then_some(()).ok_or(RemovalRefusal::Changed))
        } else {
            Reply::Applied
        };
        plane::Applied { outcome, rows }
    }

    /// Next output, in order.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Time at which [`Input::Wake`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let now = self.settled;
        let tick = self.next_tick?;
        let leaderships = self.stores.values().filter_map(|store| store.leadership.as_ref());
        let handovers = leaderships.map(|leadership| leadership.deadline(now));
        let elections = self.elections.values().map(|election| election.deadline(now));
        let own = [Some(tick), self.voter.deadline(now), self.next_renewal()];
        own.into_iter().chain(handovers).chain(elections).flatten().min()
    }

    /// The view of the present state. For checkers: it equals the published one.
    #[must_use]
    pub fn view_from_scratch(&self) -> View {
        let mut view = View { map: self.map.clone(), ..View::default() };
        for (node, Peer { is_up, announcement, .. }) in &self.peers {
            let Announcement { stores, is_leaving, failures, unfit, .. } = announcement;
            match stores.clone() {
                Some(stores) if self.map.is_manual(&stores) => {
                    view.manual.insert(*node, stores.cache);
                }
                Some(stores) => {
                    let (is_up, is_leaving, unfit) = (*is_up, *is_leaving, *unfit);
                    view.nodes.insert(*node, NodeView { stores, is_up, is_leaving, unfit });
                }
                None => {}
            }
            if !is_up || *failures == Failures::default() {
                continue;
            }
            for (id, shard) in &self.map.shards {
                if failures.contains(*id, shard.epoch) {
                    view.reports.entry(*id).or_default().insert(*node);
                }
            }
        }
        let stuck = self.elections.iter().filter(|(_, it)| it.is_stuck(self.now.instant));
        view.waiting = stuck.map(|(id, election)| (*id, election.awaited.clone())).collect();
        let reported =
            self.statistics.shards.iter().filter(|(id, _)| self.map.shards.contains_key(id));
        view.hot_slots =
            reported.filter_map(|(id, it)| Some((*id, it.hot_slot.clone()?))).collect();
        view.is_starting = self.is_starting();
        view.copies = self.complete_copies();
        view.damaged.clone_from(&self.damaged);
        view
    }

    fn restore(&mut self, rows: &[Row]) {
        for row in rows {
            if let Err(reason) = self.applied.restore(row) {
                let reason = format!("a row of the cache's map cannot be read: {reason}");
                return self.outputs.push_back(Output::Halt(reason));
            }
        }
    }

    /// Switches to a map, if it is newer.
    pub(crate) fn take_map(&mut self, map: Map) {
        if map.version <= self.map.version {
            return;
        }
        let was_manual = self.is_manual();
        let before = mem::replace(&mut self.map, Arc::new(map));
        if was_manual != self.is_manual() {
            self.effect(Effect::Notice(if was_manual {
                Notice::Adopted
            } else {
                Notice::Released
            }));
        }
        let local = |(id, shard): (&ShardId, &Arc<crate::Shard>)| {
            Some((shard.stores.iter().find(|store| store.node == self.me)?.number, *id))
        };
        self.local_shards = self.map.shards.iter().filter_map(local).collect();
        self.view_is_old = true;
        self.postpone_balancing(&before);
        self.follow_choice(&before);
        self.note_unreplicated();
        if self.is_caught_up {
            self.notices(&before)
                .into_iter()
                .for_each(|notice| self.effect(Effect::Notice(notice)));
        }
    }

    /// What has happened to the shards of this node's stores since the map `before`.
    fn notices(&self, before: &Map) -> Vec<Notice> {
        let local = |id: &ShardId| {
            self.map.shards.get(id).filter(|it| it.stores.iter().any(|store| store.node == self.me))
        };
        let promotion = |id: &ShardId| {
            let shard = local(id)
                .filter(|it| before.shards.get(id).is_some_and(|old| old.epoch != it.epoch))?;
            let epoch = shard.epoch;
            let former = shard.former_primary;
            // The view is still that of the map before.
            let reported_by = self.view.reports.get(id).cloned().unwrap_or_default();
            Some(Notice::Promoted {
                shard: *id,
                epoch,
                primary: shard.primary?,
                former,
                reported_by,
            })
        };
        let ended = self.map.moves.ended.iter().filter(|it| it.index > before.version);
        let ended = ended.filter(|it| local(&it.moved.from).or(local(&it.moved.to)).is_some());
        self.map
            .shards
            .keys()
            .filter_map(promotion)
            .chain(ended.cloned().map(Notice::Moved))
            .collect()
    }

    fn set_damage(&mut self, store: u8, reason: Option<Arc<str>>) {
        match reason {
            Some(reason) => self.damaged.insert(store, reason),
            None => self.damaged.remove(&store),
        };
        self.view_is_old = true;
    }

    fn set_members(&mut self, members: Members) {
        let mut before = mem::take(&mut self.peers);
        for (node, member) in &members.nodes {
            let generation = member.generation;
            let is_up = member.is_up;
            let announcement = Announcement::decode(&member.announcement);
            let peer = match before.remove(node) {
                Some(peer) if (peer.generation, peer.is_up) == (generation, is_up) => {
                    // The planner takes a leaving node for absent, and `replace_after` counts from
                    // then.
                    let is_same = announcement.is_leaving == peer.announcement.is_leaving;
                    let since = if is_same { peer.since } else { self.now.instant };
                    Peer { announcement, since, ..peer }
                }
                Some(_) | None => {
                    let (version, published_bytes, next_notice) = Default::default();
                    let since = self.now.instant;
                    Peer {
                        generation,
                        is_up,
                        since,
                        announcement,
                        version,
                        published_bytes,
                        next_notice,
                    }
                }
            };
            self.peers.insert(*node, peer);
        }
        self.members = members;
        self.view_is_old = true;
    }

    /// Does everything that the present state asks for.
    fn settle(&mut self) {
        self.settled = self.now.instant;
        self.tick();
        loop {
            self.watch_primaries();
            self.refresh_view();
            self.coordinate_switch();
            self.plan();
            self.run_elections();
            self.direct_stores();
            self.renew_leases_if_due();
            if self.loopback.is_empty() {
                break;
            }
            for body in mem::take(&mut self.loopback) {
                self.handle(self.me, self.map.version, body);
            }
        }
        self.yield_cache();
        self.advance_phase();
        self.view_is_old |= !self.elections.is_empty() || !self.view.waiting.is_empty();
        self.refresh_view();
    }

    fn tick(&mut self) {
        let now = self.now.instant;
        let announced = self.peers.values().flat_map(|peer| &peer.announcement.stores);
        let is_used = self.map.version > LogIndex(0)
            || announced.chain(&self.settings.stores).any(|stores| !stores.has_bus);
        let Some(due) = self.next_tick.or(is_used.then_some(now)).filter(|due| *due <= now) else {
            return;
        };
        self.next_tick = Some(now.after(TICK));
        // The requests of that time are still unread. If all nodes were paused, all primaries would
        // be replaced.
        if now.since(due) > PAUSE_MIN {
            self.voter.stop_watching();
        }
        self.stores.values_mut().for_each(LocalStore::probe);
        self.renew_leases();
        self.spread_version();
        self.evacuate();
        self.relieve_full_primaries();
        self.move_to_preferred_zone();
        self.return_spares();
    }

    /// Brings the failure reports of this node up to date, and announces them.
    fn watch_primaries(&mut self) {
        if self.is_caught_up && self.map.voters.current.contains(&self.me) {
            self.voter.watch(self.now.instant, &self.map);
        } else {
            self.voter.stop_watching();
        }
        let failures = Failures::new(self.map.version, &self.voter.failed(self.now.instant));
        let stores = self.announced_stores();
        let is_leaving =
            stores.is_some() && (self.is_stopping() || !self.evacuation.targets.is_empty());
        let unfit = self.unfit_stores();
        let withholds_spares = !self.is_manual() && self.withholds_spares();
        let short_of_room = self.stores_short_of_room();
        let announcement =
            Announcement { stores, is_leaving, failures, unfit, withholds_spares, short_of_room };
        if announcement != self.announced {
            self.effect(Effect::Announce(announcement.encode()));
            self.announced = announcement;
        }
    }

    fn advance_phase(&mut self) {
        let now = self.now.instant;
        let next = match self.phase {
            Phase::Starting if self.is_caught_up && self.is_manual() => Phase::Running,
            Phase::Starting if self.can_vote() && self.are_stores_ready() => Phase::Running,
            Phase::Leaving(until) if until <= now || !self.has_handovers() => {
                self.effect(Effect::Left);
                Phase::Left
            }
            Phase::Starting
            | Phase::Running
            | Phase::HandingOver(_)
            | Phase::Leaving(_)
            | Phase::Left => self.phase,
        };
        self.phase = next;
        self.view_is_old |= self.view.is_starting != self.is_starting();
        self.view_is_old |= self.view.copies != self.complete_copies();
    }

    pub(crate) fn is_stopping(&self) -> bool {
        matches!(self.phase, Phase::HandingOver(_) | Phase::Leaving(_) | Phase::Left)
    }

    pub(crate) fn is_manual(&self) -> bool {
        self.settings.stores.as_ref().is_some_and(|stores| self.map.is_manual(stores))
    }

    /// See [`View::is_starting`].
    #[must_use]
    pub fn is_starting(&self) -> bool {
        self.phase == Phase::Starting && !self.is_manual()
    }

    /// Whether an operator wants this node to be without stores in any shard.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.map.goals.draining.contains(&self.me)
    }

    fn can_vote(&self) -> bool {
        let has_waited = self.now.instant.since(self.started) > SILENCE;
        self.is_caught_up && (has_waited || self.is_alone())
    }

    /// Whether no other node has a part in any lease.
    pub(crate) fn is_alone(&self) -> bool {
        let stores = self.map.shards.values().flat_map(|shard| &shard.stores);
        let mut nodes = stores.map(|store| store.node).chain(self.map.voters.all());
        self.members.nodes.len() == 1 && nodes.all(|node| node == self.me)
    }

    fn refresh_view(&mut self) {
        if !mem::take(&mut self.view_is_old) {
            return;
        }
        let view = self.view_from_scratch();
        if view == *self.view {
            return;
        }
        for (shard, stores) in view.waiting.clone() {
            if !self.view.waiting.contains_key(&shard) {
                self.effect(Effect::Notice(Notice::Waiting { shard, stores }));
            }
        }
        self.view = Arc::new(view);
        self.outputs.push_back(Output::Publish(self.view.clone()));
    }

    pub(crate) fn effect(&mut self, effect: Effect) {
        self.outputs.push_back(Output::Effect(effect));
    }

    /// Proposes an entry. Without a leader it would only wait in a queue, and its sender repeats it
    /// anyway.
    pub(crate) fn propose(&mut self, command: Command) {
        if self.leader.is_some() {
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }
}
