//! Detects *strangers*: nodes of another cluster that this node dials or is dialed by. Either a
//! stranger answers at the address of an expected member, or a stranger expects one of its own
//! members at the address of this node.
//!
//! Both happen when a node has formed a cluster of its own by mistake: it lost its disk and started
//! without `join`, or it started once before it had the settings of the cluster. Such a node is
//! ready and serves clients, but has no data.
//!
//! A node with another consensus engine is a stranger too, even if it has no cluster yet. So is a
//! node whose certificate has expired, because it cannot prove who it is.

use crate::{Address, Cluster};
use base::{Duration, Engine, Instant};
use std::collections::BTreeMap;

/// Time after which a contact is forgotten. Nodes repeat refused attempts within 30 s.
const STRANGER_TTL: Duration = Duration::from_secs(120);
/// Maximum number of remembered addresses. Further addresses are ignored. The limit is needed
/// because any unauthenticated host can cause [`Stranger::ExpectsMember`].
const STRANGERS_MAX: usize = 32;

/// Relation to a node that does not belong to this cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stranger {
    /// Both nodes have the same secret, but belong to different clusters.
    OtherCluster,
    /// The dialed node has the same secret, but another cluster label.
    OtherLabel,
    /// The other node does not know this node's secret or join token.
    RefusesKey,
    /// The other node expects a member of its cluster at the address of this one. Not
    /// authenticated.
    ExpectsMember,
    /// The other node runs another consensus engine.
    OtherEngine { own: Engine, other: Engine },
    /// The dialed node has presented an expired certificate.
    CertificateExpired,
    /// This node never votes, and the other node's cluster has not finalized its upgrade.
    NotFinalized,
}

/// Last contact with each stranger, by its address.
#[derive(Debug, Default)]
pub(crate) struct Strangers(BTreeMap<String, Contact>);

#[derive(Clone, Copy, Debug)]
struct Contact {
    stranger: Stranger,
    at: Instant,
    /// Whether the node is confirmed as a stranger, and therefore reported. `RefusesKey` needs two
    /// refusals, because a network failure during authentication looks the same as a refusal.
    is_certain: bool,
}

impl Strangers {
    /// Records a contact. Returns `true` if this contact newly confirms the node as a stranger.
    fn record(&mut self, now: Instant, address: &str, stranger: Stranger) -> bool {
        let before = self.0.get(address).copied();
        if self.0.len() >= STRANGERS_MAX && before.is_none() {
            return false;
        }
        let before = before.filter(|before| before.stranger == stranger);
        let is_certain = before.is_some() || stranger != Stranger::RefusesKey;
        self.0.insert(address.to_owned(), Contact { stranger, at: now, is_certain });
        is_certain && before.is_none_or(|before| !before.is_certain)
    }

    pub(crate) fn remove(&mut self, address: &str) {
        self.0.remove(address);
    }

    pub(crate) fn remove_all(&mut self, stranger: Stranger) {
        self.0.retain(|_, contact| contact.stranger != stranger);
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.0.values().map(|contact| contact.at.after(STRANGER_TTL)).min()
    }

    pub(crate) fn listed(&self) -> BTreeMap<String, Stranger> {
        let certain = self.0.iter().filter(|(_, contact)| contact.is_certain);
        certain.map(|(address, contact)| (address.clone(), contact.stranger)).collect()
    }
}

impl Stranger {
    /// Names the problem and its solution. `addresses` are separated by commas.
    #[must_use]
    pub fn explain(self, this: &str, addresses: &str) -> String {
        match self {
            Self::OtherCluster => format!(
                "{this} and {addresses} belong to different clusters: stop the node whose data is not needed, empty \
                 its data directory, and start it with `join`"
            ),
            Self::OtherLabel => format!(
                "{this} and {addresses} have different cluster labels: unless one side is a copy, start both with \
                 the same --cluster-label"
            ),
            Self::RefusesKey => format!(
                "{addresses} does not know the secret or join token of {this}: compare the secrets (spaces and a \
                 byte order mark count), or create a new token. \
                 If the cluster there was restored or recovered on purpose, {this} must join it with an empty \
                 data directory. Only if a member there has lost its disk and formed a new cluster by mistake: stop \
                 it, empty its data directory, and start it with `join` and a new token"
            ),
            Self::ExpectsMember => format!(
                "{addresses} expects a member of its cluster here, but {this} has formed a new one. Anybody can \
                 cause this message. Only if {this} has lost its disk: stop it, empty its data directory, and start \
                 it with `join` and a new join token"
            ),
            Self::CertificateExpired => format!(
                "the peer certificate of {addresses} has expired, so {this} cannot connect: replace it. If it is \
                 still valid, correct the clock of {this}"
            ),
            Self::NotFinalized => format!(
                "{this} has `voter = false`, which needs a finalized upgrade, so it does not join {addresses}: \
                 upgrade all nodes, and run `trine cluster finalize-upgrade`"
            ),
            Self::OtherEngine { own, other } => format!(
                "{this} runs the consensus engine {own}, but {addresses} runs {other}: start the new node with the \
                 --consensus of the cluster. If it has formed a cluster of its own, empty its data directory first"
            ),
        }
    }
}

impl Cluster {
    pub(crate) fn record_stranger(&mut self, address: &str, stranger: Stranger) {
        if self.strangers.record(self.now.instant, address, stranger) {
            self.view_is_old = true;
            self.log_warning(stranger.explain(&self.replicated.names.of(self.me.node), address));
        }
    }

    pub(crate) fn record_expired_certificate(&mut self, address: &Address) {
        // No link to the own address would ever end the warning.
        if !self.is_own_address(address) {
            self.record_stranger(address.as_str(), Stranger::CertificateExpired);
        }
    }

    pub(crate) fn expire_strangers(&mut self) {
        let now = self.now.instant;
        let len = self.strangers.0.len();
        self.strangers.0.retain(|_, contact| now.since(contact.at) < STRANGER_TTL);
        self.view_is_old |= self.strangers.0.len() != len;
    }

    /// Addresses in `join` that this node ignores, because it is already the only member of a
    /// cluster. Either the node formed its cluster before `join` was set, or all other members are
    /// lost.
    pub(crate) fn ignored_seeds(&self) -> Vec<Address> {
        let mut members = self.membership.voters.iter().chain(&self.membership.learners);
        if self.membership.voters.is_empty() || members.any(|node| *node != self.me.node) {
            return Vec::new();
        }
        self.settings.seeds.iter().filter(|seed| !self.is_own_address(seed)).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeated_refusal_of_key_is_listed() {
        let (mut strangers, now) = (Strangers::default(), Instant::default());
        assert!(!strangers.record(now, "a:1", Stranger::RefusesKey));
        assert!(strangers.listed().is_empty());
        assert!(strangers.record(now, "a:1", Stranger::RefusesKey));
        assert!(!strangers.record(now, "a:1", Stranger::RefusesKey), "it is not new");
        assert!(strangers.record(now, "b:1", Stranger::OtherCluster));
        assert_eq!(strangers.listed().len(), 2);
    }
}
