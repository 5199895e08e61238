//! Rows of the state tables, including histories of configs, as read from a damaged disk. Records
//! contain a table, a length and a row, which is the length of its key, the key and the value. A
//! node that starts with this data must become ready or halt.
#![no_main]
#![forbid(unsafe_code)]

use base::{RecoveredLog, Row};
use edge::Request;
use fuzz::{LoneNode, records};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let row = |(table, bytes): (u8, &[u8])| {
        let (len, rest) = bytes.split_first()?;
        let (key, value) = rest.split_at_checked(usize::from(*len))?;
        Some(Row { table, key: key.to_vec(), value: Some(value.to_vec()) })
    };
    let rows: Vec<Row> = records(data).filter_map(row).collect();
    let mut node = LoneNode::start(RecoveredLog::default(), rows);
    for limit in [1, 100] {
        let key = config::ConfigKey {
            namespace: "public".into(),
            group: "G".into(),
            data_id: "a".into(),
        };
        let history = config::Request::History { key, before: None, limit };
        let replies = node.ask(Request::Config(history));
        assert!(node.halted() || replies.len() == 1, "{replies:?}");
    }
});
