//! The memory that one run of a script may use.
//!
//! There is no rollback, so a script that reaches a limit leaves half of its work. The limits
//! therefore follow what the store and its replicas can bear.

use crate::replication::EFFECT_BYTES_MAX;
use keyspace::{CommandError, Keyspace};

/// Maximum allowance of the interpreter, however much memory is free.
const ALLOWANCE_BYTES_MAX: usize = 512 << 20;

#[derive(Debug)]
pub(super) struct ScriptMemory {
    /// Memory of keys and values at the start of the run.
    stored: usize,
    /// Free memory of the store at that time.
    free: usize,
    effect_bytes: usize,
}

impl ScriptMemory {
    pub fn new(keyspace: &Keyspace) -> Self {
        Self { stored: keyspace.heap_size(), free: keyspace.free_bytes(), effect_bytes: 0 }
    }

    /// The memory for the interpreter. It includes what the script has freed, so that a script can
    /// hold the values that it pops from a full store.
    pub fn allowance(&self, keyspace: &Keyspace) -> usize {
        let freed = self.stored.saturating_sub(keyspace.heap_size());
        self.free.max(lua::MEMORY_BYTES_MIN).saturating_add(freed).min(ALLOWANCE_BYTES_MAX)
    }

    /// Counts what a command has left for the disk, replicas or other clients.
    pub fn count_effects(&mut self, bytes: usize) {
        self.effect_bytes += bytes;
    }

    /// Checks that there is room for the effects of a command with this many bytes of arguments.
    pub fn check_effects(&self, bytes: usize) -> Result<(), CommandError> {
        if self.effect_bytes + bytes <= EFFECT_BYTES_MAX {
            return Ok(());
        }
        let mebibytes = EFFECT_BYTES_MAX >> 20;
        Err(format!(
            "ERR the script has produced more than {mebibytes} MiB of writes and messages: split its work into several scripts"
        )
        .into())
    }
}
