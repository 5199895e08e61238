//! Conditions of the cache in the mode `auto` that need the attention of an operator.

use super::{
    ShardState, Warning,
    cache_shards::{acks_name, balance_name, is_up, sorted, spares, store_name},
};
use base::NodeId;
use shards::{Acks, HotSlot, Policy, Shard, ShardId, StoreName, View};
use std::collections::{BTreeMap, BTreeSet};

const SHARDS: &str = "trine cache shards";
const ADD_NODE: &str = "trine cluster join-token";
/// Fewer voters have no majority after the loss of one.
const VOTERS_MIN: usize = 3;

impl Warning {
    /// Warnings about shards and their layout, as the node `me` sees them.
    pub fn of_shards(me: NodeId, view: &View, cluster: &membership::View) -> Vec<Self> {
        let layout = Layout { me, view, cluster };
        let mut found = Vec::new();
        for (id, shard) in &view.map.shards {
            found.extend(match ShardState::of(view, *id, shard) {
                ShardState::Failed => layout.check_primary(*id, shard),
                ShardState::Ok | ShardState::Suspect => layout.check_replicas(*id, shard),
            });
            found.extend(layout.check_zones(*id, shard));
            found.extend(layout.check_heat(*id, shard));
        }
        for (cache, policy) in &view.map.caches {
            found.extend(layout.check_nodes(cache, *policy));
            found.extend(layout.check_settings(cache, *policy));
            found.extend(layout.check_spares(cache));
        }
        if !view.map.shards.is_empty() {
            found.extend(layout.check_voters());
        }
        found
    }
}

struct Layout<'a> {
    me: NodeId,
    view: &'a View,
    cluster: &'a membership::View,
}

