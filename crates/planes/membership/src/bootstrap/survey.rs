//! Bootstrap of a cluster that must not start empty, because it replaces a Nacos server that has
//! data.
//!
//! Its nodes never propose founders. The cluster begins like a restored one: one node writes the
//! data to its disk and starts as the only member, and the others join it. All nodes may have the
//! same settings, and may keep them after a disk loss. So a node with an empty disk first runs a
//! *survey*: it starts on a disk in memory, links to its seeds, and publishes a [`Finding`]. It
//! neither founds nor joins a cluster, so it serves no client, and its id is never a member.
//!
//! A surveying node with a file to import *offers* it, by proposing itself as the only founder. No
//! node adopts such a set.
//!
//! # Why at most one node imports
//!
//! * A node imports only while every other seed answers, and is fresh. So an absent node, which may
//!   be a member or may be writing an import, blocks it.
//! * Of the nodes that offer, only the one with the lowest address imports. Unlike ids, addresses
//!   outlast a restart.
//! * A node ends its survey before it writes to its disk. If it crashes, it returns either as a
//!   member or fresh.

use super::Bootstrap;
use crate::Formation;
use base::Instant;
use std::collections::BTreeSet;

/// Tells the operator why a node founds no cluster, and what to do.
pub const EMPTY_CLUSTER_REFUSAL: &str = "the settings name a Nacos database, which Trine does not read, so a new \
    cluster would have no configs. Start on an empty data directory with --import FILE (TRINE_IMPORT) and a dump of \
    that database, restore a backup, or join a running cluster. To start empty, remove SPRING_DATASOURCE_PLATFORM \
    and MYSQL_SERVICE_*, or spring.*.platform and db.url.*";

/// The data with which a new cluster starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InitialData {
    #[default]
    Empty,
    /// The cluster needs data, and this node has none.
    Missing,
    /// This node has a file to import.
    Import,
}

/// What a node without a cluster may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Founding {
    pub data: InitialData,
    /// Whether the node runs only to publish a [`Finding`].
    pub is_survey: bool,
}

impl Founding {
    /// Whether the node may be a founder of an empty cluster.
    pub(crate) fn may_found(self) -> bool {
        self.data == InitialData::Empty && !self.is_survey
    }

    pub(crate) fn offers_import(self) -> bool {
        self.data == InitialData::Import && self.is_survey
    }
}

/// Result of a survey. It is withdrawn when its reasons no longer hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A cluster exists.
    Join,
    /// No cluster exists, and this node is the one to create it.
    Import,
}

impl Bootstrap {
    pub(crate) fn with_founding(mut self, founding: Founding) -> Self {
        self.founding = founding;
        if founding.offers_import() {
            self.proposes = vec![self.me.node];
        }
        self
    }

    /// `other_seeds` is the number of seeds that are not known to lead to this node.
    pub(crate) fn finding(&self, now: Instant, other_seeds: usize) -> Option<Finding> {
        if !self.founding.is_survey {
            return None;
        }
        if self.linked_cluster().is_some() {
            return Some(Finding::Join);
        }
        let mut fresh = BTreeSet::new();
        for (node, other) in self.others.iter().filter(|(_, other)| other.linked && other.at_seed) {
            let announcement = other.recent(now)?;
            let offers = announcement.proposes == [*node];
            let goes_first = offers && Some(&other.address) <= self.me.address.as_ref();
            if announcement.formation != Formation::Fresh || goes_first {
                return None;
            }
            fresh.insert(&other.address);
        }
        let other_founders = self.expect.map_or(0, |expect| expect - 1);
        let is_complete = fresh.len() >= other_seeds.max(other_founders);
        (is_complete && self.founding.offers_import()).then_some(Finding::Import)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Address, ClusterId, Founder, Introduction, PROTOCOLS,
        bootstrap::{Action, PROPOSAL_TTL},
    };
    use InitialData::{Empty, Import, Missing};
    use base::{Engine, HybridTime, NodeId, Now};

