//! The first message in each direction of a new link.

use crate::{Address, ClusterId, Error, Protocols};
use base::{Engine, HybridTime, NodeId};
use serde::{Deserialize, Serialize};

/// Format version, the first byte.
const VERSION: u8 = 2;
/// Version 1 lacks the engine at its start. Raft nodes still send it, so that older releases accept
/// them.
const VERSION_RAFT: u8 = 1;
/// Maximum size of an encoded introduction in bytes.
pub const INTRODUCTION_BYTES_MAX: usize = 256;

/// Introduction of a node. Both sides send it right after authentication.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Introduction {
    pub node: NodeId,
    /// Hybrid clock of the node at its start.
    pub generation: HybridTime,
    /// Cluster that the node belongs to or is joining.
    pub cluster: Option<ClusterId>,
    /// Address where other nodes reach the node.
    pub address: Address,
    /// Protocol versions that the node reads.
    pub protocols: Protocols,
    /// Consensus engine that the node runs.
    #[serde(skip)]
    pub engine: Engine,
}

/// Reason to refuse a link. Both nodes log the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum LinkRefusal {
    /// The link leads back to the node itself.
    #[error("the connection leads back to the node itself")]
    Itself,
    /// The other node belongs to another cluster.
    #[error("the nodes belong to different clusters")]
    OtherCluster,
    /// The other node was removed from this cluster.
    #[error("a node that was removed from the cluster cannot connect")]
    Removed,
    /// The other node runs on a copied data directory, and the original is alive.
    #[error(
        "another node with the same id is running, and one data directory is a copy of the other"
    )]
    DuplicateIdentity,
    /// One of the two nodes cannot read the protocol version that the other node or the cluster
    /// uses.
    #[error("{}", describe_outdated(&.node.to_string(), *.reads, *.needs))]
    Outdated {
        node: NodeId,
        /// Newest protocol version that the node reads.
        reads: u16,
        /// Protocol version that the node must be able to read.
        needs: u16,
    },
    /// The accepting node does not know the cluster secret, or the join token is not valid any
    /// more.
    #[error("the other node does not know this secret or join token")]
    UnknownKey,
    /// The nodes run these two consensus engines.
    #[error(
        "one node runs the consensus engine {0}, the other {1}: all nodes of a cluster need the same --consensus"
    )]
    OtherEngine(Engine, Engine),
    /// The nodes' [`crate::LabelClaim`]s do not match.
    #[error(
        "the nodes have different cluster labels: unless one is a copy, give both the same --cluster-label"
    )]
    OtherLabel,
}

/// The text of [`LinkRefusal::Outdated`].
pub(crate) fn describe_outdated(node: &str, reads: u16, needs: u16) -> String {
    format!(
        "{node} reads protocol version {reads}, and version {needs} is in use: start a newer version of Trine on {node}"
    )
}

impl Introduction {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let bytes = match self.engine {
            Engine::Raft => postcard::to_extend(self, vec![VERSION_RAFT]),
            engine => postcard::to_extend(&(engine, self), vec![VERSION]),
        };
        bytes.expect("an introduction is plain data and memory does not refuse it")
    }

    /// Decodes an introduction.
    ///
    /// # Errors
    /// If the version is unknown or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let what = "an introduction";
        if bytes.len() > INTRODUCTION_BYTES_MAX {
            return Err(Error::malformed(what, "it is too long"));
        }
        match bytes.split_first() {
            Some((&version @ (VERSION | VERSION_RAFT), rest)) => {
                let (engine, rest) = match version {
                    VERSION_RAFT => (Engine::Raft, rest),
                    _ => postcard::take_from_bytes(rest)
                        .map_err(|why| Error::malformed(what, why))?,
                };
                let (introduction, left): (Self, &[u8]) =
                    postcard::take_from_bytes(rest).map_err(|why| Error::malformed(what, why))?;
                if !left.is_empty() {
                    return Err(Error::malformed(what, "something follows it"));
                }
                if introduction.node.0 == 0 {
                    return Err(Error::malformed(what, "node id 0 is reserved"));
                }
                Ok(Self { engine, ..introduction })
            }
            Some((&found, _)) => Err(Error::Version { what, found, known: VERSION }),
            None => Err(Error::malformed(what, "it is empty")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn introduction_round_trips_within_size_limit() {
        let introduction = Introduction {
            node: NodeId(u64::MAX),
            generation: HybridTime(u64::MAX),
            cluster: Some(ClusterId(u64::MAX)),
            address: Address::new(&"a".repeat(gossip::ADDRESS_BYTES_MAX)).expect("an address"),
            protocols: Protocols { min: u16::MAX, max: u16::MAX },
            engine: Engine::Zab,
        };
        let bytes = introduction.encode();
        assert!(bytes.len() <= INTRODUCTION_BYTES_MAX, "{}", bytes.len());
        assert_eq!(Introduction::decode(&bytes), Ok(introduction));
        for end in 0..bytes.len() {
            assert!(Introduction::decode(&bytes[..end]).is_err());
        }
        assert!(Introduction::decode(&[bytes, vec![0]].concat()).is_err());
    }
}
