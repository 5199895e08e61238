//! Settings of the cluster plane.

use crate::{Address, Error, Formation, Founding, Identity, PROTOCOLS, Protocols, Secret};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of join addresses.
pub const SEEDS_MAX: usize = gossip::SEEDS_LEN_MAX;

/// Settings of cluster membership on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Identity record from disk.
    pub identity: Identity,
    /// Name that this node requests. With `None`, the node is known by its id.
    pub name: Option<Arc<str>>,
    /// Version of Trine that member lists show for this node.
    pub version: Option<&'static str>,
    /// Address where other nodes reach this node.
    pub advertise: Address,
    /// Address where clients reach this node, for member lists.
    pub api: Option<Address>,
    /// Addresses of other nodes (`--join`). May include this node's own address.
    pub seeds: Vec<Address>,
    /// Number of founders: the nodes that bootstrap the cluster and become its first voters
    /// (`--expect`).
    pub expect: Option<u32>,
    pub founding: Founding,
    /// Whether this node stays a learner (`--voter=false`).
    pub never_votes: bool,
    /// Cluster secret from the settings. Takes precedence over the one on disk.
    pub secret: Option<Secret>,
    /// Whether this node should run the cache. The node does so only if no other node has claimed
    /// the cache.
    pub cache: bool,
    /// Whether this node runs stores of a Redis Cluster.
    pub stores: bool,
    /// Whether this node is in the zone that it prefers for the leader and for the primary of a
    /// `single` cache.
    pub is_preferred: bool,
    /// Protocol versions that this node reads. Only tests of mixed clusters deviate from
    /// [`PROTOCOLS`].
    pub protocols: Protocols,
}

impl Settings {
    /// Settings for a single-node cluster.
    #[must_use]
    pub fn alone(identity: Identity, advertise: Address) -> Self {
        Self {
            identity,
            name: None,
            version: None,
            advertise,
            api: None,
            seeds: Vec::new(),
            expect: None,
            founding: Founding::default(),
            never_votes: false,
            secret: None,
            cache: false,
            stores: false,
            is_preferred: false,
            protocols: PROTOCOLS,
        }
    }

    /// Whether the settings name no other node, so that this node has no cluster to join if its
    /// disk is empty.
    pub(crate) fn is_alone(&self) -> bool {
        let others = self.seeds.iter().any(|seed| *seed != self.advertise);
        let expected = self.expect.is_some_and(|expect| expect > 1);
        !others && !expected
    }

    /// Checks that the settings do not contradict each other.
    ///
    /// # Errors
    /// [`Error::Settings`] with the problem and its solution, [`Error::EmptyCluster`] or
    /// [`Error::Voter`].
    pub fn check(&self) -> Result<(), Error> {
        let wrong = |what: String| Err(Error::Settings(what));
        if self.seeds.len() > SEEDS_MAX {
            return wrong(format!("at most {SEEDS_MAX} addresses to join may be given"));
        }
        self.name.as_deref().map_or(Ok(()), crate::check_name).map_err(Error::Settings)?;
        if self.never_votes {
            return match self.identity.formation {
                Formation::Adopted { .. } | Formation::Formed { .. } => Err(Error::Voter),
                Formation::Fresh if self.seeds.iter().all(|seed| *seed == self.advertise) => wrong(
                    "a node that never votes cannot form a cluster: give `join` for the voters"
                        .to_owned(),
                ),
                Formation::Fresh | Formation::Joining { .. } => Ok(()),
            };
        }
        let has_data = self.identity.formation != Formation::Fresh || self.founding.offers_import();
        if self.is_alone() && !has_data && !self.founding.may_found() {
            return Err(Error::EmptyCluster(self.founding.data));
        }
        let Some(expect) = self.expect else { return Ok(()) };
        let all: BTreeSet<&Address> = self.seeds.iter().chain([&self.advertise]).collect();
        let (expect, count) = (expect as usize, all.len());
        if expect == 0 || expect > count {
            return wrong(format!(
                "expect {expect} nodes, but with this one there are {count} addresses: give `join` for every node"
            ));
        }
        if expect * 2 <= count {
            return wrong(format!(
                "expect {expect} of {count} addresses could form two clusters: expect more than half of them"
            ));
        }
        Ok(())
    }
}
