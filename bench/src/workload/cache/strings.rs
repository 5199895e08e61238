//! Strings: counters, serialized objects and rendered pages.

use super::{
    data_set::{DataSet, Operation},
    store::Store,
    values::{scramble, text, words},
};
use crate::{
    problem::Problem,
    resp::{Expected, Pipeline},
    row::Row,
};
use std::time::Duration;

const OBJECT_COUNT: u64 = 200_000;

pub(super) const COUNTERS: DataSet = DataSet {
    name: "counters",
    keys: 1_000_000,
    create: |out, key| out.push(&format!("SET views:{key} {}", key % 50_000), Expected::ok()),
    operations: &[
        Operation::pipelined("GET of a counter", |out, key| {
            out.push(&format!("GET views:{key}"), Expected::string(key % 50_000));
        }),
        Operation::pipelined("INCR", |out, key| {
            out.push(&format!("INCR views:{key}"), Expected::positive());
        }),
        Operation::pipelined("MULTI, INCR, EXPIRE, EXEC", |out, key| {
            let queued = || Expected::Exactly("+QUEUED\r\n".into());
            out.push("MULTI", Expected::ok());
            out.push(&format!("INCR views:{key}"), queued());
            out.push(&format!("EXPIRE views:{key} 86400"), queued());
            out.push("EXEC", Expected::StartsWith("*2\r\n:".into()));
        }),
    ],
};

pub(super) const OBJECTS: DataSet = DataSet {
    name: "strings of 100 to 900 B with an expiry",
    keys: OBJECT_COUNT,
    create: set,
    operations: &[
        Operation::pipelined("GET", get),
        Operation::single("GET", get),
        Operation::pipelined("MGET of 20", |out, key| {
            let names = words(batch(key).map(|key| format!("object:{key}")));
            out.push(&format!("MGET {names}"), Expected::list(batch(key).map(object)));
        }),
        Operation::pipelined("SET with EX", set),
        Operation::single("SET with EX", set),
        Operation::pipelined("EXPIRE", |out, key| {
            out.push(&format!("EXPIRE object:{key} 90000"), Expected::integer(1));
        }),
        Operation::pipelined("MSET of 20", |out, key| {
            let pairs = words(batch(key).map(|key| format!("object:{key} {}", object(key))));
            out.push(&format!("MSET {pairs}"), Expected::ok());
        }),
        Operation::pipelined("DEL, SET with EX", |out, key| {
            out.push(&format!("DEL object:{key}"), Expected::Between(0..=1));
            set(out, key);
        }),
    ],
};

pub(super) const PAGES: DataSet = DataSet {
    name: "strings of 4 to 40 KB",
    keys: 5_000,
    create: set_page,
    operations: &[
        Operation::pipelined("GET of 4 to 40 KB", |out, key| {
            out.push(&format!("GET page:{key}"), Expected::string(page(key)));
        }),
        Operation::pipelined("SET of 4 to 40 KB", set_page),
    ],
};

/// Writes to a store that has an append-only file.
pub(super) async fn with_aof(store: &Store, length: Duration) -> Result<Vec<Row>, Problem> {
    let name = "SET with EX, AOF synced every second";
    Ok(vec![
        Operation::single(name, set).measure(store, OBJECT_COUNT, length).await?,
        Operation::pipelined(name, set).measure(store, OBJECT_COUNT, length).await?,
    ])
}

/// Writes an object with an expiry.
pub(crate) fn set(out: &mut Pipeline, key: u64) {
    out.push(&format!("SET object:{key} {} EX 86400", object(key)), Expected::ok());
}

/// Reads what [`set`] has written.
pub(crate) fn get(out: &mut Pipeline, key: u64) {
    out.push(&format!("GET object:{key}"), Expected::string(object(key)));
}

fn object(key: u64) -> String {
    text(key, 100 + scramble(key) % 801)
}

/// The keys of one multi-key command.
fn batch(seed: u64) -> impl Iterator<Item = u64> {
    (0..20).map(move |index| scramble(seed * 20 + index) % OBJECT_COUNT)
}

fn set_page(out: &mut Pipeline, key: u64) {
    out.push(&format!("SET page:{key} {}", page(key)), Expected::ok());
}

fn page(key: u64) -> String {
    text(key, 4_000 + scramble(key) % 36_001)
}
