//! Sends commands to a store, and compares its replies with the recorded replies of Redis 7.4.
//!
//! Each step of a test script is an inline command, as typed into `nc`. `b: get x` sends `get x`
//! from a second client. To record the replies of a real server, start an empty Redis server and
//! set `REDIS` to its address:
//!
//! ```sh
//! redis-server --port 7000 --save "" &
//! REDIS=127.0.0.1:7000 UPDATE_GOLDENFILES=1 cargo test -p store strings -- --test-threads 1
//! ```
#![allow(clippy::disallowed_methods)] // the address of a real server comes from the environment

mod redis;
mod trine;

use base::Duration;
use std::collections::BTreeMap;
use testkit::Subject;

testkit::scripts! {
    Conversation::new() => {
        channels connections strings transactions
        set numbers ranges subsequences keys expiry scan bits bitfields hyperloglog valkey wrong_types
        sorting scripting script_libraries long_scripts tracking pauses slow_log
        hashes field_expiry sets collection_events databases doubles administration
    }
    Conversation::new() => {
        dumps dumps_of_redis_8 dumps_of_valkey slots slot_stats
        lists waiting sorted_sets sorted_set_algebra waiting_for_members list_events geo
        functions function_loading introspection commands_of_redis_8
    }
}

/// Clients of a real server or of a store in memory.
struct Conversation {
    server: Box<dyn Server>,
}

/// A server under test. The test sends lines as different clients, and collects the output for each
/// client.
trait Server {
    fn send(&mut self, client: char, line: &str);
    fn receive(&mut self) -> BTreeMap<char, Vec<u8>>;
    fn advance(&mut self, time: Duration);
}

impl Conversation {
    fn new() -> Self {
        let server: Box<dyn Server> = match std::env::var("REDIS") {
            Ok(address) => Box::new(redis::Redis::new(&address)),
            Err(_) => Box::new(trine::Trine::new()),
        };
        Self { server }
    }

    fn output(&mut self) -> String {
        let received = self.server.receive();
        let mut text = String::new();
        for (client, bytes) in received {
            let mark = if client == 'a' { String::new() } else { format!("{client}: ") };
            let mut previous = String::new();
            for line in bytes.split_inclusive(|byte| *byte == b'\n') {
                let line = line.strip_suffix(b"\r\n").unwrap_or(line).escape_ascii().to_string();
                // Replaces a connection id with a placeholder, because ids differ between servers.
                let shown = match (previous.as_str(), line.as_str()) {
                    ("id", _) => "(number)",
                    (_, "") => "(empty)",
                    // The RESP3 booleans are renamed, because a line that begins with `#` would be
                    // a comment in the test script.
                    (_, "#t") => "(true)",
                    (_, "#f") => "(false)",
                    (_, line) => line,
                };
                text += &format!("{mark}{shown}\n");
                previous = line;
            }
        }
        text
    }
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        let (client, words) = match words {
            [client, rest @ ..] if client.len() == 2 && client.ends_with(':') => {
                (client.as_bytes()[0] as char, rest)
            }
            words => ('a', words),
        };
        self.server.send(client, &words.join(" "));
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.server.advance(time);
        self.output()
    }
}
