//! Encoding of entries, gray versions, rollouts and history as rows of the state tables.

use crate::{ConfigKey, Entry, Gray, GrayName, HistoryRow, Rollout};
use base::{Deferred, Revision, Row, push_part};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

pub(crate) const ENTRIES: u8 = 0;
/// Id of the state table that holds the history.
pub const HISTORY: u8 = 1;
/// Id of the state table that holds the gray versions.
pub const GRAYS: u8 = 2;
pub(crate) const ROLLOUTS: u8 = 3;

/// Format version, the first byte of every value.
const VERSION: u8 = 2;
/// Format version of history rows that have a message. The message is encoded after the other fields.
const VERSION_WITH_MESSAGE: u8 = 3;

/// Rows for `Input::Restore`, or the reason why one of them is unreadable. Decoding copies the contents, so the thread that
/// has read the rows creates this value.
#[derive(Clone, Debug, PartialEq)]
pub struct DecodedRows(pub(crate) Result<Vec<DecodedRow>, String>);

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DecodedRow {
    Entry(Arc<Entry>),
    Gray(Box<Gray>),
    History(Box<HistoryRow>),
    Rollout(Arc<Rollout>),
}

impl From<Vec<Row>> for DecodedRows {
    fn from(rows: Vec<Row>) -> Self {
        Self(rows.into_iter().map(read).collect())
    }
}

fn read(Row { table, key, value }: Row) -> Result<DecodedRow, String> {
    let value =
        value.ok_or_else(|| format!("config table {table}: a deleted row in a snapshot"))?;
    match table {
        ENTRIES => Ok(DecodedRow::Entry(read_entry(&key, &value)?.into())),
        GRAYS => Ok(DecodedRow::Gray(read_gray(&key, &value)?.into())),
        HISTORY => Ok(DecodedRow::History(read_history(&key, &value)?.into())),
        ROLLOUTS => Ok(DecodedRow::Rollout(read_rollout(&key, &value)?.into())),
        _ => Err(format!(
            "config has no table {table}: a newer build wrote the data, so upgrade this node"
        )),
    }
}

pub(crate) fn entry_key(key: &ConfigKey) -> Vec<u8> {
    let ConfigKey { namespace, group, data_id } = key;
    let mut bytes = Vec::with_capacity(namespace.len() + group.len() + data_id.len() + 14);
    push_part(&mut bytes, namespace);
    push_part(&mut bytes, group);
    push_part(&mut bytes, data_id);
    bytes
}

pub(crate) fn history_key(key: &ConfigKey, revision: Revision) -> Vec<u8> {
    let mut bytes = entry_key(key);
    bytes.extend_from_slice(&revision.0.to_be_bytes());
    bytes
}

pub(crate) fn entry(entry: &Arc<Entry>) -> Deferred<Row> {
    deferred(entry, |entry| Row {
        table: ENTRIES,
        key: entry_key(&entry.key),
        value: Some(encoded(entry)),
    })
}

pub(crate) fn no_entry(key: &ConfigKey) -> Deferred<Row> {
    Row { table: ENTRIES, key: entry_key(key), value: None }.into()
}

pub(crate) fn history(row: &HistoryRow) -> Deferred<Row> {
    deferred(row, |row| {
        let key = history_key(&row.entry.key, row.revision);
        let value = if row.message.is_empty() {
            encoded(row)
        } else {
            encoded_as(VERSION_WITH_MESSAGE, &(row, &row.message))
        };
        Row { table: HISTORY, key, value: Some(value) }
    })
}

pub(crate) fn no_history(key: &ConfigKey, revision: Revision) -> Deferred<Row> {
    Row { table: HISTORY, key: history_key(key, revision), value: None }.into()
}

pub(crate) fn gray_key(key: &ConfigKey, name: &GrayName) -> Vec<u8> {
    let mut bytes = entry_key(key);
    push_part(&mut bytes, &name.to_string());
    bytes
}

pub(crate) fn gray(gray: &Gray) -> Deferred<Row> {
    deferred(gray, |gray| {
        let key = gray_key(&gray.entry.key, &gray.rule.name());
        Row { table: GRAYS, key, value: Some(encoded(gray)) }
    })
}

