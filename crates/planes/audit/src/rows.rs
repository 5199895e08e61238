//! Rows of the state tables. All keys are numbers in big-endian order.

use crate::Record;
use base::{NodeId, Row};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

const RECORDS: u8 = 0;
const BATCHES: u8 = 1;
const VERSION: u8 = 1;

#[derive(Debug)]
pub(crate) enum Read {
    Record(u64, Arc<Record>),
    /// The last applied batch of a node.
    Batch(NodeId, u64),
}

pub(crate) fn record(id: u64, record: &Record) -> Row {
    row(RECORDS, id, record)
}

pub(crate) fn no_record(id: u64) -> Row {
    Row { table: RECORDS, key: id.to_be_bytes().to_vec(), value: None }
}

pub(crate) fn batch(node: NodeId, batch: u64) -> Row {
    row(BATCHES, node.0, &batch)
}

fn row(table: u8, key: u64, value: &impl Serialize) -> Row {
    // Most records fit without a second allocation.
    let mut bytes = Vec::with_capacity(128);
    bytes.push(VERSION);
    let value = postcard::to_extend(value, bytes).expect("encoding to memory cannot fail");
    Row { table, key: key.to_be_bytes().to_vec(), value: Some(value) }
}

pub(crate) fn read(row: &Row) -> Result<Read, String> {
    let key = <[u8; 8]>::try_from(&row.key[..]).map_err(|_| "its key is not a number")?;
    let key = u64::from_be_bytes(key);
    match (row.table, row.value.as_deref().unwrap_or_default()) {
        (RECORDS, [VERSION, value @ ..]) => Ok(Read::Record(key, decoded(value)?)),
        (BATCHES, [VERSION, value @ ..]) => Ok(Read::Batch(NodeId(key), decoded(value)?)),
        (RECORDS | BATCHES, [version, ..]) => {
            Err(format!("unsupported format version {version}, expected {VERSION}"))
        }
        (RECORDS | BATCHES, []) => Err("the value is empty".to_owned()),
        _ => Err("a newer version wrote this table".to_owned()),
    }
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(format!("{} bytes follow the value", rest.len())),
        Err(error) => Err(error.to_string()),
    }
}
