//! Gradual rollouts of a config in a cluster. The leader dies during a rollout, and a guard rolls
//! the config back because too many instances are unhealthy.

use base::Duration;
use http::{Method, StatusCode};
use serde_json::Value;
use sim::{ConfigWorkload, Fault, World, WorldSettings, seeded};
use std::collections::BTreeSet;

const CONFIG: &str = "/v1/configs/settings";
const ROLLOUT: &str = "/v1/configs/settings/rollout";
const CLIENTS: usize = 8;

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// A cluster of three machines in which all clients have the content `old`.
fn cluster(seed: u64) -> World {
    let mut world = World::cluster(seeded(seed), 3, WorldSettings::default(), false);
    assert!(world.run_until(secs(20), World::is_ready), "{:?}", world.unrecovered());
    for client in 0..CLIENTS {
        let machines = (0..3).map(|offset| (client + offset) % 3).collect();
        let workload = ConfigWorkload {
            keys: vec!["settings".to_owned()],
            pause: secs(1),
            content_bytes_max: 0,
            requests_max: 0,
            only_publishes: false,
        };
        world.add_config_client_of(machines, workload);
    }
    let reply = world.publish(0, "settings", "old", secs(5));
    assert!(reply.is_some_and(|reply| reply.status == StatusCode::OK));
    assert!(world.run_until(secs(10), |world| having(world, "old").len() == CLIENTS));
    world
}

/// Clients that have this content.
fn having(world: &World, content: &str) -> BTreeSet<usize> {
    let md5 = config::md5_hex(content);
    (0..CLIENTS).filter(|client| world.held_config(*client, "settings") == Some(&*md5)).collect()
}

fn start(world: &mut World, body: &str) {
    let reply = world.request_json(0, Method::POST, ROLLOUT, body, secs(5)).expect("a reply");
    assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
}

fn get(world: &mut World, machine: usize, path: &str) -> Value {
    let reply = world.request(machine, Method::GET, path, secs(5)).expect("a reply");
    assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
    serde_json::from_str(&reply.text).expect("JSON")
}

/// Switches the leader off permanently. Returns a machine that is still running.
fn kill_leader(world: &mut World) -> usize {
    let leader = world.leader().expect("a leader");
    world.stay_down(leader);
    world.plan_on(leader, world.now(), Fault::Kill);
    world.run(Duration::from_millis(1));
    (leader + 1) % 3
}

#[test]
fn rollout_continues_after_death_of_leader() {
    for seed in testkit::seeds(1..4) {
        let mut world = cluster(seed);
        start(&mut world, r#"{"content": "new", "steps": [25, 50, 100], "interval_ms": 5000}"#);
        assert!(world.run_until(secs(4), |world| having(world, "new").len() == 2), "a quarter");
        let mut reached = having(&world, "new");
        let running = kill_leader(&mut world);
        for _ in 0..200 {
            world.run(Duration::from_millis(200));
            let having_new = having(&world, "new");
            assert!(having_new.is_superset(&reached), "{reached:?} {having_new:?}");
            reached = having_new;
        }
        assert_eq!(reached.len(), CLIENTS);
        assert_eq!(get(&mut world, running, ROLLOUT)["state"], "published");
        assert_eq!(get(&mut world, running, CONFIG)["content"], "new");
        assert_eq!(world.violations(), [] as [String; 0]);
    }
}

/// The guard tolerates one lost instance. One instance is lost under the first leader, and another
/// under the second leader.
#[test]
fn guard_rolls_back_after_change_of_leader() {
    let mut world = cluster(5);
    let leader = world.leader().expect("a leader");
    let others: Vec<usize> = (0..3).filter(|machine| *machine != leader).collect();
    let instances: Vec<usize> =
        (0..3).map(|n| world.add_manual_client(vec![others[n % 2]], &["orders"])).collect();
    instances.iter().for_each(|client| world.register(*client, "orders"));
    world.run(secs(4));
    start(
        &mut world,
        r#"{"content": "new", "steps": [50, 100], "interval_ms": 20000, "guard": {"service": "orders", "max_unhealthy": 1}}"#,
    );
    assert!(world.run_until(secs(4), |world| having(world, "new").len() == 4), "one half");
    world.deregister(instances[0]);
    world.run(secs(3));
    let running = kill_leader(&mut world);
    assert!(world.run_until(secs(10), |world| world.leader().is_some_and(|new| new != leader)));
    world.run(secs(5));
    let rollout = get(&mut world, running, ROLLOUT);
    assert_eq!(rollout["state"], "running", "{rollout}");
    assert_eq!(rollout["unhealthy"].as_array().map(Vec::len), Some(1), "{rollout}");
    world.deregister(instances[1]);
    let rolled_back = |world: &World| having(world, "old").len() == CLIENTS;
    assert!(world.run_until(secs(5), rolled_back), "{:?}", having(&world, "new"));
    assert_eq!(get(&mut world, running, ROLLOUT)["state"], "guard-failed");
    assert_eq!(get(&mut world, running, CONFIG)["content"], "old");
    assert_eq!(world.violations(), [] as [String; 0]);
}
