//! `trine cache set|delete|expire|persist|scan`. Any node accepts them, and finds the store of a
//! key.

use crate::{
    client::{Call, Client},
    command::{lock::millis, service::print_write_result},
    options::duration,
    output::{self, Rows},
    problem::Failure,
};
use api_types::{CacheExpiry, CacheKeyDetails, CacheKeys, CacheStatus, CacheValue};
use http::{Method, header};
use serde::Serialize;
use std::{collections::BTreeSet, time::Duration};

/// A key, and its database.
#[derive(clap::Args, Debug)]
pub(crate) struct KeyArgs {
    /// The key; write other bytes than text as redis-cli shows them, with the double quotes:
    /// '"\xac\xed"'
    key: String,
    /// Number of the database; default: 0
    #[arg(long, value_name = "NUMBER")]
    db: Option<u8>,
}

impl KeyArgs {
    /// A call about this key. `rest` is the path after the key.
    pub(super) fn call(&self, method: Method, rest: &[&str]) -> Call {
        let path = [&["v1", "cache", "keys", &self.key], rest].concat();
        Call::new(method, &path).with("db", self.db).with_text(&self.key)
    }
}

#[derive(clap::Args, Debug)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    key: KeyArgs,
    /// The string, written like a key
    value: String,
    /// Time until the key expires; default: never, or with --if-match the present expiry
    #[arg(long, value_parser = duration, value_name = "DURATION")]
    ttl: Option<Duration>,
    /// Replace the string only if it still has this etag, as shown by `trine cache get`
    #[arg(long, value_name = "ETAG")]
    if_match: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(crate) struct ScanArgs {
    /// Pattern with * for any text, such as user:*; default: all keys
    pattern: Option<String>,
    /// Print the keys that contain this text, in which no character is special
    #[arg(long, value_name = "TEXT", conflicts_with = "pattern")]
    contains: Option<String>,
    /// Number of the database; default: 0
    #[arg(long, value_name = "NUMBER")]
    db: Option<u8>,
    /// Stop after about this many keys
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
    /// Also show the type, size and expiry of each key
    #[arg(short, long)]
    long: bool,
}

#[derive(Serialize)]
struct ListedKey {
    key: String,
    #[serde(flatten)]
    details: Option<CacheKeyDetails>,
}

pub(super) async fn set(client: &Client, args: SetArgs) -> Result<(), Failure> {
    let mut call = args.key.call(Method::PUT, &[]).with_text(&args.value);
    if let Some(etag) = args.if_match {
        call = call.header(header::IF_MATCH, format!("\"{etag}\""));
    }
    let value = CacheValue { value: args.value, ttl_ms: args.ttl.map(millis) };
    write(client, call.json(&value), "stored", "nothing was stored").await
}

pub(super) async fn delete(client: &Client, key: &KeyArgs) -> Result<(), Failure> {
    let database = key.db.unwrap_or(0);
    let unchanged = format!("nothing was deleted: database {database} has no key {}", key.key);
    write(client, key.call(Method::DELETE, &[]), "deleted", &unchanged).await
}

pub(super) async fn expire(client: &Client, key: &KeyArgs, ttl: Duration) -> Result<(), Failure> {
    let call = key.call(Method::PUT, &["expiry"]).json(&CacheExpiry { ttl_ms: millis(ttl) });
    write(client, call, "expiry set", "nothing to change").await
}

pub(super) async fn persist(client: &Client, key: &KeyArgs) -> Result<(), Failure> {
    let call = key.call(Method::DELETE, &["expiry"]);
    write(client, call, "expiry removed", "the key has no expiry").await
}

async fn write(client: &Client, call: Call, changed: &str, unchanged: &str) -> Result<(), Failure> {
    print_write_result(output::format(), &client.call(call).await?, changed, unchanged);
    Ok(())
}

pub(super) async fn list(client: &Client, args: &ScanArgs) -> Result<(), Failure> {
    let Scanned { keys, is_cut, missing } = scan(client, args).await?;
    if args.long {
        output::write(output::format(), &keys, || detail_rows(&keys));
    } else {
        let names: Vec<String> = keys.into_iter().map(|listed| listed.key).collect();
        output::write(output::format(), &names, || name_rows(&names));
    }
    if is_cut {
        output::message("note: more keys may match; raise --limit");
    }
    if args.db.is_none() {
        note_other_databases(client).await;
    }
    output::require_answers(&missing)
}

/// Keeps a list of database 0 from passing for the whole cache.
async fn note_other_databases(client: &Client) {
    let Ok(status) = client.call::<CacheStatus>(Call::get(&["v1", "cache"])).await else { return };
    let others = status.databases.iter().filter(|database| database.db != 0);
    let others = others.map(|database| database.db.to_string()).collect::<Vec<_>>().join(", ");
    if !others.is_empty() {
        output::message(&format!("note: this is database 0; use --db for the others: {others}"));
    }
}

#[derive(Default)]
struct Scanned {
    keys: Vec<ListedKey>,
    /// Whether the scan has stopped at its limit.
    is_cut: bool,
    /// The stores whose keys are missing.
    missing: BTreeSet<String>,
}

/// Scans a database until it has found `limit` keys or reached the end.
async fn scan(client: &Client, args: &ScanArgs) -> Result<Scanned, Failure> {
    let first = Call::get(&["v1", "cache", "keys"])
        .with("pattern", args.pattern.as_ref())
        .with("contains", args.contains.as_ref())
        .with("db", args.db)
        .with_text(args.pattern.as_deref().unwrap_or_default());
    let mut scanned = Scanned::default();
    let mut next = Some(first.clone());
    while scanned.keys.len() < args.limit
        && let Some(call) = next
    {
        let part: CacheKeys = client.call(call).await?;
        let mut details = part.details.into_iter();
        let keys = part.keys.into_iter().map(|key| ListedKey { key, details: details.next() });
        scanned.keys.extend(keys);
        scanned.missing.extend(part.missing);
        next = part.next.map(|cursor| {
            first.clone().with("cursor", Some(cursor)).with("store", part.next_store)
        });
        scanned.is_cut = next.is_some() || scanned.keys.len() > args.limit;
    }
    scanned.keys.truncate(args.limit);
    Ok(scanned)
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
