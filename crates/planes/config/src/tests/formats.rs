//! Compares the encoding of the rows of the state tables with golden files.

use crate::{
    Entry, Gray, HistoryRow, Retention, Reviewed, Rollout, StampedContent,
    deleted_names::Page,
    format::{
        key_order::by_name,
        request_rows::{RequestRow, Side},
        rows::{self, ContentRow, Stored},
    },
};
use base::{Deferred, Row};
use testkit::{Format, decode_row, encode_row, samples};

/// Splits an encoded row into key and value, and decodes them with `read`.
fn read<T>(
    bytes: &[u8],
    read: fn(key: &[u8], value: &[u8]) -> Result<T, String>,
) -> Result<T, String> {
    let Row { key, value, .. } = decode_row(bytes);
    read(&key, &value.expect("a row with a value"))
}

/// Encodes a history row or a content with the key that it had before protocol 6.
fn encode_by_name(row: Deferred<Row>) -> Vec<u8> {
    let row = row.into_value();
    encode_row(Row { key: by_name(&row.key), ..row })
}

fn marked_entry() -> Entry {
    let mut entry: Entry = samples().remove(0);
    entry.details.own_keys = std::iter::once("db.url".into()).collect();
    entry
}

fn history_rows() -> Vec<HistoryRow> {
    let row =
        |(revision, operation, entry, gray)| HistoryRow::new(revision, operation, entry, gray);
    samples().into_iter().map(row).collect()
}

#[test]
fn rows_keep_their_encoding() {
    let directory = env!("CARGO_MANIFEST_DIR");
    let entries: Format<Entry> = Format {
        name: "entries",
        version_at: 0,
        encode: |entry| encode_row(rows::entry(&entry.clone().into(), None).into_value()),
        decode: |bytes| read(bytes, rows::read_entry).map(|(inline, _)| inline),
    };
    let mut all: Vec<Entry> = samples();
    all.push(marked_entry());
    entries.check(directory, &all);
    let history: Format<HistoryRow> = Format {
        name: "history",
        version_at: 0,
        encode: |row| encode_by_name(rows::history(row, None)),
        decode: |bytes| read(bytes, rows::read_history).map(|(inline, _)| inline),
    };
    let mut changes = history_rows();
    changes.push(HistoryRow { note: "why".into(), ..changes[0].clone() });
    for review in [
        Reviewed::Approved { request: 7, approver: "bob".into() },
        Reviewed::Bypassed { reason: "outage".into() },
    ] {
        changes.push(HistoryRow { note: "why".into(), review: Some(review), ..changes[0].clone() });
    }
    changes.push(HistoryRow { entry: marked_entry(), gray: None, ..changes[0].clone() });
    changes.push(HistoryRow { batch_size: Some(3), gray: None, ..changes[0].clone() });
    history.check(directory, &changes);
    let grays: Format<Gray> = Format {
        name: "grays",
        version_at: 0,
        encode: |gray| encode_row(rows::gray(gray, None).into_value()),
        decode: |bytes| read(bytes, rows::read_gray).map(|(inline, _)| inline),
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

#[test]
fn rows_of_contents_and_retention_keep_their_encoding() {
    let directory = env!("CARGO_MANIFEST_DIR");
    let content = Some(ContentRow { revision: base::Revision(7), bytes: 300 });
    let entries: Format<Stored<Entry>> = Format {
        name: "entries-with-content-row",
        version_at: 0,
        encode: |(it, content)| encode_row(rows::entry(&it.clone().into(), *content).into_value()),
        decode: |bytes| read(bytes, rows::read_entry),
    };
    entries.check(directory, &[(samples().remove(0), content), (marked_entry(), content)]);
    let history: Format<Stored<HistoryRow>> = Format {
        name: "history-with-content-row",
        version_at: 0,
        encode: |(row, content)| encode_by_name(rows::history(row, *content)),
        decode: |bytes| read(bytes, rows::read_history),
    };
    history.check(
        directory,
        &[(HistoryRow { note: "why".into(), ..history_rows().remove(0) }, content)],
    );
    let grays: Format<Stored<Gray>> = Format {
        name: "grays-with-content-row",
        version_at: 0,
        encode: |(gray, content)| encode_row(rows::gray(gray, *content).into_value()),
        decode: |bytes| read(bytes, rows::read_gray),
    };
    grays.check(directory, &[(samples().remove(0), content)]);
    let contents: Format<std::sync::Arc<str>> = Format {
        name: "contents",
        version_at: 0,
        encode: |text| {
            encode_by_name(rows::content(&super::scripts::key("app"), base::Revision(7), text))
        },
        decode: |bytes| read(bytes, rows::read_content),
    };
    contents.check(directory, &["a: 1".into()]);
    let retention: Format<Retention> = Format {
        name: "retention",
        version_at: 0,
        encode: |retention| encode_row(rows::retention(retention).into_value()),
        decode: |bytes| read(bytes, rows::read_retention),
    };
    retention.check(directory, &samples());
}

#[test]
fn rows_of_change_requests_keep_their_encoding() {
    let format: Format<RequestRow> = Format {
        name: "change-requests",
        version_at: 0,
        encode: |row| encode_row(row.encode()),
        decode: |bytes| read(bytes, |key, value| RequestRow::decode(rows::REQUESTS, key, value)),
    };
    let mut all: Vec<RequestRow> = samples();
    let versions = [None, Some(StampedContent::of(&marked_entry()))].into();
    all.push(RequestRow::Versions { id: 1, side: Side::After, versions });
    format.check(env!("CARGO_MANIFEST_DIR"), &all);
}

#[test]
fn deleted_names_keep_their_hash_and_encoding() {
    let format: Format<Page> = Format {
        name: "deleted-names",
        version_at: 0,
        encode: |page| encode_row(rows::deleted_names(page).into_value()),
        decode: |bytes| read(bytes, rows::read_deleted_names),
    };
    format.check(env!("CARGO_MANIFEST_DIR"), &[Page::of(&super::scripts::key("app"))]);
}

#[test]
fn rows_ordered_by_revision_keep_their_encoding() {
    let history: Format<HistoryRow> = Format {
        name: "history-by-revision",
        version_at: 0,
        encode: |row| encode_row(rows::history(row, None).into_value()),
        decode: |bytes| read(bytes, rows::read_history).map(|(inline, _)| inline),
    };
    history.check(env!("CARGO_MANIFEST_DIR"), &history_rows()[..1]);
}
