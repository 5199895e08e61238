//! Acknowledged publishes survive kills.

use crate::harness::{
    Home, Server,
    http::{Connection, Response},
};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

const KILLS: u32 = 100;
/// Number of keys, written in turn.
const KEYS: u64 = 16;

fn publish(stream: &mut Connection, key: u64, value: u64) -> Option<Response> {
    // Long enough for several disk sectors, so that a partial write would be visible.
    let content = format!("{value}-{}-{value}", "x".repeat(2000));
    let body = format!("dataId=k{key}&group=g&content={content}");
    stream.request("POST", "/nacos/v1/cs/configs", "", &body)
}

/// Value of a key; 0 if the config does not exist.
fn read(stream: &mut Connection, key: u64) -> u64 {
    let target = format!("/nacos/v1/cs/configs?dataId=k{key}&group=g");
    let Response { status, body, .. } =
        stream.request("GET", &target, "", "").expect("the node serves");
    if status == 404 {
        return 0;
    }
    assert_eq!(status, 200, "{body}");
    let parts: Vec<&str> = body.split('-').collect();
    assert!(
        parts.len() == 3 && parts[0] == parts[2] && parts[1].len() == 2000,
        "half a value: {body}"
    );
    parts[0].parse().expect("a number")
}

/// After each kill, every acknowledged publish exists, and no content is incomplete.
#[test]
fn acknowledged_publishes_survive_many_kills() {
    let home = Home::new();
    // By key: the last acknowledged value, and the greatest value that was sent.
    let mut published: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let mut value = 0;
    for round in 0..KILLS {
        let mut server =
            Server::start(&home, "server --listen-api 127.0.0.1:0 --auth off --data data");
        let mut stream = server.connect();
        for (&key, &(acknowledged, sent)) in &published {
            let found = read(&mut stream, key);
            assert!(
                (acknowledged..=sent).contains(&found),
                "round {round}: k{key} is {found}, acknowledged {acknowledged}, sent {sent}"
            );
        }
        let until = Instant::now() + Duration::from_millis(20 + u64::from(round * 7 % 60));
        let writer = std::thread::spawn(move || {
            let mut writes = Vec::new();
            loop {
                value += 1;
                let key = value % KEYS;
                match publish(&mut stream, key, value) {
                    Some(Response { status: 200, body, .. }) if body == "true" => {
                        writes.push((key, value, true))
                    }
                    Some(other) => panic!("refused: {other:?}"),
                    None => {
                        writes.push((key, value, false));
                        return (value, writes);
                    }
                }
            }
        });
        while Instant::now() < until {
            std::thread::yield_now();
        }
        server.process.kill();
        let (last, writes) =
            writer.join().expect("the writer saw only acknowledgements and the end");
        value = last;
        for (key, value, acknowledged) in writes {
            let entry = published.entry(key).or_default();
            entry.1 = value;
            if acknowledged {
                entry.0 = value;
            }
        }
    }
    let acknowledged: u64 =
        published.values().map(|(acknowledged, _)| *acknowledged).max().unwrap_or(0);
    assert!(acknowledged > KILLS.into(), "too few publishes to show anything: {acknowledged}");
}
