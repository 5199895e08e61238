//! What a write and a registration may cost in a cluster of three nodes without faults. Each test
//! runs with a delay on either lane, so that the other one overtakes it. `--nocapture` shows the
//! measured costs.

use super::three_nodes::{cluster, leader_first, secs};
use base::{Duration, Engine, Lane, LogIndex};
use bytes::Bytes;
use node::{PeerPayload, consensus::Purpose};
use sim::{Tapped, TappedMessage, World, WorldSettings};
use std::collections::BTreeMap;

const LANES: [Lane; 2] = [Lane::Urgent, Lane::Bulk];
const LATENCY: Duration = Duration::from_micros(500);
const LANE_DELAY: Duration = Duration::from_millis(3);
const DISK_TIME: Duration = Duration::from_millis(2);
const CONTENT_BYTES: usize = 2_000;
/// Most bytes that a follower may receive for each byte of the log.
const AMPLIFICATION_MAX: f64 = 1.15;

#[derive(Clone, Copy)]
struct Load {
    operations: u64,
    interval: Duration,
}

/// Each operation finds an idle cluster, at another point between two heartbeats.
const LONE: Load = Load { operations: 10, interval: Duration::from_millis(310) };
/// About 30 writes are pending at a time. Together, they are too small to cause a checkpoint.
const CONCURRENT: Load = Load { operations: 96, interval: Duration::from_micros(250) };

/// Average cost of an operation, on all nodes together.
#[derive(Clone, Copy, Debug)]
struct Cost {
    messages: f64,
    bytes: f64,
    fsyncs: f64,
}

/// What a load has caused. Periodic messages, such as heartbeats and digests, are left out.
#[derive(Default)]
struct Totals {
    messages: usize,
    /// Bytes by receiving machine.
    received: [usize; 3],
    /// Size of the data of each log entry.
    entries: BTreeMap<LogIndex, usize>,
    /// Number of records in deltas.
    records: u64,
    /// Number of successful HTTP calls.
    successes: u64,
    fsyncs: u64,
}

impl Totals {
    fn measure(world: &mut World, load: Load, mut start: impl FnMut(&mut World, u64)) -> Self {
        world.run(secs(3));
        world.take_tapped();
        let syncs_before = world.node_syncs();
        for number in 0..load.operations {
            start(world, number);
            world.run(load.interval);
        }
        world.run(secs(1));
        let mut totals = Self { fsyncs: world.node_syncs() - syncs_before, ..Self::default() };
        for event in world.take_tapped() {
            match event {
                Tapped::Sent { message: TappedMessage::Frame { to, bytes, .. }, .. } => {
                    totals.add_frame(to, &bytes);
                }
                Tapped::NodeReplied { response: Some(response), .. } => {
                    totals.successes += u64::from(response.status().is_success());
                }
                _ => {}
            }
        }
        totals
    }

    fn add_frame(&mut self, to: usize, frame: &Bytes) {
        let Some(message) = host::message_in_frame(frame) else { return };
        match message.payload {
            PeerPayload::Consensus(message) => {
                let message = message.inspect();
                if matches!(message.purpose, Purpose::Heartbeat | Purpose::Read) {
                    return;
                }
                for entry in message.entries {
                    self.entries.insert(entry.index, entry.data.map_or(0, |data| data.len()));
                }
            }
            PeerPayload::Naming(mut message) => match message.registrations_mut() {
                None | Some(distro::Message::Digest { .. }) => return,
                Some(distro::Message::Delta { records, .. }) => {
                    self.records += records.len() as u64;
                }
                Some(_) => {}
            },
            PeerPayload::Proposal(_) => {}
            PeerPayload::Cluster(_) | PeerPayload::Query(_) | PeerPayload::Shards(_) => return,
        }
        self.messages += 1;
        self.received[to] += frame.len();
    }

    fn cost(&self, load: Load) -> Cost {
        let operations = load.operations as f64;
        Cost {
            messages: self.messages as f64 / operations,
            bytes: self.received.iter().sum::<usize>() as f64 / operations,
            fsyncs: self.fsyncs as f64 / operations,
        }
    }
}

