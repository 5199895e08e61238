//! The keys that were read from the target.

use base::{Now, Rng};
use keyspace::{Keyspace, LogError, LogReader};
use slots::SlotSet;

/// A snapshot of a store. The comparison happens here, so it costs the store no long turn.
pub struct Snapshot {
    pub(crate) keyspace: Keyspace,
    /// The slots that it has completely.
    pub(crate) slots: SlotSet,
    /// The store's time. Keys and fields that had expired by then count as missing on both sides.
    pub(crate) unix_ms: u64,
    reader: LogReader,
    /// The beginning of a command.
    input: Vec<u8>,
}

impl Snapshot {
    /// Begins a snapshot that a store has taken at its time `unix_ms`.
    #[must_use]
    pub fn new(slots: SlotSet, unix_ms: u64, rng: Rng) -> Self {
        let keyspace = Keyspace::new(Now::START, rng);
        Self { keyspace, slots, unix_ms, reader: LogReader::default(), input: Vec::new() }
    }

    /// Whether the store has function libraries. Only a snapshot of slots shows them.
    #[must_use]
    pub fn has_libraries(&self) -> bool {
        self.keyspace.libraries().iter().next().is_some()
    }

    /// Adds the next bytes of the commands that create the keys.
    ///
    /// # Errors
    /// If a command is invalid.
    pub fn push(&mut self, commands: &[u8]) -> Result<(), LogError> {
        self.input.extend_from_slice(commands);
        let read = self.reader.apply(&mut self.keyspace, &self.input)?;
        self.input.drain(..read);
        Ok(())
    }
}
