//! Moves of slots. Clients append numbers to the list in the moving slot, and the laws compare each
//! copy of it.

use crate::auto::{POWER_LOSS, finish, layout, seconds, start};
use base::Duration;
use journal::ShardEvent;
use shards::{Acks, Map, Request, ShardId};
use sim::{CacheLayout, Endpoint, Fault, Tapped, TappedMessage, World, key_slot};
use std::sync::Arc;
use store::Persist;

const STEP: Duration = Duration::from_millis(1);
/// About the duration of a move.
const MOVE_MS: u64 = 60;

fn map(world: &World) -> Arc<Map> {
    world.shards().expect("a node runs").map.clone()
}

fn owner(world: &World, key: usize) -> ShardId {
    map(world).owner("default", key_slot(key)).expect("all slots have one").0
}

/// The primary and a replica of a shard.
fn stores(world: &World, shard: ShardId) -> [usize; 2] {
    let shard = map(world).shards[&shard].clone();
    let names = [shard.primary.map(|primary| primary.store), shard.replicas().next()];
    names.map(|name| name.and_then(|name| world.store_named(name)).expect("a store"))
}

/// Begins to move the slot of key 0 to the next shard. Returns source and target.
fn begin(world: &mut World) -> (ShardId, ShardId) {
    let (from, slot) = (owner(world, 0), key_slot(0));
    let to = (from + 1) % 3;
    world.request_shards(0, Request::Move { slots: (slot, slot), to });
    assert!(world.run_until(seconds(1), |world| !map(world).moves.open.is_empty()));
    (from, to)
}

/// Returns the time until the open move has ended.
fn await_end(world: &mut World) -> Duration {
    let since = world.now();
    assert!(world.run_until(seconds(20), |world| map(world).moves.open.is_empty()));
    world.now().since(since)
}

fn drain(world: &mut World, machine: usize, is_draining: bool, shards: usize) {
    let map_before = map(world);
    let names = world.shards().expect("a node runs").nodes.clone();
    let mut names = names.iter().flat_map(|(id, node)| node.stores.names(*id));
    let node = names.find(|name| world.store_named(*name) == Some(machine)).expect("a store").node;
    world.request_shards(0, Request::Drain { node, is_draining });
    world.await_cache("the new layout", |world| {
        let map = map(world);
        let is_placed = map.shards.values().any(|it| it.stores.iter().any(|it| it.node == node));
        map.version > map_before.version && (map.shards.len(), is_placed) == (shards, !is_draining)
    });
    world.heal_cache();
}

