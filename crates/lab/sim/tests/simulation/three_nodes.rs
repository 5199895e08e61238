//! A cluster of three nodes, and requests to it, for hand-written scenarios.

use base::Duration;
use http::{Method, StatusCode};
use serde_json::Value;
use sim::{World, WorldSettings, seeded};

pub fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

pub fn cluster(seed: u64, settings: WorldSettings) -> World {
    let mut world = World::cluster(seeded(seed), 3, settings, false);
    let is_formed = |world: &World| world.is_ready() && (0..3).all(|m| world.voters_of(m) == 3);
    assert!(world.run_until(secs(30), is_formed), "{:?}", world.unrecovered());
    world
}

pub fn call(world: &mut World, machine: usize, method: Method, path: &str, body: &str) -> Value {
    let reply = world.request_json(machine, method, path, body, secs(5)).expect("a reply");
    assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
    serde_json::from_str(&reply.text).expect("JSON")
}

/// The leader, followed by the two other machines.
pub fn leader_first(world: &World) -> [usize; 3] {
    let leader = world.leader().expect("a leader");
    [leader, (leader + 1) % 3, (leader + 2) % 3]
}
