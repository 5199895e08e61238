//! Detects that this node has started with a wrong cluster secret or label.
//!
//! An isolated node becomes ready after a minute, because the other nodes may be dead. Members that
//! reject its proof are running, so it must not take clients from them. Only the node's own dials
//! count, because anybody can connect with a wrong secret.

use base::{Duration, Instant};
use membership::{Address, View};
use std::collections::BTreeMap;

/// A rejection counts for this long. The next one follows within 10 s: the longest backoff, plus
/// the handshake timeout.
const REJECTION_AGE_MAX: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub(crate) struct Rejections {
    /// Whether some peer has proved the same secret since the start.
    has_authenticated_peer: bool,
    /// Time of the last rejection at each dialed address, if it is recent.
    last: BTreeMap<Address, Instant>,
}

impl Rejections {
    pub(crate) fn record(&mut self, now: Instant, address: Address) {
        self.last.retain(|_, at| now.since(*at) < REJECTION_AGE_MAX);
        self.last.insert(address, now);
    }

    pub(crate) fn record_authenticated_peer(&mut self) {
        self.has_authenticated_peer = true;
    }

    /// Whether a majority of the members reject the secret, and no node has accepted it.
    pub(super) fn is_secret_rejected(&self, now: Instant, view: &View) -> bool {
        let members = view.members.len().max(view.peers.len() + 1);
        self.is_majority(now, &view.peers, members)
    }

    fn is_majority(&self, now: Instant, peers: &[Address], members: usize) -> bool {
        let times = peers.iter().filter_map(|peer| self.last.get(peer));
        let rejecting = times.filter(|at| now.since(**at) < REJECTION_AGE_MAX).count();
        !self.has_authenticated_peer && rejecting > members / 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_recent_rejections_by_most_members_count() {
        let address = |text| Address::new(text).expect("an address");
        let peers = ["a:1", "b:1"].map(address);
        let now = Instant::START;
        let mut rejections = Rejections::default();
        rejections.record(now, address("a:1"));
        rejections.record(now, address("stranger:1"));
        assert!(!rejections.is_majority(now, &peers, 3));
        rejections.record(now, address("b:1"));
        assert!(rejections.is_majority(now, &peers, 3));
        assert!(!rejections.is_majority(now, &peers, 4));
        assert!(!rejections.is_majority(now.after(REJECTION_AGE_MAX), &peers, 3));
        rejections.record_authenticated_peer();
        assert!(!rejections.is_majority(now, &peers, 3));
    }
}
