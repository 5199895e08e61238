//! The client that sends a command.

use crate::{
    databases::Database,
    reply::{Protocol, ReplyRoom},
    rights::Rights,
};
use base::Budget;
use std::sync::Arc;

/// Identifies a client connection within one store. Ids are never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

/// The way a command uses a key: reading, writing, or both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Use {
    /// Whether the command returns, copies or compares the key's data (flag `access` in Redis).
    /// False for `STRLEN` or `TYPE`.
    pub reads: bool,
    /// Whether the command can change the key or its value.
    pub writes: bool,
}

impl Use {
    /// Only reads the value.
    pub const READ: Self = Self { reads: true, writes: false };
    /// Replaces the value without reading the former one.
    pub(crate) const WRITE: Self = Self { reads: false, writes: true };
    /// Reads and changes the value.
    pub(crate) const BOTH: Self = Self { reads: true, writes: true };

    /// Whether `self` includes every kind of access (read, write) that is set in `needed`.
    pub(crate) fn covers(self, needed: Self) -> bool {
        (self.reads || !needed.reads) && (self.writes || !needed.writes)
    }
}

/// The client that sends a command, and the conditions under which the command runs.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Connection that sent the command.
    pub client: ClientId,
    /// The database that the client has selected.
    pub database: Database,
    /// Protocol version for the reply.
    pub protocol: Protocol,
    /// Rights of the user. They are checked for each key when the command runs, also in
    /// transactions and scripts.
    pub rights: Arc<Rights>,
    /// Whether the command may block until a key has elements. False in transactions and scripts.
    pub may_wait: bool,
    /// Whether a script calls the command.
    pub is_script: bool,
    /// Whether the command runs even if the memory is full. True in a transaction, and in a script
    /// that has already written, because they must not stop halfway. They may exceed the limit only
    /// by a fixed overdraft.
    pub ignores_memory_limit: bool,
    /// Whether commands leave the LRU time or LFU counter of a key unchanged. True after
    /// `CLIENT NO-TOUCH`, and for commands that are replayed from a log.
    pub keeps_access: bool,
    /// Budget in which long replies reserve room. `None` for commands of a log, whose replies
    /// nobody reads.
    pub output_budget: Option<Budget>,
}

impl Caller {
    /// Creates a caller that uses RESP2 and does not block.
    #[must_use]
    pub fn new(client: ClientId, rights: Arc<Rights>) -> Self {
        Self {
            client,
            database: Database::FIRST,
            protocol: Protocol::V2,
            rights,
            may_wait: false,
            is_script: false,
            ignores_memory_limit: false,
            keeps_access: false,
            output_budget: None,
        }
    }

    /// Room for the reply to one command.
    #[must_use]
    pub fn reply_room(&self, is_write: bool) -> Option<ReplyRoom<'_>> {
        self.output_budget.as_ref().map(|budget| ReplyRoom::new(budget, is_write))
    }
}
