//! A store of the mode `auto`: it obeys the orders of its node, and reports its position.
//!
//! The id of a replication stream contains the lineage of its shard and the epoch of its primary. So the id and offset of
//! `PSYNC` are the store's [`Position`].
//!
//! # Invariants
//!
//! * The keys change only with the stream. A store that does not lead is a replica, even if it has no primary, so it
//!   neither expires nor evicts keys.
//! * A lease takes effect after the map of the same order, and only while the store leads its epoch.

use super::{
    Authority, ClusterView, lease::LeaseWait, load::Measured, loaded::LoadedKeys,
    move_request::MoveRequest, moves::Transfer, switch::Switcher, topology::Topology,
};
use crate::{
    Store, ToNode,
    commands::run_internally,
    pause::{Pause, PauseSource},
    replication::{Replica, ReplicaState, Replication, Upstream},
    role::Role,
    state::StoreState,
};
use base::{Duration, Instant, LogIndex};
use edge::ShardProgress;
use keyspace::{ClientId, CommandError, Database, Subscription};
use shards::{
    Acks, DiskState, Duty, Epoch, KeyState, Leading, Order, PUBLISHED_BYTES_MAX, Position,
    Publication, ReplicaReport, Report, Request, Run, StoreName, Succession,
};
use std::{collections::VecDeque, fmt, mem, sync::Arc};

/// End of the id of every stream, which tells it from a random one.
const ID_SUFFIX: &str = "00000000";

/// The first 64 bits of a random id in hexadecimal digits.
fn number_in(id: &str) -> Option<u64> {
    u64::from_str_radix(id.get(..16)?, 16).ok()
}

pub(super) fn run_of(run_id: &str) -> Run {
    number_in(run_id).expect("an id")
}

fn stream_id(Position { lineage, epoch, .. }: Position) -> String {
    format!("{lineage:016x}{:016x}{ID_SUFFIX}", epoch.0)
}

/// Lineage and epoch in the id of a stream.
fn parse_stream_id(id: &str) -> Option<(u64, Epoch)> {
    let (lineage, epoch) = id.strip_suffix(ID_SUFFIX)?.split_at_checked(16)?;
    let number = |digits| u64::from_str_radix(digits, 16).ok();
    Some((number(lineage)?, LogIndex(number(epoch)?)))
}

/// The position of the keys, as the files record it, and the database in which the stream continues there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark(pub Option<Position>, pub Database);

impl Mark {
    pub fn parse(text: &str) -> Option<Self> {
        let Some((id, offset)) = text.split_once(' ') else {
            return (text == "none").then_some(Self(None, Database::FIRST));
        };
        let (lineage, epoch) = parse_stream_id(id)?;
        let (offset, database) = offset.split_once(' ').unwrap_or((offset, "0"));
        let position = Position { lineage, epoch, offset: offset.parse().ok()? };
        Some(Self(Some(position), Database::parse(database.as_bytes())?))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(Some(position), database) = *self else { return f.write_str("none") };
        write!(f, "{} {}", stream_id(position), position.offset)?;
        if database == Database::FIRST { Ok(()) } else { write!(f, " {database}") }
    }
}

pub(crate) struct ShardMember {
    pub run: Run,
    pub topology: Topology,
    /// Number of the last order.
    order: u64,
    /// The terms of its role that are in effect. Only `StoreState::set_terms` changes them.
    leading: Option<Leading>,
    /// Upper bound of the acknowledged writes of the shard, while the store leads.
    acknowledged: Option<Position>,
    is_loaded: bool,
    pub loaded_keys: Option<LoadedKeys>,
    /// Whether it has written a stream in this run, or has caught up with one.
    has_run: bool,
    /// Whether the slot map lets this store serve reads as a replica.
    has_keys: bool,
    /// Whether it has led, and has not reached its successor yet.
    pub(super) awaits_successor: bool,
    pub(super) lease_wait: LeaseWait,
    pub wants_report: bool,
    last_report: Report,
    /// Published messages of this turn, and their size.
    publications: (VecDeque<Publication>, usize),
    /// Events of this turn for the journal.
    successions: VecDeque<Succession>,
    /// The last store that has returned with lost writes. It asks again if its full sync fails.
    last_discarded: Option<Succession>,
    pub(super) request: Option<Request>,
    pub(super) move_request: Option<MoveRequest>,
    pub(super) transfer: Option<Transfer>,
    pub(super) measured: Option<Measured>,
    /// The request to keep the files, which have the last copy of dropped slots, until the worker has done so.
    pub aside: Option<aof::SetAside>,
}