impl Layout<'_> {
    fn node_names<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<String> {
        sorted(self.cluster.names.of_all(nodes))
    }

    fn store_names(&self, stores: &[StoreName]) -> String {
        sorted(stores.iter().map(|store| store_name(&self.cluster.names, *store))).join(", ")
    }

    fn of_stores(&self, kind: &str, stores: &[StoreName], text: String, command: &str) -> Warning {
        let nodes = self.node_names(stores.iter().map(|store| &store.node));
        Warning::new(kind, nodes, text, command).with("stores", self.store_names(stores))
    }

    /// The members with stores of a cache. A node that is down may be known only from the map.
    fn nodes_of(&self, cache: &str) -> BTreeSet<NodeId> {
        let announced = self.view.nodes.iter().filter(|(_, node)| *node.stores.cache == *cache);
        let placed = self.view.map.shards_of(cache).flat_map(|(_, shard)| &shard.stores);
        let nodes = announced.map(|(id, _)| *id).chain(placed.map(|store| store.node));
        nodes.filter(|node| !self.cluster.removed.contains(node)).collect()
    }

    /// `None` if the node has no zone, or has not announced it.
    fn zone(&self, node: NodeId) -> Option<&str> {
        self.view.nodes.get(&node).map(|node| &*node.stores.zone).filter(|zone| !zone.is_empty())
    }

    /// Warns about a failed shard. Only its nodes hold the election, so the others leave the warning to them.
    fn check_primary(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let up: Vec<_> = shard.stores.iter().filter(|store| is_up(self.view, **store)).collect();
        if !up.is_empty() && up.iter().all(|store| store.node != self.me) {
            return None;
        }
        let awaited = self.view.waiting.get(&id);
        let stores = awaited.unwrap_or(&shard.stores);
        let names = self.store_names(stores);
        let (detail, command) = match awaited {
            Some(_) => (
                format!(
                    "waits for {names}, which may have its newest keys: start them, or give those keys up"
                ),
                format!("trine cache promote {id} --accept-loss"),
            ),
            None if up.is_empty() => (
                format!("waits for {names}, which are all down: start one of them"),
                "trine cluster members".to_owned(),
            ),
            None => (format!("elects one among {names}"), SHARDS.to_owned()),
        };
        let text = format!("shard {id} has no primary, and {detail}");
        Some(self.of_stores("shard-down", stores, text, &command).with("shard", id))
    }

    /// Replicas for which the cache has no nodes are left to `check_nodes`.
    fn check_replicas(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let policy = self.view.map.policy(shard);
        let is_synced = |it: &StoreName| shard.in_sync.contains(it) && is_up(self.view, *it);
        let (synced, behind): (Vec<_>, Vec<_>) = shard.replicas().partition(is_synced);
        let remedy = if behind.is_empty() {
            "it needs a spare store on another node".to_owned()
        } else {
            format!("check {}", self.store_names(&behind))
        };
        let (count, wanted) = (synced.len(), usize::from(policy.replicas));
        let (kind, text) = if policy.acks == Acks::Replica && count == 0 {
            let text = "refuses writes, because `acks` is `replica`, and no replica is in sync";
            ("shard-read-only", text.to_owned())
        } else if count < wanted && count + 1 < self.nodes_of(&shard.cache).len() {
            ("replicas-lacking", format!("has {count} of {wanted} replicas in sync"))
        } else {
            return None;
        };
        let nodes = self.node_names(behind.iter().map(|store| &store.node));
        let warning = Warning::new(kind, nodes, format!("shard {id} {text}: {remedy}"), SHARDS);
        Some(warning.with("shard", id).with("replicas", count).with("of", wanted))
    }

    fn check_heat(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let HotSlot { slot, .. } = self.view.hot_slots.get(&id)?;
        let text = format!(
            "slot {slot} alone takes more CPU time than a mean shard, and no move can help: read its keys from replicas, \
             cache them in the clients, or spread them over several slots"
        );
        let warning = self.of_stores("hot-slot", &[shard.primary?.store], text, "trine cache hot");
        Some(warning.with("shard", id).with("slot", slot))
    }

    fn check_zones(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let [first, _, ..] = shard.stores[..] else { return None };
        let zone = self.zone(first.node)?;
        if shard.stores.iter().any(|store| self.zone(store.node) != Some(zone)) {
            return None;
        }
        let text = format!(
            "the loss of the zone {zone} takes shard {id} down, because all its stores ({}) are there: \
             replace one of these nodes by a node in another zone",
            self.store_names(&shard.stores)
        );
        let warning = self.of_stores("shard-in-one-zone", &shard.stores, text, ADD_NODE);
        Some(warning.with("shard", id).with("zone", zone))
    }

    fn check_nodes(&self, cache: &str, policy: Policy) -> Option<Warning> {
        let (nodes, needed) = (self.nodes_of(cache), usize::from(policy.replicas) + 1);
        let text = format!(
            "the cache {cache} needs {needed} nodes for its replicas, but has {}: add nodes, or lower `--cache-replicas`",
            nodes.len()
        );
        let warning = Warning::new("too-few-nodes", self.node_names(&nodes), text, ADD_NODE);
        (nodes.len() < needed).then(|| warning.with("cache", cache).with("of", needed))
    }

    fn check_settings(&self, cache: &str, policy: Policy) -> Option<Warning> {
        let differing = self.view.nodes.iter().filter(|(_, node)| {
            node.is_up && *node.stores.cache == *cache && node.stores.policy != policy
        });
        let nodes = self.node_names(differing.map(|(id, _)| id));
        let text = format!(
            "the settings of {} differ from those that the cache {cache} follows (replicas {}, acks {}, \
             replace_after {}, balance {}): give all its nodes the same ones, and restart them",
            nodes.join(", "),
            policy.replicas,
            acks_name(policy.acks),
            humantime::format_duration(policy.replace_after),
            balance_name(policy.balance),
        );
        let warning = Warning::new("cache-settings-differ", nodes, text, SHARDS);
        (!warning.nodes.is_empty()).then(|| warning.with("cache", cache))
    }

    fn check_spares(&self, cache: &str) -> Option<Warning> {
        let is_idle = |store: &StoreName| {
            is_up(self.view, *store)
                && *self.view.nodes[&store.node].stores.cache == *cache
                && !self.view.map.goals.draining.contains(&store.node)
        };
        let idle: Vec<StoreName> = spares(self.view).filter(is_idle).collect();
        let text = format!(
            "the spare stores {} hold no slots, and only replace stores that are gone: to use their memory, \
             add the stores that a further shard needs",
            self.store_names(&idle)
        );
        (!idle.is_empty()).then(|| self.of_stores("spare-stores", &idle, text, SHARDS))
    }

    /// A failover needs more than half of the voters.
    fn check_voters(&self) -> Vec<Warning> {
        let (voters, all) = (&self.view.map.voters.current, self.view.map.voters.current.len());
        if all < VOTERS_MIN {
            let text = format!(
                "the cache has no automatic failover, because that needs {VOTERS_MIN} voters, and the cluster has {all}: add nodes"
            );
            return vec![Warning::new("no-failover", self.node_names(voters), text, ADD_NODE)];
        }
        let mut zones: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for (zone, voter) in voters.iter().filter_map(|voter| Some((self.zone(*voter)?, *voter))) {
            zones.entry(zone).or_default().push(voter);
        }
        let warn = |(zone, own): (&str, Vec<NodeId>)| {
            let text = format!(
                "the cache cannot fail over after the loss of the zone {zone}, because it has {} of {all} voters: \
                 add nodes in other zones",
                own.len()
            );
            Warning::new("voters-in-one-zone", self.node_names(&own), text, ADD_NODE)
                .with("zone", zone)
        };
        zones.into_iter().filter(|(_, own)| 2 * own.len() >= all).map(warn).collect()
    }
}
