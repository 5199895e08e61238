//! Checks before a command makes the store grow: the memory limit, and the length of keys.
//!
//! They never reject a command of the store's files or of its primary. So data from before a limit
//! still loads, and clients can read and delete it.

mod forecast;

pub use forecast::Forecast;

use crate::{
    arguments::Arguments, call::Call, command::Command, error::CommandError, keyspace::Keyspace,
    strings::VALUE_BYTES_MAX,
};

/// Default of [`Keyspace::key_bytes_max`](crate::Keyspace::key_bytes_max).
pub const KEY_BYTES_DEFAULT: usize = 64 << 10;
/// Size by which all transactions and scripts together may exceed the memory limit, so that it does
/// not interrupt them.
pub(crate) const OVERDRAFT_BYTES: usize = 128 << 20;
/// Size by which changes of encoding may exceed the memory limit.
const CONVERSION_OVERDRAFT_BYTES: usize = OVERDRAFT_BYTES / 2;

impl Keyspace {
    /// Checks a key that a command creates or adds to.
    fn check_key_length(&self, key: &[u8]) -> Result<(), CommandError> {
        if key.len() > self.key_bytes_max {
            return Err(CommandError::KeyTooLong(self.key_bytes_max));
        }
        Ok(())
    }

    fn check_written_keys(
        &self,
        command: &Command,
        args: Arguments<'_>,
    ) -> Result<(), CommandError> {
        if args.size() > self.key_bytes_max {
            for (number, usage) in command.keys_in(args) {
                if usage.writes {
                    self.check_key_length(&args[number])?;
                }
            }
        }
        Ok(())
    }
}

impl Call<'_, '_> {
    /// Checks a command that may store all its arguments.
    pub fn check_growth(&mut self, command: &Command) -> Result<(), CommandError> {
        if self.is_replayed() {
            return Ok(());
        }
        self.keyspace.check_written_keys(command, self.args)?;
        self.ensure_growth(self.args.size())
    }

    /// Checks a command that moves data from one key to another. It needs memory only if it creates
    /// the destination: `bytes` for that key. Can evict keys, so it must precede all lookups.
    pub fn check_transfer(
        &mut self,
        from: &[u8],
        to: &[u8],
        bytes: usize,
    ) -> Result<(), CommandError> {
        if !self.is_replayed() {
            self.keyspace.check_key_length(to)?;
        }
        if bytes > 0 && self.keyspace.contains(from) && !self.keyspace.contains(to) {
            self.ensure_growth(bytes)?;
        }
        Ok(())
    }

    /// Checks a command that adds no data, but can make a value leave its compact encoding. As in
    /// Redis, it works in a full store, but only within an overdraft. Can evict keys, so it must
    /// precede all lookups.
    pub fn check_conversion(&mut self) -> Result<(), CommandError> {
        if self.keyspace.excess_bytes() < CONVERSION_OVERDRAFT_BYTES {
            return Ok(());
        }
        self.ensure_growth(0)
    }

    /// The size up to which this command may fill the store without evicting keys.
    pub fn memory_ceiling(&self) -> usize {
        let overdraft = if self.caller.ignores_memory_limit { OVERDRAFT_BYTES } else { 0 };
        self.keyspace.max_memory.saturating_add(overdraft)
    }

    /// Makes room for `bytes` more bytes. Can evict keys, so it must precede all lookups.
    pub fn ensure_growth(&mut self, bytes: usize) -> Result<(), CommandError> {
        if self.keyspace.heap_size() + bytes <= self.memory_ceiling() || self.is_replayed() {
            return Ok(());
        }
        self.keyspace.ensure_memory(bytes)
    }

    /// Like [`Self::ensure_growth`], for a result that can be far larger than the command. This
    /// also applies to a log that a primary imports, such as a backup.
    pub fn ensure_result(&mut self, bytes: usize) -> Result<(), CommandError> {
        if self.is_replayed() {
            return self.keyspace.ensure_memory(bytes);
        }
        self.ensure_growth(bytes)
    }

    /// Makes room for the string at the command's first key to grow to `len` bytes. That key itself
    /// can be evicted.
    pub fn ensure_string(&mut self, key: &[u8], len: usize) -> Result<(), CommandError> {
        if len > VALUE_BYTES_MAX {
            return Err(CommandError::TooLong);
        }
        let old = self.keyspace.string(self.at, key)?.map_or(0, <[u8]>::len);
        self.ensure_result(len.saturating_sub(old))
    }
}
