//! Scenarios with several nodes. `-- --nocapture` prints the timeline of each.

use base::{Duration, Instant};
use http::Method;
use sim::{
    ClientEvent, ConfigWorkload, Event, Fault, NetworkFault, Outcome, World, WorldSettings, seeded,
    timeline,
};
use std::collections::BTreeSet;

const FIVE: Duration = Duration::from_secs(5);

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// A cluster of `machines` machines that is ready.
fn cluster(seed: u64, machines: usize) -> World {
    let mut world = World::cluster(seeded(seed), machines, WorldSettings::default(), false);
    assert!(world.run_until(secs(20), World::is_ready), "{:?}", world.unrecovered());
    world
}

fn fault(world: &mut World, machine: usize, fault: Fault) {
    world.plan_on(machine, world.now(), fault);
    world.run(Duration::from_millis(1));
}

/// Adds one client per machine, each with an instance of `orders`.
fn one_instance_each(world: &mut World, machines: usize) -> Vec<usize> {
    let clients: Vec<usize> =
        (0..machines).map(|m| world.add_manual_client(vec![m], &["orders"])).collect();
    for client in &clients {
        world.register(*client, "orders");
    }
    world.run(secs(4));
    for machine in 0..machines {
        assert_eq!(count(world, machine), machines, "m{machine} lists all of them");
    }
    clients
}

fn count(world: &mut World, machine: usize) -> usize {
    world.listed(machine, "orders").map_or(0, |listed| listed.len())
}

fn content(world: &mut World, machine: usize, key: &str) -> Option<String> {
    let reply = world.read_config(machine, key, FIVE)?;
    (reply.status == 200 && !reply.stale).then_some(reply.text)
}

fn publish(world: &mut World, machine: usize, key: &str, text: &str) -> bool {
    world.publish(machine, key, text, FIVE).is_some_and(|reply| reply.status == 200)
}

/// Prints the timeline. It must contain these lines in this order, and no checker may report a
/// violation.
fn assert_timeline(world: &World, name: &str, lines: &[&str]) {
    let timeline = timeline(world.history(), true);
    println!("{name}\n{}\n", timeline.join("\n"));
    let mut left = timeline.iter();
    for line in lines {
        assert!(left.any(|found| found.contains(line)), "{name}: {line:?} is missing, or earlier");
    }
    assert_eq!(world.violations(), [] as [String; 0], "{name}");
    assert_eq!(sim::violations(world.history()), [] as [String; 0], "{name}");
}

/// Both sides of a partition read and write the registry. Afterwards all nodes list everything.
#[test]
fn distro_2_plus_1() {
    let mut world = cluster(1, 3);
    one_instance_each(&mut world, 3);
    world.split(&[&[0, 1], &[2]]);
    let (left, right) = (
        world.add_manual_client(vec![0], &["orders"]),
        world.add_manual_client(vec![2], &["orders"]),
    );
    world.register(left, "orders");
    world.register(right, "orders");
    world.run(secs(4));
    assert_eq!(count(&mut world, 0), 4, "the first three, and the new one on this side");
    assert_eq!(count(&mut world, 1), 4);
    assert_eq!(count(&mut world, 2), 4);
    world.run(secs(26));
    assert_eq!(count(&mut world, 1), 4, "instances of the other side are preserved");
    assert_eq!(count(&mut world, 2), 4);
    world.heal_network();
    world.run(secs(10));
    for machine in 0..3 {
        assert_eq!(count(&mut world, machine), 5, "m{machine} lists all again");
    }
    assert_timeline(
        &world,
        "distro_2_plus_1",
        &["network cut: m0 – m2, m1 – m2", "m2 registers 10.0.4.1:8001", "network mended"],
    );
}

/// Two of five nodes are cut off, with or without the leader. A write on the minority side is
/// rejected or gets no reply; a write on the majority side is acknowledged. After the partition,
/// delayed messages from the minority arrive, and must not overwrite the acknowledged write.
#[test]
fn raft_bob_and_tom() {
    for minority_leads in [true, false] {
        for cut in [1, 3, 5, 9, 30] {
            bob_and_tom(minority_leads, secs(cut));
        }
    }
}

