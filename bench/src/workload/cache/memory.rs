//! Memory that `max_memory` does not count: connections, and the holes between values.

use super::{
    store::Store,
    values::{scramble, text},
};
use crate::{
    problem::Problem,
    process,
    resp::{Expected, Pipeline},
    row::Row,
};
use std::time::Duration;

/// Within Valkey's default limit of 10 000.
const IDLE_CONNECTIONS: u32 = 5_000;
const MAX_MEMORY: u64 = 256 << 20;
/// Mean size of the values in each phase.
const VALUE_BYTES: [u64; 3] = [400, 4_000, 40_000];

pub(super) async fn idle_connections(store: &Store, rest: Duration) -> Result<Vec<Row>, Problem> {
    let before = store.memory_after(rest).await?;
    let mut clients = Vec::new();
    for _ in 0..IDLE_CONNECTIONS {
        let mut client = store.connect().await?;
        client.call(&[&["PING"]], "+PONG\r\n").await?;
        clients.push(client);
    }
    let added = store.memory_after(rest).await?.saturating_sub(before);
    let each = added as f64 / f64::from(IDLE_CONNECTIONS);
    Ok(vec![Row::of("memory of an idle connection", each, "B")])
}

/// Each phase writes twice the limit. Evicted values leave holes that are too small for the new
/// ones.
pub(super) async fn growing_values(store: &Store, policy: &str) -> Result<Vec<Row>, Problem> {
    let settings = format!("CONFIG SET maxmemory {MAX_MEMORY} maxmemory-policy {policy}");
    store.connect().await?.execute(&settings).await?;
    for mean in VALUE_BYTES {
        let set = |out: &mut Pipeline, key| {
            let value = text(key, mean / 2 + scramble(key) % mean);
            out.push_words(["SET", &format!("{mean}:{key}"), &value], Expected::ok());
        };
        store.load(0..2 * MAX_MEMORY / mean, set).await?;
    }
    let peak = process::peak_rss_bytes(store.pid())? as f64 / MAX_MEMORY as f64;
    let name = format!("peak memory as values grow from 400 B to 40 KB, {policy}");
    Ok(vec![Row::of(&name, peak, "× limit")])
}
