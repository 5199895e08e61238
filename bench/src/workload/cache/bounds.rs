//! Large data must not stall a store, and a snapshot must not need more than a second copy of it.

use super::{
    store::{Persistence, Store},
    strings,
    values::{scramble, words},
};
use crate::{
    problem::{Problem, WrongReply},
    process,
    resp::{Expected, Pipeline},
    row::Row,
    server::ServerSource,
};
use std::time::Duration;

/// Number of keys in one slot, and of members in one set.
const LARGE: u64 = 10_000_000;
const MEMBERS_PER_COMMAND: u64 = 10;
const SAVED_KEYS: u64 = 1_000_000;
/// Number of writes between two checks of whether the snapshot is complete.
const WRITES_PER_CHECK: u64 = 10_000;
const WRITES_DURING_SAVE_MAX: u64 = 100 * SAVED_KEYS;

pub(crate) async fn run(source: &ServerSource, rest: Duration) -> Result<Vec<Row>, Problem> {
    let mut rows = turns(&Store::start(source, Persistence::EverySecond).await?, rest).await?;
    rows.push(saving(&Store::start(source, Persistence::EverySecond).await?, rest).await?);
    Ok(rows)
}

/// The longest iteration of the event loop during each task, and in the time `rest` after it.
async fn turns(store: &Store, rest: Duration) -> Result<Vec<Row>, Problem> {
    let mut client = store.connect().await?;
    client.execute("CONFIG RESETSTAT").await?;
    let set = |out: &mut Pipeline, key| out.push(&format!("SET {{a}}{key} abc"), Expected::ok());
    store.load(0..LARGE, set).await?;
    let mut rows = vec![take_longest_turn(store, "SET of 10 M keys in one slot", rest).await?];

    start_saving(store).await?;
    store.wait_for("INFO persistence", "rdb_bgsave_in_progress:0").await?;
    client.execute("FLUSHALL").await?;
    rows.push(take_longest_turn(store, "BGSAVE and FLUSHALL of these keys", rest).await?);

    let add = |out: &mut Pipeline, batch| {
        let first = batch * MEMBERS_PER_COMMAND;
        let members = words((first..first + MEMBERS_PER_COMMAND).map(scramble));
        out.push(&format!("SADD set {members}"), Expected::integer(MEMBERS_PER_COMMAND));
    };
    store.load(0..LARGE / MEMBERS_PER_COMMAND, add).await?;
    rows.push(take_longest_turn(store, "SADD of 10 M members to one set", rest).await?);
    client.call(&[&["DEL", "set"]], ":1\r\n").await?;
    rows.push(take_longest_turn(store, "DEL of this set", rest).await?);
    Ok(rows)
}

async fn take_longest_turn(store: &Store, task: &str, rest: Duration) -> Result<Row, Problem> {
    tokio::time::sleep(rest).await;
    let mut client = store.connect().await?;
    let micros = client.info("longest_turn_cpu_usec").await?;
    client.execute("CONFIG RESETSTAT").await?;
    Ok(Row::of(&format!("longest turn: {task}"), micros as f64 / 1e3, "ms CPU"))
}

/// Peak memory while a client overwrites the keys that are being saved.
async fn saving(store: &Store, rest: Duration) -> Result<Row, Problem> {
    store.load(0..SAVED_KEYS, strings::set).await?;
    let before = store.memory_after(rest).await?;
    let mut client = store.connect().await?;
    start_saving(store).await?;
    let overwrite = |out: &mut Pipeline, number| strings::set(out, scramble(number) % SAVED_KEYS);
    for first in (0..WRITES_DURING_SAVE_MAX).step_by(WRITES_PER_CHECK as usize) {
        store.load(first..first + WRITES_PER_CHECK, overwrite).await?;
        if client.info("rdb_bgsave_in_progress").await? == 0 {
            let growth = process::peak_rss_bytes(store.pid())? as f64 / before as f64;
            return Ok(Row::of("peak memory during BGSAVE and writes", growth, "× before"));
        }
    }
    Err(WrongReply(format!("BGSAVE still runs after {WRITES_DURING_SAVE_MAX} writes")).into())
}

/// `BGSAVE` is rejected while the append-only file is being rewritten.
async fn start_saving(store: &Store) -> Result<(), WrongReply> {
    store.wait_for("BGSAVE", "+Background saving started").await
}
