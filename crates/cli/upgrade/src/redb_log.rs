//! The log of formats 1 and 2: a file of redb.

use base::LogIndex;
use redb::{
    ReadableDatabase, ReadableTable, StorageBackend, TableDefinition, TableError,
    backends::InMemoryBackend,
};
use std::{collections::BTreeMap, error::Error, panic::catch_unwind};
use storage::{StoredLog, unseal};

pub(crate) const FILE: &str = "raft.redb";

const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
const ENTRIES: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("entries");

/// Decodes the content of the file, which must have at least `commits` commits.
pub(crate) fn decode(content: &[u8], commits: u64) -> Result<StoredLog, String> {
    // redb panics at malformed pages.
    let decoded = catch_unwind(|| read(content, commits).map_err(|why| why.to_string()));
    decoded.unwrap_or_else(|_| Err("it is damaged".to_owned()))
}

fn read(content: &[u8], commits: u64) -> Result<StoredLog, Box<dyn Error>> {
    // redb writes to a file when it opens it, so it gets a copy.
    let copy = InMemoryBackend::new();
    copy.set_len(content.len() as u64)?;
    copy.write(0, content)?;
    let mut database = redb::Builder::new().create_with_backend(copy)?;
    if !database.check_integrity()? {
        return Err("its page checksums are wrong".into());
    }
    let transaction = database.begin_read()?;

    let mut log = StoredLog {
        hard_state: None,
        snapshot: None,
        compacted: 0,
        entries: Vec::new(),
        values: BTreeMap::new(),
    };
    let mut sequence = 0;
    for row in transaction.open_table(META)?.iter()? {
        let (name, sealed) = row?;
        let value = unseal(FILE, name.value().as_bytes(), sealed.value())?;
        match name.value() {
            "format" if value == 1_u32.to_le_bytes() => {}
            "hard_state" => log.hard_state = Some(value),
            "snapshot" => log.snapshot = Some(value),
            "compacted" => log.compacted = u64::from_le_bytes(value.as_slice().try_into()?),
            "sequence" => sequence = u64::from_le_bytes(value.as_slice().try_into()?),
            name => {
                let named = name.strip_prefix("named/");
                let named = named.ok_or_else(|| format!("its record {name:?} is unknown"))?;
                log.values.insert(named.to_owned(), value);
            }
        }
    }
    if sequence < commits {
        return Err("an acknowledged write is missing".into());
    }
    let entries = match transaction.open_table(ENTRIES) {
        Err(TableError::TableDoesNotExist(_)) => return Ok(log),
        entries => entries?,
    };
    for row in entries.iter()? {
        let (index, sealed) = row?;
        let entry = unseal(FILE, &index.value().to_le_bytes(), sealed.value())?;
        log.entries.push((LogIndex(index.value()), entry));
    }
    Ok(log)
}
