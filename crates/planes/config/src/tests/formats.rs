//! Compares the encoding of the rows of the state tables with golden files.

use crate::{Entry, Gray, HistoryRow, Rollout, rows};
use base::Row;
use testkit::{Format, decode_row, encode_row, samples};

/// Splits an encoded row into key and value, and decodes them with `read`.
fn read<T>(
    bytes: &[u8],
    read: fn(key: &[u8], value: &[u8]) -> Result<T, String>,
) -> Result<T, String> {
    let Row { key, value, .. } = decode_row(bytes);
    read(&key, &value.expect("a row with a value"))
}

#[test]
fn rows_keep_their_encoding() {
    let directory = env!("CARGO_MANIFEST_DIR");
    let entries: Format<Entry> = Format {
        name: "entries",
        version_at: 0,
        encode: |entry| encode_row(rows::entry(&entry.clone().into()).into_value()),
        decode: |bytes| read(bytes, rows::read_entry),
    };
    entries.check(directory, &samples());
    let history: Format<HistoryRow> = Format {
        name: "history",
        version_at: 0,
        encode: |row| encode_row(rows::history(row).into_value()),
        decode: |bytes| read(bytes, rows::read_history),
    };
    let mut changes: Vec<HistoryRow> = samples();
    changes.push(HistoryRow { message: "why".into(), ..changes[0].clone() });
    history.check(directory, &changes);
    let grays: Format<Gray> = Format {
        name: "grays",
        version_at: 0,
        encode: |gray| encode_row(rows::gray(gray).into_value()),
        decode: |bytes| read(bytes, rows::read_gray),
    };
    grays.check(directory, &samples());
    let rollouts: Format<Rollout> = Format {
        name: "rollouts",
        version_at: 0,
        encode: |rollout| encode_row(rows::rollout(rollout).into_value()),
        decode: |bytes| read(bytes, rows::read_rollout),
    };
    rollouts.check(directory, &samples());
}
