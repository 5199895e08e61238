//! Encoding of entries, gray versions, rollouts and history as rows of the state tables.
//!
//! A content has a row of its own, to which the current version and the history rows refer. So it
//! is stored once, and a deletion or a new description does not write it again. A short content is
//! *inline* instead: it is part of each row. So are contents of any size in the rows of older data
//! directories and backups.
//!
//! Versions in such old rows keep their own copies, so the history reaches its size limit earlier.
//! The first deletion or new description writes the content once more, and an atomic delete of many
//! such configs needs memory for all their contents.

use super::{
    KeyOrder,
    appended::{self, Appended},
    history,
    key_order::by_name,
    request_rows::RequestRow,
};
use crate::{
    ConfigKey, Entry, Gray, GrayName, HistoryRow, Retention, Rollout, deleted_names::Page,
    restore::CurrentVersion,
};
use base::{Deferred, Revision, Row, push_part};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::sync::Arc;

pub(crate) const ENTRIES: u8 = 0;
/// Id of the state table that holds the history.
pub const HISTORY: u8 = 1;
/// Id of the state table that holds the gray versions.
pub const GRAYS: u8 = 2;
pub(crate) const ROLLOUTS: u8 = 3;
/// Must be greater than the tables that refer to it, so that a restore knows which contents to keep
/// in memory.
pub(crate) const CONTENTS: u8 = 4;
pub(crate) const RETENTION: u8 = 5;
pub(crate) const REQUESTS: u8 = 6;
pub(crate) const REQUEST_VERSIONS: u8 = 7;
pub(crate) const DELETED_NAMES: u8 = 8;

/// Up to this size, a second copy of a content costs less than another row. All builds that share a
/// log must agree on it, because the size of the history decides which rows are dropped.
pub(crate) const INLINE_BYTES_MAX: usize = 128;

/// Format version, the first byte of every value.
const VERSION: u8 = 2;
/// Format version of rows whose content is left empty. A [`ContentRow`] follows the other fields.
pub(super) const VERSION_WITH_CONTENT_ROW: u8 = 4;
/// Format version of entries and requested versions that end with their own keys.
pub(super) const VERSION_WITH_OWN_KEYS: u8 = 5;

/// Key of a row that 0.2.0 has stored as a message to its predecessor. It is no config.
const ROLLBACK_NOTICE_KEY: &[u8] = b"\0\0 The data is intact, but a newer build wrote it. \
    Start that build again, and ignore the rest of this message";

/// Reference to a row of the table `CONTENTS`, within one config.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ContentRow {
    /// The change that has stored the content.
    pub revision: Revision,
    pub bytes: u32,
}

/// A decoded value, and the row of its content unless that is inline.
pub(crate) type Stored<T> = (T, Option<ContentRow>);

/// Rows for `Input::Restore`, or the reason why one of them is unreadable. Decoding copies the
/// contents, so the thread that has read the rows creates this value.
#[derive(Clone, Debug, PartialEq)]
pub struct DecodedRows(pub(crate) Result<Vec<DecodedRow>, String>);

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DecodedRow {
    Current(CurrentVersion, Option<ContentRow>),
    History(Box<HistoryRow>, Option<ContentRow>),
    Rollout(Arc<Rollout>),
    Content { key: Vec<u8>, content: Arc<str> },
    Retention(Retention),
    ChangeRequest(RequestRow),
    DeletedNames(Box<Page>),
}

impl From<Vec<Row>> for DecodedRows {
    fn from(rows: Vec<Row>) -> Self {
        Self(read_all(rows))
    }
}

fn read_all(rows: Vec<Row>) -> Result<Vec<DecodedRow>, String> {
    let mut decoded = Vec::with_capacity(rows.len());
    for row in rows {
        if row.table == ENTRIES && row.key == ROLLBACK_NOTICE_KEY {
            continue;
        }
        let mut row = read(row)?;
        if let DecodedRow::Current(version, _) = &mut row
            && let Some(DecodedRow::Current(neighbor, _)) = decoded.last()
        {
            Arc::make_mut(&mut version.entry).share_texts(&neighbor.entry);
        }
        decoded.push(row);
    }
    Ok(decoded)
}

