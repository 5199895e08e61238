//! Bytes that an idle node sends, with the node's envelope but without TLS and TCP.
//!
//! A world of 63 nodes takes minutes, see `scale`. So one shipped plane runs here, and the test
//! plays its peers.

use super::{
    ms, node_stores, rng, secs,
    world::{World, encoded_bytes},
};
use crate::{
    Cause, Command, Effect, Input, Map, Member, Members, Message, NewShard, Output, Policy,
    Primary, Report, Settings, ShardChange, Shards, StoreName,
    announcement::Announcement,
    message::{Body, Claim, Grant},
    shards::TICK,
};
use base::{Duration, HybridTime, LogIndex, NodeId, Now};

/// Numbers take more bytes in an old cluster. This one has run for a month, and has a long log.
const UPTIME: Duration = secs(30 * 86_400);
const FIRST_INDEX: u64 = 100_000_000;
const VOTERS_MAX: u64 = 9;
const SECONDS: usize = 2;

/// Each odd store is a primary, with its replica on the next node.
fn map(nodes: u64, stores: u8) -> Map {
    let group = |(node, number)| NewShard {
        lineage: 0,
        slots: (0, 0),
        stores: vec![
            StoreName { node: NodeId(node), number },
            StoreName { node: NodeId(node % nodes + 1), number: number + 1 },
        ],
    };
    let primaries = (1..=nodes).flat_map(|node| (1..=stores).step_by(2).map(move |it| (node, it)));
    let shards: Vec<NewShard> = primaries.map(group).collect();
    let promote = |(shard, new): (u16, &NewShard)| {
        let (store, cause) = (new.stores[0], Cause::First);
        let primary = Primary { store, run: 1, position: None, cause, unix_ms: 0 };
        Command::Change {
            shard,
            expected: LogIndex(FIRST_INDEX),
            change: ShardChange::Promote(primary),
        }
    };
    let voters = (1..=nodes.min(VOTERS_MAX)).map(NodeId).collect();
    let mut commands = vec![
        Command::Create { cache: "main".into(), policy: Policy::default(), shards: shards.clone() },
        Command::SetVoters { expected: LogIndex(0), voters },
    ];
    commands.extend((0..).zip(&shards).map(promote));
    let mut map = Map::default();
    for (index, command) in (FIRST_INDEX..).zip(commands) {
        assert!(map.apply(LogIndex(index), command));
    }
    map
}

struct Meter {
    plane: Shards,
    now: Now,
    sent_bytes: usize,
}

impl Meter {
    fn new(me: NodeId, nodes: u64, count: u8) -> Self {
        let (stores, map) = (Some(node_stores(count, Policy::default())), map(nodes, count));
        let announcement =
            Announcement { stores: stores.clone(), ..Announcement::default() }.encode();
        let member = Member { generation: Some(HybridTime(1)), is_up: true, announcement };
        let nodes = (1..=nodes).map(|id| (NodeId(id), member.clone())).collect();
        let members = Members { nodes, voters: map.voters.all(), ..Members::default() };
        let mut plane = Shards::new(me, Settings { stores, expect: None }, Now::START, rng(0));
        plane.take_map(map);
        let mut meter = Self { plane, now: Now::START.after(UPTIME), sent_bytes: 0 };
        meter.step(Input::Members(members));
        meter.step(Input::CaughtUp);
        (1..=count)
            .for_each(|it| meter.step(Input::Report(it, Report { run: 1, ..Report::default() })));
        meter
    }

    /// Voters confirm every claim, and stores answer every order.
    fn step(&mut self, input: Input) {
        self.plane.step(self.now, input);
        while let Some(output) = self.plane.poll() {
            let answer = match output {
                Output::Effect(Effect::Peer(to, message)) => {
                    self.sent_bytes += encoded_bytes(&message);
                    let Body::Renew { sent, claims } = message.body else { continue };
                    let grants =
                        claims.iter().map(|it| Grant { epoch: it.epoch, is_vote: true }).collect();
                    let body =
                        Body::Confirm { sent, voters: self.plane.map.voters.version, grants };
                    Input::Peer(to, Message { body, ..message })
                }
                Output::Effect(Effect::Order(store, order)) => Input::Report(
                    store,
                    Report { run: 1, order: order.number, ..Report::default() },
                ),
                _ => continue,
            };
            self.plane.step(self.now, answer);
        }
    }

    /// The node renews its leases. If it votes, all other nodes ask it, too.
    fn tick(&mut self) {
        self.now = self.now.after(TICK);
        self.step(Input::Wake);
        let (map, me) = (self.plane.map.clone(), self.plane.me);
        let others =
            self.plane.peers.keys().filter(|it| **it != me && map.voters.current.contains(&me));
        for node in others.copied().collect::<Vec<_>>() {
            let own = map.shards.iter().filter(|(_, shard)| shard.stores[0].node == node);
            let claims = own.map(|(id, it)| Claim { shard: *id, epoch: it.epoch, has_lease: true });
            let body = Body::Renew { sent: self.now.instant.as_nanos(), claims: claims.collect() };
            self.step(Input::Peer(node, Message { version: map.version, body }));
        }
    }
}

fn bytes_per_second(me: u64, nodes: u64, stores: u8) -> usize {
    let mut meter = Meter::new(NodeId(me), nodes, stores);
    meter.tick();
    meter.sent_bytes = 0;
    (0..2 * SECONDS).for_each(|_| meter.tick());
    let claims = meter
        .plane
        .stores
        .values()
        .filter_map(|store| store.claim(meter.now.instant, &meter.plane.view));
    assert_eq!(claims.filter(|claim| claim.has_lease).count(), usize::from(stores / 2));
    println!("node {me} of {nodes} × {stores}: {} B/s", meter.sent_bytes / SECONDS);
    meter.sent_bytes / SECONDS
}

/// A whole world confirms the played peers. It sends a little less, because its numbers are small.
#[test]
fn node_sends_under_1_kb_a_second_at_6_stores() {
    let bytes = bytes_per_second(1, 3, 2);
    assert!(bytes <= 1000, "{bytes}");
    let mut world = World::new(0, &[2, 2, 2], Policy::default(), 0);
    world.settle();
    world.run(ms(1000));
    world.nodes.values_mut().for_each(|node| node.sent_bytes = 0);
    world.run(secs(10));
    for in_world in world.nodes.values().map(|node| node.sent_bytes / 10) {
        assert!((bytes * 2 / 3..=bytes).contains(&in_world), "{in_world} against {bytes}");
    }
}

#[test]
fn node_sends_under_3_kb_a_second_at_1008_stores() {
    let bytes = bytes_per_second(63, 63, 16);
    assert!(bytes <= 3000, "{bytes}");
}

#[test]
fn voter_sends_under_12_kb_a_second_at_1008_stores() {
    let bytes = bytes_per_second(1, 63, 16);
    assert!(bytes <= 12_000, "{bytes}");
}
