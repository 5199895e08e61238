//! Log lines and metrics about links and rejected connections. Everything is counted, but
//! repetitions are not logged.

use super::PeerError;
use base::NodeId;
use membership::Address;
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// Minimum interval between log lines for the same kind of rejection, so that an attacker cannot
/// fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A network failure is logged as a warning only after it has lasted this long. A restarting node
/// is unreachable for a moment, and the announcement that it leaves can arrive after its
/// connections have ended.
const RESTART_GRACE: Duration = Duration::from_secs(1);

/// Counters of links and rejections, and the last logged state of each address.
#[derive(Debug, Default)]
pub(crate) struct PeerLog(Mutex<Counts>);

#[derive(Debug, Default)]
struct Counts {
    /// Rejected connections, by reason.
    rejections: BTreeMap<&'static str, Rejections>,
    /// Addresses that cannot be reached.
    failures: BTreeMap<Address, Failure>,
    /// Number of links that were opened, by address.
    links_opened: BTreeMap<Address, u64>,
}

#[derive(Debug)]
struct Failure {
    since: Instant,
    /// Reason that was last logged.
    logged: Option<&'static str>,
}

impl Failure {
    /// Whether to log this failure. The node keeps redialing, so a reason is logged only if it
    /// differs from the last logged one.
    fn is_news(&mut self, error: &PeerError) -> bool {
        let is_lasting = !is_network_failure(error) || self.since.elapsed() >= RESTART_GRACE;
        is_lasting && self.logged.replace(error.label()) != Some(error.label())
    }
}

fn is_network_failure(error: &PeerError) -> bool {
    use std::io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    match error {
        PeerError::Io { .. } | PeerError::ClosedByPeer | PeerError::NotRunning => true,
        PeerError::Tls(error) => {
            matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
        }
        _ => false,
    }
}

/// Rejected connections with the same reason.
#[derive(Debug, Default)]
struct Rejections {
    count: u64,
    unlogged_count: u64,
    last_logged: Option<Instant>,
}

impl PeerLog {
    pub(super) fn record_rejection(&self, from: SocketAddr, error: &PeerError) {
        if error.is_own_address() {
            return;
        }
        let mut counts = self.counts();
        let rejections = counts.rejections.entry(error.label()).or_default();
        rejections.count += 1;
        if is_network_failure(error) || matches!(error, PeerError::NoSecret) {
            // A network failure is normal when a node stops, or when something probes the port.
            // `NoSecret` needs no warning either: the cluster plane already reports that another
            // node takes this one for a member of its cluster.
            tracing::debug!(%from, %error, "connection of an unknown node ended");
            return;
        }
        rejections.unlogged_count += 1;
        if rejections.last_logged.is_none_or(|last| last.elapsed() >= LOG_INTERVAL) {
            let count = std::mem::take(&mut rejections.unlogged_count);
            rejections.last_logged = Some(Instant::now());
            tracing::warn!(%from, %error, count, "connection on the peer port rejected");
        }
    }

    /// Records the end of an accepted connection.
    pub(super) fn record_inbound_end(&self, from: SocketAddr, error: &PeerError) {
        match error {
            PeerError::InvalidFrame(_) | PeerError::FrameSize { .. } => {
                tracing::warn!(%from, %error, "connection of another node closed: it sent invalid data");
            }
            _ => tracing::debug!(%from, %error, "connection of another node ended"),
        }
    }

    /// Records an opened link.
    pub(super) fn record_link(&self, address: &Address, member_id: NodeId, member: Option<&str>) {
        let mut counts = self.counts();
        counts.failures.remove(address);
        *counts.links_opened.entry(address.clone()).or_default() += 1;
        tracing::info!(%address, member, %member_id, "linked to member");
    }

    /// Records the end of a link, or a failed attempt to open one.
    pub(super) fn record_link_end(
        &self,
        address: &Address,
        was_open: bool,
        has_left: bool,
        error: &PeerError,
    ) {
        if matches!(error, PeerError::ClosedHere) || error.is_own_address() || has_left {
            self.counts().failures.remove(address);
            tracing::debug!(%address, %error, "link closed");
            return;
        }
        let mut counts = self.counts();
        let first_failure = || Failure { since: Instant::now(), logged: None };
        let failure = counts.failures.entry(address.clone()).or_insert_with(first_failure);
        if was_open && is_network_failure(error) {
            tracing::info!(%address, %error, "link to member lost");
        } else if was_open {
            tracing::warn!(%address, %error, "link to member ended");
        } else if failure.is_news(error) {
            tracing::warn!(%address, %error, "no link to another node: retrying");
        }
    }

    /// Forgets the addresses that are no longer dialed. A restart can give a node a new one.
    pub(super) fn retain(&self, is_dialed: impl Fn(&Address) -> bool) {
        let mut counts = self.counts();
        counts.failures.retain(|address, _| is_dialed(address));
        counts.links_opened.retain(|address, _| is_dialed(address));
    }

    /// Numbers of rejected connections, by reason.
    pub(crate) fn rejections(&self) -> Vec<(&'static str, u64)> {
        let counts = self.counts();
        counts.rejections.iter().map(|(label, rejections)| (*label, rejections.count)).collect()
    }

    /// Number of links that were opened, by address.
    pub(crate) fn links_opened(&self) -> BTreeMap<Address, u64> {
        self.counts().links_opened.clone()
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn network_failure_is_logged_once_when_it_lasts() {
        let lost = PeerError::ClosedByPeer;
        let mut failure = Failure { since: Instant::now(), logged: None };
        assert!(!failure.is_news(&lost), "the peer may be restarting");
        assert!(failure.is_news(&PeerError::KeyRefused), "a restart does not help");
        assert!(!failure.is_news(&PeerError::KeyRefused));
        tokio::time::advance(RESTART_GRACE).await;
        assert!(failure.is_news(&lost) && !failure.is_news(&lost));
    }
}
