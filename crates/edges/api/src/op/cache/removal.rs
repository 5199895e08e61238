//! Decides whether the shards of the mode `auto` can do without a node.

use crate::problem::Problem;
use api_types::ShardState;
use base::NodeId;
use shards::{Acks, Shard, ShardId, StoreName, View};

const NOT_REMOVED: &str = "the member was not removed";

/// Fails if the removal of `node`, which is called `name`, would lose keys or interrupt writes.
///
/// Reports primaries last, so that a client hands them over only if nothing else prevents the removal.
pub(crate) fn check(view: &View, node: NodeId, name: &str) -> Result<(), Problem> {
    let mut led = Vec::new();
    for (id, shard) in &view.map.shards {
        let Some(own) = shard.stores.iter().find(|store| store.node == node) else { continue };
        let has_failed = ShardState::of(view, *id, shard) == ShardState::Failed;
        check_copies(view, (*id, shard), *own, has_failed, name)?;
        led.extend((shard.is_primary(*own) && !has_failed).then(|| id.to_string()));
    }
    if led.is_empty() {
        return Ok(());
    }
    Err(Problem::new(
        409,
        "has-primaries",
        NOT_REMOVED,
        format!("{name} has the primary of these shards: {}", led.join(", ")),
        "hand them over with `trine cache failover SHARD`, or use `--force` (`force=true`)",
    ))
}

/// Fails if a shard needs the store `own`, because too few others are up and in sync.
fn check_copies(
    view: &View,
    (id, shard): (ShardId, &Shard),
    own: StoreName,
    has_failed: bool,
    name: &str,
) -> Result<(), Problem> {
    if !shard.is_primary(own) && !shard.in_sync.contains(&own) {
        return Ok(());
    }
    let primary = shard.primary.filter(|_| !has_failed).map(|primary| primary.store);
    let synced = shard.in_sync.iter().copied().chain(primary);
    let why = match synced.filter(|store| *store != own && view.is_available(*store)).count() {
        0 => {
            format!("shard {id} would lose its keys: no store outside of {name} is up and in sync")
        }
        1 if view.map.policy(shard).acks == Acks::Replica => format!(
            "shard {id} would refuse writes until a new replica is in sync, because `acks` is `replica`"
        ),
        _ => return Ok(()),
    };
    let next = "start its other stores, or give it another replica with `--cache-replicas` \
                (`trine cache shards` shows them); or use `--force` (`force=true`)";
    Err(Problem::conflict(NOT_REMOVED, why, next))
}
