//! Detects that many providers are lost together. Applications rarely die at the same moment, but
//! one load balancer or firewall cuts them all off.
//!
//! Every node counts closed connections by itself, from their tombstones. Timeouts cannot be
//! counted like that: they fire one by one, and the first would empty its service. So nodes report
//! their [silent providers](super::silent_providers) to each other, which reveals the loss before
//! any timeout.

use super::listing::Loss;
use crate::{ClientId, InstanceAddress, RegistrationKey, Settings};
use base::{Duration, Instant, NodeId};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Smallest share of all providers that is a mass loss, in percent. The figure is Eureka's.
const PERCENT_MIN: usize = 15;
/// Smallest number of addresses in a mass loss. One process can have several connections.
const ADDRESSES_MIN: usize = 3;
/// Number of providers among which distinct addresses are sought.
const SAMPLED_MAX: usize = 64;
/// Time within which connections count as closed together. SDKs use theirs at least this often.
pub(super) const CLOSES_WINDOW: Duration = Duration::from_secs(5);
/// Time within which a silent provider times out.
const TIMEOUTS_WINDOW: Duration = Duration::from_secs(20);
/// Interval of reports, while there is something to report.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which a report counts.
const REPORT_LIFETIME: Duration = Duration::from_secs(3);
/// Time after the last report of a mass loss in which unwitnessed losses are taken for a part of
/// it.
const ONGOING_TIME: Duration = Duration::from_secs(10);

/// A number of providers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Providers {
    count: usize,
    /// Up to `ADDRESSES_MIN` of their IP addresses and ports.
    addresses: BTreeSet<(Arc<str>, u16)>,
}

impl Providers {
    /// Counts providers, given one address of each.
    pub(crate) fn at<'a>(all: impl ExactSizeIterator<Item = &'a Arc<InstanceAddress>>) -> Self {
        let mut providers = Self { count: all.len(), addresses: BTreeSet::new() };
        providers.sample(all.map(|address| (address.ip.clone(), address.port)));
        providers
    }

    fn add(&mut self, other: &Self) {
        self.count = self.count.saturating_add(other.count);
        self.sample(other.addresses.iter().cloned());
    }

    fn sample(&mut self, addresses: impl Iterator<Item = (Arc<str>, u16)>) {
        for address in addresses.take(SAMPLED_MAX) {
            if self.addresses.len() == ADDRESSES_MIN {
                return;
            }
            self.addresses.insert(address);
        }
    }

    fn are_many_of(&self, total: usize) -> bool {
        self.addresses.len() >= ADDRESSES_MIN && self.count >= (total * PERCENT_MIN).div_ceil(100)
    }
}

/// What a node tells its peers about missing providers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LossReport {
    pub(crate) silent: Providers,
    /// Remaining time for which the sender lists fallbacks of a mass loss.
    pub(crate) left_ms: u64,
}

/// A mass loss whose fallbacks some node lists.
#[derive(Clone, Copy, Debug)]
struct Ongoing {
    reported_at: Instant,
    until: Instant,
}

/// The evidence of a mass loss. All times are on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct MassLoss {
    /// Lifetime of the fallbacks if connections were closed. The processes may well have ended.
    kept_after_closes: Duration,
    /// Lifetime of the fallbacks after timeouts.
    kept_after_timeouts: Duration,
    /// One registration of each connection that closed within `CLOSES_WINDOW`, oldest first.
    closes: VecDeque<(Instant, RegistrationKey)>,
    closed_clients: BTreeSet<Arc<ClientId>>,
    /// The silent providers of each node, with the time of its report.
    silent: BTreeMap<NodeId, (Instant, Providers)>,
    /// Losses before these times are part of a mass loss.
    closing_until: Instant,
    timing_out_until: Instant,
    ongoing: Option<Ongoing>,
    /// End of the mass loss that an earlier run of this node has seen.
    restored_until: Instant,
    has_begun: bool,
    next_report: Instant,
}

