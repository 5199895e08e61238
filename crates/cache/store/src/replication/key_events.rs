//! Passes `CONFIG SET notify-keyspace-events` from a shard's primary to its replicas.
//!
//! Frameworks such as Spring Session send this command once, at their start. Trine moves primaries by itself, so the setting
//! must follow. It travels as the argument of a `PING`, which every reader of the stream accepts.

use crate::state::StoreState;
use keyspace::{EventSelection, write_command};

/// Name of the setting.
pub(crate) const KEY_EVENTS: &str = "notify-keyspace-events";

impl StoreState {
    /// Appends the setting to the stream, if a client has chosen it. During a handover, the stream must not grow.
    pub(crate) fn replicate_key_events(&mut self) {
        let may_write = self.role.terms().is_some_and(|terms| !terms.holds_writes);
        if may_write && let Some(value) = self.config.recorded(KEY_EVENTS) {
            let note = format!("{KEY_EVENTS} {value}");
            let words = [&b"PING"[..], note.as_bytes()];
            write_command(&mut self.replication.messages, words.into_iter());
        }
    }

    /// Takes the setting from the argument of a `PING` in the stream. A replica outside of the shard keeps its own.
    pub(super) fn adopt_key_events(&mut self, note: &[u8]) {
        let value = note.strip_prefix(KEY_EVENTS.as_bytes()).map(<[u8]>::trim_ascii_start);
        if self.shard().is_some()
            && let Some(events) = value.and_then(EventSelection::parse)
        {
            self.keyspace.select_events(events);
            self.config.record([(KEY_EVENTS.to_owned(), events.text())]);
        }
    }
}
