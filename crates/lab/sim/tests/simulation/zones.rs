//! The leader and the primary of a `single` cache move to the preferred zone, and come to rest.
//!
//! Store `n` is on machine `n`.

use crate::{
    auto::{finish, layout, seconds},
    broken_links::changes_without_long_messages,
    three_nodes::call,
};
use base::{Duration, NodeId};
use http::Method;
use shards::{Acks, Cause, Policy, Request};
use sim::{CacheLayout, Endpoint, NetworkFault, World, WorldSettings, seeded};

const FAR: usize = 2;

/// Machines 0 and 1 are in the preferred zone, and 150 ms away from the third.
fn two_sites(seed: u64) -> World {
    let auto = Some(Policy { is_single: true, replicas: 2, ..Policy::default() });
    let layout = CacheLayout { stores_per_machine: 1, clients: 1, auto, ..layout(Acks::Primary) };
    let mut world = World::with_cache(seed, layout, false);
    world.heal_cache();
    for machine in [0, 1] {
        world.set_preferred(machine, true);
        restart(&mut world, machine);
    }
    move_away(&mut world, FAR, Duration::from_millis(150));
    world
}

fn move_away(world: &mut World, machine: usize, round_trip: Duration) {
    let delay = (round_trip / 2, round_trip / 2);
    for other in (0..3).filter(|other| *other != machine) {
        let (far, near) = (Endpoint::Machine(machine), Endpoint::Machine(other));
        world.inject_network(NetworkFault::Slow(far, near, delay));
        world.inject_network(NetworkFault::Slow(near, far, delay));
    }
}

fn restart(world: &mut World, machine: usize) {
    world.stop_in_order(machine);
    world.power_on(machine);
    world.await_cache("the stores agree", World::is_cache_settled);
}

fn node_of(world: &World, machine: usize) -> NodeId {
    world.host(machine).and_then(|host| host.views.cluster()).expect("it runs").me.node
}

/// The leader and the primary.
fn places(world: &World) -> [Option<usize>; 2] {
    [world.leader(), world.shard_primary(FAR)]
}

fn is_home(world: &World) -> bool {
    places(world).iter().all(|place| place.is_some_and(|it| it != FAR))
}

