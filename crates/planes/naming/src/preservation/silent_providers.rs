//! Finds the providers of this node that have missed their usual sign of life.
//!
//! An HTTP client is watched from its first heartbeat on. Instances that somebody has registered
//! by hand, and then left to expire, say nothing about the network.

use super::mass_loss::Providers;
use crate::{ClientId, InstanceAddress};
use base::{Duration, Instant};
use plane::WorkBudget;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Shortest interval that is expected on a connection. Idle SDKs check theirs every 5 to 10 s.
pub(crate) const CONNECTION_INTERVAL_MIN: Duration = Duration::from_secs(7);
/// Time for which a provider counts as silent, even if its own timeout is longer.
const SILENT_TIME_MAX: Duration = Duration::from_secs(20);
/// Interval at which a silent provider is checked again, because it may have left this node.
const RECHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Checks are rounded up to this many nanoseconds, so that they share a wake-up.
const CHECK_GRAIN_NANOS: u64 = 500_000_000;

#[derive(Clone, Copy, Debug)]
struct Rhythm {
    heard_at: Instant,
    interval: Duration,
}

impl Rhythm {
    fn silent_at(self) -> Instant {
        self.heard_at.after(self.interval.saturating_add(self.interval / 2))
    }
}

/// All times are on the activity clock.
#[derive(Debug, Default)]
pub(crate) struct SilentProviders {
    rhythms: BTreeMap<Arc<ClientId>, Rhythm>,
    /// Exactly one entry for each of `rhythms`.
    checks: BTreeSet<(Instant, Arc<ClientId>)>,
    silent: BTreeMap<Arc<ClientId>, Arc<InstanceAddress>>,
}

impl SilentProviders {
    /// Notes a sign of life of a provider. An interval above `interval_min` is learned, and slowly
    /// forgotten, because a client with a slow rhythm would otherwise look silent again and again.
    pub(crate) fn heard(&mut self, now: Instant, client: &Arc<ClientId>, interval_min: Duration) {
        let learned = self.rhythms.get(client).map_or(Duration::ZERO, |known| {
            let gap = now.since(known.heard_at);
            gap.max(known.interval.saturating_sub(gap / 10))
        });
        let rhythm = Rhythm { heard_at: now, interval: learned.max(interval_min) };
        self.silent.remove(client);
        if self.rhythms.insert(client.clone(), rhythm).is_none() {
            self.schedule(now, rhythm.silent_at(), client.clone());
        }
    }

    /// A client can choose any interval, and must not be remembered for that long after it has
    /// left.
    fn schedule(&mut self, now: Instant, at: Instant, client: Arc<ClientId>) {
        let at = at.min(now.after(SILENT_TIME_MAX)).as_nanos().next_multiple_of(CHECK_GRAIN_NANOS);
        self.checks.insert((Instant::from_nanos(at), client));
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.checks.first().map(|(at, _)| *at)
    }

    /// Runs the checks that are due. `address_of` returns `None` for a client from which this node
    /// expects nothing any more.
    pub(crate) fn check(
        &mut self,
        now: Instant,
        budget: &mut WorkBudget,
        address_of: impl Fn(&Arc<ClientId>) -> Option<Arc<InstanceAddress>>,
    ) {
        while budget.has_room() && self.deadline().is_some_and(|at| at <= now) {
            budget.spend(1);
            let (_, client) = self.checks.pop_first().expect("it has a deadline");
            let silent_at = self.rhythms[&client].silent_at();
            match address_of(&client).filter(|_| now.since(silent_at) < SILENT_TIME_MAX) {
                None => {
                    self.rhythms.remove(&client);
                    self.silent.remove(&client);
                }
                Some(_) if now < silent_at => self.schedule(now, silent_at, client),
                Some(address) => {
                    self.silent.insert(client.clone(), address);
                    self.schedule(now, now.after(RECHECK_INTERVAL), client);
                }
            }
        }
    }

    pub(crate) fn heard_at(&self, client: &ClientId) -> Option<Instant> {
        self.rhythms.get(client).map(|rhythm| rhythm.heard_at)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.silent.is_empty()
    }

    pub(crate) fn providers(&self) -> Providers {
        Providers::at(self.silent.values())
    }
}
