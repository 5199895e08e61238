//! The identity record: node id, cluster and secret, persisted across restarts.

use crate::{Address, ClusterId, Error, Formation, Founder, Secret};
use base::NodeId;
use serde::{Deserialize, Serialize};

/// Format version, the first byte of the record.
const VERSION: u8 = 2;
/// Version 1, written by builds without clustering: a big-endian node id.
const VERSION_ALONE: u8 = 1;
/// Maximum size of the record in bytes.
pub const IDENTITY_BYTES_MAX: usize = 64 << 10;

/// Identity of a node. Durable before other nodes receive any of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// Never reused after the disk was lost.
    pub node: NodeId,
    pub formation: Formation,
    /// Cluster secret: received from a member, taken from the settings, or created by this node. A secret in the
    /// settings of a later start replaces the stored secret.
    pub secret: Option<Secret>,
    /// Last known addresses of the other members, so that a restart needs no seeds.
    pub peers: Vec<Address>,
}

impl Identity {
    /// A new node that belongs to no cluster.
    #[must_use]
    pub fn fresh(node: NodeId) -> Self {
        Self { node, formation: Formation::Fresh, secret: None, peers: Vec::new() }
    }

    /// Identity of this node as the only member of a new cluster, for recovery after all other nodes are lost.
    /// Surviving members of the old cluster are refused. The secret is kept, so that they can still authenticate and
    /// receive the reason for the refusal.
    #[must_use]
    pub fn alone_in(&self, cluster: ClusterId) -> Self {
        let address = match &self.formation {
            Formation::Formed { founders, .. } | Formation::Adopted { founders, .. } => {
                let own = founders.iter().find(|founder| founder.node == self.node);
                own.and_then(|founder| founder.address.clone())
            }
            Formation::Fresh | Formation::Joining { .. } => None,
        };
        let founders = vec![Founder { node: self.node, address }];
        let formation = Formation::Formed { cluster, founders };
        Self { formation, peers: Vec::new(), ..self.clone() }
    }

    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_extend(self, vec![VERSION])
            .expect("an identity is plain data and memory does not refuse it")
    }

    /// Decodes a record of this or an older version.
    ///
    /// # Errors
    /// If the version is unknown or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let what = "the identity record on disk";
        match bytes.split_first() {
            Some((&VERSION, rest)) if rest.len() <= IDENTITY_BYTES_MAX => {
                let read: Self =
                    postcard::from_bytes(rest).map_err(|why| Error::malformed(what, why))?;
                match read.formation.fault() {
                    Some(why) => Err(Error::malformed(what, why)),
                    None => Ok(read),
                }
            }
            Some((&VERSION_ALONE, rest)) => {
                let number =
                    rest.try_into().map_err(|_| Error::malformed(what, "it is cut off"))?;
                Ok(Self::alone(NodeId(u64::from_be_bytes(number))))
            }
            Some((&VERSION, _)) => Err(Error::malformed(what, "it is too long")),
            Some((&found, _)) => Err(Error::Version { what, found, known: VERSION }),
            None => Err(Error::malformed(what, "it is empty")),
        }
    }

    /// Converts a record of a build without clustering: its node becomes a single-node cluster.
    fn alone(node: NodeId) -> Self {
        // Version 1 contains no address. Other nodes receive the address by gossip.
        let founders = vec![Founder { node, address: None }];
        let cluster = ClusterId::of_founders(&founders);
        let formation = Formation::Formed { cluster, founders };
        Self { formation, ..Self::fresh(node) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_of_version_1_is_a_single_node_cluster() {
        let bytes = [&[1][..], &7u64.to_be_bytes()].concat();
        let read = Identity::decode(&bytes).expect("version 1");
        assert_eq!(read.node, NodeId(7));
        let Formation::Formed { founders, .. } = &read.formation else { panic!("{read:?}") };
        assert_eq!(founders.len(), 1);
        assert_eq!(Identity::decode(&read.encode()), Ok(read));
        assert!(Identity::decode(&[]).is_err() && Identity::decode(&[3]).is_err());
    }
}
