//! Tests the simulator with deliberately planted bugs that need several nodes. For each bug, a
//! fault scenario (`Drill`) provokes it, and the expected checker must find it. `--nocapture`
//! prints the seed that finds it.

use crate::common::{PLANTED_SEEDS_MAX, assert_found, drill};
use base::Duration;
use sim::{
    ConfigWorkload, Drill, Endpoint, Fault, NetworkFault, PlantedBug, World, WorldSettings, seeded,
};
use storage::Survivors;

macro_rules! bugs {
    ($($test:ident: $name:literal by $checker:literal in $drill:ident;)*) => {
        $(#[test] fn $test() { assert_found($name, $checker, drill(Drill::$drill)); })*
    };
}

bugs! {
    stale_reads_unmarked: "stale-reads-unmarked" by "linear" in PARTITIONS;
    write_acked_before_crash: "write-acked-without-quorum" by "linear" in CRASHES;
    write_acked_by_minority: "write-acked-without-quorum" by "minority" in PARTITIONS;
    vote_not_written: "vote-not-written" by "the host of" in CRASHES;
    tables_ahead_of_log: "tables-ahead-of-log" by "the host of" in CRASHES;
    one_cluster_per_node: "one-cluster-per-node" by "formed" in NO_FAULTS;
    follower_views_lost: "follower-views-lost" by "replicas" in NO_FAULTS;
    follower_notifications_lost: "follower-notifications-lost" by "listen" in NO_FAULTS;
    all_reads_marked_stale: "all-reads-marked-stale" by "stale" in NO_FAULTS;
}

bugs! {
    digests_ignored: "digests-ignored" by "stuck" in PARTITIONS;
    peer_deletions_ignored: "peer-deletions-ignored" by "gone" in NO_FAULTS;
    newer_records_overwritten: "newer-records-overwritten" by "gone" in PARTITIONS;
    unlisted_records_deleted: "unlisted-records-deleted" by "living" in PARTITIONS;
    silence_taken_for_death: "silence-taken-for-death" by "living" in SILENCE;
    hold_never_ends: "hold-never-ends" by "gone" in SILENCE;
    pushes_empty: "pushes-empty" by "empty-push" in NO_FAULTS;
    lock_renewals_ignored: "lock-renewals-ignored" by "locks" in LOCKS;
    tokens_per_node: "tokens-per-node" by "locks" in LOCKS;
    lock_reply_repeated: "lock-reply-repeated" by "panic" in LOCKS;
}

bugs! {
    staleness_from_heartbeat: "staleness-from-heartbeat" by "floors" in READS;
    staleness_from_end_of_round: "staleness-from-end-of-round" by "floors" in READS;
    read_budget_ignored: "read-budget-ignored" by "floors" in READS;
    index_ahead_of_views: "index-ahead-of-views" by "floors" in READS;
}

/// Finds a bug with a short scenario: tries seeds until the scenario fails. Without the bug, the
/// same seed must pass.
fn assert_found_by(name: &str, fails: fn(u64, Option<PlantedBug>) -> bool) {
    let bug = PlantedBug::named(name);
    assert!(bug.is_some(), "a known bug");
    for seed in 1..=PLANTED_SEEDS_MAX {
        if fails(seed, bug) {
            println!("{name}: found by seed {seed}");
            assert!(!fails(seed, None), "{name}: seed {seed} fails without the bug, too");
            return;
        }
    }
    panic!("{name} was not found in {PLANTED_SEEDS_MAX} seeds");
}

/// Whether a cut-off leader, unaware of the new leader, returns overwritten content without marking
/// it as stale.
fn old_leader_returns_old_data(seed: u64, planted: Option<PlantedBug>) -> bool {
    let limit = Duration::from_secs(5);
    let settings = WorldSettings { planted, ..WorldSettings::default() };
    let mut world = World::cluster(seeded(seed), 3, settings, false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready));
    let old = world.leader().expect("a leader");
    assert!(world.publish(old, "key", "old", limit).is_some_and(|reply| reply.status == 200));
    let others: Vec<usize> = (0..3).filter(|machine| *machine != old).collect();
    world.split(&[&[old], &others]);
    let elected = |world: &World| others.iter().any(|machine| world.is_leader(*machine));
    if !world.run_until(Duration::from_secs(5), elected) || !world.is_leader(old) {
        return false;
    }
    let new = world.leader().expect("a new leader");
    let written = world.publish(new, "key", "new", Duration::from_millis(300));
    if written.is_none_or(|reply| reply.status != 200) {
        return false;
    }
    let reply = world.read_config(old, "key", limit).expect("a reply");
    reply.text == "old" && !reply.stale
}

#[test]
fn leader_reads_without_quorum() {
    assert_found_by("leader-reads-without-quorum", old_leader_returns_old_data);
}

fn cluster(seed: u64, planted: Option<PlantedBug>) -> World {
    let settings = WorldSettings { planted, ..WorldSettings::default() };
    let mut world = World::cluster(seeded(seed), 3, settings, false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready));
    world
}