impl ShardMember {
    /// `run_id` is the random id of this run, in hexadecimal digits.
    pub fn new(me: StoreName, run_id: &str) -> Self {
        Self {
            run: run_of(run_id),
            topology: Topology { me, view: Arc::default() },
            order: 0,
            leading: None,
            acknowledged: None,
            is_loaded: false,
            loaded_keys: None,
            has_run: false,
            has_keys: false,
            awaits_successor: false,
            lease_wait: LeaseWait::None,
            wants_report: true,
            last_report: Report::default(),
            publications: Default::default(),
            request: None,
            successions: VecDeque::new(),
            last_discarded: None,
            move_request: None,
            transfer: None,
            measured: None,
            aside: None,
        }
    }

    pub(super) fn shard(&self) -> Option<(shards::ShardId, &Arc<shards::Shard>)> {
        self.topology.view.map.shard_of(self.topology.me)
    }

    /// The shard whose primary this run is by the map. It may not have begun to lead.
    pub(super) fn led_shard(&self) -> Option<shards::ShardId> {
        let (id, shard) = self.shard()?;
        shard.primary.filter(|it| (it.store, it.run) == (self.topology.me, self.run)).map(|_| id)
    }

    pub(super) fn leading(&self) -> Option<&Leading> {
        self.leading.as_ref()
    }

    /// Whether the store has read its files.
    pub fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// Notes the progress of the connection to the primary.
    pub(super) fn observe_link(&mut self, replication: &Replication) {
        if let Some(link) = &replication.link {
            self.has_run |= link.has_caught_up(replication.backlog.end);
            self.awaits_successor &= !link.is_online();
        }
    }

    fn role_for(&self, duty: Duty) -> Role {
        match duty {
            Duty::Wait => Role::Waiting,
            Duty::Lead(terms) => Role::Leading(terms),
            Duty::Follow(store, epoch) => {
                let node = self.topology.node(store);
                let upstream = Upstream::Store(store, epoch);
                Role::Replica { host: super::ip(&node), port: node.address.port, upstream }
            }
        }
    }

    pub fn map_version(&self) -> LogIndex {
        self.topology.view.map.version
    }

    /// Whether this store leads the epoch, and the other one belongs to its shard.
    pub fn admits(&self, replica: StoreName, epoch: Epoch) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.epoch == epoch)
            && self.shard().is_some_and(|(_, shard)| shard.stores.contains(&replica))
    }

    pub fn lease(&self) -> Option<(Epoch, Instant)> {
        self.leading.as_ref().map(|leading| (leading.epoch, leading.lease_end))
    }

    pub fn awaits_replicas(&self) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.acks.needs_replica())
    }

    pub fn lacks_replica(&self) -> bool {
        self.leading.as_ref().is_some_and(|it| it.acks.needs_replica() && !it.has_replica)
    }

    /// Offset up to which this primary or an earlier one may have acknowledged writes.
    pub(super) fn acknowledged_offset(&self) -> u64 {
        self.acknowledged.map_or(0, |position| position.offset)
    }

    /// The offsets that the replicas have confirmed, as far as they count on the present terms.
    fn confirmations(
        &self,
        replication: &Replication,
    ) -> impl Iterator<Item = (StoreName, ReplicaReport)> {
        let needs_disk = self.leading.as_ref().is_some_and(|it| it.acks == Acks::Durable);
        online(replication).map(move |(store, run, replica)| {
            let offset =
                if needs_disk { replica.durable_offset.unwrap_or(0) } else { replica.offset };
            (store, ReplicaReport { run, offset })
        })
    }

    /// Offset that all awaited replicas have confirmed. `None` if no replica is awaited.
    pub fn replicated(&self, replication: &Replication) -> Option<u64> {
        let awaited = self.leading.iter().flat_map(|leading| &leading.awaited);
        let offset = |store: &StoreName| {
            self.confirmations(replication)
                .find(|(other, _)| other == store)
                .map_or(0, |(_, it)| it.offset)
        };
        awaited.map(offset).min()
    }

    /// Queues a message for the other stores. The size of a turn's requests limits the queue.
    pub fn publish(&mut self, channel: &[u8], message: &[u8]) {
        let publication = Publication { channel: channel.into(), message: message.into() };
        self.publications.1 += publication.bytes();
        if self.publications.1 <= 4 * PUBLISHED_BYTES_MAX {
            self.publications.0.push_back(publication);
        }
    }

    /// The next published messages that fit into one message between nodes.
    fn take_publications(&mut self) -> Option<Arc<[Publication]>> {
        let (queue, queued_bytes) = &mut self.publications;
        let mut bytes = 0;
        let fits = |publication: &&Publication| {
            bytes += publication.bytes();
            bytes <= PUBLISHED_BYTES_MAX / 8
        };
        let count = queue.iter().take_while(fits).count().max(1);
        *queued_bytes = 0;
        (!queue.is_empty()).then(|| queue.drain(..count).collect())
    }
}

