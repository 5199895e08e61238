//! The tasks of the consensus leader: it keeps the list of voters current, and carries out the
//! planner's steps.

use crate::{
    Action, Command, Effect, Map, Notice, SILENCE, Shards, Step,
    announcement::Announcement,
    map::is_majority,
    planner::{self, Cluster, Node},
    primary::PROPOSE_AGAIN,
};
use base::{Duration, Instant, LogIndex};
use std::collections::BTreeMap;

/// Without a known number of nodes, a new cache is placed when no node has come or gone for this
/// long.
const QUIET_TIME: Duration = Duration::from_secs(10);

/// What a leader remembers. A new leader starts without it.
#[derive(Debug, Default)]
pub(crate) struct Leader {
    /// Time of the last plan, and the version of its map.
    planned: Option<(Instant, LogIndex)>,
    /// The steps of the last plan.
    steps: Vec<Step>,
    /// Time at which a majority of the former voters knew this version of the list.
    change_known: Option<(Instant, LogIndex)>,
}

impl Shards {
    pub(crate) fn plan(&mut self) {
        let now = self.now.instant;
        let version = self.map.version;
        // Any entry would cancel a switch.
        if self.map.switches.open().is_some() {
            return;
        }
        let is_used = !self.view.nodes.is_empty() || !self.map.shards.is_empty();
        let Some(mut leader) = self.leading.take_if(|leader| {
            let is_due = |(at, old)| old != version || now.since(at) >= PROPOSE_AGAIN;
            is_used && self.is_caught_up && leader.planned.is_none_or(is_due)
        }) else {
            return;
        };
        leader.planned = Some((now, version));
        if let Some(command) = self.change_voters(&mut leader) {
            self.propose(command);
        }
        let steps = self.steps();
        for step in &steps {
            if !leader.steps.contains(step) {
                self.effect(Effect::Notice(Notice::Planned(step.clone())));
            }
            self.carry_out(step.action.clone());
        }
        self.leading = Some(Leader { steps, ..leader });
    }

    /// Treats a node that has lost a primary since the map `before` like one that has just started,
    /// unless the planner wanted that. Otherwise the next plan would undo the handover of an
    /// operator, or choose a node that has just died.
    pub(crate) fn postpone_balancing(&mut self, before: &Map) {
        for (id, shard) in &self.map.shards {
            let Some(primary) = shard.primary else { continue };
            let action = Action::HandOver { shard: *id, to: primary.store };
            let mut planned = self.leading.iter().flat_map(|leader| &leader.steps);
            if before.shards.get(id).is_some_and(|old| old.epoch != shard.epoch)
                && !planned.any(|step| step.action == action)
                && let Some(peer) = shard.former_primary.and_then(|it| self.peers.get_mut(&it.node))
            {
                peer.since = self.now.instant;
            }
        }
    }

    pub(crate) fn note_unreplicated(&mut self) {
        let shards = self.map.shards.iter().filter(|(_, shard)| shard.in_sync.is_empty());
        let since = |id| self.unreplicated.get(id).copied().unwrap_or(self.now.instant);
        self.unreplicated = shards.map(|(id, _)| (*id, since(id))).collect();
    }

    /// The list changes in two entries. Between them, a primary needs both lists.
    ///
    /// A voter that knows the first entry no longer counts for a primary that does not. So
    /// [`SILENCE`] after a majority knows it, no lease rests on the former list alone.
    fn change_voters(&self, leader: &mut Leader) -> Option<Command> {
        let now = self.now.instant;
        let voters = &self.map.voters;
        let expected = self.map.voters.version;
        let Some(former) = &voters.former else {
            let differs = !self.members.voters.is_empty() && voters.current != self.members.voters;
            return differs
                .then(|| Command::SetVoters { expected, voters: self.members.voters.clone() });
        };
        // The majority will never answer. After `trine cluster recover`, the operator has declared
        // it dead. One of two voters has applied its own removal before it has agreed to the new
        // list, and confirms nothing since.
        let is_lost = !is_majority(former, |node| !self.members.removed.contains(&node));
        let knows = |node| {
            node == self.me
                || is_lost && self.members.removed.contains(&node)
                || self.peers.get(&node).is_some_and(|peer| peer.version >= expected)
        };
        leader.change_known.take_if(|(_, version)| *version != expected);
        if is_majority(former, knows) {
            leader.change_known.get_or_insert((now, expected));
        }
        let (known, _) = leader.change_known?;
        (now.since(known) > SILENCE).then_some(Command::DropFormerVoters { expected })
    }

    pub(crate) fn steps(&self) -> Vec<Step> {
        let now = self.now.instant;
        let nodes = self.peers.iter().map(|(id, peer)| {
            let stores = peer.announcement.stores.as_ref();
            let is_up = peer.is_up && !peer.announcement.is_leaving;
            let Announcement { unfit, withholds_spares, short_of_room, .. } = peer.announcement;
            let age = now.since(peer.since);
            (*id, Node { stores, is_up, age, unfit, short_of_room, withholds_spares })
        });
        let nodes: BTreeMap<_, _> = nodes.collect();
        let up = nodes.values().filter(|node| node.is_up).count();
        let is_complete = self.settings.expect.is_some_and(|expect| up >= expect as usize)
            || nodes.values().all(|node| node.age >= QUIET_TIME);
        let unheard =
            self.map.shards.iter().filter(|(id, it)| !self.voter.has_confirmed(**id, it.epoch));
        planner::plan(&Cluster {
            unheard: unheard.map(|(id, _)| *id).collect(),
            map: &self.map,
            nodes,
            removed: &self.members.removed,
            failed: self
                .map
                .shards
                .keys()
                .copied()
                .filter(|id| self.view.has_failed(*id))
                .collect(),
            unreplicated: self
                .unreplicated
                .iter()
                .map(|(id, since)| (*id, now.since(*since)))
                .collect(),
            is_complete: is_complete
                && !self.map.voters.current.is_empty()
                && !self.members.has_standalone_cache,
            statistics: &self.statistics,
            unix_ms: self.now.unix_ms,
        })
    }

    fn carry_out(&mut self, action: Action) {
        // The next plan tries again if this is refused.
        if let Action::HandOver { shard, to } = action {
            self.answer(crate::Request::HandOver { shard, to: Some(to) });
        } else if let Some(command) = action.command(&self.map, || self.rng.next_u64()) {
            self.propose(command);
        }
    }
}
