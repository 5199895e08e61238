//! Shards of the cache in the mode `auto`. Stores have names such as `n1/2`.

use super::{CacheStatus, Time};
use membership::Names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use shards::{Acks, Balance, Cause, EndedMove, Move, Purpose, Shard, ShardId, StoreName, View};

/// The map of the mode `auto`, as one node knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheShards {
    /// Log index of the last change.
    pub version: u64,
    /// The caches. Empty until the first one has been placed.
    pub caches: Vec<CachePolicy>,
    /// The shards of all caches.
    pub shards: Vec<CacheShard>,
    /// Stores that belong to no shard.
    pub spares: Vec<String>,
    /// Nodes that grant leases and report failures.
    pub voters: Vec<String>,
    /// Nodes whose stores are being taken out of all shards, or are out.
    pub draining: Vec<String>,
    /// The most recent moves of slots, oldest first, and then those that are running.
    pub moves: Vec<SlotMove>,
}

/// Slots that move, or were to move, from one shard to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SlotMove {
    /// Log index of the entry that has ended the move; while it runs, of the one that has begun it.
    pub index: u64,
    /// Number of the source shard.
    pub from: u16,
    /// Number of the target shard.
    pub to: u16,
    /// First and last slot of each range.
    pub slots: Vec<[u16; 2]>,
    /// Reason for the move.
    #[schemars(extend("enum" = ["fill", "empty", "memory", "load", "operator"]))]
    pub purpose: String,
    /// Absent while it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<Time>,
    /// Why it was cancelled, in words. Absent unless it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<String>,
    /// With `progress`, while it runs: the keys that the source has in the slots. Absent if the
    /// source has not answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<KeyAmount>,
    /// With `progress`, while it runs: the keys that have arrived. Absent if the target has not
    /// answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<KeyAmount>,
}

/// Number and size of keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyAmount {
    /// Number of keys.
    pub keys: u64,
    /// Memory of keys and values.
    pub bytes: u64,
}

/// Request to begin the next move that brings slots to a shard. One move takes up to 1 024 slots of
/// one source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlotMoveStart {
    /// First and last slot.
    pub slots: [u16; 2],
    /// Number of the target shard.
    pub to: u16,
}

/// Settings that all nodes of a cache follow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CachePolicy {
    /// Name of the cache.
    pub name: String,
    /// Wanted number of replicas of each shard.
    pub replicas: u8,
    /// Who must have a write before it is acknowledged: `primary` or `replica`.
    #[schemars(extend("enum" = ["primary", "replica"]))]
    pub acks: String,
    /// The configured guarantee. Each shard shows the one that is in force.
    #[schemars(extend("enum" = ["eventual", "linearizable"]))]
    pub consistency: String,
    /// Time for which a node that is down keeps its places, in seconds.
    pub replace_after_s: u64,
    /// What the planner evens out by moving slots.
    #[schemars(extend("enum" = ["load", "memory", "slots", "off"]))]
    pub balance: String,
}

/// Slots, and the stores that hold their keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheShard {
    /// Number of the shard, unique among all caches.
    pub id: u16,
    /// Name of its cache.
    pub cache: String,
    /// First and last slot of each range.
    pub slots: Vec<[u16; 2]>,
    /// Whether its primary works.
    pub state: ShardState,
    /// The guarantee that is in force.
    #[schemars(extend("enum" = ["eventual", "linearizable"]))]
    pub consistency: String,
    /// Log index of the entry that has named the primary; 0 before the first one.
    pub epoch: u64,
    /// Absent while the shard is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<ShardPrimary>,
    /// Its other stores.
    pub replicas: Vec<ShardReplica>,
    /// Voters that report the primary as failed.
    pub reported_by: Vec<String>,
    /// Memory of its keys in bytes, up to 10 s old. Only voters know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<u64>,
    /// CPU time of its primary in percent of a core, averaged over about 5 min. Only voters know
    /// it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_percent: Option<u64>,
}

/// Whether the primary of a shard works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ShardState {
    /// Its node is up, and no voter reports it.
    Ok,
    /// Its node is down, or some voters report it. A failover needs the reports of a majority.
    Suspect,
    /// The shard has no primary yet, or needs a new one.
    Failed,
}

