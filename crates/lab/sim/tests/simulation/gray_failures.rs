//! Nodes that run, but work badly: `/readyz` tells the truth, and the cluster works around them.

use crate::{
    common::assert_sound,
    three_nodes::{cluster, leader_first},
};
use base::{Duration, Engine};
use http::Method;
use serde_json::{Value, json};
use sim::{ClientEvent, DiskFile, Event, Fault, NetworkFault, World, WorldSettings, seeded};

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn all_ready(world: &World) -> bool {
    (0..3).all(|machine| world.reports_ready(machine))
}

/// Starts a cluster with the config `key`. Also returns the numbers of its machines, the leader
/// first.
fn three(engine: Engine) -> (World, [usize; 3]) {
    let settings = WorldSettings { engine, ..WorldSettings::default() };
    let mut world = World::cluster(seeded(1), 3, settings, false);
    assert!(world.run_until(secs(20), all_ready), "{:?}", world.unrecovered());
    let leader = world.leader().expect("a leader");
    publish(&mut world, leader, "old");
    world.run(secs(2));
    (world, [leader, (leader + 1) % 3, (leader + 2) % 3])
}

fn publish(world: &mut World, machine: usize, content: &str) {
    let reply = world.publish(machine, "key", content, secs(5)).expect("a reply");
    assert_eq!(
        reply.status,
        200,
        "{reply:?}\n{}",
        sim::timeline(world.history(), false).join("\n")
    );
}

fn get(world: &mut World, machine: usize, path: &str) -> String {
    let reply = world.request(machine, Method::GET, path, secs(10)).expect("a reply");
    format!("{} {}", reply.status.as_u16(), reply.text)
}