fn bob_and_tom(minority_leads: bool, cut: Duration) {
    let name = format!("raft_bob_and_tom, cut for {cut:?}, minority leads: {minority_leads}");
    let mut world = cluster(2, 5);
    let leader = world.leader().expect("a leader");
    assert!(publish(&mut world, leader, "captain", "Bob"));
    let bob = if minority_leads { leader } else { (leader + 1) % 5 };
    let minority = [bob, if minority_leads { (bob + 1) % 5 } else { (bob + 2) % 5 }];
    let majority: Vec<usize> = (0..5).filter(|machine| !minority.contains(machine)).collect();
    world.split(&[&minority, &majority]);
    let split = world.now();
    world.plan_network(split.after(cut), NetworkFault::Heal);
    let reply = world.publish(bob, "captain", "still-Bob", secs(8)).expect("a reply");
    let took = world.now().since(split);
    assert!(took <= FIVE, "{name}: answered within five seconds, not after {took:?}");
    assert!(reply.status != 200 || took >= cut, "{name}: {reply:?} by a minority");
    let tom = majority[0];
    let done = (0..5).any(|_| publish(&mut world, tom, "captain", "Tom"));
    assert!(done, "{name}: the majority writes");
    if world.now().since(split) < cut {
        let stale = world.read_config(bob, "captain", FIVE).expect("a reply");
        let in_cut = world.now().since(split) < cut;
        assert!(!in_cut || stale.stale || stale.status != 200, "{name}: not marked: {stale:?}");
    }
    world.run((cut + secs(6)).saturating_sub(world.now().since(split)).max(secs(6)));
    for machine in 0..5 {
        let text = content(&mut world, machine, "captain");
        assert_eq!(text.as_deref(), Some("Tom"), "{name}: at m{machine}");
    }
    assert_timeline(&world, &name, &["network cut", "network mended"]);
}

/// All nodes soon learn that a member is down, and that it is back.
#[test]
fn gossip_spreads_to_all() {
    let mut world = cluster(3, 5);
    let all: BTreeSet<usize> = (0..5).collect();
    let knows = |world: &World, expected: &BTreeSet<usize>| {
        expected.iter().all(|machine| world.alive_members(*machine) == *expected)
    };
    assert!(world.run_until(secs(10), |world| knows(world, &all)), "all know all");
    world.stay_down(4);
    fault(&mut world, 4, Fault::PowerLoss(storage::Survivors::All));
    let rest: BTreeSet<usize> = (0..4).collect();
    let stopped = world.now();
    assert!(world.run_until(secs(30), |world| knows(world, &rest)), "the failure is known");
    println!("the failure was known everywhere after {:?}", world.now().since(stopped));
    world.power_on(4);
    let back = world.now();
    assert!(world.run_until(secs(20), |world| knows(world, &all)), "the return is known");
    println!("the return was known everywhere after {:?}", world.now().since(back));
    assert!(world.run_until(secs(10), World::is_ready), "{:?}", world.unrecovered());
    assert_timeline(
        &world,
        "gossip_spreads_to_all",
        &["m4 is down: power lost", "m4 starts", "m4 is ready"],
    );
}

/// Only the link between the leader and one follower is cut. Within five seconds the third node
/// leads, so the follower accepts writes again. Instances registered on one side of the broken link
/// are listed on the other.
#[test]
fn third_node_leads_when_leader_link_is_cut() {
    let mut world = cluster(4, 3);
    let a = world.leader().expect("a leader");
    let (b, c) = ((a + 1) % 3, (a + 2) % 3);
    world.cut(a, b);
    world.cut(b, a);
    let client = world.add_manual_client(vec![a], &["orders"]);
    world.register(client, "orders");
    world.run(FIVE);
    assert_eq!(count(&mut world, b), 1, "forwarded by m{c}");
    assert!(world.is_leader(c), "m{c} reaches both");
    let term = world.term_of(c);
    for n in 0..10 {
        assert!(publish(&mut world, n % 3, "key", &format!("value-{n}")));
        world.run(secs(2));
    }
    world.heal_network();
    world.run(secs(12));
    assert_eq!(world.term_of(c), term, "the leadership is stable");
    assert_eq!(content(&mut world, b, "key").as_deref(), Some("value-9"));
    assert_timeline(
        &world,
        "third_node_leads_when_leader_link_is_cut",
        &["network cut", "network mended"],
    );
}