/// The primary of a shard, and its promotion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShardPrimary {
    /// Name of the store.
    pub store: String,
    /// Reason for the promotion.
    pub cause: PromotionCause,
    /// Time of the promotion.
    pub since: Time,
    /// The store that was primary before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<String>,
}

/// Reason why a store has become the primary of its shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PromotionCause {
    /// The shard was new.
    First,
    /// The former primary had failed or restarted.
    Failover,
    /// The former primary has handed over, and the store has all its writes.
    Handover,
    /// No store had all keys, so acknowledged writes may be missing.
    Loss,
}

/// A replica of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShardReplica {
    /// Name of the store.
    pub store: String,
    /// Whether the map lists it as in sync. Only such a replica may replace the primary.
    pub in_sync: bool,
    /// Whether its node is up and does not stop.
    pub up: bool,
    /// With `progress`: the bytes of the stream that it has not confirmed. With `acks = primary`,
    /// it confirms once a second. Absent if it does not receive the stream, or its primary has not
    /// answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_bytes: Option<u64>,
}

/// The next steps of the planner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CachePlan {
    /// Each step with its reason, in words.
    pub steps: Vec<String>,
}

/// Request to make a replica the primary, without a loss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShardFailover {
    /// Name of the replica. By default, any that is in sync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// Request to give a failed shard to the best store that answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShardPromotion {
    /// Must be true: the writes that only silent stores have are lost for good.
    pub accept_loss: bool,
}

/// The promotions of a shard that may have lost acknowledged writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShardLosses {
    /// The request covers the losses up to this epoch.
    pub epoch: u64,
    /// Whether those are acknowledged. If not, repeat the request with `epoch`.
    pub done: bool,
    /// Number of all its losses that no operator has acknowledged.
    pub unacknowledged: usize,
}

/// A change of the primary that has begun. It may still fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShardChange {
    /// Number of the shard.
    pub shard: u16,
    /// Its epoch before the change. The primary has changed once `/v1/cache/shards` shows a later
    /// one.
    pub epoch: u64,
    /// Name of the requested successor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// Name of a store in the API.
pub fn store_name(names: &Names, store: StoreName) -> String {
    store.describe(|node| names.of(node))
}

/// Name of the reason for a move in the API.
#[must_use]
pub fn purpose_name(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Fill => "fill",
        Purpose::Empty => "empty",
        Purpose::Memory => "memory",
        Purpose::Load => "load",
        Purpose::Operator => "operator",
    }
}

impl CacheShards {
    /// Describes a view.
    pub fn of(view: &View, names: &Names) -> Self {
        let policy = |(name, policy): (&std::sync::Arc<str>, &shards::Policy)| CachePolicy {
            name: name.to_string(),
            replicas: policy.replicas,
            acks: acks_name(policy.acks).to_owned(),
            consistency: consistency_name(policy.acks == Acks::Durable).to_owned(),
            replace_after_s: policy.replace_after.as_secs(),
            balance: balance_name(policy.balance).to_owned(),
        };
        let (shards, moves) = (view.map.shards.iter(), &view.map.moves);
        let open = moves.open.iter().map(|(id, open)| SlotMove::of(id.0, open));
        Self {
            version: view.map.version.0,
            caches: view.map.caches.iter().map(policy).collect(),
            shards: shards.map(|(id, shard)| CacheShard::of(view, names, *id, shard)).collect(),
            spares: sorted(spares(view).map(|store| store_name(names, store))),
            voters: names.of_all(&view.map.voters.current),
            draining: names.of_all(&view.map.goals.draining),
            moves: moves.ended.iter().map(SlotMove::of_ended).chain(open).collect(),
        }
    }

    /// Adds the lags and the progress of moves that the primaries have reported.
    pub fn add_progress(&mut self, status: &CacheStatus) {
        for store in &status.stores {
            let Some(numbers) = &store.numbers else { continue };
            let is_led =
                |it: &&mut CacheShard| it.primary.as_ref().is_some_and(|it| it.store == store.name);
            for replica in self.shards.iter_mut().filter(is_led).flat_map(|it| &mut it.replicas) {
                // The connection to a node that is down can linger.
                replica.lag_bytes =
                    numbers.lag_bytes.get(&replica.store).copied().filter(|_| replica.up);
            }
            if let Some(moving) = numbers.moving
                && let Some(open) =
                    self.moves.iter_mut().find(|it| it.index == moving.index && it.ended.is_none())
            {
                let side = if moving.target { &mut open.copied } else { &mut open.total };
                *side = Some(moving.amount);
            }
        }
    }
}