#[track_caller]
fn assert_readyz(world: &mut World, machine: usize, status: u16, state: &str) {
    assert_eq!(world.violations(), [] as [String; 0]);
    let reply = get(world, machine, "/readyz");
    assert!(reply.starts_with(&format!(r#"{status} {{"state":"{state}""#)), "m{machine}: {reply}");
    let nacos = get(world, machine, "/nacos/v1/console/health/readiness");
    assert!(nacos.starts_with(&status.to_string()), "m{machine}: {nacos}");
}

fn stop(world: &mut World, machine: usize) {
    world.stay_down(machine);
    world.plan_on(machine, world.now(), Fault::Stop);
    world.run(secs(1));
}

fn add_instance(world: &mut World, machines: Vec<usize>) -> usize {
    let client = world.add_manual_client(machines, &["orders"]);
    world.register(client, "orders");
    world.run(secs(2));
    client
}

#[test]
fn follower_with_hung_disk_moves_its_clients() {
    let (mut world, [leader, hung, _]) = three(Engine::Raft);
    let mobile = add_instance(&mut world, vec![hung, leader]);
    let bound = add_instance(&mut world, vec![hung]);
    world.hang_disk(hung, secs(50));
    publish(&mut world, leader, "new");
    for _ in 0..200 {
        world.run(Duration::from_millis(200));
        assert_eq!(world.listed(leader, "orders").expect("a list").len(), 2);
    }
    assert_readyz(&mut world, hung, 503, "lagging");
    assert_eq!([mobile, bound].map(|client| world.machine_of_client(client)), [leader, hung]);
    let registrations = world.history().iter().filter(|(_, event)| {
        matches!(event, Event::Client { client, event: ClientEvent::Registered(_), .. } if *client == bound)
    });
    assert_eq!(registrations.count(), 2, "a client is asked to move once a minute");
    assert!(get(&mut world, leader, "/v1/warnings").contains("node-lagging"));
    let status = world.request(hung, Method::GET, "/v1/status", secs(1)).expect("a reply");
    let status: Value = serde_json::from_str(&status.text).expect("JSON");
    assert!(status["raft"]["commit_index"].as_u64() > status["raft"]["applied_index"].as_u64());
    world.run(secs(18));
    assert_readyz(&mut world, hung, 200, "serving");
    assert_sound(&world, "a hung follower");
}

#[test]
fn leader_with_bad_disk_hands_over_and_is_unready() {
    for engine in Engine::ALL {
        for fault in [Fault::HangDisk(secs(60)), Fault::FillDisk { reserve: true }] {
            let (mut world, [leader, other, _]) = three(engine);
            world.plan_on(leader, world.now(), fault);
            world.publish(other, "key", &"x".repeat(30_000), secs(1));
            world.run(secs(18));
            assert_readyz(&mut world, leader, 503, "lagging");
            assert_ne!(world.leader(), Some(leader), "{engine} {fault:?}");
            publish(&mut world, other, "new");
        }
    }
}

#[test]
fn nodes_stay_ready_if_all_disks_hang() {
    let (mut world, machines @ [leader, ..]) = three(Engine::Raft);
    for machine in machines {
        world.hang_disk(machine, secs(60));
    }
    world.publish(leader, "key", "new", secs(1));
    world.run(secs(20));
    for machine in machines {
        assert_readyz(&mut world, machine, 200, "lagging");
    }
}

#[test]
fn lagging_node_is_ready_again_as_the_last_one() {
    let (mut world, [leader, hung, other]) = three(Engine::Raft);
    world.hang_disk(hung, secs(60));
    publish(&mut world, leader, "new");
    world.run(secs(18));
    assert_readyz(&mut world, hung, 503, "lagging");
    stop(&mut world, leader);
    stop(&mut world, other);
    world.run(secs(6));
    assert_readyz(&mut world, hung, 200, "lagging");
}

#[test]
fn restarted_node_with_blocked_port_stays_unready() {
    let (mut world, [leader, blocked, _]) = three(Engine::Raft);
    stop(&mut world, blocked);
    publish(&mut world, leader, "new");
    add_instance(&mut world, vec![leader]);
    world.inject_network(NetworkFault::BlockPeerPort(blocked, secs(70)));
    world.power_on(blocked);
    world.run(secs(69));
    assert_readyz(&mut world, blocked, 503, "starting");
    assert_eq!(world.listed(blocked, "orders"), None);
    assert!(world.run_until(secs(20), all_ready));
    assert_eq!(world.listed(blocked, "orders").expect("a list").len(), 1);
    assert_sound(&world, "a blocked port");
}

#[test]
fn running_node_with_blocked_port_becomes_unready() {
    let (mut world, [leader, blocked, _]) = three(Engine::Raft);
    world.inject_network(NetworkFault::BlockPeerPort(blocked, secs(60)));
    world.run(secs(15));
    assert_readyz(&mut world, blocked, 503, "lagging");
    assert_readyz(&mut world, leader, 200, "serving");
}

#[test]
fn isolated_node_waits_a_minute_after_its_start() {
    let (mut world, [leader, isolated, other]) = three(Engine::Raft);
    stop(&mut world, isolated);
    world.split(&[&[isolated], &[leader, other]]);
    world.power_on(isolated);
    world.run(secs(58));
    assert_readyz(&mut world, isolated, 503, "starting");
    assert!(world.serves(isolated), "clients that connect directly are served");
    world.run(secs(4));
    assert_readyz(&mut world, isolated, 200, "no-quorum");
    assert!(get(&mut world, isolated, "/v1/warnings").contains("cannot reach"));
}

#[test]
fn rolling_restart_with_stale_dns_keeps_the_quorum() {
    let (mut world, [leader, second, third]) = three(Engine::Raft);
    for (machine, limit) in [(second, 4), (third, 45), (leader, 45)] {
        world.inject_network(NetworkFault::StaleDns(machine, secs(30)));
        stop(&mut world, machine);
        world.run(secs(2));
        publish(&mut world, (machine + 1) % 3, &format!("without-m{machine}"));
        world.power_on(machine);
        assert!(world.run_until(secs(limit), all_ready), "m{machine}");
    }
    assert_sound(&world, "stale names");
}

/// A node needs a snapshot of this many MB, over links of this many bytes per second. Halfway, its
/// disk stalls for a time.
fn transfer_snapshot(engine: Engine, megabytes: u64, bytes_per_s: u64, stall: Duration) {
    let (mut world, [leader, away, other]) = three(engine);
    stop(&mut world, away);
    let content = "x".repeat(50_000);
    for number in 0..megabytes * 20 {
        let reply = world.publish(leader, &format!("large{number}"), &content, secs(5));
        assert_eq!(reply.expect("a reply").status, 200);
    }
    for from in [leader, other] {
        world.inject_network(NetworkFault::Bandwidth(from, away, bytes_per_s));
    }
    // The leader may have handed over when the node stopped.
    let leader = world.leader().expect("a leader");
    let term = world.term_of(leader);
    world.power_on(away);
    let half = secs(megabytes * 1_000_000 / bytes_per_s) / 2;
    world.run(half);
    world.plan_on(away, world.now(), Fault::HangDisk(stall));
    world.run(half + stall + secs(25));
    assert_eq!(world.term_of(leader), term, "{engine}: no election");
    assert!(all_ready(&world), "{engine}");
    let links = world.host(leader).expect("it runs").counters.links.counts();
    assert_eq!(links.snapshots_sent, 1, "{engine}");
}

#[test]
fn snapshot_over_slow_link_is_sent_once() {
    for engine in Engine::ALL {
        transfer_snapshot(engine, 3, 150_000, Duration::ZERO);
    }
}

/// The leader has queued the whole snapshot before the first piece arrives, so its next probes
/// follow right behind the last piece.
#[test]
fn probes_do_not_overtake_a_small_snapshot() {
    transfer_snapshot(Engine::Raft, 1, 1_000_000, Duration::ZERO);
}

#[test]
fn large_snapshot_over_slow_link_is_sent_once() {
    transfer_snapshot(Engine::Raft, 60, 1_250_000, Duration::ZERO);
}

#[test]
fn snapshot_to_a_stalling_disk_keeps_its_leader() {
    transfer_snapshot(Engine::Raft, 8, 1_000_000, secs(7));
}

/// The leader finds the damage while it sends a snapshot to a replacement. Without its vote, no
/// other leader could send one.
#[test]
fn replacement_gets_its_snapshot_from_an_undamaged_node() {
    // Together, the configs exceed the page cache, which would hide the damage.
    const CONFIGS: usize = 3_000;
    const BATCH: usize = 20;
    for engine in Engine::ALL {
        let (mut world, [leader, replaced, _]) = three(engine);
        let content = "x".repeat(3_500);
        for first in (0..CONFIGS).step_by(BATCH) {
            let change = |n| json!({"data_id": format!("app-{n:04}"), "content": content});
            let changes = (first..first + BATCH).map(change).collect::<Value>().to_string();
            let reply = world.request_json(leader, Method::POST, "/v1/configs", &changes, secs(5));
            assert_eq!(reply.expect("a reply").status, 200);
        }
        let tables = world.disk_of(leader).content("tables.redb");
        for (byte, bit) in testkit::page_pointer_bits(&tables, b"app-") {
            world.plan_on(
                leader,
                world.now(),
                Fault::FlipBit { file: DiskFile::Tables, byte, bit },
            );
        }
        world.replace_disk(replaced);
        assert!(world.run_until(secs(120), |it| it.reports_ready(replaced)), "{engine}");
        let list = get(&mut world, replaced, "/v1/configs?limit=1");
        assert!(list.contains(&format!(r#""count":{}"#, CONFIGS + 1)), "{engine}: {list}");
        world.run(secs(11));
        assert_readyz(&mut world, leader, 503, "lagging");
        assert!(!world.is_leader(leader), "{engine}");

        world.replace_disk(leader);
        assert!(world.run_until(secs(120), all_ready), "{engine}");
        publish(&mut world, leader, "new");
    }
}

fn elect_with_slow_disks(engine: Engine) {
    for (fsync_ms, limit) in [(1_200, 20), (4_000, 120)] {
        let (mut world, machines @ [leader, ..]) = three(engine);
        for machine in machines {
            let fault = Fault::SlowDisk(Some(Duration::from_millis(fsync_ms)));
            world.plan_on(machine, world.now(), fault);
        }
        stop(&mut world, leader);
        assert!(world.run_until(secs(limit), |it| it.leader().is_some()), "{fsync_ms} ms");
        let next = world.leader();
        world.run(secs(20));
        assert_eq!(world.leader(), next, "{fsync_ms} ms");
    }
}

#[test]
fn raft_elects_a_leader_with_slow_disks() {
    elect_with_slow_disks(Engine::Raft);
}

#[test]
fn paxos_elects_a_leader_with_slow_disks() {
    elect_with_slow_disks(Engine::Paxos);
}

#[test]
fn zab_elects_a_leader_with_slow_disks() {
    elect_with_slow_disks(Engine::Zab);
}

/// A node that begins to lag closes its idle connections. A request that is pending at that moment
/// still gets its answer.
#[test]
fn read_is_answered_while_the_node_begins_to_lag() {
    let mut world = cluster(1, WorldSettings::default());
    let [leader, follower, _] = leader_first(&world);
    world.hang_disk(follower, secs(30));
    world.publish(leader, "key", "new", secs(5)).expect("a reply");
    let end = world.now().after(secs(15));
    while world.now() < end {
        assert!(world.read_config(follower, "key", secs(5)).is_some(), "at {}", world.now());
    }
    assert!(!world.reports_ready(follower));
}
