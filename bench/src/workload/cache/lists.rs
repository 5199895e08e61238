//! Lists: queues and capped logs.

use super::{
    data_set::{DataSet, Operation},
    values::text,
};
use crate::resp::Expected;

const ITEM_BYTES: u64 = 60;

pub(super) const QUEUES: DataSet = DataSet {
    name: "lists of 100 items of 60 B",
    keys: 5_000,
    create: |out, key| {
        for index in 0..100 {
            let item = item(key, index);
            out.push(&format!("RPUSH queue:{key} {item}"), Expected::integer(index + 1));
        }
    },
    operations: &[
        Operation::pipelined("LRANGE of 50", |out, key| {
            let items = (0..50).map(|index| item(key, index));
            out.push(&format!("LRANGE queue:{key} 0 49"), Expected::list(items));
        }),
        Operation::pipelined("RPUSH, LPOP", |out, key| {
            let any_item = Expected::StartsWith(format!("${ITEM_BYTES}\r\n"));
            out.push(&format!("RPUSH queue:{key} {}", item(key, 0)), Expected::positive());
            out.push(&format!("LPOP queue:{key}"), any_item);
        }),
        Operation::pipelined("LPUSH, LTRIM", |out, key| {
            out.push(&format!("LPUSH queue:{key} {}", item(key, 0)), Expected::positive());
            out.push(&format!("LTRIM queue:{key} 0 99"), Expected::ok());
        }),
    ],
};

fn item(key: u64, index: u64) -> String {
    text(key + index, ITEM_BYTES)
}
