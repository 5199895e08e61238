//! Counts the writes of clients, because `trine cache import` must stop instead of undoing one.
//!
//! The import reads the count about once a second. If the primary fails before that, its successor
//! has the write, and cannot tell it from those of the import. So the primary names the import in
//! its stream, ahead of the write. The note is the argument of a `PING`, as in `key_events.rs`.

use keyspace::write_command;

const NOTE: &str = "client-wrote-during-import ";

#[derive(Debug, Default)]
pub(crate) struct ClientWrites {
    /// Number of changes by clients and operators in the present role.
    count: u64,
    /// The import that awaits a note, and the count at its request.
    watcher: Option<(u64, u64)>,
    /// The last import that a primary has named.
    disturbed: Option<u64>,
}

impl ClientWrites {
    pub fn add(&mut self, writes: u64) {
        self.count += writes;
    }

    /// Begins the count of a new role.
    pub fn restart(&mut self) {
        self.count = 0;
        self.watcher = None;
    }

    /// Returns the count for an import, and has the next write noted in the stream. A write to a
    /// former primary during that import counts, too.
    pub fn watch(&mut self, import: u64) -> u64 {
        if self.watcher.is_none_or(|(watcher, _)| watcher != import) {
            self.watcher = Some((import, self.count));
        }
        self.count + u64::from(self.disturbed == Some(import))
    }

    /// The command for the stream, if a client has written since an import has asked.
    pub(super) fn take_note(&mut self) -> Option<Vec<u8>> {
        let (import, _) = self.watcher.take_if(|(_, count)| *count != self.count)?;
        let note = format!("{NOTE}{import}");
        let mut command = Vec::new();
        write_command(&mut command, [&b"PING"[..], note.as_bytes()].into_iter());
        Some(command)
    }

    /// Reads the argument of a `PING` in the stream.
    pub(super) fn adopt_note(&mut self, note: &[u8]) {
        let import = str::from_utf8(note).ok().and_then(|it| it.strip_prefix(NOTE)?.parse().ok());
        self.disturbed = import.or(self.disturbed);
    }
}
