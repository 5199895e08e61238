//! Hashes: user profiles, web sessions, counters by ID and inventories.

use super::{
    data_set::{DataSet, Operation},
    values::{scramble, text, words},
};
use crate::resp::Expected;

pub(super) const PROFILES: DataSet = DataSet {
    name: "hashes of ten short fields",
    keys: 100_000,
    create: |out, key| {
        out.push(&format!("HSET user:{key} {}", words(profile(key))), Expected::integer(10));
    },
    operations: &[
        Operation::pipelined("HGET from ten short fields", |out, key| {
            out.push(&format!("HGET user:{key} plan"), Expected::string(text(key, 12)));
        }),
        Operation::pipelined("HGETALL of ten short fields", |out, key| {
            out.push(&format!("HGETALL user:{key}"), Expected::set(profile(key)));
        }),
        Operation::pipelined("HINCRBY", |out, key| {
            out.push(&format!("HINCRBY user:{key} logins 1"), Expected::positive());
        }),
    ],
};

pub(super) const SESSIONS: DataSet = DataSet {
    name: "hashes of five 100 B fields",
    keys: 50_000,
    create: |out, key| {
        out.push(&format!("HSET session:{key} {}", words(session(key))), Expected::integer(5));
    },
    operations: &[
        Operation::pipelined("HGETALL of five 100 B fields", |out, key| {
            out.push(&format!("HGETALL session:{key}"), Expected::set(session(key)));
        }),
        Operation::pipelined("HSET of a 100 B field", |out, key| {
            let value = text(key, 100);
            out.push(&format!("HSET session:{key} attribute:2 {value}"), Expected::integer(0));
        }),
    ],
};

pub(super) const VIEWS: DataSet = DataSet {
    name: "hashes of 300 counters by ID",
    keys: 8_000,
    create: |out, key| {
        let pairs = words((0..300).map(|index| format!("{} {index}", article(key, index))));
        out.push(&format!("HSET views:{key} {pairs}"), Expected::integer(300));
    },
    operations: &[Operation::pipelined("HINCRBY in 300 counters by ID", |out, key| {
        let id = article(key, scramble(key) % 300);
        out.push(&format!("HINCRBY views:{key} {id} 1"), Expected::positive());
    })],
};

pub(super) const INVENTORIES: DataSet = DataSet {
    name: "hashes of 2000 numbers",
    keys: 500,
    create: |out, key| {
        let pairs = words((0..2_000).map(|item| format!("sku:{item} {}", key + item)));
        out.push(&format!("HSET stock:{key} {pairs}"), Expected::integer(2_000));
    },
    operations: &[Operation::pipelined("HMGET of 10 from 2000 fields", |out, key| {
        let items = (0..10).map(|index| scramble(key + index) % 2_000);
        let fields = words(items.clone().map(|item| format!("sku:{item}")));
        let counts = Expected::list(items.map(|item| key + item));
        out.push(&format!("HMGET stock:{key} {fields}"), counts);
    })],
};

/// Fields and their values, in turn.
fn profile(key: u64) -> impl Iterator<Item = String> {
    let texts = ["name", "email", "city", "locale", "plan", "avatar"]
        .map(|field| [field.to_owned(), text(key, 12)]);
    let numbers =
        [("id", key), ("age", key % 80), ("logins", key % 500), ("created", 1_700_000_000 + key)]
            .map(|(field, number)| [field.to_owned(), number.to_string()]);
    texts.into_iter().chain(numbers).flatten()
}

fn session(key: u64) -> impl Iterator<Item = String> {
    (0..5).flat_map(move |field| [format!("attribute:{field}"), text(key + field, 100)])
}

/// An ID of seven digits.
fn article(key: u64, index: u64) -> u64 {
    1_000_000 + index * 7_919 + key
}