/// An operator moves the leader and the primary to the far node.
fn move_far(world: &mut World) {
    world.await_cache("the replicas are in sync", World::is_cache_settled);
    let node = node_of(world, FAR);
    call(world, 0, Method::PUT, "/v1/cluster/leader", &format!(r#"{{"node":"{node}"}}"#));
    world.run(seconds(1));
    let shard = world.shards().expect("a node runs").map.shards[&0].clone();
    let to = shard.stores.iter().copied().find(|store| store.node == node);
    world.request_shards(1, Request::HandOver { shard: 0, to });
    world.run(seconds(5));
    assert_eq!(places(world), [Some(FAR); 2]);
}

/// Leaves the leader and the primary at the far node, without a choice of an operator.
fn strand(world: &mut World) {
    for _ in 0..10 {
        let Some(near) = places(world).into_iter().flatten().find(|it| *it != FAR) else { return };
        // While the other near node is stopped, only the far one can take over.
        world.stop_in_order(1 - near);
        world.run(seconds(1));
        world.stop_in_order(near);
        world.power_on(0);
        world.power_on(1);
        world.await_cache("the stores agree", World::is_cache_settled);
    }
    panic!("they stay near: {:?}", places(world));
}

#[test]
fn leader_and_primary_return_after_a_minute_without_a_loss() {
    for seed in testkit::seeds(0..2) {
        let mut world = two_sites(seed);
        strand(&mut world);
        world.run(seconds(45));
        assert_eq!(places(&world), [Some(FAR); 2]);
        assert!(world.run_until(seconds(25), is_home), "{:?}", places(&world));
        let primary = world.shards().expect("a node runs").map.shards[&0].primary;
        assert_eq!(primary.map(|it| it.cause), Some(Cause::Handover));
        let home = places(&world);
        assert!(!world.run_until(seconds(70), |world| places(world) != home));
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn leader_returns_a_minute_after_a_link_heals() {
    let mut world = two_sites(1);
    world.run(seconds(90));
    world.cut(0, 1);
    world.cut(1, 0);
    world.run(seconds(20));
    world.heal_network();
    for _ in 0..10 {
        assert_eq!(world.leader(), Some(FAR));
        world.run(seconds(5));
    }
    assert!(world.run_until(seconds(90), is_home));
}

#[test]
fn choice_of_an_operator_lasts_until_the_node_restarts() {
    let mut world = two_sites(3);
    assert!(world.run_until(seconds(70), is_home));
    move_far(&mut world);
    world.run_until(seconds(130), |world| places(world) != [Some(FAR); 2]);
    assert_eq!(places(&world), [Some(FAR); 2]);
    restart(&mut world, FAR);
    assert!(is_home(&world));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn nothing_moves_to_a_drained_or_lagging_node() {
    let mut world = two_sites(4);
    strand(&mut world);
    let node = node_of(&world, 0);
    world.request_shards(FAR, Request::Drain { node, is_draining: true });
    world.run(seconds(30));
    assert!(world.shards().expect("a node runs").map.goals.draining.contains(&node));
    world.hang_disk(1, seconds(60));
    world.publish(FAR, "key", "hangs", seconds(5));
    let since = world.now();
    world.run_until(seconds(110), |world| places(world) != [Some(FAR); 2]);
    assert_eq!(places(&world), [Some(FAR); 2], "after {:?}", world.now().since(since));
    assert!(world.run_until(seconds(30), |world| places(world) == [Some(1); 2]));
    assert_eq!(finish(world).lost, 0);
}

/// Three nodes without a cache. These consider their own zone the preferred one.
fn claiming(seed: u64, preferred: &[usize]) -> World {
    let mut world = World::unstarted(seeded(seed), 3, WorldSettings::default(), false);
    for machine in 0..3 {
        world.set_preferred(machine, preferred.contains(&machine));
        world.power_on(machine);
    }
    assert!(world.run_until(seconds(20), World::is_ready), "{:?}", world.unrecovered());
    world
}

/// If each node prefers its own zone, all claim the leadership. If each prefers that of another,
/// or lacks the setting, none does.
#[test]
fn leadership_comes_to_rest_if_the_settings_differ() {
    for preferred in [&[][..], &[0], &[1], &[0, 2], &[0, 1, 2]] {
        let mut world = claiming(5, preferred);
        let (first, term) = (world.leader().expect("a leader"), world.term_of(0));
        world.run(seconds(140));
        let must_move = !preferred.is_empty() && !preferred.contains(&first);
        assert_eq!(world.term_of(0) - term, u64::from(must_move), "{preferred:?}");
        assert!(preferred.is_empty() || preferred.contains(&world.leader().expect("a leader")));
    }
}

#[test]
fn leadership_comes_to_rest_if_zones_and_links_disagree() {
    let mut world = claiming(6, &[0]);
    assert!(world.run_until(seconds(70), |world| world.is_leader(0)));
    let changes = changes_without_long_messages(&mut world, FAR, 360);
    assert!(changes.len() <= 4 && changes.iter().all(|at| *at < 180), "{changes:?}");
}

/// The page on zones names these limits.
#[test]
fn linearizable_read_at_a_follower_takes_two_round_trips() {
    let successes = [200, 300].map(|round_trip_ms| {
        let mut world = claiming(7, &[]);
        let leader = world.leader().expect("a leader");
        move_away(&mut world, leader, Duration::from_millis(round_trip_ms));
        world.run(seconds(3));
        let path = "/nacos/v1/cs/configs?dataId=none&group=g&consistency=linearizable";
        [leader, (leader + 1) % 3].map(|machine| {
            let succeeds = |_: &u32| {
                world.run(Duration::from_millis(170));
                world.request(machine, Method::GET, path, seconds(5)).expect("a reply").status
                    == 404
            };
            (0..10).filter(succeeds).count()
        })
    });
    assert_eq!(successes, [[10, 10], [10, 0]]);
}
