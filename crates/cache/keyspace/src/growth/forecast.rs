//! Decides before the first command of a transaction whether all of them fit.
//!
//! As in Redis, a transaction may begin while the store is within its limit, and then store its
//! arguments beyond it. Half of the overdraft is for those. The other half is for results whose
//! size is unknown in advance, such as that of `SUNIONSTORE`. All further growth that can be
//! predicted must fit within the limit.

use super::OVERDRAFT_BYTES;
use crate::{
    arguments::Arguments, call::parse_integer, command::Command, databases::Database,
    error::CommandError, families, keyspace::Keyspace, strings::VALUE_BYTES_MAX,
};
use std::collections::BTreeMap;

/// The part of the overdraft that is for arguments.
const ARGUMENT_OVERDRAFT_BYTES: usize = OVERDRAFT_BYTES / 2;
/// Estimated memory of a stored argument, besides its bytes.
const ARGUMENT_OVERHEAD_BYTES: usize = 32;

/// The memory that the commands of a transaction will need.
pub struct Forecast<'a> {
    keyspace: &'a mut Keyspace,
    database: Database,
    /// Number of commands that need memory.
    growing: usize,
    argument_bytes: usize,
    /// Growth from results that can be far larger than their commands.
    result_bytes: usize,
    /// The highest value that `result_bytes` has had.
    peak_bytes: usize,
    /// Size of the largest value that exists together with its replacement for a moment.
    replaced_bytes: usize,
    /// Expected sizes of the keys that hold such results.
    sizes: BTreeMap<(Database, &'a [u8]), usize>,
}

impl<'a> Forecast<'a> {
    /// Begins the forecast for a client that has selected `database`.
    #[must_use]
    pub fn new(keyspace: &'a mut Keyspace, database: Database) -> Self {
        Self {
            keyspace,
            database,
            growing: 0,
            argument_bytes: 0,
            result_bytes: 0,
            peak_bytes: 0,
            replaced_bytes: 0,
            sizes: BTreeMap::new(),
        }
    }

    /// Adds the next command, which has a valid number of arguments.
    ///
    /// # Errors
    /// If the command may not create its key, or is larger than the memory limit.
    pub fn add(&mut self, command: &Command, args: Arguments<'a>) -> Result<(), CommandError> {
        if command.denies_oom {
            if self.database != Database::FIRST {
                self.keyspace.check_other_databases()?;
            }
            self.keyspace.check_written_keys(command, args)?;
            // It would evict all other keys, and then itself.
            if args.size() > self.keyspace.max_memory {
                return Err(CommandError::OutOfMemory);
            }
            self.add_arguments(args);
        }
        let offset = || usize::try_from(parse_integer(&args[2])?).ok();
        match command.name {
            "select" => self.database = Database::parse(&args[1]).unwrap_or(self.database),
            "setrange" if !args[3].is_empty() => self.extend(args, offset()),
            "setbit" => self.extend(args, offset().map(|bits| bits / 8)),
            "bitfield" => self.extend(args, families::bitfield_len(args)),
            "del" | "unlink" => args.iter_from(1).for_each(|key| self.delete(key)),
            "copy" => self.replace(args, self.size(&args[1])),
            "bitop" => {
                let longest = args.iter_from(3).map(|key| self.size(key)).max();
                self.replace(args, longest.unwrap_or(0));
            }
            "rename" | "renamenx" | "smove" => {
                self.keyspace.check_key_length(&args[2])?;
                self.add_draining(args);
            }
            "xreadgroup" | "xclaim" | "xautoclaim" | "hexpire" | "hpexpire" | "hexpireat"
            | "hpexpireat" | "hgetex" => self.add_draining(args),
            _ => {}
        }
        Ok(())
    }

    /// Adds a command or script that may store its arguments.
    pub fn add_arguments(&mut self, args: Arguments<'_>) {
        self.growing += 1;
        self.argument_bytes += args.size() + args.len() * ARGUMENT_OVERHEAD_BYTES;
    }

    /// Evicts keys until the transaction fits.
    ///
    /// # Errors
    /// If it does not fit.
    pub fn make_room(self) -> Result<(), CommandError> {
        let needed = self.peak_bytes
            + self.replaced_bytes
            + self.argument_bytes.saturating_sub(ARGUMENT_OVERDRAFT_BYTES);
        // A transaction may evict as many keys as its commands could one by one.
        let mut attempts = 0..self.growing;
        if attempts.is_empty() || attempts.any(|_| self.keyspace.ensure_memory(needed).is_ok()) {
            return Ok(());
        }
        Err(CommandError::OutOfMemory)
    }

    /// Adds a command that needs little memory, and that workers use to drain a full store.
    fn add_draining(&mut self, args: Arguments<'_>) {
        if self.keyspace.excess_bytes() >= ARGUMENT_OVERDRAFT_BYTES {
            self.add_arguments(args);
        }
    }

    /// Adds a command that pads the string at its first argument to `len` bytes. With an invalid
    /// length, it stores nothing.
    fn extend(&mut self, args: Arguments<'a>, len: Option<usize>) {
        if let Some(key) = args.get(1)
            && let Some(len) = len.filter(|len| *len < VALUE_BYTES_MAX)
        {
            self.grow(key, len);
        }
    }

    /// Adds a command that stores a new value at its second argument.
    fn replace(&mut self, args: Arguments<'a>, size: usize) {
        if let Some(key) = args.get(2) {
            self.replaced_bytes = self.replaced_bytes.max(self.size(key).min(size));
            self.grow(key, size);
        }
    }

    fn grow(&mut self, key: &'a [u8], size: usize) {
        let old = self.size(key);
        if size > old {
            self.result_bytes += size - old;
            self.peak_bytes = self.peak_bytes.max(self.result_bytes);
            self.sizes.insert((self.database, key), size);
        }
    }

    /// Takes back the predicted growth of a key.
    fn delete(&mut self, key: &'a [u8]) {
        if let Some(size) = self.sizes.remove(&(self.database, key)) {
            self.result_bytes -= size - self.size(key);
        }
    }

    /// Expected size of a key after the commands so far. Unlike a command, it neither expires the
    /// key nor marks it as used.
    fn size(&self, key: &[u8]) -> usize {
        if let Some(size) = self.sizes.get(&(self.database, key)) {
            return *size;
        }
        let keys = self.keyspace.key_maps().find(|(database, _)| *database == self.database);
        let found = keys.and_then(|(_, keys)| keys.find(keys.locate(key), key));
        found.map_or(0, |found| found.entry().heap_size())
    }
}