impl MassLoss {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            kept_after_closes: settings.hold_time,
            kept_after_timeouts: settings.preservation_limit(),
            ..Self::default()
        }
    }

    /// Counts the connection of a registration as closed. `total` is the number of providers
    /// with a connection, including this one.
    pub(crate) fn count_close(
        &mut self,
        now: Instant,
        key: &RegistrationKey,
        registered_at: Instant,
        total: usize,
    ) {
        let outdated = self.closes.partition_point(|(at, _)| now.since(*at) >= CLOSES_WINDOW);
        for (_, key) in self.closes.drain(..outdated) {
            self.closed_clients.remove(&key.client);
        }
        if !self.closed_clients.insert(key.client.clone()) {
            return;
        }
        self.closes.push_back((now, key.clone()));
        // This client got through after the earlier closes, so they had another cause.
        let earlier = self.closes.partition_point(|(at, _)| *at < registered_at);
        let closed = Providers::at(self.closes.range(earlier..).map(|(_, key)| &key.address));
        if closed.are_many_of(total + closed.count.saturating_sub(1)) {
            self.has_begun |= self.closing_until <= now;
            self.closing_until = now.after(CLOSES_WINDOW);
        }
    }

    /// Replaces the silent providers of a node. `total` is the number of all providers.
    pub(crate) fn count_silent(
        &mut self,
        now: Instant,
        node: NodeId,
        silent: Providers,
        total: usize,
    ) {
        self.silent.retain(|_, (at, _)| now.since(*at) < REPORT_LIFETIME);
        self.silent.insert(node, (now, silent));
        let mut all = Providers::default();
        for (_, providers) in self.silent.values() {
            all.add(providers);
        }
        if all.are_many_of(total) && !self.kept_after_timeouts.is_zero() {
            self.has_begun |= !self.is_timing_out(now);
            self.timing_out_until = now.after(TIMEOUTS_WINDOW);
        }
    }

    /// Notes that a node keeps fallbacks for the time `left`.
    pub(crate) fn note_ongoing(&mut self, now: Instant, left: Duration) {
        let left = left.min(self.kept_after_timeouts);
        if !left.is_zero() {
            self.has_begun |= self.ongoing_until(now).is_none();
            self.ongoing = Some(Ongoing { reported_at: now, until: now.after(left) });
        }
    }

    /// Continues the mass loss of a warm-start snapshot.
    pub(crate) fn restore(&mut self, now: Instant, left: Duration) {
        self.note_ongoing(now, left);
        self.restored_until = now.after(left);
    }

    /// Whether a mass loss may include instances of which this node has no record.
    pub(crate) fn may_have_unknown_part(&self, now: Instant) -> bool {
        now < self.restored_until || self.ongoing_until(now).is_some()
    }

    /// The end of the fallbacks that some node lists because of a mass loss.
    fn ongoing_until(&self, now: Instant) -> Option<Instant> {
        self.ongoing.filter(|it| now.since(it.reported_at) < ONGOING_TIME).map(|it| it.until)
    }

    /// Whether many providers are about to time out, or have just done so.
    pub(crate) fn is_timing_out(&self, now: Instant) -> bool {
        now < self.timing_out_until
    }

    /// The end of a fallback, if its loss is part of a mass loss.
    pub(crate) fn keeps_until(&self, now: Instant, loss: Loss) -> Option<Instant> {
        let is_recent = now.since(loss.at) <= CLOSES_WINDOW;
        if is_recent && self.is_timing_out(now) {
            Some(loss.at.after(self.kept_after_timeouts))
        } else if is_recent && now < self.closing_until {
            Some(loss.at.after(self.kept_after_closes))
        } else {
            self.ongoing_until(now).filter(|_| !loss.is_witnessed)
        }
    }

    /// Whether a mass loss has begun since the last call, so that earlier losses need a review.
    pub(crate) fn take_beginning(&mut self) -> bool {
        std::mem::take(&mut self.has_begun)
    }

    /// Earliest time of the next report.
    pub(crate) fn next_report(&self) -> Instant {
        self.next_report
    }

    pub(crate) fn note_report(&mut self, now: Instant) {
        self.next_report = now.after(REPORT_INTERVAL);
    }
}
