//! Conditions of the cache in the mode `auto` that need the attention of an operator.

use api_types::{
    ShardState, Warning, WarningKind as Kind, acks_name, balance_name, consistency_name, is_up,
    sorted, spares, store_name,
};
use base::NodeId;
use shards::{
    Acks, Action, HOT_KEY_BYTES_MAX, HotSlot, Loss, LossState, Policy, Shard, ShardId, Step,
    StoreName, View,
};
use std::collections::{BTreeMap, BTreeSet};

const SHARDS: &str = "trine cache shards";
const HOT: &str = "trine cache hot";
const MEMBERS: &str = "trine cluster members";
const ADD_NODE: &str = "trine cluster join-token";
/// Fewer voters have no majority after the loss of one.
const VOTERS_MIN: usize = 3;

/// Warnings about shards and their layout, as the node `me` sees them. `shows_keys` says
/// whether the reader may list the names of keys.
pub(crate) fn of_shards(
    me: NodeId,
    view: &View,
    cluster: &membership::View,
    shows_keys: bool,
) -> Vec<Warning> {
    let layout = Layout { me, view, cluster, shows_keys };
    let mut found = Vec::new();
    for loss in view.map.open_losses() {
        let cache = view.map.shards.get(&loss.shard).map(|shard| &*shard.cache);
        found.push(layout.in_cache(cache, layout.of_loss(loss)));
    }
    for (store, reason) in &view.damaged {
        let cache = view.nodes.get(&me).map(|node| &*node.stores.cache);
        found.push(layout.in_cache(cache, layout.of_damage(*store, reason)));
    }
    for (id, shard) in &view.map.shards {
        let state = match ShardState::of(view, *id, shard) {
            _ if layout.is_being_set_up(*id, shard) => None,
            ShardState::Failed => layout.check_primary(*id, shard),
            ShardState::Ok | ShardState::Suspect => {
                layout.check_majority(*id, shard).or_else(|| layout.check_replicas(*id, shard))
            }
        };
        let all = [state, layout.check_zones(*id, shard), layout.check_heat(*id, shard)];
        found.extend(all.into_iter().flatten().map(|it| layout.in_cache(Some(&shard.cache), it)));
    }
    for (cache, policy) in &view.map.caches {
        found.extend(layout.check_nodes(cache, *policy));
        found.extend(layout.check_settings(cache, *policy));
        found.extend(layout.check_spares(cache).map(|it| layout.in_cache(Some(cache), it)));
    }
    if !view.map.shards.is_empty() {
        found.extend(layout.check_voters());
    }
    found
}

/// The caches that are placed, or that a node has announced.
pub(super) fn cache_names(view: &View) -> BTreeSet<&str> {
    let announced = view.nodes.values().map(|node| &node.stores.cache);
    announced.chain(view.map.caches.keys()).map(|name| &**name).collect()
}

/// Warns if a step of the planner says that a shard cannot give its slots away.
pub(crate) fn of_step(step: &Step, names: &membership::Names) -> Option<Warning> {
    let Action::Postpone(shard) = step.action else { return None };
    let text = format!("the planner must {}", step.describe(|node| names.of(node)));
    Some(
        Warning::new(Kind::MovePostponed, Vec::new(), text, "trine cache plan")
            .with("shard", shard),
    )
}

struct Layout<'a> {
    me: NodeId,
    view: &'a View,
    cluster: &'a membership::View,
    shows_keys: bool,
}