impl Cost {
    fn is_within(self, budget: Self) -> bool {
        self.messages <= budget.messages
            && self.bytes <= budget.bytes
            && self.fsyncs <= budget.fsyncs
    }
}

fn cluster_with_delay(engine: Engine, delayed: Lane) -> World {
    let delay = |lane| if lane == delayed { LANE_DELAY } else { Duration::ZERO };
    let settings = WorldSettings {
        engine,
        latency: (LATENCY, LATENCY),
        urgent_delay: delay(Lane::Urgent),
        bulk_delay: delay(Lane::Bulk),
        disk: (DISK_TIME, DISK_TIME),
        ..WorldSettings::default()
    };
    cluster(1, settings)
}

fn publish_at_leader(world: &mut World, number: u64) {
    let content = "x".repeat(CONTENT_BYTES);
    let path = format!("/nacos/v1/cs/configs?dataId=key{number}&group=g&content={content}");
    let request = http::Request::post(path).body(Bytes::new()).expect("the path is plain");
    world.call_node(world.leader().expect("a leader"), number, request);
}

fn assert_write_budget(load: Load, budget_of: impl Fn(Engine) -> Cost) {
    let mut exceeded = Vec::new();
    for engine in Engine::ALL {
        for delayed in LANES {
            let mut world = cluster_with_delay(engine, delayed);
            let totals = Totals::measure(&mut world, load, publish_at_leader);
            let [_, first, second] = leader_first(&world);
            let received = totals.received[first].max(totals.received[second]);
            let amplification = received as f64 / totals.entries.values().sum::<usize>() as f64;
            let cost = totals.cost(load);
            let budget = budget_of(engine);
            let case = format!("{engine}, {delayed:?} delayed");
            println!("{case}: {cost:.2?} of {budget:?}; {amplification:.2} times the log's bytes");
            assert_eq!(totals.successes, load.operations, "{case}");
            if !cost.is_within(budget) || !(1.0..=AMPLIFICATION_MAX).contains(&amplification) {
                exceeded.push(case);
            }
        }
    }
    assert!(exceeded.is_empty(), "over budget: {exceeded:?}");
}

fn assert_registration_budget(load: Load, budget: Cost) {
    let service = |number| format!("service{number}");
    for delayed in LANES {
        let mut world = cluster_with_delay(Engine::Raft, delayed);
        let client = world.add_manual_client(vec![0], &[&service(0)]);
        let totals = Totals::measure(&mut world, load, |world, number| {
            world.register(client, &service(number));
        });
        let cost = totals.cost(load);
        println!("{delayed:?} delayed: {cost:.2?} of {budget:?}");
        assert_eq!(totals.records, 2 * load.operations, "each peer receives each record once");
        assert!(cost.is_within(budget), "over budget: {delayed:?} delayed");
    }
}

/// Each follower receives the entry, acknowledges it, and is told that it is committed. Raft also
/// acknowledges that, and sends an empty append if a heartbeat finds a follower behind.
fn messages_per_write(engine: Engine) -> f64 {
    match engine {
        Engine::Raft => 9.0,
        Engine::Paxos | Engine::Zab => 6.0,
    }
}

/// Each node syncs the entry, and later its commit index.
#[test]
fn lone_write_keeps_its_budget() {
    assert_write_budget(LONE, |engine| Cost {
        messages: messages_per_write(engine),
        bytes: 5_000.0,
        fsyncs: 6.0,
    });
}

#[test]
fn concurrent_writes_keep_their_budget() {
    assert_write_budget(CONCURRENT, |engine| Cost {
        // With Raft, the eight writes that arrive during an fsync share their messages.
        messages: if engine == Engine::Raft { 1.3 } else { messages_per_write(engine) },
        bytes: 5_000.0,
        fsyncs: 0.5,
    });
}

/// Each peer receives a delta and acknowledges it.
#[test]
fn lone_registration_keeps_its_budget() {
    assert_registration_budget(LONE, Cost { messages: 4.0, bytes: 320.0, fsyncs: 0.0 });
}

#[test]
fn concurrent_registrations_keep_their_budget() {
    assert_registration_budget(CONCURRENT, Cost { messages: 0.35, bytes: 60.0, fsyncs: 0.0 });
}