/// One node receives messages, but all messages that it sends are lost.
#[test]
fn node_with_lost_messages_does_not_lead() {
    let mut world = cluster(5, 3);
    one_instance_each(&mut world, 3);
    let muted = (0..3).find(|m| Some(*m) != world.leader()).expect("two followers");
    for other in (0..3).filter(|other| *other != muted) {
        world.cut(muted, other);
    }
    world.run(secs(10));
    let leader = world.leader().expect("a leader");
    assert!(leader != muted, "its messages are lost");
    let term = world.term_of(leader);
    for n in 0..10 {
        assert!(publish(&mut world, leader, "key", &format!("value-{n}")));
        world.run(secs(2));
    }
    assert_eq!(world.term_of(leader), term, "no needless elections");
    world.heal_network();
    world.run(secs(12));
    for machine in 0..3 {
        assert_eq!(content(&mut world, machine, "key").as_deref(), Some("value-9"));
        assert_eq!(count(&mut world, machine), 3, "m{machine} lists all again");
    }
    assert_timeline(
        &world,
        "node_with_lost_messages_does_not_lead",
        &["network cut", "network mended"],
    );
}

/// The leader is paused for half a minute. Afterwards it neither returns old data nor removes
/// clients because of the time it missed.
#[test]
fn paused_leader_returns_no_old_data() {
    let mut world = cluster(6, 3);
    one_instance_each(&mut world, 3);
    let old = world.leader().expect("a leader");
    assert!(publish(&mut world, old, "key", "before"));
    fault(&mut world, old, Fault::Pause(secs(30)));
    world.run(secs(5));
    let new = (0..3).find(|m| *m != old && world.term_of(*m) > world.term_of(old));
    let new = new.expect("the others have elected a leader");
    assert!(publish(&mut world, new, "key", "after"));
    world.run(secs(25) - Duration::from_millis(2));
    let reply = world.read_config(old, "key", FIVE).expect("a reply");
    assert!(
        reply.text == "after" || reply.stale,
        "old data that is not marked as stale: {reply:?}"
    );
    world.run(secs(10));
    for machine in 0..3 {
        assert_eq!(content(&mut world, machine, "key").as_deref(), Some("after"));
        assert_eq!(count(&mut world, machine), 3, "m{machine} lists all");
    }
    assert_timeline(
        &world,
        "paused_leader_returns_no_old_data",
        &["is paused for 30s", "leads term"],
    );
}

/// Wall clocks are changed by an hour in both directions. No instance disappears, and writes keep
/// their order.
#[test]
fn clock_jumps_keep_instances_and_order() {
    let mut world = cluster(7, 3);
    one_instance_each(&mut world, 3);
    for (n, (machine, by_ms)) in
        [(0, 3_600_000), (1, -3_600_000), (0, -3_600_000), (2, 3_600_000)].into_iter().enumerate()
    {
        fault(&mut world, machine, Fault::ClockJump(by_ms));
        assert!(publish(&mut world, machine, "key", &format!("value-{n}")));
        for _ in 0..5 {
            world.run(secs(4));
            for machine in 0..3 {
                assert_eq!(count(&mut world, machine), 3, "at m{machine} after jump {n}");
            }
        }
        for machine in 0..3 {
            let expected = format!("value-{n}");
            assert_eq!(content(&mut world, machine, "key"), Some(expected), "m{machine}");
        }
    }
    assert_timeline(
        &world,
        "clock_jumps_keep_instances_and_order",
        &["m0's clock changes by 3600000 ms", "m1's clock changes"],
    );
}

/// All machines are killed at once and restart one after the other. Acknowledged writes survive,
/// and even the first list after the restart is complete.
#[test]
fn full_restart_keeps_writes_and_lists() {
    let mut world = cluster(8, 3);
    one_instance_each(&mut world, 3);
    assert!(publish(&mut world, 1, "key", "kept"));
    world.run(secs(10));
    for machine in 0..3 {
        world.stay_down(machine);
        fault(&mut world, machine, Fault::Kill);
    }
    world.run(secs(1));
    for (machine, wait) in [(2, 300), (0, 900), (1, 100)] {
        world.power_on(machine);
        world.run(Duration::from_millis(wait));
    }
    assert!(world.run_until(secs(20), World::is_ready), "{:?}", world.unrecovered());
    for machine in 0..3 {
        assert_eq!(count(&mut world, machine), 3, "m{machine}");
    }
    world.run(secs(20));
    for machine in 0..3 {
        assert_eq!(count(&mut world, machine), 3, "m{machine}, after the orphans have expired");
        assert_eq!(content(&mut world, machine, "key").as_deref(), Some("kept"));
    }
    assert_timeline(
        &world,
        "full_restart_keeps_writes_and_lists",
        &["m0 is down", "m2 starts", "m0 starts", "m1 starts"],
    );
}

