//! A cluster for the planner alone. Each step takes effect at once, and replicas and moves need no
//! time.

use super::{node_stores, secs};
use crate::{
    Action, Cause, Command, Load, Map, MoveReport, NodeStores, Policy, Position, Primary, SLOTS,
    Shard, ShardChange, ShardId, SlotLoad, Step, StoreName,
    planner::{self, Node},
    statistics::Statistics,
};
use base::{Duration, LogIndex, NodeId, Now};
use proptest::{collection::vec, prelude::*, sample::Index};
use std::collections::{BTreeMap, BTreeSet};

pub const REPLACE_AFTER: Duration = secs(600);
const PLANS_MAX: usize = 1000;

#[derive(Clone, Debug, Default)]
pub struct Cluster {
    pub map: Map,
    pub nodes: BTreeMap<NodeId, NodeStores>,
    /// The nodes that are down, with the time since.
    pub down: BTreeMap<NodeId, Duration>,
    pub removed: BTreeSet<NodeId>,
    pub statistics: Statistics,
    /// Time since the start.
    pub time: Duration,
    /// Size of each slot, for the reports of `recover`.
    pub slot_bytes: u64,
}

/// Zone and number of stores of each node.
pub type Layout = Vec<(u8, u8)>;

pub fn layouts() -> impl Strategy<Value = Layout> {
    vec((0..3_u8, 1..=4_u8), 1..=7)
}

impl Cluster {
    pub fn placed(layout: &Layout, replicas: u8) -> Self {
        let mut cluster = Self::default();
        cluster.add("main", layout, replicas);
        cluster.settle();
        cluster
    }

    pub fn add(&mut self, cache: &str, layout: &Layout, replicas: u8) {
        let policy = Policy { replicas, replace_after: REPLACE_AFTER, ..Policy::default() };
        for (zone, count) in layout {
            let (cache, zone) = (cache.into(), zone.to_string().into());
            let stores = NodeStores { cache, zone, ..node_stores(*count, policy) };
            self.nodes.insert(NodeId(self.nodes.len() as u64 + 1), stores);
        }
    }

    pub fn is_up(&self, store: StoreName) -> bool {
        !self.down.contains_key(&store.node) && !self.removed.contains(&store.node)
    }

    pub fn plan(&self, failed: BTreeSet<ShardId>) -> Vec<Step> {
        let members = self.nodes.iter().filter(|(id, _)| !self.removed.contains(id));
        let nodes = members.map(|(id, stores)| {
            let down = self.down.get(id).copied();
            (
                *id,
                Node {
                    stores: Some(stores),
                    is_up: down.is_none(),
                    age: down.unwrap_or(secs(60)),
                    unfit: Default::default(),
                    short_of_room: Default::default(),
                    withholds_spares: false,
                },
            )
        });
        let (map, nodes, removed) = (&self.map, nodes.collect(), &self.removed);
        let (statistics, unix_ms) = (&self.statistics, self.now().unix_ms);
        planner::plan(&planner::Cluster {
            map,
            nodes,
            removed,
            failed,
            unreplicated: Default::default(),
            unheard: BTreeSet::new(),
            is_complete: true,
            statistics,
            unix_ms,
        })
    }

    /// The map refuses two stores of a shard on one node, and a store in two shards.
    pub fn apply(&mut self, command: Command) {
        let index = LogIndex(self.map.version.0 + 1);
        assert!(self.map.apply(index, command.clone()), "refused: {command:?}");
    }

    pub fn change(&mut self, shard: ShardId, change: ShardChange) {
        self.apply(Command::Change { shard, expected: self.map.shards[&shard].version, change });
    }

    pub fn promote(&mut self, id: ShardId, store: StoreName, cause: Cause) {
        let Shard { lineage, epoch, .. } = *self.map.shards[&id];
        let position = Some(Position { lineage, epoch, offset: 0 });
        self.change(
            id,
            ShardChange::Promote(Primary { store, run: 0, position, cause, unix_ms: 0 }),
        );
    }

    pub fn now(&self) -> Now {
        Now::START.after(self.time)
    }