impl Layout<'_> {
    /// Attributes a warning to a cache. The text names it only if there are several.
    fn in_cache(&self, cache: Option<&str>, mut warning: Warning) -> Warning {
        let Some(cache) = cache else { return warning };
        if cache_names(self.view).len() > 1 {
            warning.text = format!("cache {cache}: {}", warning.text);
            if warning.command == HOT {
                warning.command = format!("{HOT} --cache {cache}");
            }
        }
        warning.with("cache", cache)
    }

    fn node_names<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<String> {
        self.cluster.names.of_all(nodes)
    }

    fn store_names(&self, stores: &[StoreName]) -> String {
        sorted(stores.iter().map(|store| store_name(&self.cluster.names, *store))).join(", ")
    }

    fn of_stores(&self, kind: Kind, stores: &[StoreName], text: String, command: &str) -> Warning {
        let nodes = self.node_names(stores.iter().map(|store| &store.node));
        Warning::new(kind, nodes, text, command).with("stores", self.store_names(stores))
    }

    fn of_loss(&self, loss: &Loss) -> Warning {
        let shard = loss.shard;
        let time = api_types::rfc3339(loss.unix_ms);
        let detail = match &loss.state {
            LossState::Unverified(skipped) => format!(
                "It went on without {}. This warning ends by itself if they return with no further writes",
                self.store_names(&Vec::from_iter(skipped.stores.iter().copied()))
            ),
            LossState::Confirmed(store) => format!(
                "{} has returned with further writes, and keeps them in its `lost+found`",
                self.store_names(&[*store])
            ),
            LossState::Open | LossState::Acknowledged => {
                "A store that returns with them keeps them in its `lost+found`".to_owned()
            }
        };
        let text = format!("shard {shard} may have lost acknowledged writes at {time}. {detail}");
        let command = format!("trine cache acknowledge-loss {shard}");
        Warning::new(Kind::DataLoss, Vec::new(), text, &command)
            .with("shard", shard)
            .with("time", time)
    }

    fn of_damage(&self, number: u8, reason: &str) -> Warning {
        let store = [StoreName { node: self.me, number }];
        let text = format!(
            "store {} has not started, and leaves its files as they are: {reason}",
            self.store_names(&store)
        );
        self.of_stores(Kind::StoreDamaged, &store, text, &format!("trine cache restart {number}"))
            .with("reason", reason)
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

    /// Whether a shard has no slots yet, and nothing is known to keep it from getting a primary and
    /// its replicas.
    fn is_being_set_up(&self, id: ShardId, shard: &Shard) -> bool {
        shard.slots.is_empty()
            && shard.stores.len() > usize::from(self.view.map.policy(shard).replicas)
            && shard.stores.iter().all(|store| self.view.is_fit(*store))
            && !self.view.waiting.contains_key(&id)
            && !self.view.reports.contains_key(&id)
    }

    /// Warns about a failed shard. Only its nodes hold the election, so the others leave the
    /// warning to them.
    fn check_primary(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let up: Vec<_> = shard.stores.iter().filter(|store| is_up(self.view, **store)).collect();
        if !up.is_empty() && up.iter().all(|store| store.node != self.me) {
            return None;
        }
        let awaited = self.view.waiting.get(&id);
        let stores = awaited.filter(|it| !it.is_empty()).unwrap_or(&shard.stores);
        let names = self.store_names(stores);
        let is_abandoned = self.cluster.cache.is_none() && self.nodes_of(&shard.cache).is_empty();
        let (detail, command) = match awaited {
            _ if is_abandoned => (
                "all nodes of its cache were removed: add them again with their `cache*` \
                 directories, or remove the cache with all its keys"
                    .to_owned(),
                format!("trine cache remove {} --accept-loss", shard.cache),
            ),
            Some(awaited) if awaited.is_empty() => (
                format!(
                    "none of {names} is known to have all its keys: restore their files, or give those keys up"
                ),
                format!("trine cache promote {id} --accept-loss"),
            ),
            Some(_) => (
                format!(
                    "waits for {names}, which may have its newest keys: start them, or give those keys up"
                ),
                format!("trine cache promote {id} --accept-loss"),
            ),
            // The cache has given up its replicas, and runs outside the map now.
            None if up.is_empty() && self.cluster.cache.is_some() => return None,
            None if up.is_empty() => (
                format!("waits for {names}, which are all down: start one of them"),
                MEMBERS.to_owned(),
            ),
            None => (format!("elects one among {names}"), SHARDS.to_owned()),
        };
        let text = format!("shard {id} has no primary, and {detail}");
        Some(self.of_stores(Kind::ShardDown, stores, text, &command).with("shard", id))
    }

    /// Warns about a primary that is down while too few voters are up to report it. Its shard never
    /// counts as failed.
    fn check_majority(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let primary = [shard.primary.filter(|it| !is_up(self.view, it.store))?.store];
        let voters = &self.view.map.voters.current;
        let is_present = |node: &&NodeId| match self.view.nodes.get(*node) {
            Some(node) => node.is_up,
            None => {
                self.cluster.members.iter().any(|it| it.node == **node && it.state.is_present())
            }
        };
        let up = voters.iter().filter(is_present).count();
        let text = format!(
            "shard {id} waits for its primary {}, which is down. A failover needs more than half of the voters, \
             but {up} of {} are up: start the nodes that are down",
            self.store_names(&primary),
            voters.len()
        );
        let warning = self.of_stores(Kind::ShardDown, &primary, text, MEMBERS);
        (2 * up <= voters.len()).then(|| warning.with("shard", id))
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
        // A shard without slots has no commands to reject.
        let is_alone = count == 0 && !shard.slots.is_empty();
        let (kind, text) = if policy.acks == Acks::Durable && is_alone {
            let text = "rejects reads and writes, because the cache is linearizable, and no replica is in sync";
            (Kind::ShardReadOnly, text.to_owned())
        } else if policy.acks == Acks::Replica && is_alone {
            let text = "refuses writes, because `acks` is `replica`, and no replica is in sync";
            (Kind::ShardReadOnly, text.to_owned())
        } else if count < wanted && count + 1 < self.nodes_of(&shard.cache).len() {
            (Kind::ReplicasLacking, format!("has {count} of {wanted} replicas in sync"))
        } else {
            return None;
        };
        let nodes = self.node_names(behind.iter().map(|store| &store.node));
        let warning = Warning::new(kind, nodes, format!("shard {id} {text}: {remedy}"), SHARDS);
        Some(warning.with("shard", id).with("replicas", count).with("of", wanted))
    }

    fn check_heat(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let HotSlot { slot, key } = self.view.hot_slots.get(&id)?;
        let key = (self.shows_keys && !key.is_empty()).then(|| {
            let rest = if key.len() < HOT_KEY_BYTES_MAX { "" } else { "…" };
            format!("{}{rest}", String::from_utf8_lossy(key).escape_debug())
        });
        let named = key
            .as_ref()
            .map_or_else(String::new, |key| format!(", whose most used key is `{key}`,"));
        let text = format!(
            "slot {slot}{named} alone takes more CPU time than a mean shard, and no move can help: read its keys from replicas, \
             cache them in the clients, or spread them over several slots"
        );
        let mut warning = self.of_stores(Kind::HotSlot, &[shard.primary?.store], text, HOT);
        warning.values.extend(key.map(|key| ("key".to_owned(), key)));
        Some(warning.with("shard", id).with("slot", slot))
    }

    fn check_zones(&self, id: ShardId, shard: &Shard) -> Option<Warning> {
        let [first, _, ..] = shard.stores[..] else { return None };
        let zone = self.zone(first.node)?;
        if shard.stores.iter().any(|store| self.zone(store.node) != Some(zone)) {
            return None;
        }
        let is_elsewhere = |store: StoreName| {
            self.is_idle(store, &shard.cache) && self.zone(store.node).is_some_and(|it| it != zone)
        };
        let (remedy, command) = if spares(self.view).any(is_elsewhere) {
            ("once all stores are up and in sync, if it has at least the shard's memory", SHARDS)
        } else {
            ("as soon as there is one: add a node there", ADD_NODE)
        };
        let text = format!(
            "the loss of the zone {zone} takes shard {id} down, because all its stores ({}) are there. \
             A spare in another zone replaces a replica {remedy}",
            self.store_names(&shard.stores)
        );
        let warning = self.of_stores(Kind::ShardInOneZone, &shard.stores, text, command);
        Some(warning.with("shard", id).with("zone", zone))
    }

    fn check_nodes(&self, cache: &str, policy: Policy) -> Option<Warning> {
        let (nodes, needed) = (self.nodes_of(cache), usize::from(policy.replicas) + 1);
        let text = format!(
            "the cache {cache} needs {needed} nodes for its replicas, but has {}: add nodes, or lower `--cache-replicas`",
            nodes.len()
        );
        let warning = Warning::new(Kind::TooFewNodes, self.node_names(&nodes), text, ADD_NODE);
        (nodes.len() < needed).then(|| warning.with("cache", cache).with("of", needed))
    }

    fn check_settings(&self, cache: &str, policy: Policy) -> Option<Warning> {
        let differing = self.view.nodes.iter().filter(|(_, node)| {
            node.is_up
                && *node.stores.cache == *cache
                && node.stores.wanted_policy(policy) != policy
        });
        let nodes = self.node_names(differing.map(|(id, _)| id));
        let text = format!(
            "the settings of {} differ from those that the cache {cache} follows ({}consistency {}, replicas {}, acks {}, \
             replace_after {}, balance {}): give all its nodes the same ones, and restart them",
            nodes.join(", "),
            if policy.is_single { "mode single, " } else { "" },
            consistency_name(policy.acks == Acks::Durable),
            policy.replicas,
            acks_name(policy.acks),
            humantime::format_duration(policy.replace_after),
            balance_name(policy.balance),
        );
        let warning = Warning::new(Kind::CacheSettingsDiffer, nodes, text, SHARDS);
        (!warning.nodes.is_empty()).then(|| warning.with("cache", cache))
    }

    /// Whether a spare can take a place in this cache.
    fn is_idle(&self, spare: StoreName, cache: &str) -> bool {
        is_up(self.view, spare)
            && *self.view.nodes[&spare.node].stores.cache == *cache
            && !self.view.map.goals.draining.contains(&spare.node)
    }

    fn check_spares(&self, cache: &str) -> Option<Warning> {
        // It can have no further shard, and three nodes with one replica always leave a spare.
        if self.view.map.shards_of(cache).any(|(_, it)| self.view.map.policy(it).is_single) {
            return None;
        }
        let idle: Vec<StoreName> =
            spares(self.view).filter(|it| self.is_idle(*it, cache)).collect();
        let text = format!(
            "the spare stores {} hold no slots, and only replace stores that are gone: to use their memory, \
             add the stores that a further shard needs",
            self.store_names(&idle)
        );
        (!idle.is_empty()).then(|| self.of_stores(Kind::SpareStores, &idle, text, SHARDS))
    }

    /// A failover needs more than half of the voters.
    fn check_voters(&self) -> Vec<Warning> {
        let (voters, all) = (&self.view.map.voters.current, self.view.map.voters.current.len());
        if all < VOTERS_MIN {
            let text = format!(
                "the cache has no automatic failover, because that needs {VOTERS_MIN} voters, and the cluster has {all}: add nodes"
            );
            return vec![Warning::new(Kind::NoFailover, self.node_names(voters), text, ADD_NODE)];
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
            Warning::new(Kind::VotersInOneZone, self.node_names(&own), text, ADD_NODE)
                .with("zone", zone)
        };
        zones.into_iter().filter(|(_, own)| 2 * own.len() >= all).map(warn).collect()
    }
}
