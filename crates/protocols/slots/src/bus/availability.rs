//! Availability of the cluster (`cluster_state`). While the cluster is unavailable, stores refuse
//! commands with keys.

use super::Bus;
use crate::SLOTS;
use alloc::format;
use base::{Duration, Instant};

/// A restarted primary stays unavailable for this long, so that it can learn of a new owner of its
/// slots.
const RESTART_DELAY: Duration = Duration::from_secs(2);
const REJOIN_DELAY_MIN: Duration = Duration::from_millis(500);
const REJOIN_DELAY_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub struct Availability {
    ok: bool,
    /// Latest time at which this store could not reach a majority of the voters.
    in_minority: Option<Instant>,
}

impl Availability {
    pub fn is_ok(&self) -> bool {
        self.ok
    }
}

impl Bus {
    pub(super) fn update_availability(&mut self) {
        let now = self.now.instant;
        let is_primary = self.members.me().is_primary();
        let has_restarted = !self.is_reopened && now.since(self.started) < RESTART_DELAY;
        if is_primary && !self.availability.ok && has_restarted {
            return;
        }
        let in_majority = self.members.has_majority();
        if !in_majority {
            self.availability.in_minority = Some(now);
        }
        let ok = in_majority && (!self.settings.require_full_coverage || self.covers_all_slots());
        let delay = self.settings.node_timeout.clamp(REJOIN_DELAY_MIN, REJOIN_DELAY_MAX);
        let rejoins = self.availability.in_minority.is_some_and(|time| now.since(time) < delay);
        if ok == self.availability.ok || (ok && is_primary && rejoins) {
            return;
        }
        self.availability.ok = ok;
        self.log(format!("cluster state changed state={}", if ok { "ok" } else { "fail" }));
        self.changed();
    }

    /// Whether each slot has an owner that has not failed.
    fn covers_all_slots(&self) -> bool {
        let working = self.members.iter().filter(|member| !member.has_failed());
        working.map(|member| member.slots.len()).sum::<usize>() == SLOTS
    }
}
