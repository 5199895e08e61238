//! A node is lost: how soon there is a new leader, and how long the instances of its clients stay
//! listed.

use crate::common::assert_sound;
use base::{Duration, Engine};
use sim::{Endpoint, Fault, NetworkFault, World, WorldSettings, seeded};
use storage::Survivors;

const SECOND: Duration = Duration::from_secs(1);

fn cluster(seed: u64, engine: Engine) -> World {
    let settings = WorldSettings { engine, ..WorldSettings::default() };
    let mut world = World::cluster(seeded(seed), 3, settings, false);
    assert!(world.run_until(20 * SECOND, World::is_ready), "{:?}", world.unrecovered());
    world.run(6 * SECOND);
    world
}

/// Time from a fault of the leader until a follower has acknowledged a write.
fn write_pause(seed: u64, engine: Engine, fault: Fault) -> Duration {
    let mut world = cluster(seed, engine);
    let leader = world.leader().expect("a leader");
    let began = world.now();
    world.stop_machine(leader, fault);
    let reply = world.publish((leader + 1) % 3, "key", "after", 5 * SECOND).expect("a reply");
    assert_eq!(reply.status, 200, "{reply:?}");
    assert_sound(&world, engine.name());
    world.now().since(began)
}

#[test]
fn killed_leader_pauses_writes_for_at_most_300_ms() {
    for seed in testkit::seeds(0..3) {
        for engine in [Engine::Raft, Engine::Paxos] {
            let pause = write_pause(seed, engine, Fault::Kill);
            assert!(pause <= Duration::from_millis(300), "{engine:?}: {pause:?}");
        }
    }
}

#[test]
fn leader_without_power_is_replaced_after_the_timeout() {
    let pause = write_pause(1, Engine::Raft, Fault::PowerLoss(Survivors::None));
    assert!(pause >= Duration::from_millis(800), "{pause:?}");
}

#[test]
fn reconnect_storm_drops_no_live_instance() {
    let mut world = cluster(1, Engine::Raft);
    let mut clients = Vec::new();
    for _ in 0..21 {
        let client = world.add_manual_client(vec![0, 1], &[]);
        (0..40).for_each(|service| world.register(client, &format!("service{service}")));
        clients.push(client);
    }
    // The other machine admits one client after the other, as an overloaded one would.
    let hold_back = |world: &mut World, clients: &[usize]| {
        world.heal_network();
        for client in clients {
            world
                .inject_network(NetworkFault::Cut(Endpoint::Client(*client), Endpoint::Machine(1)));
        }
    };
    let counts =
        |world: &mut World| [1, 2].map(|at| world.listed(at, "service0").map(|it| it.len()));
    hold_back(&mut world, &clients);
    world.run(5 * SECOND);
    world.stop_machine(0, Fault::Kill);
    let dead = clients.pop().expect("a client");
    world.plan(world.now(), Fault::ClientDies { client: dead, silent: true });
    while clients.pop().is_some() {
        hold_back(&mut world, &clients);
        world.run(2 * SECOND);
        assert_eq!(counts(&mut world), [Some(21); 2], "{} clients wait", clients.len());
    }
    world.run(15 * SECOND);
    assert_eq!(counts(&mut world), [Some(20); 2], "the dead client expires after the storm");
    assert_eq!(world.violations(), [] as [String; 0]);
}