pub(crate) fn no_gray(key: &ConfigKey, name: &GrayName) -> Deferred<Row> {
    Row { table: GRAYS, key: gray_key(key, name), value: None }.into()
}

pub(crate) fn rollout(rollout: &Rollout) -> Deferred<Row> {
    deferred(rollout, |rollout| Row {
        table: ROLLOUTS,
        key: entry_key(&rollout.key),
        value: Some(encoded(rollout)),
    })
}

pub(crate) fn no_rollout(key: &ConfigKey) -> Deferred<Row> {
    Row { table: ROLLOUTS, key: entry_key(key), value: None }.into()
}

pub(crate) fn read_rollout(key: &[u8], value: &[u8]) -> Result<Rollout, String> {
    let rollout: Rollout = decoded(value).map_err(|why| unreadable(ROLLOUTS, key, &why))?;
    if entry_key(&rollout.key) != key {
        return Err(unreadable(ROLLOUTS, key, &format!("it holds config {}", rollout.key)));
    }
    Ok(rollout)
}

pub(crate) fn read_gray(key: &[u8], value: &[u8]) -> Result<Gray, String> {
    let gray: Gray = decoded(value).map_err(|why| unreadable(GRAYS, key, &why))?;
    if gray_key(&gray.entry.key, &gray.rule.name()) != key {
        let holds = format!("it holds {} of config {}", gray.rule.name(), gray.entry.key);
        return Err(unreadable(GRAYS, key, &holds));
    }
    Ok(gray)
}

pub(crate) fn read_entry(key: &[u8], value: &[u8]) -> Result<Entry, String> {
    let entry: Entry = decoded(value).map_err(|why| unreadable(ENTRIES, key, &why))?;
    if entry_key(&entry.key) != key {
        return Err(unreadable(ENTRIES, key, &format!("it holds config {}", entry.key)));
    }
    Ok(entry)
}

pub(crate) fn read_history(key: &[u8], value: &[u8]) -> Result<HistoryRow, String> {
    let row = match value.split_first() {
        Some((&VERSION_WITH_MESSAGE, fields)) => {
            decoded_fields(fields).map(|(row, message)| HistoryRow { message, ..row })
        }
        Some(_) | None => decoded(value),
    };
    let row = row.map_err(|why| unreadable(HISTORY, key, &why))?;
    if history_key(&row.entry.key, row.revision) != key {
        let holds = format!("it holds config {} {}", row.entry.key, row.revision);
        return Err(unreadable(HISTORY, key, &holds));
    }
    Ok(row)
}

/// Decodes the keys and values that `Effect::Load` has asked for. The thread that has read them calls this.
///
/// # Errors
/// If a row is unreadable.
pub fn decode_history(rows: &[(Vec<u8>, Vec<u8>)]) -> crate::LoadedRows {
    rows.iter().map(|(key, value)| read_history(key, value)).collect()
}

/// Leaves the encoding of a row, which copies the content, to the thread that stores it.
fn deferred<T: Clone + Send + Sync + 'static>(value: &T, encode: fn(&T) -> Row) -> Deferred<Row> {
    let value = value.clone();
    Deferred::new(move || encode(&value))
}

fn encoded(value: &impl Serialize) -> Vec<u8> {
    encoded_as(VERSION, value)
}

fn encoded_as(version: u8, value: &impl Serialize) -> Vec<u8> {
    // A growing buffer would copy the content again, and end with twice its size.
    let size = postcard::serialize_with_flavor(value, postcard::ser_flavors::Size::default());
    let bytes = Vec::with_capacity(1 + size.expect("a row is plain data"));
    postcard::to_extend(&(version, value), bytes).expect("a Vec takes any number of bytes")
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let Some((&version, bytes)) = bytes.split_first() else {
        return Err("the value is empty".into());
    };
    if version != VERSION {
        return Err(format!("its format is version {version}, this program reads {VERSION}"));
    }
    decoded_fields(bytes)
}

fn decoded_fields<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(format!("{} bytes follow the value", rest.len())),
        Err(error) => Err(error.to_string()),
    }
}

fn unreadable(table: u8, key: &[u8], why: &str) -> String {
    format!(
        "config table {table}, row {}: {why}; restore this node from its peers or a backup",
        key.escape_ascii()
    )
}
