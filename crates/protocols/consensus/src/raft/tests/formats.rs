//! Compares the encodings of messages and disk records with golden files.

use super::{
    Message,
    wire::{HardState, LogEntry, SnapshotMeta, decode_record, decode_snapshot_record, encode},
};
use crate::codec::decode;
use base::Engine;
use testkit::{Format, samples};

const DIRECTORY: &str = env!("CARGO_MANIFEST_DIR");

#[test]
fn messages_keep_their_encoding() {
    let format: Format<Message> = Format {
        name: "messages",
        version_at: 0,
        encode: |message| crate::Message::from(message.clone()).encode(),
        decode: |bytes| decode(Engine::Raft, "a message", bytes).map_err(|error| error.to_string()),
    };
    format.check(DIRECTORY, &samples());
}

#[test]
fn records_keep_their_encoding() {
    let entries: Format<LogEntry> = Format {
        name: "log-entries",
        version_at: 0,
        encode: LogEntry::encode,
        decode: |bytes| decode_record("a log entry", bytes).map_err(|error| error.to_string()),
    };
    entries.check(DIRECTORY, &samples());
    let hard_state: Format<HardState> = Format {
        name: "hard-state",
        version_at: 0,
        encode: |state| encode(state),
        decode: |bytes| decode_record("the hard state", bytes).map_err(|error| error.to_string()),
    };
    hard_state.check(DIRECTORY, &samples());
    let snapshot: Format<SnapshotMeta> = Format {
        name: "snapshot",
        version_at: 0,
        encode: |meta| encode(meta),
        decode: |bytes| decode_snapshot_record(bytes).map_err(|error| error.to_string()),
    };
    snapshot.check(DIRECTORY, &samples());
}
