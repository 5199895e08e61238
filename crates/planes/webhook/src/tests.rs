//! Deliveries, limits, subscriptions and encodings. The simulator tests changes of the leader.

use crate::{
    rows::{self, Stored},
    *,
};
use base::{Duration, LogIndex, NodeId, Now, Row};
use std::collections::BTreeMap;
use testkit::{Format, decode_row, encode_row, samples};

const ME: NodeId = NodeId(1);
const OTHER: NodeId = NodeId(2);

fn subscriptions(names: &[&str]) -> Subscriptions {
    names.iter().map(|name| ((*name).into(), Filter::default())).collect()
}

fn event(index: u64) -> Event {
    Event {
        index: LogIndex(index),
        part: 0,
        at_ms: Now::START.unix_ms,
        kind: "config.publish".into(),
        actor: "ann".into(),
        namespaces: ["prod".into()].into(),
        resource: "prod/G/app".into(),
        detail: "".into(),
    }
}

/// A leader whose proposals commit at once.
struct Leader {
    plane: Webhooks,
    now: Now,
    tables: BTreeMap<(u8, Vec<u8>), Row>,
}

impl Leader {
    fn new(names: &[&str]) -> Self {
        let plane = Webhooks::new(ME, subscriptions(names));
        let mut leader = Self { plane, now: Now::START, tables: BTreeMap::new() };
        leader.restart(names);
        leader
    }

    fn restart(&mut self, names: &[&str]) -> Vec<String> {
        self.plane = Webhooks::new(ME, subscriptions(names));
        self.step(Input::Restore(self.tables.values().cloned().collect()));
        assert!(self.step(Input::Leads(true)).is_empty(), "it has not caught up");
        self.step(Input::CaughtUp)
    }

    /// Returns the deliveries.
    fn step(&mut self, input: Input) -> Vec<String> {
        self.plane.step(self.now, input);
        let mut sent = Vec::new();
        while let Some(output) = self.plane.poll() {
            match output {
                Output::ProposeInternal(command) => self.apply(command),
                Output::Effect(it) => sent.push(format!("{} {}", it.webhook, it.event.index.0)),
                other => panic!("{other:?}"),
            }
        }
        sent
    }

    fn apply(&mut self, command: Command) {
        let rows = self.plane.apply(command);
        self.store(rows);
    }

    fn store(&mut self, rows: Vec<Row>) {
        for row in rows {
            let key = (row.table, row.key.clone());
            match row.value {
                Some(_) => self.tables.insert(key, row),
                None => self.tables.remove(&key),
            };
        }
    }

    fn announce(&mut self, event: Event) -> Vec<String> {
        let rows = self.plane.announce(event);
        self.store(rows);
        self.step(Input::Wake)
    }

    fn answer(&mut self, webhook: &str, result: Result<(), &str>) -> Vec<String> {
        let failure = |reason: &str| Failure { reason: reason.into(), retry_after: Duration::ZERO };
        self.step(Input::Delivered { webhook: webhook.into(), result: result.map_err(failure) })
    }

    fn wait(&mut self) -> Vec<String> {
        self.now.instant = self.plane.deadline().expect("a deadline");
        self.step(Input::Wake)
    }

    fn status(&self) -> Status {
        self.plane.status(self.now).remove(0)
    }
}

#[test]
fn node_without_webhooks_stores_nothing() {
    let mut leader = Leader::new(&[]);
    leader.announce(event(1));
    assert!(leader.tables.is_empty() && leader.plane.deadline().is_none());
}

#[test]
fn failed_event_is_repeated_with_backoff_before_the_next() {
    let mut leader = Leader::new(&["chat"]);
    leader.announce(event(1));
    assert!(leader.announce(event(2)).is_empty());
    for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
        let failed = leader.now.instant;
        assert!(leader.answer("chat", Err("500")).is_empty());
        assert_eq!(leader.status().state, DeliveryState::Failing("500".into()));
        assert_eq!(leader.wait(), ["chat 1"]);
        assert_eq!(leader.now.instant.since(failed).as_secs(), seconds);
    }
    assert_eq!(leader.answer("chat", Ok(())), ["chat 2"]);
    assert_eq!(leader.status().state, DeliveryState::Working);
}