    pub fn carry_out(&mut self, Step { action, .. }: Step) {
        if let Action::HandOver { shard, to } = action {
            return self.promote(shard, to, Cause::Handover);
        }
        if let Some(command) = action.command(&self.map, || 0) {
            self.apply(command);
        }
        for (id, open) in self.map.moves.open.clone() {
            let result = Ok(self.map.shards[&open.to].floor.unwrap());
            self.apply(Command::EndMove {
                report: MoveReport { id, result },
                unix_ms: self.now().unix_ms,
            });
        }
    }

    pub fn report(&mut self, id: ShardId, load: Load) {
        let capacity = |shard: &Shard| self.nodes[&shard.stores[0].node].memory_bytes();
        let load = Load { version: self.map.version, ..load };
        self.statistics.record(self.now().instant, &self.map, (id, load), capacity);
    }

    pub fn slot_counts(&self) -> Vec<usize> {
        let counts: Vec<usize> = self.map.shards_of("main").map(|(_, it)| it.slots_len()).collect();
        assert_eq!(counts.iter().sum::<usize>(), usize::from(SLOTS));
        counts
    }

    /// Does the work of elections and primaries. Returns the shards that stay without a primary.
    pub fn recover(&mut self) -> BTreeSet<ShardId> {
        let mut failed = BTreeSet::new();
        for (id, shard) in self.map.shards.clone() {
            match (shard.primary, shard.in_sync.iter().find(|it| self.is_up(**it))) {
                (None, _) => self.promote(id, shard.stores[0], Cause::First),
                (Some(primary), _) if self.is_up(primary.store) => {}
                (Some(_), Some(replica)) => self.promote(id, *replica, Cause::Failover),
                (Some(_), None) => failed.extend([id]),
            }
            if !failed.contains(&id) {
                let in_sync =
                    self.map.shards[&id].replicas().filter(|it| self.is_up(*it)).collect();
                self.change(id, ShardChange::SetInSync(in_sync));
            }
            if shard.primary.is_none() {
                let total =
                    SlotLoad { bytes: self.slot_bytes * shard.slots_len() as u64, cpu_ns: 0 };
                self.report(id, Load { total, ..Load::default() });
            }
        }
        failed
    }

    pub fn settle(&mut self) -> Vec<Step> {
        self.settle_with(Self::recover)
    }

    /// Plans until nothing is left to do. Returns all steps.
    pub fn settle_with(&mut self, recover: fn(&mut Self) -> BTreeSet<ShardId>) -> Vec<Step> {
        let mut all = Vec::new();
        for _ in 0..PLANS_MAX {
            let failed = recover(self);
            let steps = self.plan(failed);
            if steps.iter().all(|step| matches!(step.action, Action::Postpone(_))) {
                return [all, steps].concat();
            }
            all.extend(steps.clone());
            steps.into_iter().for_each(|step| self.carry_out(step));
        }
        panic!("the planner does not rest: {:?}", &all[all.len() - 2..]);
    }

    /// The stores of each shard, the primary first.
    pub fn groups(&self, cache: &str) -> Vec<Vec<StoreName>> {
        let group =
            |it: &Shard| [it.primary.unwrap().store].into_iter().chain(it.replicas()).collect();
        self.map.shards_of(cache).map(|(_, shard)| group(shard)).collect()
    }

    /// The greatest difference between the numbers of primaries on two nodes.
    pub fn imbalance(&self, primaries: &[NodeId]) -> usize {
        let counts =
            self.nodes.keys().map(|node| primaries.iter().filter(|it| *it == node).count());
        counts.clone().max().unwrap() - counts.min().unwrap()
    }

    pub fn primaries(&self) -> Vec<NodeId> {
        self.groups("main").iter().map(|group| group[0].node).collect()
    }

    /// The least imbalance of all choices of primaries, by trying them.
    pub fn best_imbalance(&self) -> usize {
        let mut choices = BTreeSet::from([Vec::new()]);
        for group in self.groups("main") {
            let extend = |choice: &Vec<NodeId>, store: &StoreName| {
                let mut longer = [&choice[..], &[store.node]].concat();
                longer.sort_unstable();
                longer
            };
            choices =
                choices.iter().flat_map(|it| group.iter().map(|store| extend(it, store))).collect();
        }
        choices.iter().map(|choice| self.imbalance(choice)).min().unwrap()
    }

    pub fn any_node(&self, at: Index) -> NodeId {
        NodeId(1 + at.index(self.nodes.len()) as u64)
    }
}