impl SlotMove {
    fn of(index: u64, Move { from, to, slots, purpose }: &Move) -> Self {
        let (slots, purpose) =
            (slots.iter().copied().map(Into::into).collect(), purpose_name(*purpose).to_owned());
        let (ended, cancelled, total, copied) = Default::default();
        Self { index, from: *from, to: *to, slots, purpose, ended, cancelled, total, copied }
    }

    fn of_ended(EndedMove { index, moved, obstacle, unix_ms }: &EndedMove) -> Self {
        let (ended, cancelled) =
            (Some(Time { unix_ms: *unix_ms }), obstacle.map(|it| it.to_string()));
        Self { ended, cancelled, ..Self::of(index.0, moved) }
    }
}

impl CacheShard {
    /// Describes a shard of a view.
    pub fn of(view: &View, names: &Names, id: ShardId, shard: &Shard) -> Self {
        let primary = |primary: shards::Primary| ShardPrimary {
            store: store_name(names, primary.store),
            cause: match primary.cause {
                Cause::First => PromotionCause::First,
                Cause::Failover => PromotionCause::Failover,
                Cause::Handover => PromotionCause::Handover,
                Cause::Loss => PromotionCause::Loss,
            },
            since: Time { unix_ms: primary.unix_ms },
            former: shard.former_primary.map(|store| store_name(names, store)),
        };
        let replica = |store| ShardReplica {
            store: store_name(names, store),
            in_sync: shard.in_sync.contains(&store),
            up: view.is_available(store),
            lag_bytes: None,
        };
        Self {
            id,
            cache: shard.cache.to_string(),
            slots: shard.slots.iter().copied().map(Into::into).collect(),
            state: ShardState::of(view, id, shard),
            consistency: consistency_name(shard.is_linearizable).to_owned(),
            epoch: shard.epoch.0,
            primary: shard.primary.map(primary),
            replicas: shard.replicas().map(replica).collect(),
            reported_by: names.of_all(view.reports.get(&id).into_iter().flatten()),
            memory_bytes: None,
            cpu_percent: None,
        }
    }
}

impl ShardState {
    /// State of a shard of a view.
    pub fn of(view: &View, id: ShardId, shard: &Shard) -> Self {
        if view.has_failed(id) || view.waiting.contains_key(&id) {
            Self::Failed
        } else if view.reports.contains_key(&id)
            || shard.primary.is_some_and(|primary| !is_up(view, primary.store))
        {
            Self::Suspect
        } else {
            Self::Ok
        }
    }
}

/// Whether the map counts this store as up.
pub fn is_up(view: &View, store: StoreName) -> bool {
    view.nodes.get(&store.node).is_some_and(|node| node.is_up)
}

/// The stores that are in no shard.
pub fn spares(view: &View) -> impl Iterator<Item = StoreName> {
    let stores = view.nodes.iter().flat_map(|(id, node)| node.stores.names(*id));
    stores.filter(|store| view.map.shard_of(*store).is_none())
}

/// Name of this setting in the API.
pub fn acks_name(acks: Acks) -> &'static str {
    match acks {
        Acks::Primary => "primary",
        Acks::Replica | Acks::Durable => "replica",
    }
}

/// Name of this setting in the API.
pub fn consistency_name(is_linearizable: bool) -> &'static str {
    if is_linearizable { "linearizable" } else { "eventual" }
}

/// Name of this setting in the API.
pub fn balance_name(balance: Balance) -> &'static str {
    match balance {
        Balance::Off => "off",
        Balance::Slots => "slots",
        Balance::Memory => "memory",
        Balance::Load => "load",
    }
}

/// The map orders nodes by their ids, which are random.
pub fn sorted(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut names = Vec::from_iter(names);
    names.sort_unstable();
    names
}