fn read(Row { table, key, value }: Row) -> Result<DecodedRow, String> {
    let value =
        value.ok_or_else(|| format!("config table {table}: a deleted row in a snapshot"))?;
    match table {
        ENTRIES => {
            let (entry, content) = read_entry(&key, &value)?;
            Ok(DecodedRow::Current(CurrentVersion { entry: entry.into(), rule: None }, content))
        }
        GRAYS => {
            let (Gray { rule, entry }, content) = read_gray(&key, &value)?;
            let version = CurrentVersion { entry: entry.into(), rule: Some(rule) };
            Ok(DecodedRow::Current(version, content))
        }
        HISTORY => {
            let (row, content) = read_history(&key, &value)?;
            Ok(DecodedRow::History(row.into(), content))
        }
        CONTENTS => {
            Ok(DecodedRow::Content { content: read_content(&key, &value)?, key: by_name(&key) })
        }
        RETENTION => Ok(DecodedRow::Retention(read_retention(&key, &value)?)),
        ROLLOUTS => Ok(DecodedRow::Rollout(read_rollout(&key, &value)?.into())),
        DELETED_NAMES => Ok(DecodedRow::DeletedNames(read_deleted_names(&key, &value)?.into())),
        REQUESTS | REQUEST_VERSIONS => {
            RequestRow::decode(table, &key, &value).map(DecodedRow::ChangeRequest)
        }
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

pub(crate) fn content(key: &ConfigKey, revision: Revision, content: &Arc<str>) -> Deferred<Row> {
    let key = KeyOrder::ByRevision.key(key, revision);
    deferred(content, move |content| Row {
        table: CONTENTS,
        key: key.clone(),
        value: Some(encoded(content)),
    })
}

pub(crate) fn no_content(order: KeyOrder, key: &ConfigKey, revision: Revision) -> Deferred<Row> {
    Row { table: CONTENTS, key: order.key(key, revision), value: None }.into()
}

pub(crate) fn retention(retention: &Retention) -> Deferred<Row> {
    Row { table: RETENTION, key: Vec::new(), value: Some(encoded(retention)) }.into()
}

pub(crate) fn deleted_names(page: &Page) -> Deferred<Row> {
    Row {
        table: DELETED_NAMES,
        key: vec![page.number],
        value: Some(encoded(&page.bits.as_slice())),
    }
    .into()
}

pub(crate) fn entry(entry: &Arc<Entry>, content: Option<ContentRow>) -> Deferred<Row> {
    deferred(entry, move |entry| {
        let value = encoded_entry(entry, content);
        Row { table: ENTRIES, key: entry_key(&entry.key), value: Some(value) }
    })
}

pub(crate) fn no_entry(key: &ConfigKey) -> Deferred<Row> {
    Row { table: ENTRIES, key: entry_key(key), value: None }.into()
}

pub(crate) fn history(row: &HistoryRow, content: Option<ContentRow>) -> Deferred<Row> {
    deferred(row, move |row| {
        let key = KeyOrder::ByRevision.key(&row.entry.key, row.revision);
        let value = history::encode(row.clone(), content);
        Row { table: HISTORY, key, value: Some(value) }
    })
}

pub(crate) fn no_history(order: KeyOrder, key: &ConfigKey, revision: Revision) -> Deferred<Row> {
    Row { table: HISTORY, key: order.key(key, revision), value: None }.into()
}

pub(crate) fn gray_key(key: &ConfigKey, name: &GrayName) -> Vec<u8> {
    let mut bytes = entry_key(key);
    push_part(&mut bytes, &name.to_string());
    bytes
}

pub(crate) fn gray(gray: &Gray, content: Option<ContentRow>) -> Deferred<Row> {
    deferred(gray, move |gray| {
        // Only formal versions have own keys.
        let Appended { own_keys: _ } = appended::of_entry(&gray.entry);
        let key = gray_key(&gray.entry.key, &gray.rule.name());
        let value = match content {
            Some(content) => {
                let gray = Gray { rule: gray.rule.clone(), entry: without_content(&gray.entry) };
                encoded_with(&gray, content)
            }
            None => encoded(gray),
        };
        Row { table: GRAYS, key, value: Some(value) }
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

pub(crate) fn read_gray(key: &[u8], value: &[u8]) -> Result<Stored<Gray>, String> {
    let (gray, content) =
        decoded_stored::<Gray>(value).map_err(|why| unreadable(GRAYS, key, &why))?;
    if gray_key(&gray.entry.key, &gray.rule.name()) != key {
        let holds = format!("it holds {} of config {}", gray.rule.name(), gray.entry.key);
        return Err(unreadable(GRAYS, key, &holds));
    }
    Ok((gray, content))
}

pub(crate) fn read_entry(key: &[u8], value: &[u8]) -> Result<Stored<Entry>, String> {
    let (entry, content) = decoded_entry(value).map_err(|why| unreadable(ENTRIES, key, &why))?;
    if entry_key(&entry.key) != key {
        return Err(unreadable(ENTRIES, key, &format!("it holds config {}", entry.key)));
    }
    Ok((entry, content))
}

pub(crate) fn read_history(key: &[u8], value: &[u8]) -> Result<Stored<HistoryRow>, String> {
    let (row, content) = history::decode(value).map_err(|why| unreadable(HISTORY, key, &why))?;
    if KeyOrder::ByName.key(&row.entry.key, row.revision) != by_name(key) {
        let holds = format!("it holds config {} {}", row.entry.key, row.revision);
        return Err(unreadable(HISTORY, key, &holds));
    }
    Ok((row, content))
}

pub(crate) fn read_content(key: &[u8], value: &[u8]) -> Result<Arc<str>, String> {
    decoded::<&str>(value).map(Arc::from).map_err(|why| unreadable(CONTENTS, key, &why))
}

pub(crate) fn read_retention(key: &[u8], value: &[u8]) -> Result<Retention, String> {
    decoded(value).map_err(|why| unreadable(RETENTION, key, &why))
}

pub(crate) fn read_deleted_names(key: &[u8], value: &[u8]) -> Result<Page, String> {
    let bits = decoded::<&[u8]>(value).map_err(|why| unreadable(DELETED_NAMES, key, &why))?;
    match (key, bits.try_into()) {
        (&[number], Ok(bits)) => Ok(Page { number, bits }),
        _ => Err(unreadable(DELETED_NAMES, key, "its key or its value has the wrong length")),
    }
}

fn encoded_entry(entry: &Entry, content: Option<ContentRow>) -> Vec<u8> {
    let Appended { own_keys } = appended::of_entry(entry);
    let own_keys = own_keys.to_vec();
    match content {
        Some(content) if own_keys.is_empty() => encoded_with(&without_content(entry), content),
        None if own_keys.is_empty() => encoded(entry),
        Some(_) => encoded_as(VERSION_WITH_OWN_KEYS, &(without_content(entry), content, own_keys)),
        None => encoded_as(VERSION_WITH_OWN_KEYS, &(entry, content, own_keys)),
    }
}

fn decoded_entry(bytes: &[u8]) -> Result<Stored<Entry>, String> {
    let Some((&VERSION_WITH_OWN_KEYS, fields)) = bytes.split_first() else {
        return decoded_stored(bytes);
    };
    let (mut entry, content, own_keys): (Entry, _, Vec<Arc<str>>) = decoded_fields(fields)?;
    entry.details.own_keys = own_keys.into_iter().collect();
    Ok((entry, content))
}

fn without_content(entry: &Entry) -> Entry {
    Entry { content: Arc::default(), ..entry.clone() }
}

/// Leaves the encoding of a row, which copies the content, to the thread that stores it.
pub(crate) fn deferred<T: Clone + Send + Sync + 'static>(
    value: &T,
    encode: impl Fn(&T) -> Row + Send + Sync + 'static,
) -> Deferred<Row> {
    let value = value.clone();
    Deferred::new(move || encode(&value))
}

pub(crate) fn encoded(value: &impl Serialize) -> Vec<u8> {
    encoded_as(VERSION, value)
}

fn encoded_with(value: &impl Serialize, content: ContentRow) -> Vec<u8> {
    encoded_as(VERSION_WITH_CONTENT_ROW, &(value, content))
}

pub(super) fn encoded_as(version: u8, value: &impl Serialize) -> Vec<u8> {
    // A growing buffer would copy the content again, and end with twice its size.
    let size = postcard::serialize_with_flavor(value, postcard::ser_flavors::Size::default());
    let bytes = Vec::with_capacity(1 + size.expect("a row is plain data"));
    postcard::to_extend(&(version, value), bytes).expect("a Vec takes any number of bytes")
}

fn decoded_stored<T: DeserializeOwned>(bytes: &[u8]) -> Result<Stored<T>, String> {
    if let Some((&VERSION_WITH_CONTENT_ROW, fields)) = bytes.split_first() {
        return decoded_fields(fields).map(|(value, content)| (value, Some(content)));
    }
    Ok((decoded(bytes)?, None))
}

pub(crate) fn decoded<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, String> {
    let Some((&version, bytes)) = bytes.split_first() else {
        return Err("the value is empty".into());
    };
    if version != VERSION {
        return Err(format!("its format is version {version}, this program reads {VERSION}"));
    }
    decoded_fields(bytes)
}

pub(super) fn decoded_fields<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, String> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(format!("{} bytes follow the value", rest.len())),
        Err(error) => Err(error.to_string()),
    }
}

/// A start reads the configs before the protocol version, so it cannot tell damage from a rollback.
pub(crate) fn unreadable(table: u8, key: &[u8], why: &str) -> String {
    format!(
        "config table {table}, row {}: {why}; if a newer build wrote it, start that build; otherwise restore this node from its peers or a backup",
        key.escape_ascii()
    )
}