#[test]
fn follower_reads_without_leader() {
    assert_found_by("follower-reads-without-leader", |seed, planted| {
        let mut world = cluster(seed, planted);
        let limit = Duration::from_secs(5);
        let leader = world.leader().expect("a leader");
        let follower = (leader + 1) % 3;
        let written = world.publish(leader, "key", "new", limit);
        assert!(written.is_some_and(|reply| reply.status == 200));
        let reply = world.read_config(follower, "key", limit).expect("a reply");
        reply.text != "new" && !reply.stale
    });
}

#[test]
fn log_write_acked_early() {
    assert_found_by("log-write-acked-early", |seed, planted| {
        let mut world = cluster(seed, planted);
        let limit = Duration::from_secs(5);
        let leader = world.leader().expect("a leader");
        let written = world.publish(leader, "key", "new", limit);
        assert!(written.is_some_and(|reply| reply.status == 200));
        for machine in 0..3 {
            world.plan_on(machine, world.now(), Fault::PowerLoss(Survivors::None));
        }
        world.run(Duration::from_millis(10));
        if !world.run_until(Duration::from_secs(30), World::is_ready) {
            return true;
        }
        world.read_config(0, "key", limit).is_none_or(|reply| reply.text != "new")
    });
}

#[test]
fn peer_changes_not_pushed() {
    assert_found_by("peer-changes-not-pushed", |seed, planted| {
        let mut world = cluster(seed, planted);
        let watcher = world.add_manual_client(vec![1], &["orders"]);
        world.subscribe(watcher, "orders");
        world.run(Duration::from_secs(3));
        let client = world.add_manual_client(vec![0], &["orders"]);
        world.register(client, "orders");
        world.run(Duration::from_secs(8));
        world.received_list(watcher, "orders").is_empty()
    });
}

#[test]
fn identity_not_written() {
    assert_found_by("identity-not-written", |seed, planted| {
        let mut world = cluster(seed, planted);
        let machine = 1;
        world.stay_down(machine);
        world.plan_on(machine, world.now(), Fault::Kill);
        world.run(Duration::from_millis(100));
        world.clear_cluster_settings(machine);
        world.power_on(machine);
        !world.run_until(Duration::from_secs(30), |world| world.serves(machine))
    });
}

/// A restarted machine has its disk, but not the instances that were registered while it was down.
#[test]
fn ready_before_sync() {
    assert_found_by("ready-before-sync", |seed, planted| {
        let mut world = cluster(seed, planted);
        world.stay_down(2);
        world.plan_on(2, world.now(), Fault::Kill);
        world.run(Duration::from_millis(1));
        let client = world.add_manual_client(vec![0], &["orders"]);
        world.register(client, "orders");
        world.run(Duration::from_secs(4));
        let slow = (Duration::from_millis(100), Duration::from_millis(150));
        for from in 0..2 {
            let fault = NetworkFault::Slow(Endpoint::Machine(from), Endpoint::Machine(2), slow);
            world.plan_network(world.now(), fault);
        }
        world.power_on(2);
        assert!(world.run_until(Duration::from_secs(60), |world| world.serves(2)));
        world.listed(2, "orders").is_none_or(|listed| listed.is_empty())
    });
}

#[test]
fn snapshot_rows_lost() {
    assert_found_by("snapshot-rows-lost", |seed, planted| {
        let mut world = cluster(seed, planted);
        let leader = world.leader().expect("a leader");
        let behind = (leader + 1) % 3;
        world.stay_down(behind);
        world.plan_on(behind, world.now(), Fault::Kill);
        world.run(Duration::from_millis(100));
        let workload = ConfigWorkload {
            keys: (0..20).map(|n| format!("key{n}")).collect(),
            pause: Duration::from_millis(50),
            content_bytes_max: 60_000,
            requests_max: 60,
            only_publishes: true,
        };
        let writer = world.add_config_client_of(vec![leader], workload);
        assert!(world.run_until(Duration::from_secs(40), |world| world.is_finished(writer)));
        world.power_on(behind);
        assert!(world.run_until(Duration::from_secs(60), World::is_ready));
        world.run(Duration::from_secs(2));
        let found = sim::violations(world.history());
        found.iter().any(|what| what.starts_with("replicas: "))
    });
}

/// On a slow network, two candidates in one term are common.
#[test]
fn rejected_votes_counted() {
    assert_found_by("rejected-votes-counted", |seed, planted| {
        let millis = Duration::from_millis;
        let settings = WorldSettings {
            planted,
            latency: (millis(60), millis(120)),
            ..WorldSettings::default()
        };
        let mut world = World::cluster(seeded(seed), 5, settings, false);
        world.run_until(Duration::from_secs(20), World::is_ready);
        let leader = world.leader().expect("a leader");
        world.stay_down(leader);
        world.plan_on(leader, world.now(), Fault::Kill);
        world.run(Duration::from_secs(5));
        let found = sim::violations(world.history());
        found.iter().any(|what| what.starts_with("leaders: "))
    });
}
