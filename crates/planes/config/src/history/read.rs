//! Reads history rows and their contents from the state tables.

use crate::{
    ConfigKey, LoadedRows,
    format::{KeyOrder, rows},
};
use base::Revision;
use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::Arc,
};

/// The history rows that an `Effect::Load` asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryRead {
    pub key: ConfigKey,
    pub revisions: Vec<Revision>,
}

impl HistoryRead {
    /// Reads and decodes the rows, on the thread that owns the tables. `get` finds the value for a
    /// table of this plane and a key.
    ///
    /// # Errors
    /// If a row is unreadable, or missing because a snapshot has just replaced the tables.
    pub fn run(&self, get: impl Fn(u8, &[u8]) -> Result<Option<Vec<u8>>, String>) -> LoadedRows {
        let read = |table, revision| {
            for key in KeyOrder::ALL.map(|order| order.key(&self.key, revision)) {
                if let Some(value) = get(table, &key)? {
                    return Ok((key, value));
                }
            }
            Err(format!("{revision} of {} is not on this node's disk: try again", self.key))
        };
        let mut contents = BTreeMap::new();
        let mut found = Vec::new();
        for revision in &self.revisions {
            let (key, value) = read(rows::HISTORY, *revision)?;
            let (mut row, content) = rows::read_history(&key, &value)?;
            if let Some(content) = content {
                if let Entry::Vacant(slot) = contents.entry(content.revision) {
                    let (key, value) = read(rows::CONTENTS, content.revision)?;
                    slot.insert(rows::read_content(&key, &value)?);
                }
                row.entry.content = Arc::clone(&contents[&content.revision]);
            }
            found.push(row);
        }
        Ok(found)
    }
}
