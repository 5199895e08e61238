//! Decides whether the files of a store may be overwritten, or must move to `lost+found` first.

use aof::SetAside;
use shards::{Loss, Map, Position, Shard};

/// `None` if files at this position have nothing that the cache lacks, beyond the unreplicated tail of a failover.
pub(crate) fn set_aside(map: &Map, files: Position) -> Option<SetAside> {
    let prefix = match map.losses.iter().find(|loss| loss.concerns(files)) {
        Some(loss) => prefix_of(loss),
        None if map.shards.values().any(|shard| continues(shard, files)) => return None,
        // For example, all nodes have lost their logs and formed a new cluster.
        None => format!("{}of-{:016x}-", SetAside::PREFIX, files.lineage),
    };
    let name = format!("{prefix}{}-{}", files.epoch.0, files.offset);
    Some(SetAside { name, protected: map.open_losses().map(prefix_of).collect() })
}

/// Whether the shard's history includes the epoch of these files. After `trine cluster recover`, the map can lack some.
fn continues(shard: &Shard, files: Position) -> bool {
    let start = shard.primary.and_then(|primary| primary.position);
    let is_skipped =
        start.is_some_and(|start| start.epoch < files.epoch && files.epoch < shard.epoch);
    shard.lineage == files.lineage && !is_skipped
}

fn prefix_of(loss: &Loss) -> String {
    format!("{}of-shard-{}-before-{}-", SetAside::PREFIX, loss.shard, loss.epoch.0)
}