#[test]
fn requested_pause_extends_the_backoff_up_to_an_hour() {
    let mut leader = Leader::new(&["chat"]);
    leader.announce(event(1));
    leader.wait();
    for (requested, expected) in [(90, 90), (1, 2), (u64::MAX, 3_600), (0, 8)] {
        let failed = leader.now.instant;
        let failure = Failure { reason: "429".into(), retry_after: Duration::from_secs(requested) };
        leader.step(Input::Delivered { webhook: "chat".into(), result: Err(failure) });
        assert_eq!(leader.wait(), ["chat 1"]);
        assert_eq!(leader.now.instant.since(failed).as_secs(), expected);
    }
}

#[test]
fn silent_receiver_delays_no_other() {
    let mut leader = Leader::new(&["chat", "ci"]);
    assert_eq!(leader.announce(event(1)), ["chat 1", "ci 1"]);
    leader.announce(event(2));
    assert_eq!(leader.answer("ci", Ok(())), ["ci 2"]);
    leader.wait();
    assert_eq!(leader.restart(&["chat", "ci"]), ["chat 1", "ci 2"]);
}

#[test]
fn entry_stays_until_all_its_events_are_accepted() {
    let mut leader = Leader::new(&["chat"]);
    leader.announce(event(1));
    leader.announce(Event { part: 1, ..event(1) });
    leader.wait();
    assert_eq!(leader.answer("chat", Ok(())), ["chat 1"]);
    assert_eq!(leader.restart(&["chat"]), ["chat 1"]);
    assert_eq!(leader.status().pending, 2);
    assert_eq!(leader.answer("chat", Ok(())), ["chat 1"]);
    assert!(leader.answer("chat", Ok(())).is_empty());
    leader.wait();
    leader.restart(&["chat"]);
    assert_eq!(leader.status().pending, 0);
}

#[test]
fn full_backlog_drops_and_counts_the_oldest() {
    for (padding, kept) in [(0, BACKLOG_EVENTS_MAX), (BACKLOG_BYTES_MAX / 8, 7)] {
        let mut leader = Leader::new(&["chat"]);
        for index in 1..=kept as u64 + 3 {
            leader.announce(Event { detail: "x".repeat(padding).into(), ..event(index) });
        }
        assert_eq!(leader.restart(&["chat"]), ["chat 4"]);
        let status = leader.status();
        assert_eq!((status.pending, status.dropped, status.has_dropped_recently), (kept, 3, true));
        leader.restart(&[]);
        assert!(leader.tables.is_empty());
    }
}

#[test]
fn backlog_stays_while_any_member_has_the_webhook() {
    let mut leader = Leader::new(&[]);
    leader.step(Input::Members([ME, OTHER].into()));
    leader.apply(Command::Subscribe { node: OTHER, subscriptions: subscriptions(&["chat"]) });
    assert!(leader.announce(event(1)).is_empty());
    assert!(matches!(leader.status().state, DeliveryState::Failing(_)));
    assert_eq!(leader.restart(&["chat"]), ["chat 1"]);
    leader.restart(&[]);
    leader.wait();
    assert_eq!(leader.status().pending, 1);
    leader.step(Input::Members([ME].into()));
    assert!(leader.tables.is_empty());
}

#[test]
fn refused_subscription_is_reported_and_proposed_again() {
    let mut plane = Webhooks::new(ME, subscriptions(&["chat"]));
    plane.step(Now::START, Input::CaughtUp);
    let refused = plane.poll().expect("a proposal");
    assert_eq!(plane.status(Now::START)[0].state, DeliveryState::Inactive);
    plane.step(Now { instant: plane.deadline().expect("a retry"), ..Now::START }, Input::Wake);
    assert_eq!(plane.poll(), Some(refused));
}

#[test]
fn rows_keep_their_encoding() {
    let format: Format<Stored> = Format {
        name: "rows",
        version_at: 0,
        encode: |stored| {
            encode_row(match stored {
                Stored::Subscriptions(node, subscriptions) => {
                    rows::subscriptions(*node, subscriptions)
                }
                Stored::Event(name, event) => rows::event(name, &event.clone().into_part(0)),
                Stored::Part(name, event, part) => {
                    rows::event(name, &event.clone().into_part(*part))
                }
                Stored::Losses(name, losses) => rows::losses(name, Some(*losses)),
            })
        },
        decode: |bytes| rows::read(&decode_row(bytes)),
    };
    let mut all: Vec<Stored> = samples();
    all.retain(|stored| !matches!(stored, Stored::Subscriptions(_, it) if it.is_empty()));
    format.check(env!("CARGO_MANIFEST_DIR"), &all);
}
