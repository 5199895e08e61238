//! Sets: followers, tags and tokens. Multi-key commands combine a key with its neighbor, `key ^ 1`.

use super::{
    data_set::{DataSet, Operation},
    values::{scramble, text, words},
};
use crate::resp::Expected;

pub(super) const FOLLOWERS: DataSet = DataSet {
    name: "sets of 300 integer IDs",
    keys: 8_000,
    create: |out, key| {
        let ids = words(followers(key));
        out.push(&format!("SADD followers:{key} {ids}"), Expected::integer(300));
    },
    operations: &[
        Operation::pipelined("SISMEMBER in 300 IDs", |out, key| {
            let id = follower(key, key % 300);
            out.push(&format!("SISMEMBER followers:{key} {id}"), Expected::integer(1));
        }),
        Operation::pipelined("SMEMBERS of 300 IDs", |out, key| {
            out.push(&format!("SMEMBERS followers:{key}"), Expected::set(followers(key)));
        }),
        Operation::pipelined("SINTER of two sets of 300 IDs", |out, key| {
            let other = key ^ 1;
            let common = (0..300).step_by(10).map(|index| follower(key, index));
            out.push(&format!("SINTER followers:{key} followers:{other}"), Expected::set(common));
        }),
        Operation::pipelined("SREM, SADD in 300 IDs", |out, key| {
            let id = follower(key, key % 300);
            out.push(&format!("SREM followers:{key} {id}"), Expected::Between(0..=1));
            out.push(&format!("SADD followers:{key} {id}"), Expected::Between(0..=1));
        }),
    ],
};

pub(super) const TAGS: DataSet = DataSet {
    name: "sets of ten words",
    keys: 100_000,
    create: |out, key| {
        let tags = words((key..key + 10).map(tag));
        out.push(&format!("SADD tags:{key} {tags}"), Expected::integer(10));
    },
    operations: &[Operation::pipelined("SUNION of two sets of ten words", |out, key| {
        let other = key ^ 1;
        let all = (key.min(other)..key.max(other) + 10).map(tag);
        out.push(&format!("SUNION tags:{key} tags:{other}"), Expected::set(all));
    })],
};

pub(super) const TOKENS: DataSet = DataSet {
    name: "sets of 2000 tokens of 36 B",
    keys: 300,
    create: |out, key| {
        let tokens = words((key..key + 2_000).map(token));
        out.push(&format!("SADD tokens:{key} {tokens}"), Expected::integer(2_000));
    },
    operations: &[
        Operation::pipelined("SISMEMBER in 2000 tokens", |out, key| {
            out.push(&format!("SISMEMBER tokens:{key} {}", token(key)), Expected::integer(1));
        }),
        Operation::single("SINTERCARD of two sets of 2000 tokens", |out, key| {
            let command = format!("SINTERCARD 2 tokens:{key} tokens:{}", key ^ 1);
            out.push(&command, Expected::integer(1_999));
        }),
    ],
};

fn followers(key: u64) -> impl Iterator<Item = u64> {
    (0..300).map(move |index| follower(key, index))
}

/// An ID below 10 million, in no order. Neighbors have exactly every tenth one in common.
fn follower(key: u64, index: u64) -> u64 {
    let owner = if index.is_multiple_of(10) { key & !1 } else { key };
    scramble(owner * 300 + index) % 10_000 * 1_000 + index * 2 + owner % 2
}

fn tag(number: u64) -> String {
    text(number, 10)
}

fn token(number: u64) -> String {
    text(number, 36)
}
