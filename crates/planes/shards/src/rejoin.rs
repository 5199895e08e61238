//! A node that returns with a new id, after it has lost its log or after `trine cluster recover`.
//!
//! The map still names the stores of its predecessor, and its own stores are spares. They may hold
//! the last copy of a shard. So the node withholds its spares from the planner until each has read
//! its files, and those with such keys have joined their shards. From then on, it answers for its
//! predecessor: whatever it has not brought does not exist any more.

use crate::{
    Command, KeyState, Shard, ShardChange, ShardId, Shards, StoreName, announcement::Announcement,
};
use base::NodeId;

impl Shards {
    /// Whether the planner must not act on the stores that this node announces. Until it has caught
    /// up, it may still refuse its settings.
    pub(crate) fn withholds_spares(&self) -> bool {
        if !self.is_caught_up {
            return self.settings.stores.is_some() || !self.local_shards.is_empty();
        }
        let is_loading = |spare: StoreName| {
            let report = self.report_of(spare.number);
            report.is_none_or(|report| report.key_state == KeyState::Loading)
                && !self.is_unfit(spare.number)
        };
        self.own_spares().any(|spare| is_loading(spare) || self.home_of(spare).is_some())
    }

    /// Proposes to add each spare to the shard whose keys it has brought.
    pub(crate) fn return_spares(&mut self) {
        let command = |spare| {
            let (id, shard) = self.home_of(spare).filter(|_| self.is_caught_up)?;
            let change = ShardChange::Place([&shard.stores[..], &[spare]].concat());
            Some(Command::Change { shard: id, expected: shard.version, change })
        };
        let commands: Vec<Command> = self.own_spares().filter_map(command).collect();
        for command in commands {
            self.propose(command);
        }
    }

    /// Whether a node is no member any more, or is about to be replaced by this one.
    pub(crate) fn is_former_member(&self, node: NodeId) -> bool {
        self.members.removed.contains(&node) || self.members.successors.contains_key(&node)
    }

    /// The stores that may have keys of a shard, so that an election must hear them. If the map
    /// names no store of a lost node, its first one stands for them all.
    pub(crate) fn possible_holders(&self, shard: &Shard) -> Vec<StoreName> {
        let mut holders = shard.stores.clone();
        // A successor that runs without stores has not looked at their files.
        holders.retain(|store| self.answer_for(store.node).is_none_or(|it| it.stores.is_none()));
        for &node in &shard.lost_nodes {
            let is_named = shard.stores.iter().any(|store| store.node == node);
            if !is_named && self.answer_for(node).is_none() {
                holders.push(StoreName { node, number: 1 });
            }
        }
        holders
    }

    /// The announcement of a removed node's successor, once that has shown all keys that are left
    /// of the node.
    fn answer_for(&self, node: NodeId) -> Option<&Announcement> {
        let successor = self.peers.get(self.members.successors.get(&node)?)?;
        let announcement = &successor.announcement;
        let has_answered = self.members.removed.contains(&node)
            && successor.generation.is_some()
            && !announcement.withholds_spares
            && announcement.unfit.is_empty();
        has_answered.then_some(announcement)
    }

    pub(crate) fn own_spares(&self) -> impl Iterator<Item = StoreName> {
        let own =
            self.settings.stores.iter().filter(|own| self.map.caches.contains_key(&own.cache));
        own.flat_map(|own| own.names(self.me))
            .filter(|store| !self.local_shards.contains_key(&store.number))
    }

    /// The shard whose keys a spare has, if that shard may have lost a store with a former member.
    fn home_of(&self, spare: StoreName) -> Option<(ShardId, &Shard)> {
        let position = self.report_of(spare.number)?.key_state.position()?;
        let mut shards = self.map.shards_of(&self.settings.stores.as_ref()?.cache);
        shards.find(|(_, shard)| {
            shard.lineage == position.lineage
                && (!shard.lost_nodes.is_empty()
                    || shard.stores.iter().any(|store| self.is_former_member(store.node)))
                && shard.stores.iter().all(|store| store.node != self.me)
        })
    }
}
