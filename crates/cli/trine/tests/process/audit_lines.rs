//! Audit lines for a collector that has stopped reading.

use crate::harness::{Home, Process, http, redis, wait_until};
use serde_json::{Value, json};
use std::net::SocketAddr;

/// A server whose standard error is a pipe that nobody reads yet.
struct UnreadServer {
    process: Process,
    api: SocketAddr,
    cache: SocketAddr,
}

impl UnreadServer {
    fn start(home: &Home) -> Self {
        let api = SocketAddr::from(([127, 0, 0, 1], testkit::reserve_port()));
        let cache = SocketAddr::from(([127, 0, 0, 1], testkit::reserve_port()));
        let line = format!(
            "server --memory --auth off --listen-api {api} --listen-grpc= \
             --cache-cluster single --listen-redis {cache}"
        );
        let process = Process::spawn(&mut home.command(&line));
        let answer = || http::exchange(api, "GET", "/readyz", "");
        wait_until("it is ready", || answer().is_some_and(|it| it.status == 200));
        Self { process, api, cache }
    }

    /// Publishes 30 configs, each together with `padding` removals. Returns the log.
    fn publish_and_stop(self, padding: usize) -> String {
        for number in 0..30 {
            let absent = |number| json!({"data_id": format!("{number:0256}"), "remove": true});
            let change = json!({"data_id": format!("victim{number}"), "content": "x"});
            let changes: Value = (0..padding).map(absent).chain([change]).collect();
            let answer = http::exchange(self.api, "POST", "/v1/configs", &changes.to_string());
            assert_eq!(answer.expect("an answer").status, 200);
        }
        self.process.signal("TERM");
        self.process.finish().2
    }
}

#[test]
fn script_that_floods_the_log_displaces_no_audit_line() {
    let home = Home::new();
    let server = UnreadServer::start(&home);
    let mut client = redis::Connection::open(server.cache);
    wait_until("the cache serves", || client.ask("set k v").as_deref() == Some("+OK"));
    let flood = r#"eval "for i = 1, 100 do redis.log(redis.LOG_WARNING, 'x') end return 1" 0"#;
    for _ in 0..200 {
        assert_eq!(client.ask(flood).as_deref(), Some(":1"));
    }
    let log = server.publish_and_stop(0);
    assert_eq!(log.matches("victim").count(), 30);
    assert!(log.matches("script logged").count() < 2_000);
    assert!(log.contains("further lines of scripts suppressed"));
}

/// Together they exceed the room of the other lines.
#[test]
fn long_records_arrive_completely_in_short_lines() {
    let home = Home::new();
    let log = UnreadServer::start(&home).publish_and_stop(255);
    assert_eq!(log.matches("victim").count(), 30);
    assert!(log.lines().all(|line| line.len() < 16 << 10));
}
