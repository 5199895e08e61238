//! The memory that one run of a script may use.
//!
//! There is no rollback, so a script that reaches a limit leaves half of its work. The limits
//! therefore follow what the store and its replicas can bear.

use crate::replication::EFFECT_BYTES_MAX;
use keyspace::{CommandError, Keyspace};
use lua::MEMORY_BYTES_MIN;

/// Maximum allowance of the interpreter, however much memory is free.
const ALLOWANCE_BYTES_MAX: usize = 512 << 20;

#[derive(Debug)]
pub(super) struct ScriptMemory {
    /// The memory that keys, values and the interpreter share.
    ceiling: usize,
}

impl ScriptMemory {
    pub fn new(keyspace: &Keyspace) -> Self {
        let free = keyspace.free_bytes().max(MEMORY_BYTES_MIN);
        Self { ceiling: keyspace.heap_size().saturating_add(free) }
    }

    /// The memory for the interpreter. It includes what the script has freed, so that a script can
    /// hold the values that it pops from a full store, and excludes what the script has stored.
    pub fn allowance(&self, keyspace: &Keyspace) -> usize {
        self.ceiling
            .saturating_sub(keyspace.heap_size())
            .clamp(MEMORY_BYTES_MIN, ALLOWANCE_BYTES_MAX)
    }
}

/// The size of what the scripts of one transaction have left for the disk, replicas and other
/// clients.
#[derive(Debug, Default)]
pub(super) struct Effects(usize);

impl Effects {
    pub fn count(&mut self, bytes: usize) {
        self.0 += bytes;
    }

    /// Checks that there is room for this many more bytes.
    pub fn check_room(&self, bytes: usize) -> Result<(), CommandError> {
        if self.0 + bytes <= EFFECT_BYTES_MAX {
            return Ok(());
        }
        let mebibytes = EFFECT_BYTES_MAX >> 20;
        Err(format!(
            "ERR the script has produced more than {mebibytes} MiB of writes and messages: split its work into several scripts"
        )
        .into())
    }
}
