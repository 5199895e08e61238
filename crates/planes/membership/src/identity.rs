//! The identity record: node id, cluster, engine and secret, persisted across restarts.

use crate::{Address, ClusterId, Error, Formation, Founder, Secret};
use base::{Engine, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Format version, the first byte of the record.
const VERSION: u8 = 3;
/// Version 2 lacks the engine at its start. Raft nodes still write it, so that they can return to
/// an older release.
const VERSION_RAFT: u8 = 2;
/// Maximum size of the record in bytes.
pub const IDENTITY_BYTES_MAX: usize = 64 << 10;

/// Identity of a node. Durable before other nodes receive any of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// Never reused after the disk was lost.
    pub node: NodeId,
    pub formation: Formation,
    /// Cluster secret: received from a member, taken from the settings, or created by this node. A
    /// secret in the settings of a later start replaces the stored secret.
    pub secret: Option<Secret>,
    /// Last known addresses of the other members, so that a restart needs no seeds.
    pub peers: Vec<Address>,
    /// Consensus engine of the cluster. It can change only while the formation is `Fresh`.
    #[serde(skip)]
    pub engine: Engine,
    /// Newest protocol version that each other member read when it was last seen. If there are any,
    /// they follow the record, where older releases ignore them.
    #[serde(skip)]
    pub protocols: BTreeMap<NodeId, u16>,
}

impl Identity {
    /// A new node that belongs to no cluster.
    #[must_use]
    pub fn fresh(node: NodeId) -> Self {
        let (formation, engine) = (Formation::Fresh, Engine::default());
        Self {
            node,
            formation,
            secret: None,
            peers: Vec::new(),
            engine,
            protocols: BTreeMap::new(),
        }
    }

    /// Applies the engine of the settings, if they name one. A node without a cluster takes this
    /// engine or the default. Any other node keeps the engine of its cluster.
    ///
    /// # Errors
    /// [`Error::Engine`] if the cluster has another engine.
    pub fn with_engine(self, configured: Option<Engine>) -> Result<Self, Error> {
        if self.formation == Formation::Fresh {
            return Ok(Self { engine: configured.unwrap_or_default(), ..self });
        }
        match configured {
            Some(configured) if configured != self.engine => {
                Err(Error::Engine { stored: self.engine, configured })
            }
            Some(_) | None => Ok(self),
        }
    }

    /// Identity of this node as the only member of a new cluster, for recovery after all other
    /// nodes are lost. Surviving members of the old cluster are refused. The secret is kept, so
    /// that they can still authenticate and receive the reason for the refusal.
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
        // No `..`, so that a field that serde skips cannot be forgotten here.
        let Self { node: _, formation: _, secret: _, peers: _, engine, protocols } = self;
        let mut bytes = match engine {
            Engine::Raft => postcard::to_extend(self, vec![VERSION_RAFT]),
            engine => postcard::to_extend(&(engine, self), vec![VERSION]),
        };
        if !protocols.is_empty() {
            bytes = bytes.and_then(|bytes| postcard::to_extend(protocols, bytes));
        }
        bytes.expect("an identity is plain data and memory does not refuse it")
    }

    /// Decodes a record of this or an older version.
    ///
    /// # Errors
    /// If the version is unknown or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let what = "the identity record on disk";
        match bytes.split_first() {
            Some((&version @ (VERSION | VERSION_RAFT), rest))
                if rest.len() <= IDENTITY_BYTES_MAX =>
            {
                let read = Self::decode_fields(version, rest)
                    .map_err(|why| Error::malformed(what, why))?;
                match read.formation.fault() {
                    Some(why) => Err(Error::malformed(what, why)),
                    None => Ok(read),
                }
            }
            Some((&(VERSION | VERSION_RAFT), _)) => Err(Error::malformed(what, "it is too long")),
            Some((&found, _)) => Err(Error::Version { what, found, known: VERSION }),
            None => Err(Error::malformed(what, "it is empty")),
        }
    }

    fn decode_fields(version: u8, bytes: &[u8]) -> postcard::Result<Self> {
        let (engine, bytes) = match version {
            VERSION_RAFT => (Engine::Raft, bytes),
            _ => postcard::take_from_bytes(bytes)?,
        };
        let (identity, rest) = postcard::take_from_bytes(bytes)?;
        let protocols = if rest.is_empty() { BTreeMap::new() } else { postcard::from_bytes(rest)? };
        Ok(Self { engine, protocols, ..identity })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_versions_are_refused() {
        let bytes = [&[1][..], &7u64.to_be_bytes()].concat();
        assert!(matches!(Identity::decode(&bytes), Err(Error::Version { found: 1, .. })));
        assert!(Identity::decode(&[]).is_err() && Identity::decode(&[4]).is_err());
    }

    #[test]
    fn engine_is_fixed_once_the_node_has_a_cluster() {
        let engine = |identity: &Identity, configured| {
            identity.clone().with_engine(configured).map(|identity| identity.engine)
        };
        let fresh = Identity { engine: Engine::Zab, ..Identity::fresh(NodeId(1)) };
        assert_eq!(engine(&fresh, Some(Engine::Paxos)), Ok(Engine::Paxos));
        assert_eq!(engine(&fresh, None), Ok(Engine::Raft));
        let member = fresh.alone_in(ClusterId(2));
        assert_eq!(engine(&member, None), Ok(Engine::Zab));
        assert_eq!(engine(&member, Some(Engine::Zab)), Ok(Engine::Zab));
        let refused = Error::Engine { stored: Engine::Zab, configured: Engine::Raft };
        assert_eq!(engine(&member, Some(Engine::Raft)), Err(refused));
    }
}
