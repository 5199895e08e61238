//! `trine cache memory`: adds up the parts of a scan of all keys.

use super::percent;
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{CacheMemory, KeyPrefix};
use std::{cmp::Reverse, collections::BTreeMap};

/// Number of keys that one request examines.
const PART_KEYS: u64 = 10_000;
/// Number of prefixes that are remembered between parts. Keys can have as many as there are keys.
const PREFIXES_MAX: usize = 10_000;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Count only the keys that begin with this text, and group them by what follows up to the next
    /// colon
    prefix: Option<String>,
    /// Number of keys and of prefixes to show
    #[arg(long, default_value_t = 20, value_name = "COUNT")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=100))]
    limit: u8,
    /// Stop after examining about this many keys; default: examine all
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    sample: Option<u64>,
}

pub(super) async fn run(client: &Client, args: &Args) -> Result<(), Failure> {
    let first = Call::get(&["v1", "cache", "memory"]).with("prefix", args.prefix.as_ref());
    let mut total = CacheMemory::default();
    let mut left = args.sample.unwrap_or(u64::MAX);
    loop {
        let limit = left.min(PART_KEYS);
        let call = first.clone().with("limit", Some(limit)).with("cursor", total.next.take());
        let part = client.call(call.with("store", total.next_store.take())).await?;
        add(&mut total, part, args.limit.into());
        left -= limit;
        if total.next.is_none() || left == 0 {
            break;
        }
    }
    total.prefixes.truncate(args.limit.into());
    total.complete = total.next.is_none() && total.missing.is_empty();
    print(&total);
    output::require_answers(&total.missing)
}

/// Adds the next part. Keeps the `limit` largest keys.
fn add(total: &mut CacheMemory, part: CacheMemory, limit: usize) {
    total.keys += part.keys;
    total.bytes += part.bytes;
    total.largest.extend(part.largest);
    total.largest.sort_by_key(|key| Reverse(key.bytes));
    total.largest.truncate(limit);

    let mut sums: BTreeMap<(usize, String), (u64, u64)> = BTreeMap::new();
    for KeyPrefix { prefix, db, keys, bytes } in total.prefixes.drain(..).chain(part.prefixes) {
        let sum = sums.entry((db, prefix)).or_default();
        sum.0 += keys;
        sum.1 += bytes;
    }
    let prefix = |((db, prefix), (keys, bytes))| KeyPrefix { prefix, db, keys, bytes };
    total.prefixes.extend(sums.into_iter().map(prefix));
    total.prefixes.sort_by_key(|prefix| Reverse(prefix.bytes));
    total.prefixes.truncate(PREFIXES_MAX);

    total.missing.extend(part.missing);
    total.missing.sort_unstable();
    total.missing.dedup();
    total.next = part.next;
    total.next_store = part.next_store;
}

fn print(total: &CacheMemory) {
    let format = output::format();
    output::write(format, total, || prefix_rows(total));
    if format == Format::Table {
        output::line("");
        output::write(format, total, || key_rows(total));
        let scope = if total.complete { "all" } else { "only a sample of" };
        output::message(&format!("counted {scope} {} keys, with {} B", total.keys, total.bytes));
    }
}

fn prefix_rows(total: &CacheMemory) -> Rows {
    let mut rows = Rows::new(&["PREFIX", "DB", "KEYS", "BYTES", "SHARE"]);
    let mut row = |prefix: &str, db: String, keys: u64, bytes: u64| {
        let share = percent(bytes, total.bytes);
        rows.push([prefix.to_owned(), db, keys.to_string(), bytes.to_string(), share]);
    };
    let (mut other_keys, mut other_bytes) = (total.keys, total.bytes);
    for KeyPrefix { prefix, db, keys, bytes } in &total.prefixes {
        row(if prefix.is_empty() { "(no prefix)" } else { prefix }, db.to_string(), *keys, *bytes);
        other_keys = other_keys.saturating_sub(*keys);
        other_bytes = other_bytes.saturating_sub(*bytes);
    }
    if other_keys > 0 {
        row("(others)", "-".to_owned(), other_keys, other_bytes);
    }
    rows
}

fn key_rows(total: &CacheMemory) -> Rows {
    let mut rows = Rows::new(&["KEY", "DB", "TYPE", "LENGTH", "BYTES"]);
    for key in &total.largest {
        let [db, length, bytes] = [key.db, key.length, key.bytes].map(|it| it.to_string());
        rows.push([key.key.clone(), db, key.kind.clone(), length, bytes]);
    }
    rows
}
