//! Node records: the data that a node publishes about itself.

use crate::{Error, wire::list};
use alloc::{boxed::Box, sync::Arc, vec::Vec};
use base::NodeId;
use core::fmt;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Maximum length of an address in bytes.
pub const ADDRESS_BYTES_MAX: usize = 128;
/// Maximum number of addresses per node.
pub const ADDRESSES_LEN_MAX: usize = 4;
/// Maximum number of facts per node.
pub const FACTS_LEN_MAX: usize = 8;
/// Maximum length of a fact's value in bytes.
pub const FACT_BYTES_MAX: usize = 64;
/// Maximum length of a record in bytes. A record of this length still fits into a datagram together
/// with the body of any message of the urgent lane.
pub const RECORD_BYTES_MAX: usize = 800;
/// Upper limit for generations, incarnations and versions. Higher numbers come from a faulty peer.
/// Adding one to a valid number never overflows.
pub const NUMBER_MAX: u64 = 1 << 62;

/// Maximum size of a record without its addresses and facts.
const RECORD_FRAME_BYTES: usize = 64;

/// Address of a node: `host:port`, where `host` is a name or an IP address. The program that runs
/// this state machine resolves names.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address(Arc<str>);

impl Address {
    /// Parses an address.
    ///
    /// # Errors
    /// [`Error::Address`] if it is empty, longer than [`ADDRESS_BYTES_MAX`] or contains blanks or
    /// control characters.
    pub fn new(text: &str) -> Result<Self, Error> {
        let plain = !text.chars().any(|c| c.is_control() || c.is_whitespace());
        if text.is_empty() || text.len() > ADDRESS_BYTES_MAX || !plain {
            return Err(Error::Address);
        }
        Ok(Self(text.into()))
    }

    /// The address as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Address;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "an address of at most {ADDRESS_BYTES_MAX} bytes")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Address, E> {
                Address::new(text).map_err(|_| E::invalid_value(de::Unexpected::Str(text), &self))
            }
        }
        deserializer.deserialize_str(Visitor)
    }
}

/// Start time of the process, by the node's hybrid clock, so that each run normally has a greater
/// generation than the last.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Generation(pub u64);

/// Number that a member raises to refute that it is suspect or down.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Incarnation(pub u64);

/// Version of a record. It grows with each change of the description within one generation.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct RecordVersion(pub u64);

/// A set of roles, one per bit. The plane above defines the bits.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Roles(pub u32);

/// Range of peer protocol versions that a node supports.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Protocols {
    /// Oldest supported version.
    pub min: u16,
    /// Newest supported version.
    pub max: u16,
}

/// A small key-value attribute of a node, such as its zone or build. This crate does not interpret
/// it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Fact {
    /// Meaning of the value; unique within a record.
    pub key: u16,
    /// At most [`FACT_BYTES_MAX`] bytes.
    #[serde(deserialize_with = "fact_value")]
    pub value: Box<[u8]>,
}

fn fact_value<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<[u8]>, D::Error> {
    list::<D, u8, FACT_BYTES_MAX>(deserializer).map(Vec::into_boxed_slice)
}

/// The part of a record that can be changed at any time, with `Input::SetLocal`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Description {
    /// At least one address. Gossip uses the first one.
    #[serde(deserialize_with = "list::<_, _, ADDRESSES_LEN_MAX>")]
    pub addresses: Vec<Address>,
    /// Roles of the node.
    pub roles: Roles,
    /// Supported protocol versions.
    pub protocols: Protocols,
    /// Opaque values, sorted by key.
    #[serde(deserialize_with = "list::<_, _, FACTS_LEN_MAX>")]
    pub facts: Vec<Fact>,
}

impl Description {
    /// Validates the description.
    ///
    /// # Errors
    /// [`Error::Record`] with the violated rule.
    pub fn check(&self) -> Result<(), Error> {
        let wrong = |why| Err(Error::Record { why });
        if self.addresses.is_empty() || self.addresses.len() > ADDRESSES_LEN_MAX {
            return wrong("it must have one to four addresses");
        }
        if self.facts.len() > FACTS_LEN_MAX {
            return wrong("more than eight facts");
        }
        if self.facts.iter().any(|fact| fact.value.len() > FACT_BYTES_MAX) {
            return wrong("a fact is longer than 64 bytes");
        }
        if !self.facts.is_sorted_by(|a, b| a.key < b.key) {
            return wrong("the facts are not sorted by key");
        }
        if self.protocols.min > self.protocols.max {
            return wrong("the oldest protocol version exceeds the newest");
        }
        let addresses = self.addresses.iter().map(|address| address.0.len() + 2);
        let facts = self.facts.iter().map(|fact| fact.value.len() + 5);
        if RECORD_FRAME_BYTES + addresses.chain(facts).sum::<usize>() > RECORD_BYTES_MAX {
            return wrong("it exceeds 800 bytes");
        }
        Ok(())
    }
}

/// A versioned description of one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Record {
    /// Generation of the node that published the record.
    pub generation: Generation,
    /// Sequence number within the generation.
    pub version: RecordVersion,
    /// Id of the node. The addresses may change, the id does not.
    pub node: NodeId,
    /// The published data.
    pub description: Description,
}

impl Record {
    /// Address for gossip messages.
    #[must_use]
    pub fn address(&self) -> &Address {
        self.description.addresses.first().expect("checked records have an address")
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.node.0 == 0 {
            return Err(Error::Record { why: "node id 0 is reserved" });
        }
        if self.generation.0 > NUMBER_MAX || self.version.0 > NUMBER_MAX {
            return Err(Error::Record { why: "the generation or version is out of range" });
        }
        self.description.check()
    }
}