/// The stores that receive the stream.
fn online(replication: &Replication) -> impl Iterator<Item = (StoreName, Run, &Replica)> {
    let online = replication.replicas.values().filter(|it| it.state == ReplicaState::Online);
    online.filter_map(|it| it.store.map(|(name, run)| (name, run, it)))
}

impl StoreState {
    /// The state of the mode `auto`.
    pub fn shard(&self) -> Option<&ShardMember> {
        self.cluster.as_ref()?.shard()
    }

    pub fn shard_mut(&mut self) -> Option<&mut ShardMember> {
        self.cluster.as_mut()?.shard_mut()
    }

    /// Sends a report to the node at the end of this turn, if the store obeys its node.
    pub(super) fn request_report(&mut self) {
        if let Some(shard) = self.shard_mut() {
            shard.wants_report = true;
        }
    }

    pub fn position(&self) -> Option<Position> {
        let replication = &self.replication;
        let (lineage, epoch) = parse_stream_id(&replication.id)?;
        let fits = replication.fits_stream(self.keyspace.is_loading);
        fits.then_some(Position { lineage, epoch, offset: replication.backlog.end })
    }

    /// `None` outside of the mode `auto`.
    pub fn mark(&self) -> Option<Mark> {
        self.shard().map(|_| Mark(self.position(), self.replication.database))
    }

    /// Lag of the replicas, and progress of a move. Empty unless the store leads a shard.
    pub fn shard_progress(&self) -> ShardProgress {
        let end = self.replication.backlog.end;
        let lags =
            online(&self.replication).map(|(store, _, it)| (store, end.saturating_sub(it.offset)));
        ShardProgress { lags: lags.collect(), moving: self.moving_keys() }
    }

    /// The offsets that this store knows: its own, and those that its replicas have confirmed.
    pub fn known_offsets(&self) -> Vec<(StoreName, u64)> {
        let own = self.shard().map(|shard| (shard.topology.me, self.replication.backlog.end));
        online(&self.replication).map(|(store, _, it)| (store, it.offset)).chain(own).collect()
    }

    /// Reports a store whose offset lies beyond the end of the former stream.
    pub fn note_divergence(&mut self, store: StoreName, id: &[u8], offset: u64) {
        let Some((former, end)) = &self.replication.former else { return };
        if id != former.as_bytes() || offset <= *end {
            return;
        }
        let discarded = Succession::Discarded { store, offset: *end, bytes: offset - end };
        if let Some(shard) = self.shard_mut()
            && shard.last_discarded != Some(discarded)
        {
            shard.last_discarded = Some(discarded);
            shard.successions.push_back(discarded);
        }
    }

    /// Begins to wait for orders, with the keys of this position.
    pub fn begin_at(&mut self, position: Option<Position>) {
        let Some(shard) = self.shard_mut() else { return };
        shard.is_loaded = true;
        shard.wants_report = true;
        if let Some(position) = position {
            self.replication.id = stream_id(position);
            self.replication.restart_stream(position.offset);
        }
        self.replication.backlog.scale_to(self.keyspace.memory_limit().0);
        self.reset_role();
    }

    /// Begins to wait for orders, with the stream that the store had on the bus as epoch 0. A primary and its replicas
    /// derive the same lineage from its id.
    pub(super) fn continue_bus_stream(&mut self) {
        self.flush_log();
        let Replication { id, former, backlog, .. } = &mut self.replication;
        if let Some(lineage) = number_in(id) {
            *id = stream_id(Position { lineage, epoch: LogIndex(0), offset: 0 });
            *former = None;
            backlog.is_active = true;
        }
        self.begin_at(None);
        if let Some(shard) = self.shard_mut() {
            shard.has_run = true;
            shard.awaits_successor = true;
        }
        self.set_terms(None);
        self.follow_lease();
    }

    /// `CLUSTER FAILOVER`: asks the node to make this store the primary.
    pub fn request_handover(&mut self) -> Result<(), CommandError> {
        let Some(member) = self.shard_mut() else { return Ok(()) };
        let me = member.topology.me;
        let shard = match member.shard() {
            Some((id, shard)) if shard.in_sync.contains(&me) => id,
            Some((_, shard)) if !shard.is_primary(me) => {
                return Err("ERR this replica is not in sync with its master".into());
            }
            Some(_) | None => {
                return Err("ERR You should send CLUSTER FAILOVER to a replica".into());
            }
        };
        member.request = Some(Request::HandOver { shard, to: Some(me) });
        Ok(())
    }

