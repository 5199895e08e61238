//! Decides whether the files of a store may be overwritten, or must be kept in `lost+found` first.

use aof::SetAside;
use shards::{Loss, LossState, Map, Position};
use slots::SlotSet;

/// Maximum number of copies of a primary that drops slots. If it crashes before it has replaced its files, it sets them aside
/// again in a new epoch, and its first copy must not stop the shard. Such copies share their files.
const PRIMARY_COPIES_MAX: usize = 8;
/// Maximum number of copies of a store that promotions have skipped. Its further writes are often just unacknowledged, so
/// a few power failures in a row must not keep it out of sync.
const SKIPPED_COPIES_MAX: usize = 8;

/// `None` if files at this position have nothing that the cache lacks, beyond the unreplicated tail of a failover.
pub(crate) fn set_aside(map: &Map, files: Position) -> Option<SetAside> {
    // Only a copy that is named after an open loss is protected.
    let loss = map.open_losses().chain(&map.losses).find(|loss| loss.concerns(files));
    let (prefix, copies_max) = match loss {
        Some(loss @ Loss { state: LossState::Confirmed(_) | LossState::Unverified(_), .. }) => {
            (prefix_of(loss), SKIPPED_COPIES_MAX)
        }
        Some(loss) => (prefix_of(loss), 1),
        None if map.shards.values().any(|shard| shard.lineage == files.lineage) => return None,
        // For example, all nodes have lost their logs and formed a new cluster.
        None => (format!("{}of-{:016x}-", SetAside::PREFIX, files.lineage), 1),
    };
    Some(copy_named(&prefix, map, files, copies_max))
}

/// `None` if a primary may delete its keys in these slots of other shards.
///
/// A recovered map can lack the move that has brought the keys here. Their former shard has deleted them by now.
pub(super) fn set_aside_slots(map: &Map, files: Position, slots: &SlotSet) -> Option<SetAside> {
    let loss = map
        .losses
        .iter()
        .rfind(|loss| loss.state == LossState::Open && loss.lineage == files.lineage)?;
    let mut unexplained = slots.clone();
    for ended in map.moves.ended.iter().filter(|ended| ended.index > loss.epoch) {
        unexplained = &unexplained - &ended.moved.slot_set();
    }
    (!unexplained.is_empty()).then(|| copy_named(&prefix_of(loss), map, files, PRIMARY_COPIES_MAX))
}

fn copy_named(prefix: &str, map: &Map, files: Position, copies_max: usize) -> SetAside {
    let name = format!("{prefix}{}-{}", files.epoch.0, files.offset);
    SetAside { name, protected: protected(map), copies_max }
}

/// Beginnings of the names of the copies that must not be deleted yet.
pub(crate) fn protected(map: &Map) -> Vec<String> {
    map.open_losses().map(prefix_of).collect()
}

fn prefix_of(loss: &Loss) -> String {
    format!("{}of-shard-{}-before-{}-", SetAside::PREFIX, loss.shard, loss.epoch.0)
}
