//! State of a node for a simulator. Reading it has no side effects.

use crate::Host;
use base::{LogIndex, NodeId, Term};
use edge::Views;
use std::{
    fmt::{self, Write as _},
    sync::Arc,
};

/// State of a node at one moment.
#[derive(Clone, Debug, PartialEq)]
pub struct Probe {
    pub node: NodeId,
    /// Whether the node serves clients.
    pub ready: bool,
    pub disk_full: bool,
    pub term: Term,
    /// Leader known to the node.
    pub leader: Option<NodeId>,
    /// Log index of the last applied entry.
    pub applied: LogIndex,
    /// Voters known to the node.
    pub voters: Vec<NodeId>,
    /// Peers to which the node has a link.
    pub peers: Vec<NodeId>,
    /// Whether the node has completely loaded its state tables. If `false`, the views are older
    /// than `applied`.
    pub whole: bool,
    /// The node's view of the cluster.
    pub cluster: Option<Arc<membership::View>>,
}

impl Host {
    /// Reads the state of the node. No other thread may step the node meanwhile.
    #[must_use]
    pub fn probe(&self) -> Probe {
        let (status, whole) = self.driver.inspect(|node| (node.status(), node.is_whole()));
        Probe {
            node: status.node,
            ready: self.lifecycle.is_ready(),
            disk_full: status.disk_full,
            term: status.term,
            leader: status.leader,
            applied: status.applied,
            voters: status.voters,
            peers: status.peers,
            whole,
            cluster: self.views.cluster(),
        }
    }

    /// Reads the state of the node's protocols, with the log from the index `from` on.
    #[must_use]
    pub fn inspect(&self, from: LogIndex) -> node::Inspection {
        self.driver.inspect(|node| node.inspect(from))
    }

    /// Number of sessions that ended in a panic.
    #[must_use]
    pub fn broken_sessions(&self) -> u64 {
        self.sessions.broken_count()
    }

    /// See [`node::Node::check_invariants`].
    pub fn check_invariants(&self) {
        self.driver.inspect(node::Node::check_invariants);
    }

    /// Reads the events about a subject in the journal of the node, oldest first.
    #[must_use]
    pub fn events_of(&self, subject: &journal::Subject) -> Vec<journal::Event> {
        self.driver.inspect(|node| node.events_of(subject))
    }

    /// Describes each published view that differs from one built from scratch. Returns `None` while
    /// the node loads its tables or has halted. No other thread may step the node meanwhile.
    #[must_use]
    pub fn outdated_views(&self) -> Option<Vec<String>> {
        let is_running = self.lifecycle.halted().is_none();
        self.driver.inspect(|node| {
            let is_quiet = is_running && node.is_whole();
            is_quiet.then(|| self.views.differences(&node.views_from_scratch()))
        })
    }

    /// Hash of the configs, their history and the access tables. Nodes that have applied the same
    /// entries have equal hashes.
    #[must_use]
    pub fn state_hash(&self) -> u64 {
        let mut hash = Fnv(0xcbf2_9ce4_8422_2325);
        for entry in self.views.all_configs() {
            let (key, md5) = (&entry.key, &entry.md5);
            writeln!(hash, "{key:?} {md5} {:?} {:?}", entry.revision, entry.created)
                .expect("a sum");
        }
        let revisions = self
            .driver
            .inspect(|node| node.history_rows().map(|(_, it)| it.0).fold(0, u64::wrapping_add));
        writeln!(hash, "{revisions} {:?}", self.views.config_retention()).expect("a sum");
        let access = self.views.access();
        writeln!(hash, "{:?} {:?}", access.revision, access.namespaces).expect("a sum");
        for (name, roles) in &access.roles {
            writeln!(hash, "{name} {roles:?}").expect("a sum");
        }
        hash.0
    }
}

/// The hash function FNV-1a.
struct Fnv(u64);

impl fmt::Write for Fnv {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for byte in text.bytes() {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        Ok(())
    }
}
