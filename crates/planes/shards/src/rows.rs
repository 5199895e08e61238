//! The map as rows of the state tables.

use crate::{Map, Shard, ShardId};
use base::{LogIndex, Row};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

/// One row with everything except shards and switches.
const HEAD: u8 = 0;
const SHARDS: u8 = 1;
/// One row, from the first switch on.
const SWITCHES: u8 = 2;
/// First byte of each value.
const VERSION: u8 = 4;

fn row(table: u8, key: &[u8], value: &impl Serialize) -> Row {
    let value = postcard::to_extend(value, vec![VERSION]).expect("the map is plain data");
    Row { table, key: key.to_vec(), value: Some(value) }
}

fn decode<T: DeserializeOwned>(row: &Row) -> Result<T, String> {
    match row.value.as_deref() {
        Some([VERSION, bytes @ ..]) => postcard::from_bytes(bytes).map_err(|it| it.to_string()),
        Some(_) | None => Err("its version is unknown: start the build that wrote it".to_owned()),
    }
}

impl Map {
    /// The rows that the entry at `index` has changed. `before` has the shards that existed before
    /// it.
    pub(crate) fn rows_of(&self, index: LogIndex, before: &[ShardId]) -> Vec<Row> {
        let shards = self.shards.iter().filter(|(_, shard)| shard.version == index);
        let shards = shards.map(|(id, shard)| row(SHARDS, &id.to_be_bytes(), &(id, shard)));
        let head = row(
            HEAD,
            b"map",
            &(self.version, &self.voters, &self.caches, &self.moves, &self.goals, &self.losses),
        );
        let switches = self.switches.last.as_ref().map(|_| row(SWITCHES, b"all", &self.switches));
        let removed = before.iter().filter(|id| !self.shards.contains_key(id));
        let removed =
            removed.map(|id| Row { table: SHARDS, key: id.to_be_bytes().to_vec(), value: None });
        [head].into_iter().chain(switches).chain(shards).chain(removed).collect()
    }

    pub(crate) fn restore(&mut self, row: &Row) -> Result<(), String> {
        match row.table {
            HEAD => {
                let (version, voters, caches, moves, goals, losses) = decode(row)?;
                self.version = version;
                self.voters = voters;
                self.caches = caches;
                self.moves = moves;
                self.goals = goals;
                self.losses = losses;
            }
            SHARDS => {
                let (id, shard): (ShardId, Arc<Shard>) = decode(row)?;
                self.shards.insert(id, shard);
            }
            SWITCHES => self.switches = decode(row)?,
            _ => return Err("the table is unknown: start the build that wrote it".to_owned()),
        }
        Ok(())
    }
}