/// A machine loses its disk. It joins as a new node, receives the whole state and serves. The
/// leader replaces the old node id with the new id in a single change of the voters.
#[test]
fn node_with_empty_disk_rejoins() {
    let mut world = cluster(9, 3);
    one_instance_each(&mut world, 3);
    assert!(publish(&mut world, 0, "key", "kept"));
    let lost = (0..3).find(|m| Some(*m) != world.leader()).expect("two followers");
    world.stay_down(lost);
    world.replace_disk(lost);
    world.run(secs(5));
    world.power_on(lost);
    assert!(world.run_until(secs(40), |world| world.serves(lost)), "{:?}", world.unrecovered());
    world.run(secs(20));
    assert_eq!(content(&mut world, lost, "key").as_deref(), Some("kept"));
    assert_eq!(count(&mut world, lost), 3);
    let voters: Vec<usize> = (0..3).map(|machine| world.voters_of(machine)).collect();
    assert_eq!(voters, [3, 3, 3], "the new node has replaced the old one");
    assert_timeline(
        &world,
        "node_with_empty_disk_rejoins",
        &["gets an empty disk", "is in cluster", "is ready"],
    );
}

/// A rolling restart as an orchestrator performs it, with nodes that lose their disks at each
/// restart. Each node restarts as soon as the previous node reports that it is ready.
#[test]
fn restart_on_readiness_keeps_majority() {
    let mut world = cluster(12, 3);
    assert!(publish(&mut world, 0, "key", "kept"));
    for machine in 0..3 {
        world.stay_down(machine);
        world.replace_disk(machine);
        world.run(secs(1));
        world.power_on(machine);
        let is_ready = |world: &mut World| {
            world.run(secs(1));
            let reply = world.request(machine, Method::GET, "/readyz", secs(1));
            reply.is_some_and(|reply| reply.status == 200)
        };
        assert!((0..60).any(|_| is_ready(&mut world)), "{:?}", world.unrecovered());
    }
    assert!(publish(&mut world, 0, "new", "written"), "there is a majority");
    assert_eq!(content(&mut world, 2, "key").as_deref(), Some("kept"));
}

/// A client whose machine is dead, silent or unreachable connects to another machine and registers
/// there.
#[test]
fn client_of_failed_node_moves_without_gap() {
    let mut world = cluster(10, 3);
    let watcher = world.add_manual_client(vec![2], &["orders"]);
    world.subscribe(watcher, "orders");
    let client = world.add_manual_client(vec![0, 1], &["orders"]);
    world.register(client, "orders");
    world.run(secs(4));
    assert_eq!(world.received_list(watcher, "orders").len(), 1);
    world.stay_down(0);
    fault(&mut world, 0, Fault::Kill);
    for _ in 0..30 {
        world.run(secs(1));
        assert_eq!(world.received_list(watcher, "orders").len(), 1, "never absent");
    }
    let at = |machine, from: Instant| {
        move |(at, event): &(Instant, Event)| {
            *at >= from
                && matches!(event, Event::Client { machine: m, event: ClientEvent::Registered(_), .. } if *m == machine)
        }
    };
    assert!(world.history().iter().any(at(1, Instant::START)), "it registered at m1");
    assert_timeline(
        &world,
        "client_of_failed_node_moves_without_gap",
        &["m0 registers", "m0 is down", "m1 registers"],
    );
}

/// Clients of all nodes read and write while the leader crashes again and again.
#[test]
fn repeated_leader_crashes_lose_no_write() {
    let mut world = cluster(11, 3);
    for machine in 0..3 {
        let keys = vec!["key".to_owned()];
        let pause = Duration::from_millis(300);
        let workload = ConfigWorkload {
            keys,
            pause,
            content_bytes_max: 100,
            requests_max: 80,
            only_publishes: false,
        };
        world.add_config_client_of(vec![machine, (machine + 1) % 3], workload);
    }
    for _ in 0..5 {
        world.run(secs(6));
        let leader = world.leader().expect("a leader");
        fault(&mut world, leader, Fault::Kill);
    }
    world.run(secs(10));
    world.heal();
    world.run(secs(20));
    world.scan_all();
    let done = |(_, event): &&(Instant, Event)| {
        matches!(
            event,
            Event::Client { event: ClientEvent::ConfigReplied { outcome: Outcome::Done, .. }, .. }
        )
    };
    assert!(world.history().iter().filter(done).count() > 40, "too few writes");
    assert_timeline(&world, "repeated_leader_crashes_lose_no_write", &["is down", "leads term 3"]);
}
