//! Clients that know only the primary endpoint. Every run checks that none of them sees a replica's
//! error.
//!
//! Store `n` is on machine `n`.

use crate::auto::{POWER_LOSS, finish, layout, seconds};
use crate::three_nodes::call;
use base::Duration;
use http::Method;
use shards::{Acks, Policy};
use sim::{CacheLayout, Endpoint, Fault, World};
use store::Persist;

fn start(seed: u64, acks: Acks) -> World {
    let auto = Some(Policy { is_single: true, replicas: 2, acks, ..Policy::default() });
    let layout =
        CacheLayout { stores_per_machine: 1, auto, persist: Persist::Always, ..layout(acks) };
    let mut world = World::with_cache(seed, layout, false);
    world.use_primary_endpoint();
    world.heal_cache();
    world.run(seconds(2));
    world
}

fn primary(world: &World) -> usize {
    world.shard_primary(0).expect("it has one")
}

/// Time until another store than `former` acknowledges a write.
fn await_successor(world: &mut World, former: usize) -> Duration {
    let since = world.now();
    world.await_cache("a write", |world| world.writers_since(since).iter().any(|it| *it != former));
    world.now().since(since)
}

#[test]
fn handover_answers_every_executed_write() {
    for acks in [Acks::Primary, Acks::Replica, Acks::Durable] {
        let mut world = start(1, acks);
        for _ in 0..6 {
            let former = primary(&world);
            call(&mut world, former, Method::POST, "/v1/cache/shards/0/failover", "{}");
            assert!(await_successor(&mut world, former) < seconds(1));
            world.heal_cache();
            world.run(seconds(1));
        }
        assert_eq!(world.finish_cache().lost, 0);
        assert_eq!(world.unanswered_writes(), 0);
        assert!(world.violations().is_empty(), "{:?}", world.violations());
    }
}

#[test]
fn clients_leave_a_dead_primary() {
    for fault in [Fault::Kill, POWER_LOSS] {
        let mut world = start(2, Acks::Replica);
        let former = primary(&world);
        world.stop_machine(former, fault);
        assert!(await_successor(&mut world, former) < seconds(7));
        assert!((0..3).all(|machine| world.is_endpoint_up(machine) == (machine != former)));
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn partitioned_node_reports_itself_down() {
    for distance in [0, 1] {
        let mut world = start(3, Acks::Replica);
        let isolated = (primary(&world) + distance) % 3;
        world.split_cache(|it| it == Endpoint::Machine(isolated));
        world.run(seconds(14));
        assert!((0..3).all(|machine| world.is_endpoint_up(machine) == (machine != isolated)));
        assert_eq!(world.relayed_clients(isolated), 0);
        let elsewhere: usize = (0..3).map(|machine| world.relayed_clients(machine)).sum();
        assert_eq!(elsewhere, CacheLayout::default().clients);
        assert!(await_successor(&mut world, isolated) < seconds(1));
        world.heal_cache();
        world.await_cache("the endpoint is up", |world| world.is_endpoint_up(isolated));
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn history_through_the_endpoint_is_linearizable_under_random_faults() {
    for seed in testkit::seeds(0..6) {
        let mut world = start(seed, Acks::Durable);
        world.shake_cache(12);
        assert_eq!(finish(world).lost, 0, "seed {seed}");
    }
}
