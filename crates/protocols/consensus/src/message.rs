//! Messages between nodes, whatever the engine is.

use crate::{
    Error, InspectedMessage, MessageFault,
    codec::{ENTRY_BYTES, MESSAGE_BYTES, decode, encode_onto, engine_of},
    content::{Content, Data},
    paxos, raft, zab,
};
use base::{Engine, Lane, LogIndex};

/// Maximum size of a readable message in bytes, well above the largest valid one.
pub const MESSAGE_BYTES_MAX: usize = 72 << 20;

pub(crate) const OTHER_ENGINE: MessageFault =
    MessageFault::Invalid("its sender runs another consensus engine");

/// Message between two nodes. The connection identifies the sender.
#[derive(Clone, PartialEq, Eq)]
pub struct Message(pub(crate) Body);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    Raft(raft::Message),
    Paxos(paxos::Message),
    Zab(zab::Message),
}

impl std::fmt::Debug for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.0 {
            Body::Raft(message) => message.fmt(f),
            Body::Paxos(message) => message.fmt(f),
            Body::Zab(message) => message.fmt(f),
        }
    }
}

impl Message {
    /// Lane on which the message must travel. Each lane keeps the order of its messages.
    #[must_use]
    pub fn lane(&self) -> Lane {
        let is_bulk = match &self.0 {
            Body::Raft(message) => message.is_bulk(),
            Body::Paxos(message) => message.is_bulk(),
            Body::Zab(message) => message.is_bulk(),
        };
        if is_bulk { Lane::Bulk } else { Lane::Urgent }
    }

    /// Applied index of the snapshot that the message announces.
    #[must_use]
    pub fn snapshot_index(&self) -> Option<LogIndex> {
        let index = match &self.0 {
            Body::Raft(message) => message.snapshot.as_ref().map(|snapshot| snapshot.index),
            Body::Paxos(message) => message.snapshot_index(),
            Body::Zab(message) => message.snapshot_index(),
        };
        index.map(LogIndex)
    }

    /// Describes the message.
    #[must_use]
    pub fn inspect(&self) -> InspectedMessage {
        match &self.0 {
            Body::Raft(message) => message.inspect(),
            Body::Paxos(message) => message.inspect(),
            Body::Zab(message) => message.inspect(),
        }
    }

    /// The fields of the message, except its entries.
    #[must_use]
    pub fn fields(&self) -> Vec<crate::Field> {
        match &self.0 {
            Body::Raft(message) => message.fields(),
            Body::Paxos(message) => message.fields(),
            Body::Zab(message) => message.fields(),
        }
    }

    /// The content, if this is a message of Raft.
    pub fn as_raft_mut(&mut self) -> Option<&mut raft::Message> {
        match &mut self.0 {
            Body::Raft(message) => Some(message),
            Body::Paxos(_) | Body::Zab(_) => None,
        }
    }

    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_onto(Vec::new())
    }

    /// Appends the encoded message to `bytes`.
    #[must_use]
    pub fn encode_onto(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        // Avoids copying the entries whenever the buffer grows.
        bytes.reserve(MESSAGE_BYTES + self.entry_bytes());
        match &self.0 {
            Body::Raft(message) => encode_onto(Engine::Raft, bytes, message),
            Body::Paxos(message) => encode_onto(Engine::Paxos, bytes, message),
            Body::Zab(message) => encode_onto(Engine::Zab, bytes, message),
        }
    }

    /// Estimated size of the entries in the encoded message.
    #[must_use]
    pub fn entry_bytes(&self) -> usize {
        self.contents().map(|content| ENTRY_BYTES + content.data_bytes()).sum()
    }

    /// The data of the entries in the message.
    pub fn data(&self) -> impl Iterator<Item = &Data> {
        self.contents().filter_map(Content::data)
    }

    fn contents(&self) -> impl Iterator<Item = &Content> {
        (0..).map_while(|at: usize| match &self.0 {
            Body::Raft(message) => message.entries.get(at).map(|it| &it.content),
            Body::Paxos(message) => message.entries().get(at).map(|it| &it.content),
            Body::Zab(message) => message.entries().get(at).map(|it| &it.content),
        })
    }

    /// Decodes a message of any engine. Never panics.
    ///
    /// # Errors
    /// [`Error::Version`] or [`Error::Malformed`].
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        const WHAT: &str = "a consensus message";
        if bytes.len() > MESSAGE_BYTES_MAX {
            return Err(Error::Malformed { what: WHAT, why: "it is too long" });
        }
        let engine = engine_of(bytes).unwrap_or_default();
        Ok(Self(match engine {
            Engine::Raft => Body::Raft(decode(engine, WHAT, bytes)?),
            Engine::Paxos => Body::Paxos(decode(engine, WHAT, bytes)?),
            Engine::Zab => Body::Zab(decode(engine, WHAT, bytes)?),
        }))
    }
}

impl From<raft::Message> for Message {
    fn from(message: raft::Message) -> Self {
        Self(Body::Raft(message))
    }
}

impl From<paxos::Message> for Message {
    fn from(message: paxos::Message) -> Self {
        Self(Body::Paxos(message))
    }
}

impl From<zab::Message> for Message {
    fn from(message: zab::Message) -> Self {
        Self(Body::Zab(message))
    }
}
