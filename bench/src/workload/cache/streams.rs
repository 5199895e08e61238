//! Streams: events that a consumer group reads.

use super::{
    data_set::{DataSet, Operation},
    values::{scramble, text, words},
};
use crate::resp::{Expected, Pipeline, array, bulk_string};

/// A time in the past, so that the IDs that the server generates are greater.
const FIRST_EVENT_MS: u64 = 1_700_000_000_000;

pub(super) const EVENTS: DataSet = DataSet {
    name: "streams of 500 events",
    keys: 1_000,
    create: |out, key| {
        for index in 0..500 {
            let command = format!("XADD events:{key} {} {}", id(index), words(event(key + index)));
            out.push(&command, Expected::string(id(index)));
        }
        out.push(&format!("XGROUP CREATE events:{key} workers $"), Expected::ok());
    },
    operations: &[
        Operation::pipelined("XRANGE of 50", |out, key| {
            let entry =
                |index| format!("*2\r\n{}{}", bulk_string(&id(index)), array(event(key + index)));
            let entries: String = (220..270).map(entry).collect();
            let command = format!("XRANGE events:{key} {} + COUNT 50", id(220));
            out.push(&command, Expected::Exactly(format!("*50\r\n{entries}")));
        }),
        Operation::pipelined("XADD, XREADGROUP", |out, key| {
            add(out, key);
            let stream = format!("events:{key}");
            let one_entry = format!("*1\r\n*2\r\n{}*1\r\n", bulk_string(&stream));
            let command = format!("XREADGROUP GROUP workers first COUNT 1 STREAMS {stream} >");
            out.push(&command, Expected::StartsWith(one_entry));
        }),
        Operation::pipelined("XADD with MAXLEN", add),
    ],
};

fn add(out: &mut Pipeline, key: u64) {
    let any_id = Expected::StartsWith("$".into());
    out.push(&format!("XADD events:{key} MAXLEN ~ 500 * {}", words(event(key))), any_id);
}

fn id(index: u64) -> String {
    format!("{}-0", FIRST_EVENT_MS + index * 37)
}

/// Fields and their values, in turn.
fn event(seed: u64) -> [String; 6] {
    let user = (scramble(seed) % 10_000_000).to_string();
    ["type", "click", "user", &user, "page", &text(seed, 30)].map(str::to_owned)
}
