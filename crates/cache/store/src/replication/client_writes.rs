//! Keeps `trine cache import` from undoing the write of a client.
//!
//! While the import holds a lease on the store, such writes are rejected. A new primary has no
//! lease until the import reaches it, so the writes are also counted, and the import stops at one.
//!
//! If the primary fails before the import has read the count, its successor has the write, and
//! cannot tell it from those of the import. So the primary names the import in its stream, ahead of
//! the write. The note is the argument of a `PING`, as in `key_events.rs`.

use base::{Duration, Instant};
use keyspace::{CommandError, write_command};

/// Time for which a lease lasts without renewal. An import that was killed blocks writes this long.
pub const IMPORT_LEASE: Duration = Duration::from_secs(5);
/// Clients take `LOADING` as temporary. After `READONLY`, they would look for another primary.
const IMPORTING: &str = "LOADING `trine cache import` is running: only reads work until it ends";
const NOTE: &str = "client-wrote-during-import ";

#[derive(Debug, Default)]
pub(crate) struct ClientWrites {
    /// The import that alone may write, and until when.
    pub lease: Option<(u64, Instant)>,
    /// The last import that has ended its lease.
    pub ended: Option<u64>,
    /// Number of changes by clients and operators in the present role.
    count: u64,
    /// The import that awaits a note, and the count at its request.
    watcher: Option<(u64, u64)>,
    /// The last import that a primary has named.
    disturbed: Option<u64>,
}

impl ClientWrites {
    pub fn are_rejected(&self, now: Instant) -> bool {
        self.lease.is_some_and(|(_, until)| now < until)
    }

    pub fn check(&self, now: Instant) -> Result<(), CommandError> {
        if self.are_rejected(now) { Err(IMPORTING.into()) } else { Ok(()) }
    }

    /// Ends the lease if this import holds it, and returns when it would have lapsed.
    pub fn take_lease_of(&mut self, import: u64) -> Option<Instant> {
        self.lease.take_if(|(holder, _)| *holder == import).map(|(_, until)| until)
    }

    pub fn add(&mut self, writes: u64) {
        self.count += writes;
    }

    /// Begins the count of a new role.
    pub fn restart(&mut self) {
        self.count = 0;
        self.watcher = None;
        self.lease = None;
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
