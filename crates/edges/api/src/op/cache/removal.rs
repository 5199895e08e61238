//! Decides whether the shards of the mode `auto` can do without a node.

use crate::problem::Problem;
use api_types::ShardState;
use base::NodeId;
use shards::{Shard, ShardId, StoreName, View};
use std::collections::BTreeSet;

const NOT_REMOVED: &str = "the member was not removed";

/// Fails if the removal of `node`, which is called `name`, would lose keys or interrupt writes.
///
/// A node that is up must be drained first. One that is down cannot be, and may go if its shards
/// have other copies.
pub(crate) fn check(view: &View, node: NodeId, name: &str) -> Result<(), Problem> {
    let mut held = Vec::new();
    for (id, shard) in &view.map.shards {
        let Some(own) = shard.stores.iter().find(|store| store.node == node) else { continue };
        let is_needed = shard.is_primary(*own) || shard.in_sync.contains(own);
        if is_needed && (!view.is_available(*own) || view.has_failed(*id)) {
            check_copies(view, *id, shard, *own, name)?;
        }
        held.extend((view.is_available(*own) || shard.is_primary(*own)).then(|| id.to_string()));
    }
    if held.is_empty() {
        return Ok(());
    }
    Err(Problem::new(
        409,
        "has-shards",
        NOT_REMOVED,
        format!("{name} has stores of these shards: {}", held.join(", ")),
        format!("run `trine cache drain {name}` first, or use `--force` (`force=true`)"),
    ))
}

/// Fails if `node` and the nodes that are `removed` could go on as a second cache behind a
/// partition.
pub(crate) fn check_leases(
    view: &View,
    removed: &BTreeSet<NodeId>,
    node: NodeId,
    name: &str,
) -> Result<(), Problem> {
    if view.map.shards.is_empty() || !view.map.voters.needs(node, removed) {
        return Ok(());
    }
    Err(Problem::conflict(
        NOT_REMOVED,
        format!(
            "{name} and the nodes that were removed before are half of the cache's voters: behind a partition, they would go on acknowledging writes"
        ),
        "try again in 10 s; if this stays, make sure that all of them have stopped, and use `--accept-loss` (`accept_loss=true`)",
    ))
}

/// Fails if a shard needs the store `own`, because too few others are up and in sync.
fn check_copies(
    view: &View,
    id: ShardId,
    shard: &Shard,
    own: StoreName,
    name: &str,
) -> Result<(), Problem> {
    // Without a primary, the list can name a replica that has restarted without its last writes.
    if ShardState::of(view, id, shard) == ShardState::Failed {
        let why =
            format!("shard {id} has no primary, and {name} may have the only copy of its keys");
        let next = "wait for its failover (`trine cluster warnings` shows what prevents it), or use `--force` (`force=true`)";
        return Err(Problem::conflict(NOT_REMOVED, why, next));
    }
    let primary = shard.primary.map(|primary| primary.store);
    let synced = shard.in_sync.iter().copied().chain(primary);
    let why = match synced.filter(|store| *store != own && view.is_available(*store)).count() {
        0 => {
            format!("shard {id} would lose its keys: no store outside of {name} is up and in sync")
        }
        1 if view.map.policy(shard).acks.needs_replica() => format!(
            "shard {id} would refuse writes until a new replica is in sync, because `acks` is `replica`"
        ),
        _ => return Ok(()),
    };
    let next = "start its other stores, or give it another replica with `--cache-replicas` \
                (`trine cache shards` shows them); or use `--force` (`force=true`)";
    Err(Problem::conflict(NOT_REMOVED, why, next))
}
