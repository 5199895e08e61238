//! Acknowledged publishes survive kills.

use super::process::{PATIENCE, Process};
use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::TcpStream,
    time::{Duration, Instant},
};

const KILLS: u32 = 100;
/// Number of keys, written in turn.
const KEYS: u64 = 16;

/// Sends an HTTP/1.1 request on an open connection; `None` if the connection broke.
fn exchange(stream: &mut TcpStream, request: &str) -> Option<(u16, String)> {
    stream.write_all(request.as_bytes()).ok()?;
    let mut head = Vec::new();
    let mut byte = [0];
    while !head.ends_with(b"\r\n\r\n") {
        if stream.read(&mut byte).ok()? == 0 {
            return None;
        }
        head.push(byte[0]);
    }
    let head = String::from_utf8(head).ok()?.to_ascii_lowercase();
    let status = head.split(' ').nth(1)?.parse().ok()?;
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "))?;
    let mut body = vec![0; length.trim().parse().ok()?];
    stream.read_exact(&mut body).ok()?;
    Some((status, String::from_utf8(body).ok()?))
}

fn publish(stream: &mut TcpStream, key: u64, value: u64) -> Option<(u16, String)> {
    // Long enough for several disk sectors, so that a partial write would be visible.
    let content = format!("{value}-{}-{value}", "x".repeat(2000));
    let body = format!("dataId=k{key}&group=g&content={content}");
    let request = format!(
        "POST /nacos/v1/cs/configs HTTP/1.1\r\nhost: t\r\n\
         content-type: application/x-www-form-urlencoded\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    exchange(stream, &request)
}

/// Value of a key; 0 if the config does not exist.
fn read(stream: &mut TcpStream, key: u64) -> u64 {
    let request =
        format!("GET /nacos/v1/cs/configs?dataId=k{key}&group=g HTTP/1.1\r\nhost: t\r\n\r\n");
    let (status, body) = exchange(stream, &request).expect("the node serves");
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

/// After each of a hundred kills, every acknowledged publish exists, and no content is incomplete.
#[test]
fn acknowledged_publishes_survive_a_hundred_kills() {
    let data = tempfile::tempdir().expect("a directory");
    // By key: the last acknowledged value, and the greatest value that was sent.
    let mut published: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let mut value = 0;
    for round in 0..KILLS {
        let process = Process::start(data.path(), &[]);
        let mut stream = TcpStream::connect(process.address("nacos")).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        for (&key, &(acknowledged, sent)) in &published {
            let found = read(&mut stream, key);
            assert!(
                (acknowledged..=sent).contains(&found),
                "round {round}: k{key} is {found}, acknowledged {acknowledged}, sent {sent}"
            );
        }
        let api = process.address("nacos");
        let until = Instant::now() + Duration::from_millis(20 + u64::from(round * 7 % 60));
        let writer = std::thread::spawn(move || {
            let mut stream = TcpStream::connect(api).expect("it listens");
            let mut writes = Vec::new();
            loop {
                value += 1;
                let key = value % KEYS;
                match publish(&mut stream, key, value) {
                    Some((200, body)) if body == "true" => writes.push((key, value, true)),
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
        process.kill();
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
    assert!(acknowledged > u64::from(KILLS), "too few publishes to show anything: {acknowledged}");
}