    const NOW: Instant = Now::START.instant;

    /// Three fresh nodes. Their ids are in the opposite order of their addresses.
    fn nodes(data: [InitialData; 3], is_survey: bool) -> [Bootstrap; 3] {
        let seeds = ["a:1", "b:1", "c:1"].map(|text| Address::new(text).expect("an address"));
        std::array::from_fn(|k| {
            let me = Founder { node: NodeId(3 - k as u64), address: Some(seeds[k].clone()) };
            let founding = Founding { data: data[k], is_survey: is_survey && data[k] != Empty };
            Bootstrap::new(NOW, me, Formation::Fresh, &seeds, Some(3)).with_founding(founding)
        })
    }

    /// Links all nodes, and lets each hear the others twice. Returns the formations that they want
    /// to persist.
    fn exchange(nodes: &mut [Bootstrap]) -> Vec<Action> {
        let mut actions = Vec::new();
        for sender in (0..nodes.len()).chain(0..nodes.len()) {
            let from = nodes[sender].clone();
            let peer = Introduction {
                node: from.me.node,
                generation: HybridTime::default(),
                cluster: from.formation.cluster(),
                address: from.me.address.clone().expect("an address"),
                protocols: PROTOCOLS,
                engine: Engine::Raft,
            };
            for to in nodes.iter_mut().filter(|to| to.me != from.me) {
                actions.extend(to.linked(NOW, &peer.address, &peer));
                actions.extend(to.received(NOW, peer.node, &peer.address, from.message()));
            }
        }
        actions.retain(|action| matches!(action, Action::Persist(_)));
        actions
    }

    #[test]
    fn only_lowest_address_with_a_file_imports() {
        for (data, importer) in [
            ([Import, Import, Import], Some(0)),
            ([Missing, Import, Import], Some(1)),
            ([Empty, Empty, Import], Some(2)),
            ([Missing, Missing, Missing], None),
        ] {
            let mut nodes = nodes(data, true);
            assert!(exchange(&mut nodes).is_empty(), "{data:?}");
            for (k, node) in nodes.iter().enumerate() {
                let expected = (importer == Some(k)).then_some(Finding::Import);
                assert_eq!(node.finding(NOW, 2), expected, "node {k} of {data:?}");
            }
        }
    }

    #[test]
    fn absent_or_silent_seed_blocks_the_import() {
        let mut nodes = nodes([Import; 3], true);
        exchange(&mut nodes[..2]);
        assert_eq!(nodes[0].finding(NOW, 2), None);
        exchange(&mut nodes);
        assert_eq!(nodes[0].finding(NOW, 2), Some(Finding::Import));
        assert_eq!(nodes[0].finding(NOW, 3), None, "there are more seeds than founders");
        assert_eq!(nodes[0].finding(NOW.after(PROPOSAL_TTL * 2), 2), None);
        let importer = nodes[0].me.node;
        nodes[1].unlinked(importer);
        assert_eq!(nodes[1].finding(NOW, 2), None, "the first node may be writing its disk");
    }

    #[test]
    fn existing_cluster_is_joined_only_after_the_survey() {
        for is_survey in [true, false] {
            let mut nodes = nodes([Import, Missing, Empty], is_survey);
            nodes[2].formation = Formation::Joining { cluster: ClusterId(7) };
            assert_eq!(exchange(&mut nodes).len(), if is_survey { 0 } else { 2 });
            assert_eq!(nodes[0].finding(NOW, 2), is_survey.then_some(Finding::Join));
        }
    }

    #[test]
    fn one_node_that_needs_data_prevents_an_empty_cluster() {
        assert!(!exchange(&mut nodes([Empty; 3], false)).is_empty());
        for data in [Missing, Import] {
            assert!(exchange(&mut nodes([Empty, data, Empty], false)).is_empty());
        }
    }
}