    /// Begins to write the stream of a new epoch.
    pub fn begin_epoch(&mut self, &Leading { lineage, epoch, .. }: &Leading) {
        let position = self.position().filter(|position| position.lineage == lineage);
        self.take_over_stream();
        let empty = Position { lineage, epoch, offset: 0 };
        self.replication.id = stream_id(empty);
        // A confirmation from an earlier epoch must not pass for one of this epoch.
        self.replication.asked_offset = None;
        if let Some(shard) = self.shard_mut() {
            // Earlier primaries may have acknowledged all that it inherits.
            shard.acknowledged = Some(position.unwrap_or(empty));
        }
        if let Some((Position { offset, .. }, shard)) = position.zip(self.shard_mut()) {
            shard.successions.push_back(Succession::Continued { epoch, offset });
        } else {
            self.replication.former = None;
            self.replication.restart_stream(0);
            self.update_recording();
            // These are keys of another shard. Their files may be the last copy, so the deletion is not appended to them.
            if !self.keyspace.is_empty() {
                self.replication.replaces_files = true;
                self.keyspace.remove_libraries(|_| true);
                run_internally(&mut self.keyspace, Database::FIRST, &[b"flushall", b"async"]);
            }
        }
    }

    /// Notes that the replies to writes up to this offset may leave.
    pub fn note_acknowledged(&mut self, offset: u64) {
        let offset = offset.min(self.replication.backlog.end);
        if let Some(ShardMember { leading: Some(leading), acknowledged: Some(position), .. }) =
            self.shard_mut()
            && offset > position.offset
        {
            position.epoch = leading.epoch;
            position.offset = offset;
        }
    }

    /// Brings lease, pauses and slot moves in line with the role. Does nothing unless the store obeys its node.
    pub fn follow_terms(&mut self) {
        self.set_terms(self.role.terms().cloned());
        self.follow_lease();
        self.follow_moves();
        let now = self.now.instant;
        if let Some(shard) = self.shard_mut() {
            shard.continue_move_request(now);
        }
    }

    pub fn check_lease_invariants(&self) {
        let Some(shard) = self.shard() else { return };
        assert_eq!(shard.leading(), self.role.terms(), "a lease ends with its role");
        let Some(terms) = shard.leading() else { return };
        assert!(shard.is_loaded, "a store reads its files before it leads");
        let is_named = shard.shard().is_some_and(|(_, it)| it.is_primary(shard.topology.me));
        assert!(is_named, "a lease takes effect after its map");
        let position = self.position().expect("a primary has a position");
        assert_eq!(position.lineage, terms.lineage, "a primary writes the stream of its shard");
        assert_eq!(position.epoch, terms.epoch, "a primary writes the stream of its epoch");
        for earlier in [terms.start, shard.acknowledged].into_iter().flatten() {
            assert!(position.offset >= earlier.offset, "a primary keeps what was acknowledged");
        }
    }

    /// Follows the terms of a primary, or ends those of a former one.
    fn set_terms(&mut self, leading: Option<Leading>) {
        let Some(member) = &mut self.cluster else { return };
        let Authority::Node(shard) = &mut member.authority else { return };
        let holds = |terms: &Option<Leading>| terms.as_ref().is_some_and(|it| it.holds_writes);
        let held = holds(&shard.leading);
        let holds = holds(&leading);
        member.view.set_lease(leading.as_ref().map_or(Instant::START, |it| it.lease_end));
        shard.awaits_successor = leading.is_none() && (shard.awaits_successor || held);
        shard.has_run |= leading.is_some();
        shard.leading = leading;
        // A new hold asks the replicas even if nothing has changed, so that only a live one becomes the successor.
        let asked = self.replication.asked_offset.filter(|_| held || !holds).unwrap_or(u64::MAX);
        self.replication.asked_offset = (holds || shard.awaits_replicas()).then_some(asked);
        self.pauses.set(PauseSource::Handover, holds.then_some(Pause::WRITES), &mut self.keyspace);
        if held && !holds {
            // A replica may have connected meanwhile.
            self.replicate_key_events();
        }
    }
}

