//! Checks before a command makes the store grow: the memory limit, and the length of keys.
//!
//! They never reject a command of a log. So data from before a limit still loads, and clients can read and delete it.

use crate::{call::Call, command::Command, error::CommandError};

/// Default of [`Keyspace::key_bytes_max`](crate::Keyspace::key_bytes_max).
pub const KEY_BYTES_DEFAULT: usize = 64 << 10;
/// Size by which the scripts that ignore the memory limit may exceed it together. One script can produce half as much, so a
/// script that begins within the limit is not interrupted.
const SCRIPT_OVERDRAFT_BYTES: usize = 128 << 20;

impl Call<'_, '_> {
    /// Checks a command that may store all its arguments.
    pub fn check_growth(&mut self, command: &Command) -> Result<(), CommandError> {
        if self.args.size() > self.keyspace.key_bytes_max {
            for (number, usage) in command.keys_in(self.args) {
                if usage.writes {
                    self.check_key_length(&self.args[number])?;
                }
            }
        }
        self.ensure_growth(self.args.size())
    }

    /// Checks a command that moves data from one key to another. It needs memory only if it creates the destination:
    /// `bytes` for that key. Can evict keys, so it must precede all lookups.
    pub fn check_transfer(
        &mut self,
        from: &[u8],
        to: &[u8],
        bytes: usize,
    ) -> Result<(), CommandError> {
        self.check_key_length(to)?;
        if bytes > 0 && self.keyspace.contains(from) && !self.keyspace.contains(to) {
            self.ensure_growth(bytes)?;
        }
        Ok(())
    }

    /// Checks a key that the command creates or adds to.
    fn check_key_length(&self, key: &[u8]) -> Result<(), CommandError> {
        if key.len() > self.keyspace.key_bytes_max && !self.is_replayed() {
            return Err(CommandError::KeyTooLong(self.keyspace.key_bytes_max));
        }
        Ok(())
    }

    /// Makes room for `bytes` more bytes. Can evict keys, so it must precede all lookups.
    pub fn ensure_growth(&mut self, bytes: usize) -> Result<(), CommandError> {
        let overdraft = if self.caller.ignores_memory_limit { SCRIPT_OVERDRAFT_BYTES } else { 0 };
        let limit = self.keyspace.max_memory.saturating_add(overdraft);
        if self.keyspace.heap_size() + bytes <= limit || self.is_replayed() {
            return Ok(());
        }
        self.keyspace.ensure_memory(bytes)
    }
}
