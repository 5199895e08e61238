//! All machines get new addresses at once.

use super::world::World;
use base::Duration;
use std::net::IpAddr;

#[test]
fn stores_find_each_other_after_all_have_moved() {
    // Addresses that no store has had, and those of other stores.
    for first in [11, 2] {
        let mut world = World::new(40, 6);
        world.form_cluster(3);
        (0..6).for_each(|host| world.kill(host, false));
        for host in 0..6 {
            world.hosts[host].ip = IpAddr::from([10, 0, 0, first + host as u8]);
        }
        (0..6).for_each(|host| world.start(host));
        for _ in 0..3 {
            world.pass(Duration::from_secs(2));
            (0..6).for_each(|host| world.search(host));
        }
        world.pass_until(Duration::from_secs(10), World::is_settled);
        for (viewer, host) in (0..36).map(|pair| (pair / 6, pair % 6)) {
            let nodes = world.bus(viewer).nodes();
            let node = nodes.iter().find(|node| node.id == world.id(host)).expect("a member");
            assert_eq!(node.address.ip, Some(world.hosts[host].ip), "{}", world.describe());
        }
    }
}

#[test]
fn search_adds_no_store_of_another_cluster() {
    let mut world = World::new(41, 3);
    world.meet(0, 1);
    world.pass(Duration::from_secs(2));
    world.kill(1, false);
    world.pass(Duration::from_secs(5));
    assert!(world.bus(0).has_lost_stores());
    world.search(0);
    world.pass(Duration::from_secs(2));
    assert_eq!([0, 2].map(|host| world.bus(host).nodes().len()), [2, 1]);
}