impl Store {
    /// Carries out an order of the node.
    pub fn obey_node(&mut self, order: Order) {
        if order.run != run_of(&self.state.facts.run_id) {
            return;
        }
        let now = self.state.now.instant;
        let applies = self.state.switcher_mut().is_none_or(|it| it.take_order(&order, now));
        let Order { number, view, duty, .. } = order;
        let position = self.state.position();
        let primary = self.state.single_primary();
        let Some(member) = &mut self.state.cluster else { return };
        let Authority::Node(shard) = &mut member.authority else { return };
        shard.order = number;
        shard.wants_report = true;
        if !applies {
            return self.deliver();
        }
        let is_new =
            !Arc::ptr_eq(&mem::replace(&mut shard.topology.view, view), &shard.topology.view);
        let role = shard.role_for(duty);
        let own = shard.shard().map(|(_, shard)| shard.clone());
        // Below the floor, it may lack slots that have moved to its shard.
        let floor = own.as_ref().and_then(|shard| shard.floor);
        let has_keys = position.zip(floor).is_some_and(|(position, floor)| position.reaches(floor));
        if mem::replace(&mut shard.has_keys, has_keys) != has_keys || is_new {
            let view =
                ClusterView::of_map(shard.topology.slot_map(has_keys), member.view.number + 1);
            self.state.keyspace.own_slots(&own.map(|shard| shard.slot_set()).unwrap_or_default());
            self.state.report_changes(ClientId::default());
            self.state.follow_single(primary);
            self.follow_slot_map(view);
        }
        self.state.follow_consistency();
        self.state.assign_role(role);
        self.deliver();
    }

    /// Sends the messages of other stores to the subscribers.
    pub fn deliver_publications(&mut self, publications: &[Publication]) {
        for Publication { channel, message } in publications {
            self.state.keyspace.pubsub.publish(Subscription::Channel, channel, message);
        }
        self.deliver();
    }

    /// The next message for the node, at the end of a turn. `holds_replies` says whether any reply is still waiting,
    /// and `disk_wait` for how long the oldest output has waited for the disk.
    pub fn take_node_mail(
        &mut self,
        holds_replies: bool,
        disk_wait: Duration,
        disk: DiskState,
    ) -> Option<ToNode> {
        let Some(shard) = self.state.shard_mut() else {
            return self.state.take_bus_report().map(ToNode::Report);
        };
        let mail = shard.take_publications().map(ToNode::Publish);
        let mail = mail.or_else(|| shard.successions.pop_front().map(ToNode::Succession));
        if let Some(mail) = mail.or_else(|| shard.request.take().map(ToNode::Request)) {
            return Some(mail);
        }
        let holds_writes = shard.leading.as_ref().is_some_and(|leading| leading.holds_writes);
        if !shard.wants_report && !holds_writes {
            return None;
        }
        let is_busy = holds_replies || self.state.has_running_command();
        // No confirmation is read during a script. Whole seconds keep the report from changing in every turn.
        let delay = disk_wait.max(self.state.scripts.running_time(self.state.now.instant));
        let delay = Duration::from_secs(delay.as_secs());
        let report = self.report(holds_writes && !is_busy, delay, disk)?;
        if let Some(load) = self.state.take_load() {
            return Some(ToNode::Load(load));
        }
        let shard = self.state.shard_mut()?;
        let is_due = mem::take(&mut shard.wants_report) || report != shard.last_report;
        shard.last_report = report;
        is_due.then(|| ToNode::Report(shard.last_report.clone()))
    }

    fn report(&self, is_final: bool, delay: Duration, disk: DiskState) -> Option<Report> {
        let shard = self.state.shard()?;
        let replication = &self.state.replication;
        let position = self.state.position();
        let unchanged = shard.loaded_keys.filter(|keys| Some(keys.position()) == position);
        let key_state = match position {
            _ if !shard.is_loaded => KeyState::Loading,
            Some(position) if shard.has_run => KeyState::Running(position),
            Some(position) => {
                unchanged.map_or(KeyState::Restarted(position), LoadedKeys::key_state)
            }
            None => KeyState::Empty,
        };
        let is_online = replication.link.as_ref().is_some_and(|link| link.is_online());
        Some(Report {
            run: shard.run,
            order: shard.order,
            key_state,
            last_write: unchanged.map(LoadedKeys::last_write).or(key_state.position()),
            disk,
            acknowledged: shard.acknowledged.filter(|_| shard.leading.is_some()),
            is_on_duty: shard.leading.is_some() || is_online,
            has_refused: self.state.role.has_refused(),
            is_final,
            has_databases: self.state.other_database().is_some(),
            replicas: shard.confirmations(replication).collect(),
            delay,
            moved: shard.transfer.as_ref().and_then(Transfer::report),
            switch: self.state.switcher().and_then(Switcher::answer),
        })
    }
}

#[cfg(test)]
mod tests;
