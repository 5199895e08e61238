//! Whole worlds of 6 to 1 008 stores, which lose a third of their nodes at once. `--nocapture`
//! prints the costs.

use super::{ms, secs, world::World};
use crate::{Policy, StoreName};
use base::{Duration, NodeId};

const VOTERS_MAX: u64 = 9;
const FAILOVER_TIME_MAX: Duration = ms(4500);

/// Runs for a time. Returns the bytes per second of the busiest voter, and of the busiest other
/// node.
fn measure(world: &mut World, phase: &str, time: Duration) -> [usize; 2] {
    for node in world.nodes.values_mut() {
        node.sent_bytes = 0;
        node.sent_messages = 0;
        node.busy = Duration::ZERO;
    }
    world.run(time);
    [("voter", true), ("other", false)].map(|(role, votes)| {
        let nodes = world.nodes.iter().filter(|(id, _)| world.voters.contains(id) == votes);
        let Some((_, node)) = nodes.max_by_key(|(_, node)| node.sent_bytes) else { return 0 };
        let [bytes, messages, busy] =
            [node.sent_bytes, node.sent_messages, node.busy.as_micros() as usize]
                .map(|total| total * 1000 / time.as_millis() as usize);
        let stores = world.stores.len();
        println!(
            "{stores} stores, {phase}, {role}: {bytes} B/s, {messages} messages/s, {busy} µs/s"
        );
        bytes
    })
}

fn is_lost(node: NodeId) -> bool {
    node.0.is_multiple_of(3)
}

fn lose_a_third(nodes: u64, stores: u8) {
    let mut world = World::new(0, &vec![stores; nodes as usize], Policy::default(), 0);
    world.voters.retain(|node| node.0 <= VOTERS_MAX);
    world.settle();
    world.run(secs(2));
    let [voter, other] = measure(&mut world, "idle", secs(2));
    assert!(voter <= 12_000 && other <= 3000);

    let before = world.laws.map.clone();
    (1..=nodes).map(NodeId).filter(|id| is_lost(*id)).for_each(|id| world.crash(id, 0));
    let bytes = measure(&mut world, "failover", FAILOVER_TIME_MAX);
    assert!(bytes.iter().all(|bytes| *bytes <= 1000 + 100 * world.stores.len()));
    for (id, shard) in &before.shards {
        let survives = |store: &StoreName| !is_lost(store.node);
        assert_eq!(
            world.lease_holder(*id).is_some(),
            shard.stores.iter().any(survives),
            "{shard:?}"
        );
        if survives(&shard.primary.unwrap().store) {
            assert_eq!(world.shard(*id).epoch, shard.epoch, "a needless failover");
        }
    }
}

#[test]
fn small_caches_survive_the_loss_of_a_third() {
    lose_a_third(3, 2);
    lose_a_third(12, 2);
}

#[test]
#[ignore = "takes minutes"]
fn large_caches_survive_the_loss_of_a_third() {
    for (nodes, stores) in [(24, 4), (33, 8), (63, 16)] {
        lose_a_third(nodes, stores);
    }
}
