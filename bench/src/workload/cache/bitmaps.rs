//! Bitmaps and HyperLogLogs, which count users.

use super::{
    data_set::{DataSet, Operation},
    values::{scramble, words},
};
use crate::resp::Expected;

const BITMAP_BYTES: u64 = 1_000_000;
const VISITOR_KEYS: u64 = 1_000;
/// Enough for the dense representation.
const VISITORS_PER_KEY: u64 = 3_000;

pub(super) const ACTIVE_USERS: DataSet = DataSet {
    name: "bitmaps of 1 MB",
    keys: 64,
    create: |out, key| {
        // Every other bit is set.
        let bits = "\x55".repeat(BITMAP_BYTES as usize);
        out.push(&format!("SET active:{key} {bits}"), Expected::ok());
    },
    operations: &[
        Operation::single("BITCOUNT of 1 MB", |out, key| {
            out.push(&format!("BITCOUNT active:{key}"), Expected::integer(BITMAP_BYTES * 4));
        }),
        Operation::single("BITOP AND of two bitmaps of 1 MB", |out, key| {
            let command = format!("BITOP AND both active:{key} active:{}", key ^ 1);
            out.push(&command, Expected::integer(BITMAP_BYTES));
        }),
        Operation::pipelined("SETBIT on and off", |out, key| {
            let user = scramble(key) % (BITMAP_BYTES * 8);
            for bit in [1, 0] {
                out.push(&format!("SETBIT active:{key} {user} {bit}"), Expected::Between(0..=1));
            }
        }),
    ],
};

pub(super) const VISITORS: DataSet = DataSet {
    name: "HyperLogLogs of 3000 visitors",
    keys: VISITOR_KEYS,
    create: |out, key| {
        let visitors = words(key * VISITORS_PER_KEY..(key + 1) * VISITORS_PER_KEY);
        out.push(&format!("PFADD visitors:{key} {visitors}"), Expected::integer(1));
    },
    operations: &[
        Operation::pipelined("PFCOUNT of three keys", |out, key| {
            let exact = 3 * VISITORS_PER_KEY;
            let estimate = Expected::Between(exact * 95 / 100..=exact * 105 / 100);
            out.push(&format!("PFCOUNT {}", three_keys(key)), estimate);
        }),
        Operation::pipelined("PFMERGE of three keys", |out, key| {
            out.push(&format!("PFMERGE merged {}", three_keys(key)), Expected::ok());
        }),
        Operation::pipelined("PFADD of a returning visitor", |out, key| {
            let visitor = key * VISITORS_PER_KEY;
            out.push(&format!("PFADD visitors:{key} {visitor}"), Expected::integer(0));
        }),
    ],
};

fn three_keys(first: u64) -> String {
    words((first..first + 3).map(|key| format!("visitors:{}", key % VISITOR_KEYS)))
}
