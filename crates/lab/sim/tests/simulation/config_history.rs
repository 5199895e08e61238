//! The config history fits the disks, and can be removed.

use crate::three_nodes::{call, cluster, leader_first, secs};
use http::Method;
use sim::{Fault, World, WorldSettings};

const CONFIG: &str = "/v1/configs/app";
const HISTORY: &str = "/v1/configs/app/history";
const RETENTION: &str = "/v1/config-retention";

fn status(world: &mut World, machine: usize, method: Method, path: &str, body: &str) -> u16 {
    world.request_json(machine, method, path, body, secs(10)).expect("a reply").status.as_u16()
}

#[test]
fn history_fits_the_smallest_disk_with_a_warning() {
    let mut world = cluster(1, WorldSettings::default());
    let [leader, small, other] = leader_first(&world);
    for (machine, bytes) in [(leader, 1 << 30), (small, 8 << 20), (other, 1 << 30)] {
        world.report_disk_capacity(machine, bytes);
    }
    world.run(secs(2));
    for version in 10..32 {
        call(&mut world, other, Method::PUT, CONFIG, &version.to_string().repeat(30_000));
        // The simulated log holds only eight such writes, so its checkpoints need time.
        world.run(secs(1));
    }
    let history = call(&mut world, small, Method::GET, HISTORY, "");
    assert_eq!(history["changes"].as_array().map(Vec::len), Some(18));
    let warnings = call(&mut world, other, Method::GET, "/v1/warnings", "");
    assert_eq!(
        warnings.to_string().matches("100 % of the limit `config_history`").count(),
        1,
        "{warnings}"
    );

    world.stay_down(small);
    world.plan_on(small, world.now(), Fault::Kill);
    world.run(secs(10));
    assert_eq!(call(&mut world, other, Method::GET, RETENTION, "")["max_bytes"], 1 << 20);
    call(&mut world, other, Method::PATCH, RETENTION, r#"{"max_bytes": 5000000}"#);
    let retention = call(&mut world, leader, Method::GET, RETENTION, "");
    assert_eq!(retention["max_bytes"], 5_000_000);
    assert_eq!(retention["evicting"], false);
}

#[test]
fn full_disks_accept_deletes_and_purges() {
    let mut world = cluster(2, WorldSettings::default());
    call(&mut world, 0, Method::PUT, CONFIG, "x");
    for machine in 0..3 {
        world.plan_on(machine, world.now(), Fault::FillDisk { reserve: false });
    }
    // A node notices that its disk is full at its next write.
    world.run(secs(1));
    status(&mut world, 0, Method::PUT, "/v1/configs/other", "x");
    world.run(secs(20));
    for machine in 0..3 {
        assert_eq!(status(&mut world, machine, Method::PUT, CONFIG, "y"), 507);
    }
    let [leader, follower, _] = leader_first(&world);
    call(&mut world, follower, Method::DELETE, CONFIG, "");
    assert_eq!(call(&mut world, leader, Method::DELETE, HISTORY, "")["purged"], 2);
    call(&mut world, follower, Method::PATCH, RETENTION, r#"{"max_versions": 1}"#);
}

#[test]
fn purged_past_is_unknown_instead_of_absent() {
    let mut world = cluster(3, WorldSettings::default());
    call(&mut world, 0, Method::PUT, CONFIG, "secret");
    let config = call(&mut world, 0, Method::GET, CONFIG, "");
    let past = format!("{CONFIG}?at={}", config["modified_at"].as_str().expect("a time"));
    world.run(secs(10));
    call(&mut world, 0, Method::DELETE, CONFIG, "");
    assert_eq!(status(&mut world, 1, Method::GET, &past, ""), 200);
    call(&mut world, 0, Method::DELETE, HISTORY, "");
    assert_eq!(status(&mut world, 1, Method::GET, &past, ""), 410);
}
