//! The subscriptions of one connection.

use keyspace::{CommandError, Subscription};
use std::collections::BTreeSet;

/// Maximum memory for the subscriptions of a connection, and also for its watched keys.
const NAMES_BYTES_MAX: usize = 64 << 20;
/// Memory for one name in the tables of the connection and of the store, besides its two copies.
const NAME_BYTES: usize = 256;

/// Memory for one subscription or watched key.
pub(crate) fn name_bytes(name: &[u8]) -> usize {
    NAME_BYTES + 2 * name.len()
}

/// Checks that a connection whose names take `bytes` has room for `names`. `what` is their plural
/// for the error.
pub(crate) fn check_names<'a>(
    bytes: usize,
    names: impl Iterator<Item = &'a [u8]>,
    what: &str,
) -> Result<(), CommandError> {
    if bytes + names.map(name_bytes).sum::<usize>() <= NAMES_BYTES_MAX {
        return Ok(());
    }
    let text = format!("ERR the {what} of this connection would take more than 64 MiB: use fewer");
    Err(CommandError::Other(text.into()))
}

#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    /// Channels or patterns, by `Subscription`.
    names: [BTreeSet<Box<[u8]>>; 3],
    bytes: usize,
}

impl Subscriptions {
    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Memory of all subscriptions.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn of(&self, kind: Subscription) -> &BTreeSet<Box<[u8]>> {
        &self.names[kind as usize]
    }

    pub fn insert(&mut self, kind: Subscription, name: &[u8]) {
        if self.names[kind as usize].insert(name.into()) {
            self.bytes += name_bytes(name);
        }
    }

    pub fn remove(&mut self, kind: Subscription, name: &[u8]) {
        if self.names[kind as usize].remove(name) {
            self.bytes -= name_bytes(name);
        }
    }

    /// The count in the reply to a subscribe or unsubscribe command. Channels and patterns share
    /// one count; sharded channels have their own.
    pub fn count(&self, kind: Subscription) -> i64 {
        let len = |kind| self.of(kind).len() as i64;
        match kind {
            Subscription::Shard => len(kind),
            Subscription::Channel | Subscription::Pattern => {
                len(Subscription::Channel) + len(Subscription::Pattern)
            }
        }
    }
}
