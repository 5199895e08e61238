//! Scripts with one node. Each step prints the records that it changed.

use crate::*;
use base::Duration;
use std::{
    fmt::Write,
    format,
    string::{String, ToString},
    vec::Vec,
};
use testkit::{Subject, Wait};

type Core = Distro<String, u32>;

/// Parses a version from `time@node/seq`.
fn version(text: &str) -> Version {
    let (incarnation, seq) = text.split_once('/').expect("incarnation/seq");
    let (at, node) = incarnation.split_once('@').expect("time@node");
    let at = HybridTime::from_unix_ms(at.parse().expect("milliseconds"));
    let node = NodeId(node.parse().expect("a node"));
    Version { incarnation: Incarnation { at, node }, seq: seq.parse().expect("a number") }
}

fn record(key: &str, at: &str, value: &str) -> Record<String, u32> {
    Record { key: key.to_string(), version: version(at), value: value.parse().ok() }
}

/// Node n1, started at 1000 ms.
pub(super) struct OneNode {
    core: Core,
    now: Now,
}

impl OneNode {
    pub(super) fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1));
        Self { core: Core::new(now, NodeId(1), HybridClock::default()), now }
    }

    fn show(&self, key: &String) -> String {
        let Some(entry) = self.core.get(key) else { return "-".to_string() };
        let owned = if self.core.owns(entry) { ", owned" } else { "" };
        format!("{} ({}) {:?}{owned}", entry.value, entry.version, entry.state)
    }

    /// Changes of records since the last call.
    fn changes(&mut self, prefix: &str) -> String {
        let mut text = String::new();
        while let Some(output) = self.core.poll() {
            let (key, change) = match output {
                Output::Changed { key, change } => (key, change),
                Output::Tombstone { .. } => continue,
                _ => panic!("there is no peer: {output:?}"),
            };
            let state = self.show(&key);
            writeln!(text, "{prefix}{key} {change:?}: {state}").expect("a string takes all");
        }
        text
    }
}

impl Subject for OneNode {
    fn run_step(&mut self, words: &[&str]) -> String {
        let number = |text: &str| text.parse().expect("a number");
        let input = match *words {
            ["write", key, value] => Input::Write { key: key.to_string(), value: number(value) },
            ["claim", key, value] => Input::Claim { key: key.to_string(), value: number(value) },
            ["amend", key, value] => Input::Amend { key: key.to_string(), value: number(value) },
            ["take-over", key] => {
                Input::TakeOver { key: key.to_string(), last_seen: Instant::START }
            }
            ["delete", key] => Input::Delete { key: key.to_string(), reason: Reason::Lost },
            ["activity", key] => Input::Activity { key: key.to_string() },
            ["merge", key, version, value] => {
                let records = Vec::from([record(key, version, value)]);
                Input::Received { from: NodeId(9), message: Message::Delta { number: 1, records } }
            }
            ["restore", key, version, value] => Input::Restore(record(key, version, value)),
            ["gone", node] => Input::OwnerGone {
                owner: NodeId(node.parse().expect("a node")),
                last_seen: self.now.instant,
            },
            ["alive", node, generation] => Input::OwnerAlive {
                owner: NodeId(node.parse().expect("a node")),
                generation: HybridTime::from_unix_ms(generation.parse().expect("milliseconds")),
            },
            ["tombstones"] => return self.core.tombstones_count().to_string(),
            _ => testkit::unknown(words),
        };
        self.core.step(self.now, input);
        self.changes("")
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut output = String::new();
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.core.deadline(), &mut self.now) {
            self.core.step(self.now, Input::Wake);
            output += &self.changes(&format!("{} ", self.now.instant));
        }
        output
    }
}

#[test]
fn owner_sweep_processes_records_in_batches() {
    let mut core: Distro<u64, u32> = Distro::new(Now::START, NodeId(1), HybridClock::default());
    let count = 2 * RECORDS_PER_WAKE as u64 + 1;
    let generation = HybridTime::from_unix_ms(100);
    core.step(Now::START, Input::OwnerAlive { owner: NodeId(2), generation });
    core.step(Now::START, Input::Wake);
    for key in 0..count {
        let records = Vec::from([Record { key, version: version("500@2/1"), value: Some(0) }]);
        let message = Message::Delta { number: 1, records };
        core.step(Now::START, Input::Received { from: NodeId(2), message });
    }
    while core.poll().is_some() {}
    core.step(Now::START, Input::OwnerGone { owner: NodeId(2), last_seen: Instant::START });
    let mut pieces = Vec::new();
    while core.deadline() == Some(Instant::START) {
        core.step(Now::START, Input::Wake);
        pieces.push(std::iter::from_fn(|| core.poll()).count());
    }
    assert_eq!(pieces, [RECORDS_PER_WAKE, RECORDS_PER_WAKE, 1]);
}

#[test]
fn record_restored_after_its_owner_is_known_is_no_orphan() {
    let OneNode { mut core, now } = OneNode::new();
    core.step(
        now,
        Input::OwnerAlive { owner: NodeId(2), generation: HybridTime::from_unix_ms(500) },
    );
    core.step(now, Input::Wake);
    for (key, at, state) in
        [("a", "600@2/1", RecordState::Living), ("b", "400@2/1", RecordState::Orphan)]
    {
        core.step(now, Input::Restore(record(key, at, "1")));
        assert_eq!(core.get(&key.to_string()).map(|entry| entry.state), Some(state));
    }
}
