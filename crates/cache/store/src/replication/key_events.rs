//! Passes `CONFIG SET notify-keyspace-events` from a shard's primary to its replicas.
//!
//! Frameworks such as Spring Session send this command once, at their start. Trine moves primaries
//! by itself, so the setting must follow. It travels as the argument of a `PING`, which every
//! reader of the stream accepts.

use super::Replication;
use crate::{config_file::Config, role::RoleState};
use keyspace::{EventSelection, Keyspace, write_command};

/// Name of the setting.
pub(crate) const KEY_EVENTS: &str = "notify-keyspace-events";

impl Replication {
    /// Appends the setting to the stream, if a client has chosen it. During a handover, the stream
    /// must not grow.
    pub(crate) fn replicate_key_events(&mut self, role: &RoleState, config: &Config) {
        if role.may_extend_shard()
            && let Some(value) = config.recorded(KEY_EVENTS)
        {
            let note = format!("{KEY_EVENTS} {value}");
            let words = [&b"PING"[..], note.as_bytes()];
            write_command(&mut self.messages, words.into_iter());
        }
    }
}

/// Takes the setting from the argument of a `PING` in the stream.
pub(super) fn adopt_key_events(note: &[u8], keyspace: &mut Keyspace, config: &mut Config) {
    let value = note.strip_prefix(KEY_EVENTS.as_bytes()).map(<[u8]>::trim_ascii_start);
    if let Some(events) = value.and_then(EventSelection::parse) {
        keyspace.select_events(events);
        config.record([(KEY_EVENTS.to_owned(), events.text())]);
    }
}
