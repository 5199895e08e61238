//! Cuts between groups of stores, with clients on both sides. Stores 3, 4 and 5 begin as replicas of 0, 1 and 2.
//!
//! Only primaries vote. So the side with a majority of the primaries keeps working, regardless of how many stores or
//! nodes the other side has.

use crate::{machine::NODE_TIMEOUT, world::World};
use base::Duration;

const STORES: usize = 6;
const CLIENTS: usize = 6;

/// Effect of a cut.
#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    /// Stores that were promoted during the cut.
    promoted: Vec<usize>,
    /// Stores that confirm writes after all timeouts have passed.
    writers: Vec<usize>,
}

fn cluster(seed: u64) -> World {
    let mut world = World::new(seed, STORES / 2, CLIENTS, None);
    world.pass(Duration::from_secs(5));
    world
}

/// Separates some stores and half of the clients from the others for a while.
fn cut_off(world: &mut World, side: &[usize]) -> Outcome {
    let begin = world.now;
    let is_inside = |node: usize| side.contains(&node) || node >= STORES + CLIENTS / 2;
    world.cuts.split(STORES + CLIENTS, is_inside);
    world.pass(NODE_TIMEOUT * 4);
    let decided = world.now;
    world.pass(NODE_TIMEOUT * 6);
    let promoted = world.laws.promotions.iter().filter(|(_, time)| **time > begin);
    let outcome = Outcome {
        promoted: promoted.map(|(store, _)| *store).collect(),
        writers: world.laws.writers_since(decided).into_iter().collect(),
    };
    world.survive_faults(0);
    outcome
}

/// Each side has three stores, so only the primaries decide which side keeps working. The same cut is made twice.
/// Between the cuts, planned failovers move all primaries to the other side.
#[test]
fn slots_3_plus_3() {
    let mut world = cluster(9);
    assert_eq!(
        cut_off(&mut world, &[0, 1, 2]),
        Outcome { promoted: vec![], writers: vec![0, 1, 2] }
    );
    for replica in 3..STORES {
        world.pass(NODE_TIMEOUT * 2);
        world.process(replica).order = Some("CLUSTER FAILOVER\r\n");
        world.wake_store(replica);
        world.pass_until(Duration::from_secs(5), |world| {
            world.laws.promotions.contains_key(&replica)
        });
    }
    world.pass_until(Duration::from_secs(10), World::is_settled);
    assert_eq!(
        cut_off(&mut world, &[0, 1, 2]),
        Outcome { promoted: vec![], writers: vec![3, 4, 5] }
    );
    assert_eq!(world.check_and_print("slots_3_plus_3"), 0);
}

/// Stores 0 and 1 stand for one node with two primaries, which is cut off. The other side has a majority of the stores,
/// but not of the primaries, so it must not replace the two primaries. Both sides stop, because neither has all slots.
#[test]
fn cut_off_node_with_two_primaries_is_not_replaced() {
    let mut world = cluster(10);
    assert_eq!(cut_off(&mut world, &[0, 1]), Outcome { promoted: vec![], writers: vec![] });
    assert_eq!(world.check_and_print("two primaries on one node"), 0);
}

/// The cut-off node runs two primaries, and also the replica of the third primary. The write lease of the third primary
/// must end before its replica takes over.
#[test]
fn cut_off_node_with_two_primaries_replaces_third() {
    let mut world = cluster(11);
    assert_eq!(
        cut_off(&mut world, &[0, 1, 5]),
        Outcome { promoted: vec![5], writers: vec![0, 1, 5] }
    );
    world.check_and_print("two primaries and a replica on one node");
}
