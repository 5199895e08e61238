//! `trine cache set|delete|expire|persist|scan`. Any node accepts them, and finds the store of a
//! key.

use crate::{
    client::{Call, Client},
    command::{lock::millis, service::print_write_result},
    output::{self, Rows},
    problem::Failure,
};
use api_types::{CacheExpiry, CacheKeyDetails, CacheKeys, CacheValue};
use http::Method;
use serde::Serialize;
use std::{collections::BTreeSet, time::Duration};

#[derive(Serialize)]
struct ListedKey {
    key: String,
    #[serde(flatten)]
    details: Option<CacheKeyDetails>,
}

pub(super) async fn set(
    client: &Client,
    key: &str,
    value: String,
    ttl: Option<Duration>,
) -> Result<(), Failure> {
    let value = CacheValue { value, ttl_ms: ttl.map(millis) };
    let call = Call::new(Method::PUT, &["v1", "cache", "keys", key]).json(&value);
    write(client, call, "stored", "nothing was stored").await
}

pub(super) async fn delete(client: &Client, key: &str) -> Result<(), Failure> {
    let call = Call::new(Method::DELETE, &["v1", "cache", "keys", key]);
    write(client, call, "deleted", "there was nothing to delete").await
}

pub(super) async fn expire(client: &Client, key: &str, ttl: Duration) -> Result<(), Failure> {
    let expiry = CacheExpiry { ttl_ms: millis(ttl) };
    let call = Call::new(Method::PUT, &["v1", "cache", "keys", key, "expiry"]).json(&expiry);
    write(client, call, "expiry set", "nothing to change").await
}

pub(super) async fn persist(client: &Client, key: &str) -> Result<(), Failure> {
    let call = Call::new(Method::DELETE, &["v1", "cache", "keys", key, "expiry"]);
    write(client, call, "expiry removed", "the key has no expiry").await
}

async fn write(client: &Client, call: Call, changed: &str, unchanged: &str) -> Result<(), Failure> {
    print_write_result(output::format(), &client.call(call).await?, changed, unchanged);
    Ok(())
}

pub(super) async fn list(
    client: &Client,
    pattern: &str,
    limit: usize,
    with_details: bool,
) -> Result<(), Failure> {
    let (keys, missing) = scan(client, pattern, limit).await?;
    if with_details {
        output::write(output::format(), &keys, || detail_rows(&keys));
    } else {
        let names: Vec<String> = keys.into_iter().map(|listed| listed.key).collect();
        output::write(output::format(), &names, || name_rows(&names));
    }
    output::require_answers(&missing)
}

/// Scans the keyspace until it has found `limit` keys or reached the end. Also returns the stores
/// whose keys are missing.
async fn scan(
    client: &Client,
    pattern: &str,
    limit: usize,
) -> Result<(Vec<ListedKey>, BTreeSet<String>), Failure> {
    let mut keys = Vec::new();
    let mut missing = BTreeSet::new();
    let mut cursor = 0;
    let mut store = None;
    while keys.len() < limit {
        let call = Call::get(&["v1", "cache", "keys"]);
        let call = call.with("pattern", Some(pattern)).with("cursor", Some(cursor));
        let part: CacheKeys = client.call(call.with("store", store)).await?;
        let mut details = part.details.into_iter();
        keys.extend(part.keys.into_iter().map(|key| ListedKey { key, details: details.next() }));
        missing.extend(part.missing);
        let Some(next) = part.next else { break };
        cursor = next;
        store = part.next_store;
    }
    keys.truncate(limit);
    Ok((keys, missing))
}

fn name_rows(names: &[String]) -> Rows {
    let mut rows = Rows::new(&["KEY"]);
    for name in names {
        rows.push([name.clone()]);
    }
    rows
}

fn detail_rows(keys: &[ListedKey]) -> Rows {
    let mut rows = Rows::new(&["KEY", "TYPE", "BYTES", "EXPIRES"]);
    for ListedKey { key, details } in keys {
        rows.push(match details {
            Some(it) => [key.clone(), it.kind.clone(), it.bytes.to_string(), expiry(it.ttl_ms)],
            None => [key, "-", "-", "-"].map(str::to_owned),
        });
    }
    rows
}

pub(super) fn expiry(ttl_ms: Option<u64>) -> String {
    ttl_ms.map_or_else(|| "never".to_owned(), |ttl| format!("in {}", output::duration(ttl / 1000)))
}
