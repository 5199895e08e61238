//! Keeps files that may be the last copy of acknowledged writes.
//!
//! A store replaces its files when it takes other keys, for example in a full sync. Usually its
//! shard has everything that the old files had. But if a shard has elected a primary without this
//! store, the map records a [`Loss`], and these files may have the missing writes. The store then
//! first *sets them aside*: it links them into `lost+found`, where an operator can recover them.
//! A spare may never take other keys, so it does this as soon as the loss is reported.
//!
//! A loss is *open* until an operator acknowledges it. A copy is named after its loss, and is
//! *protected* from deletion while that is open. A store whose allowed copies are all protected
//! cannot replace its files, and waits for the operator.

use aof::SetAside;
use shards::{Loss, LossState, Map, Position, StoreName};
use slots::SlotSet;

/// Maximum number of copies when a primary deletes slots. A crash between the copy and the
/// replacement leads to another copy under a new name, and a limit of one would then stop the
/// shard. Such copies are links to the same files, so they are cheap.
const PRIMARY_COPIES_MAX: usize = 8;
/// Maximum number of copies of a store that was silent during elections, and has returned with more
/// writes than the winner. Often no client was told of these writes, so a few power failures in a
/// row must not keep the store from syncing.
const SKIPPED_COPIES_MAX: usize = 8;

/// Decides which copies a store makes.
#[derive(Default)]
pub(super) struct LastCopy {
    /// The copy for slots that were deleted from memory, until the disk worker has made it.
    pending: Option<SetAside>,
    /// The last copy that the store has requested as a spare.
    requested: Option<SetAside>,
}

impl LastCopy {
    /// Called before a primary deletes slots of other shards. Returns whether its files must be set
    /// aside first.
    pub fn before_deletion(&mut self, map: &Map, files: Position, slots: &SlotSet) -> bool {
        let Some(copy) = set_aside_slots(map, files, slots) else { return false };
        self.pending = Some(copy);
        true
    }

    /// The copy to make before the files are replaced. `overwritten` is their position, if the new
    /// files have other keys.
    pub fn before_replacement(&self, map: &Map, overwritten: Option<Position>) -> Option<SetAside> {
        match &self.pending {
            // An earlier attempt may have failed because of a protected copy, whose loss is
            // acknowledged by now.
            Some(copy) => Some(SetAside { protected: protected(map), ..copy.clone() }),
            None => set_aside(map, overwritten?),
        }
    }

    /// The copy to make now, if the store is a spare whose files have lost writes. Each request is
    /// returned once. It changes when a loss is acknowledged, which can make room for the copy.
    pub fn take_spare_copy(
        &mut self,
        map: &Map,
        me: StoreName,
        files: Position,
    ) -> Option<SetAside> {
        let is_verified = |loss: &&Loss| !matches!(loss.state, LossState::Unverified(_));
        let has_lost_writes = map.open_losses().filter(is_verified).any(|it| it.concerns(files));
        if !has_lost_writes || map.shard_of(me).is_some() {
            return None;
        }
        let copy = set_aside(map, files).filter(|copy| self.requested.as_ref() != Some(copy))?;
        self.requested = Some(copy.clone());
        Some(copy)
    }

    pub fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// Notes the name of the last copy that the disk worker has made.
    pub fn confirm(&mut self, name: Option<&str>) {
        self.pending.take_if(|copy| Some(copy.name.as_str()) == name);
    }
}

/// The copy for files that end at this position. `None` if their shard still exists, and no loss
/// concerns them. They may then have a few writes that a failover has discarded, but only as far as
/// the setting `acks` allows that.
fn set_aside(map: &Map, files: Position) -> Option<SetAside> {
    // If several losses concern the files, an open one must give the name, so that the copy is
    // protected.
    let loss = map.open_losses().chain(&map.losses).find(|loss| loss.concerns(files));
    let (prefix, copies_max) = match loss {
        Some(loss @ Loss { state: LossState::Confirmed(_) | LossState::Unverified(_), .. }) => {
            (prefix_of(loss), SKIPPED_COPIES_MAX)
        }
        Some(loss) => (prefix_of(loss), 1),
        None if map.shards.values().any(|shard| shard.lineage == files.lineage) => return None,
        // The map does not know the shard of these files. For example, all nodes have lost their
        // logs and formed a new cluster.
        None => (format!("{}of-{:016x}-", SetAside::PREFIX, files.lineage), 1),
    };
    Some(copy_named(&prefix, map, files, copies_max))
}

/// The copy for a primary that has keys in `slots`, which the map gives to other shards. `None` if
/// it may just delete them.
///
/// Such keys are normally left over from a move. But a map that was recovered from an older state
/// can lack the move that has brought them here. It then names their former shard, which has
/// deleted them. So while this shard has an open loss, only a move that has ended after the loss
/// proves that another shard has the keys.
fn set_aside_slots(map: &Map, files: Position, slots: &SlotSet) -> Option<SetAside> {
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

/// The name includes the position, so that a repeated attempt finds its own copy.
fn copy_named(prefix: &str, map: &Map, files: Position, copies_max: usize) -> SetAside {
    let name = format!("{prefix}{}-{}", files.epoch.0, files.offset);
    SetAside { name, protected: protected(map), copies_max }
}

/// Beginnings of the names of the copies that must not be deleted yet.
fn protected(map: &Map) -> Vec<String> {
    map.open_losses().map(prefix_of).collect()
}

fn prefix_of(loss: &Loss) -> String {
    format!("{}of-shard-{}-before-{}-", SetAside::PREFIX, loss.shard, loss.epoch.0)
}