#[test]
fn moves_cause_no_error() {
    for (acks, persist) in [(Acks::Primary, Persist::Everysec), (Acks::Replica, Persist::Always)] {
        let mut world = start(20, CacheLayout { persist, clients: 24, ..layout(acks) });
        let errors = world.cache_errors();
        for _ in 0..6 {
            let (_, to) = begin(&mut world);
            let time = await_end(&mut world);
            println!("the move took {time:?}");
            assert!(time < Duration::from_millis(500));
            assert_eq!(owner(&world, 0), to);
            world.run(Duration::from_millis(300));
        }
        assert_eq!(world.cache_errors(), errors);
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn progress_and_end_of_a_move_are_shown() {
    let mut world = start(22, layout(Acks::Replica));
    world.run(seconds(1));
    let (from, to) = begin(&mut world);
    let [source, target] = [from, to].map(|shard| stores(&world, shard)[0]);
    let keys = |world: &World, store| {
        world.shard_progress(store)?.moving.map(|it| (it.is_target, it.keys, it.bytes > 0))
    };
    for arrived in [(true, 0, false), (true, 1, true)] {
        assert!(world.run_until(seconds(1), |world| keys(world, target) == Some(arrived)));
    }
    assert_eq!(keys(&world, source), Some((false, 1, true)));
    await_end(&mut world);
    world.run(seconds(1));
    let entry = map(&world).moves.ended[0].index.0;
    for store in [source, target] {
        assert_eq!(keys(&world, store), None);
        let last = world.shard_events(store).and_then(|mut events| events.pop());
        assert!(
            matches!(last, Some(ShardEvent::MoveEnded { entry: it, cancelled: None, .. }) if it == entry)
        );
    }
    finish(world);
}

#[test]
fn failed_dials_of_an_import_are_logged_once() {
    let mut world = World::with_cache(23, layout(Acks::Replica), true);
    world.heal_cache();
    let source = stores(&world, owner(&world, 0))[0];
    world.stop_machine(source % 3, Fault::Kill);
    // The voters report the source only after 3 s.
    let (slot, to) = (key_slot(0), (owner(&world, 0) + 1) % 3);
    for _ in 0..25 {
        world.request_shards((source + 1) % 3, Request::Move { slots: (slot, slot), to });
        world.run(Duration::from_millis(100));
    }
    assert_eq!(map(&world).moves.open.len(), 1);
    assert_eq!(world.trace().lines().iter().filter(|it| it.contains("ImportFailed")).count(), 1);
    finish(world);
}

#[test]
fn cache_shrinks_and_grows_without_an_error() {
    let mut world = start(21, CacheLayout { machines: 4, ..layout(Acks::Replica) });
    let errors = world.cache_errors();
    drain(&mut world, 3, true, 3);
    drain(&mut world, 3, false, 4);
    assert!(map(&world).shards.values().all(|shard| shard.slots_len() == 4096));
    assert_eq!(world.cache_errors(), errors);
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn shard_of_a_dead_node_gives_up_its_store() {
    let policy = shards::Policy { replace_after: seconds(8), ..shards::Policy::default() };
    let mut world =
        start(22, CacheLayout { machines: 4, auto: Some(policy), ..layout(Acks::Primary) });
    world.stop_machine(3, POWER_LOSS);
    world.await_cache("three whole shards", |world| {
        let map = map(world);
        map.shards.len() == 3
            && map.shards.values().all(|it| it.in_sync.len() == 1 && it.slots_len() > 5000)
    });
    finish(world);
}

#[test]
fn flush_of_either_side_cancels_the_move() {
    for side in 0..2 {
        let mut world = start(23, layout(Acks::Primary));
        let [target, replica] = stores(&world, (owner(&world, 0) + 1) % 3);
        // The target cannot confirm the snapshot meanwhile.
        world.hang_store(replica, seconds(1));
        let (from, _) = begin(&mut world);
        world.run(Duration::from_millis(300));
        world.command_store([stores(&world, from)[0], target][side], "FLUSHALL");
        await_end(&mut world);
        let ended = map(&world).moves.ended[0].clone();
        // The flushed side closes the connection, and the other side's entry about that can come
        // first.
        assert!(matches!(
            ended.obstacle,
            Some(shards::Obstacle::Flush | shards::Obstacle::Connection)
        ));
        assert_eq!(owner(&world, 0), from);
    }
}

#[test]
fn move_that_does_not_fit_evicts_nothing() {
    let mut world = start(29, layout(Acks::Primary));
    let from = owner(&world, 0);
    let ([source, _], [target, _]) = (stores(&world, from), stores(&world, (from + 1) % 3));
    world.command_store(source, "SETRANGE {key0}large 4000000 x");
    world.command_store(target, "CONFIG SET maxmemory 3mb maxmemory-policy allkeys-lru");
    world.run(seconds(1));
    begin(&mut world);
    await_end(&mut world);
    assert_eq!(map(&world).moves.ended[0].obstacle, Some(shards::Obstacle::Memory));
    assert_eq!(finish(world).lost, 0);
}

/// At its limited rate, the snapshot takes a second.
#[test]
fn snapshot_is_paced_unless_many_effects_wait() {
    let write = "EVAL \"redis.call('SET', KEYS[1], string.rep('x', 9e6))\" 1 {key0}busy";
    for is_busy in [false, true] {
        let mut world = start(30, CacheLayout { has_files: false, ..layout(Acks::Primary) });
        let [source, _] = stores(&world, owner(&world, 0));
        world.command_store(source, "SETRANGE {key0}large 18000000 x");
        let (_, to) = begin(&mut world);
        world.run(Duration::from_millis(100));
        if is_busy {
            world.command_store(source, write);
        }
        let time = await_end(&mut world);
        assert_eq!(
            (time < Duration::from_millis(800), owner(&world, 0)),
            (is_busy, to),
            "{time:?}"
        );
    }
}

fn busy_world(seed: u64) -> World {
    start(seed, CacheLayout { clients: 32, ..layout(Acks::Primary) })
}

/// The target sleeps through the end of the first move, so only the second one can remove its keys.
#[test]
fn second_attempt_starts_without_the_keys_of_the_first() {
    let mut world = busy_world(24);
    let [target, replica] = stores(&world, (owner(&world, 0) + 1) % 3);
    world.hang_store(replica, seconds(1));
    let (from, to) = begin(&mut world);
    world.run(Duration::from_millis(200));
    world.hang_store(target, seconds(1));
    world.command_store(stores(&world, from)[1], "CLUSTER FAILOVER");
    await_end(&mut world);
    world.run(Duration::from_millis(200));
    begin(&mut world);
    await_end(&mut world);
    assert_eq!(owner(&world, 0), to);
    finish(world);
}

/// The source keeps its lease for a while, and never hears of the new owner. One of the three is
/// not beside the leader.
#[test]
fn source_stays_paused_while_it_is_cut_off() {
    let mut world = busy_world(25);
    for _ in 0..3 {
        let (from, _) = begin(&mut world);
        let source = Endpoint::Machine(stores(&world, from)[0] % 3);
        await_end(&mut world);
        world.split_cache(|it| it == source || matches!(it, Endpoint::CacheClient(..16)));
        world.run(seconds(3));
        assert_eq!(world.violations().first(), None);
        world.heal_cache();
    }
    finish(world);
}

/// The replica had the keys only in memory. It must wait for the primary, which has them on disk.
#[test]
fn store_without_the_moved_keys_is_not_promoted() {
    let mut world = busy_world(26);
    let (_, to) = begin(&mut world);
    let [target, replica] = stores(&world, to);
    world.stall_store_disk(replica, seconds(1));
    await_end(&mut world);
    world.run(Duration::from_millis(50));
    [target, replica].into_iter().for_each(|store| world.stop_machine(store % 3, POWER_LOSS));
    world.power_on(replica % 3);
    world.run(seconds(12));
    finish(world);
}

/// The successor of the source accepts writes, while the target still waits to commit.
#[test]
fn handover_during_the_pause_cancels_the_move() {
    let mut world = busy_world(27);
    let (from, to) = begin(&mut world);
    let [source, successor] = stores(&world, from);
    assert!(
        world.run_until(seconds(1), |it| it.probe_store(source).is_some_and(|it| it.pauses_slots))
    );
    world.hang_store(stores(&world, to)[1], Duration::from_millis(800));
    world.command_store(successor, "CLUSTER FAILOVER");
    world.run(seconds(2));
    finish(world);
}

/// After a restart, a node first shows its stores the map from its disk, which may not know the
/// move.
#[test]
fn moved_keys_survive_a_power_loss_of_all_nodes() {
    let mut world = start(28, CacheLayout { persist: Persist::Always, ..layout(Acks::Primary) });
    begin(&mut world);
    await_end(&mut world);
    (0..3).for_each(|machine| world.stop_machine(machine, POWER_LOSS));
    assert_eq!(finish(world).lost, 0);
}

#[derive(Clone, Copy, Debug)]
enum Trouble {
    PowerLoss,
    /// The machine starts again at once, without the files of the store.
    Wipe,
    Cut,
    /// The whole machine stands still, for longer than a lease.
    Pause,
    Hang,
    Handover,
}

#[derive(Clone, Copy, Debug)]
enum Moment {
    /// This long after the entry that begins the move.
    After(Duration),
    /// A message with this text is on its way between the two primaries.
    Message(&'static str),
    /// The first node has applied the entry that ends the move.
    Commit,
}

fn await_message(world: &mut World, ends: [usize; 2], text: &str) {
    let is_awaited = |event: &Tapped| {
        matches!(event, Tapped::Sent { message: TappedMessage::Replication { from, to, bytes }, .. }
            if ends.contains(from) && ends.contains(to) && String::from_utf8_lossy(bytes).contains(text))
    };
    let limit = world.now().after(seconds(1));
    while !world.take_tapped().iter().any(is_awaited) {
        assert!(world.advance(limit), "no message has {text:?}");
    }
}

/// Begins a move, and causes trouble for one of: the source, its replica, the target, its replica,
/// the leader. Then moves the slot again, so that the leftovers of the first attempt matter.
fn disturb(seed: u64, moment: Moment, victim: usize, trouble: Trouble) {
    println!("seed {seed}: {trouble:?} of party {victim} at {moment:?}");
    let persist = [Persist::Everysec, Persist::Always][seed as usize % 2];
    let mut world = start(seed, CacheLayout { persist, clients: 12, ..layout(Acks::Replica) });
    let (from, to) = begin(&mut world);
    let mut parties = [stores(&world, from), stores(&world, to)].concat();
    parties.extend(world.leader());
    let (store, machine) = (parties[victim], parties[victim] % 3);
    match moment {
        Moment::After(delay) => world.run(delay),
        Moment::Message(text) => await_message(&mut world, [parties[0], parties[2]], text),
        Moment::Commit => _ = await_end(&mut world),
    }
    match trouble {
        Trouble::PowerLoss => world.stop_machine(machine, POWER_LOSS),
        Trouble::Wipe => {
            world.stop_machine(machine, Fault::Kill);
            world.wipe_store(store);
            world.power_on(machine);
        }
        Trouble::Cut => world.split_cache(|it| it == Endpoint::Machine(machine)),
        Trouble::Pause => world.plan_on(machine, world.now(), Fault::Pause(seconds(4))),
        Trouble::Hang => world.hang_store(store, seconds(2)),
        Trouble::Handover => world.command_store(parties[victim | 1], "CLUSTER FAILOVER"),
    }
    world.run(seconds(5));
    world.heal_cache();
    if owner(&world, 0) == from {
        begin(&mut world);
    }
    assert_eq!(finish(world).lost, 0);
}

/// Tries `count` of all combinations of moment, party and trouble.
#[test]
fn move_survives_each_fault_of_each_party() {
    let troubles =
        [Trouble::PowerLoss, Trouble::Wipe, Trouble::Cut, Trouble::Hang, Trouble::Handover];
    for seed in testkit::seeds(0..60) {
        let delay = STEP * sim::seeded(seed).below(MOVE_MS) as u32;
        disturb(seed, Moment::After(delay), seed as usize % 4, troubles[seed as usize / 4 % 5]);
    }
}

#[test]
fn move_survives_each_fault_at_each_message() {
    let messages = ["import\r", ":", "#check", "imported", "#end"].map(Moment::Message);
    let moments = [&[Moment::After(Duration::ZERO)][..], &messages, &[Moment::Commit]].concat();
    let troubles = [Trouble::PowerLoss, Trouble::Cut, Trouble::Pause];
    // 7, 5 and 3 have no common divisor, so these seeds give each combination once.
    for seed in testkit::seeds(0..7 * 5 * 3) {
        disturb(seed, moments[seed as usize % 7], seed as usize % 5, troubles[seed as usize % 3]);
    }
}
