//! Checks the `data-loss` alarms of a linearizable cache against the keys that its stores really
//! had.
//!
//! One kind of false alarm is documented. If a restarted store replaces a silent one, that one can
//! return with unacknowledged writes, which the cluster cannot tell from acknowledged ones. Any
//! other alarm without a lost write is a bug.

use super::laws::Content;
use crate::world::World;
use shards::{Acks, KeyState, Loss, LossState, Position, Report, StoreName};
use std::collections::{BTreeMap, BTreeSet};

/// What the stores had while they neither led nor followed.
#[derive(Default)]
pub(super) struct IdleStores {
    keys: BTreeMap<(StoreName, Position), Content>,
    /// The positions that rested only on the files of a restarted store.
    restarts: BTreeSet<Position>,
}

impl IdleStores {
    /// The last keys of a store from before the promotion of `loss`.
    fn keys_before(&self, store: StoreName, loss: &Loss) -> Option<&Content> {
        let promotion = Position { lineage: loss.lineage, epoch: loss.epoch, offset: 0 };
        let ((name, position), keys) = self.keys.range(..(store, promotion)).next_back()?;
        (*name == store && position.lineage == loss.lineage).then_some(keys)
    }
}

impl World {
    pub(super) fn note_idle_store(&mut self, store: usize, report: &Report) {
        if report.is_active || self.cache.layout.auto.is_none_or(|it| it.acks != Acks::Durable) {
            return;
        }
        let Some(position) = report.key_state.position() else { return };
        let state = &self.cache.stores[store];
        let name = state.name.expect("the store has started");
        let host = &state.process.as_ref().expect("the store runs").host;
        let idle = &mut self.cache.idle_stores;
        idle.keys.entry((name, position)).or_insert_with(|| Content::of(host));
        if !matches!(report.key_state, KeyState::Running(_)) {
            idle.restarts.insert(position);
        }
    }

    /// Checks that an alarm is of the documented kind. The cache must have settled.
    ///
    /// # Errors
    /// With the condition that the alarm does not meet.
    pub fn check_loss_alarm(&self, loss: &Loss) -> Result<(), &'static str> {
        let idle = &self.cache.idle_stores;
        let LossState::Confirmed(store) = loss.state else {
            return Err("no store has confirmed it");
        };
        if !loss.kept.is_some_and(|kept| idle.restarts.contains(&kept)) {
            return Err("the promoted store had not restarted");
        }
        let returned = idle.keys_before(store, loss).ok_or("the store had no keys of the shard")?;
        let kept: BTreeSet<u64> =
            self.keys_of_primaries().iter().flat_map(Content::writes).collect();
        if returned.writes().all(|write| kept.contains(&write)) {
            return Err("the cache has kept all writes of the store");
        }
        Ok(())
    }
}
