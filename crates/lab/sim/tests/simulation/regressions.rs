//! Bugs that the simulator found, each reduced to the shortest scenario.

use crate::common::{acknowledged, assert_sound, keys, publisher, settings, started_disk, world};
use crate::three_nodes::{cluster, leader_first, secs};
use base::{Duration, Engine, Instant};
use sim::{
    ClientEvent, ConfigWorkload, Endpoint, Event, Fault, NetworkFault, Outcome, World,
    WorldSettings, seeded,
};
use storage::Survivors;

/// Asserts that the run is sound, but that `checker` would reject it without the events that
/// `is_reason` selects. So the run contains the situation for which the checker has an exemption.
fn assert_excused(world: &World, checker: &str, is_reason: fn(&Event) -> bool) {
    assert_sound(world, checker);
    let mut history = world.history().to_vec();
    history.retain(|(_, event)| !is_reason(event));
    let violations = sim::violations(&history);
    let is_rejected = violations.iter().any(|what| what.starts_with(checker));
    assert!(is_rejected, "the situation has not occurred: {violations:?}");
}

/// Number of instances of the service `orders` that each of these machines lists.
fn counts(world: &mut World, machines: &[usize]) -> Vec<Option<usize>> {
    let listed = |machine| world.listed(machine, "orders").map(|list| list.len());
    machines.iter().copied().map(listed).collect()
}

/// Adds a client that registers an instance of `orders` at the first of these machines.
fn add_provider(world: &mut World, machines: &[usize]) -> usize {
    let client = world.add_manual_client(machines.to_vec(), &["orders"]);
    world.register(client, "orders");
    client
}

/// A single machine, and a client that has subscribed to `orders`.
fn world_with_subscriber() -> (World, usize) {
    let mut world = world(1, &started_disk());
    assert!(world.run_until(secs(10), World::is_ready));
    let subscriber = world.add_manual_client(vec![0], &["orders"]);
    world.subscribe(subscriber, "orders");
    world.run(secs(2));
    (world, subscriber)
}

/// Bug: at the first start, writing the generated secrets failed on a full disk and was never
/// repeated.
#[test]
fn full_disk_at_first_start_delays_start() {
    for millis in 0..25 {
        let mut world = World::new(9, settings(), false);
        let full = Instant::START.after(Duration::from_millis(20 * millis));
        world.plan(full, Fault::FillDisk { reserve: false });
        world.plan(full.after(Duration::from_secs(3)), Fault::FreeDisk);
        let ready = world.run_until(Duration::from_secs(30), |world| {
            world.now() > full.after(Duration::from_secs(3)) && world.is_ready()
        });
        assert!(ready, "full at {full}");
    }
}

/// Bug: the disk was full and the database was reopened. The next crash lost all rows since the
/// last checkpoint.
#[test]
fn rows_before_full_disk_survive_next_crash() {
    let disk = started_disk();
    let ends = [Fault::Stop, Fault::Kill, Fault::PowerLoss(Survivors::Random)];
    for seed in testkit::seeds(0..6) {
        let end = ends[seed as usize % ends.len()];
        let mut world = world(seed, &disk);
        let pause = Duration::from_millis(60);
        // With this many keys, most are written only once.
        world.add_config_client(ConfigWorkload { pause, keys: keys(60), ..publisher(200, 30_000) });
        assert!(world.run_until(Duration::from_secs(5), |world| acknowledged(world).len() > 9));
        world.plan(world.now(), Fault::FillDisk { reserve: true });
        world.run(Duration::from_secs(3));
        world.plan(world.now(), Fault::FreeDisk);
        let before = acknowledged(&world).len();
        let continues = |world: &World| acknowledged(world).len() > before + 2;
        assert!(world.run_until(Duration::from_secs(8), continues));
        world.plan(world.now(), end);
        world.run(Duration::from_secs(1));
        world.heal();
        world.run(Duration::from_secs(10));
        assert_eq!(world.unrecovered(), None);
        assert_sound(&world, &format!("seed {seed}, {end:?}"));
    }
}

/// Bug: a client moved to another node during a partition. After the partition, its first node did
/// not know yet that the client had left. That node considered the new registration an orphan and
/// deleted it. The client was alive, but no node listed its instance again.
#[test]
fn client_moved_during_partition_stays_listed() {
    let mut world = cluster(2, WorldSettings::default());
    let client = add_provider(&mut world, &[0, 1]);
    world.run(secs(2));
    assert_eq!(world.machine_of_client(client), 0);
    let [first, second, third] = [0, 1, 2].map(Endpoint::Machine);
    let sides = vec![vec![first], vec![second, third, Endpoint::Client(client)]];
    world.inject_network(NetworkFault::Split(sides));
    let has_moved = |(_, event): &(Instant, Event)| {
        matches!(event, Event::Client { machine: 1, event: ClientEvent::Registered(_), .. })
    };
    assert!(world.run_until(secs(20), |world| world.history().iter().any(has_moved)));
    assert_eq!(counts(&mut world, &[0, 1]), [Some(1); 2], "both nodes have a registration");
    // The client stays partitioned from its first node, which therefore does not see the connection
    // close.
    for other in [second, third] {
        world.inject_network(NetworkFault::Mend(first, other));
        world.inject_network(NetworkFault::Mend(other, first));
    }
    world.run(secs(60));
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(1); 3]);
    assert_sound(&world, "moved client");
}

/// The wall clock of one machine is an hour ahead, and so are the versions of its lists. A client
/// moves from this machine to another machine. The client must still receive changes, although it
/// drops every list that looks older than its current list.
#[test]
fn client_from_node_with_fast_clock_receives_changes() {
    let mut world = World::cluster(seeded(12), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "{:?}", world.unrecovered());
    let watcher = world.add_manual_client(vec![0, 1], &["orders"]);
    world.subscribe(watcher, "orders");
    let registrants: Vec<usize> =
        [1, 2, 1].map(|machine| world.add_manual_client(vec![machine], &["orders"])).into();
    world.register(registrants[0], "orders");
    world.run(Duration::from_secs(4));
    world.plan_on(0, world.now(), Fault::ClockJump(3_600_000));
    world.run(Duration::from_millis(1));
    // Machine 0 only lists records that other machines own. It owns no record itself, so the other
    // machines do not learn its time.
    world.register(registrants[1], "orders");
    world.run(Duration::from_secs(4));
    assert_eq!(world.received_list(watcher, "orders").len(), 2);
    world.stay_down(0);
    world.plan_on(0, world.now(), Fault::Kill);
    world.run(Duration::from_secs(4));
    world.register(registrants[2], "orders");
    world.run(Duration::from_secs(1));
    assert_eq!(
        world.received_list(watcher, "orders").len(),
        3,
        "the client dropped the newer list"
    );
    assert_sound(&world, "fast clock");
}

/// A machine crashed after a deregistration, before its slow disk had stored that. By the time of
/// its restart, all other nodes had restarted as well, so no node had the tombstone. The instance
/// is listed again as an orphan, and disappears after the usual time.
#[test]
fn forgotten_deregistration_lists_instance_as_orphan() {
    forget_deregistration(0);
}

/// The machine with the old snapshot restarts this often before the other machines crash.
fn forget_deregistration(restarts: usize) {
    let mut world = World::cluster(seeded(20_041), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "{:?}", world.unrecovered());
    let client = world.add_manual_client(vec![0], &["orders"]);
    world.register(client, "orders");
    world.run(Duration::from_secs(8));
    world.plan_on(2, world.now(), Fault::SlowDisk(Some(secs(2))));
    world.deregister(client);
    world.run(Duration::from_millis(100));
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(0); 3]);
    for _ in 0..restarts {
        world.plan_on(2, world.now(), Fault::Kill);
        world.run(Duration::from_millis(1));
        assert!(world.run_until(secs(30), |world| world.serves(2)));
    }
    world.stay_down(2);
    world.plan_on(2, world.now(), Fault::Kill);
    world.run(Duration::from_secs(8));
    for machine in [0, 1] {
        world.plan_on(machine, world.now(), Fault::Kill);
    }
    world.run(Duration::from_millis(1));
    let others = |world: &World| world.serves(0) && world.serves(1);
    assert!(world.run_until(Duration::from_secs(30), others), "{:?}", world.unrecovered());
    assert_eq!(counts(&mut world, &[0, 1]), [Some(0); 2]);
    world.plan_on(2, world.now(), Fault::SlowDisk(None));
    world.power_on(2);
    world.run(Duration::from_millis(1));
    assert!(world.run_until(Duration::from_secs(30), World::is_ready), "{:?}", world.unrecovered());
    world.scan_all();
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(1); 3]);
    world.run(Duration::from_secs(17));
    world.scan_all();
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(0); 3]);
    assert_sound(&world, "old snapshot");
}

/// A drill found the same situation as in the previous test. The machine with the old snapshot
/// crashed three times, each time before it had stored the changes from its peers. Then all
/// machines crashed.
#[test]
fn forgotten_deregistration_after_repeated_crashes_passes() {
    forget_deregistration(2);
}

/// The machine of a client crashes, and the client moves to a cut-off machine that has older
/// content than the client. That machine cannot know which content is newer, so it marks the reply
/// as stale, and reports no difference until it has caught up.
#[test]
fn listener_at_a_partitioned_node_keeps_its_content() {
    let is_withheld = |(_, event): &(Instant, Event)| {
        let Event::Client { machine: 0, event, .. } = event else { return false };
        matches!(event, ClientEvent::ListenReplied { changed, stale: true, .. } if changed.is_empty())
    };
    for seed in testkit::seeds(0..8) {
        let mended_after = Duration::from_millis(200 * (seed % 8));
        let mut world = World::cluster(seeded(seed), 3, WorldSettings::default(), false);
        assert!(world.run_until(Duration::from_secs(20), World::is_ready));
        let pause = Duration::from_millis(40);
        let workload = ConfigWorkload { pause, only_publishes: false, ..publisher(1_000, 20) };
        world.add_config_client_of(vec![2, 0], ConfigWorkload { keys: keys(2), ..workload });
        world.run(Duration::from_secs(2));
        world.split(&[&[0], &[1, 2]]);
        world.run(Duration::from_secs(4));
        world.stay_down(2);
        world.plan_on(2, world.now(), Fault::Kill);
        let moved = |world: &World| world.history().iter().any(is_withheld);
        assert!(world.run_until(Duration::from_secs(5), moved), "seed {seed}");
        world.run(mended_after);
        world.heal_network();
        world.run(Duration::from_secs(8));
        assert_sound(&world, &format!("seed {seed}"));
    }
}

/// A follower is several large configs behind when a client with the newest content moves to it.
/// Before the fix, each entry that it applied, and each older read round, notified the client.
#[test]
fn listener_at_a_lagging_node_keeps_its_content() {
    let mut world = World::cluster(seeded(1), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready));
    let [leader, behind, _] = leader_first(&world);
    world.inject_network(NetworkFault::Bandwidth(leader, behind, 250_000));
    let pause = Duration::from_millis(20);
    let writer = world.add_config_client_of(
        vec![leader],
        ConfigWorkload { keys: keys(1), pause, ..publisher(20, 200_000) },
    );
    let listener = world.add_config_client_of(
        vec![leader, behind],
        ConfigWorkload { keys: keys(1), pause, only_publishes: false, ..publisher(0, 0) },
    );
    assert!(world.run_until(Duration::from_secs(5), |world| world.is_finished(writer)));
    world.run(Duration::from_millis(200));
    world.plan_on(leader, world.now(), Fault::ClientMoves { client: listener });
    world.run(Duration::from_secs(20));

    let is_withheld = |(_, event): &(Instant, Event)| {
        let Event::Client { machine, event, .. } = event else { return false };
        *machine == behind && matches!(event, ClientEvent::ListenReplied { stale: true, .. })
    };
    assert!(world.history().iter().any(is_withheld), "the follower was not behind");
    assert_sound(&world, "a lagging node");
}

/// The disk of a follower takes up to 200 ms, and each message up to 80 ms. Before the fix, a read
/// waited for the follower's own writes, for the writes of a quorum and for the previous read, so
/// most replies were stale.
#[test]
fn read_with_slow_disks_is_not_stale() {
    assert_eq!(stale_reads(1, Duration::from_millis(80)), 0);
}

/// A message takes 200 to 400 ms in each direction, so most reads cannot be confirmed within
/// 500 ms.
#[test]
fn read_over_very_slow_link_is_stale() {
    assert!(stale_reads(2, Duration::from_millis(400)) > 0);
}

/// Number of stale reads from a follower whose messages take up to `latency_max`. Also asserts that
/// no checker reports a violation.
fn stale_reads(seed: u64, latency_max: Duration) -> usize {
    let settings =
        WorldSettings { disk: (Duration::ZERO, Duration::from_millis(200)), ..settings() };
    let mut world = World::cluster(seeded(seed), 3, settings, false);
    assert!(world.run_until(Duration::from_secs(40), World::is_ready), "{:?}", world.unrecovered());
    let leader = world.leader().expect("a leader");
    let follower = (0..3).find(|machine| *machine != leader).expect("two followers");
    for other in (0..3).filter(|machine| *machine != follower) {
        let (here, there) = (Endpoint::Machine(follower), Endpoint::Machine(other));
        for (from, to) in [(here, there), (there, here)] {
            let range = (latency_max / 2, latency_max);
            world.plan_network(world.now(), NetworkFault::Slow(from, to, range));
        }
    }
    let pause = Duration::from_millis(100);
    let workload = ConfigWorkload { pause, only_publishes: false, ..publisher(1_000, 20) };
    for _ in 0..3 {
        world.add_config_client_of(
            vec![follower],
            ConfigWorkload { keys: keys(2), ..workload.clone() },
        );
    }
    // Runs until the checker `stale` no longer accepts the start of the cluster as a reason for a
    // stale read.
    world.run(Duration::from_secs(30));
    assert_sound(&world, &format!("seed {seed}"));
    let is_stale = |(_, event): &&(Instant, Event)| {
        matches!(
            event,
            Event::Client {
                event: ClientEvent::ConfigReplied { outcome: Outcome::FoundStale(_), .. },
                ..
            }
        )
    };
    world.history().iter().filter(is_stale).count()
}

/// The simulator wrongly reported lost writes. A disk ignored fsyncs until the fault phase ended,
/// and lost power in the calm phase. The history did not record that this power loss returned the
/// disk to an earlier state.
#[test]
fn power_loss_after_the_faults_undoes_lost_fsyncs() {
    let mut world = world(1, &started_disk());
    assert!(world.run_until(secs(10), World::is_ready));
    let power_loss = world.now().after(secs(3));
    world.plan(world.now(), Fault::LoseSyncs(secs(3), Survivors::None));
    world.add_config_client(publisher(5, 20));
    // The faults end so late that no working fsync saves the writes.
    world.run(power_loss.since(world.now()) - Duration::from_millis(1));
    assert_eq!(acknowledged(&world).len(), 5);
    world.heal();
    world.run(secs(10));
    assert_excused(&world, "durable", |event| matches!(event, Event::DiskRestored { .. }));
}

/// The simulator reported different lists at the end of a run. A machine had restarted 13 s before,
/// and still listed an orphan that the others had hidden.
#[test]
fn orphans_of_a_late_restart_expire_before_the_end() {
    let mut world = cluster(1, WorldSettings::default());
    let client = add_provider(&mut world, &[0]);
    world.run(secs(8));
    world.stay_down(0);
    world.plan_on(0, world.now(), Fault::Kill);
    world.plan(world.now(), Fault::ClientDies { client, silent: true });
    world.run(secs(10));
    world.power_on(0);
    world.run(secs(12));
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(1), Some(0), Some(0)]);
    world.scan_without_orphans();
    assert_sound(&world, "late restart");
}

/// The clock of a machine was ahead and was then corrected. Afterwards an old copy of its disk was
/// restored, so new lists had smaller versions than the lists that clients already had.
#[test]
fn restored_disk_has_no_record_of_clock_ahead() {
    let (mut world, _) = world_with_subscriber();
    // The power loss at the end of this fault returns the disk to its present state.
    world.plan(world.now(), Fault::LoseSyncs(secs(4), Survivors::None));
    world.plan(world.now(), Fault::ClockJump(3_600_000));
    add_provider(&mut world, &[0]);
    world.run(secs(2));
    world.plan(world.now(), Fault::ClockJump(-3_600_000));
    world.run(secs(30));
    assert_excused(&world, "versions", |event| matches!(event, Event::DiskRestored { .. }));
}

/// The simulator wrongly reported a missing instance. A network cut had delayed a push for 3 s, and
/// the instance was registered in that time.
#[test]
fn push_that_a_cut_delays_may_be_old() {
    let (mut world, subscriber) = world_with_subscriber();
    let stall = NetworkFault::Stall(Endpoint::Machine(0), Endpoint::Client(subscriber), secs(4));
    world.inject_network(stall);
    add_provider(&mut world, &[0]);
    world.run(secs(1));
    add_provider(&mut world, &[0]);
    world.run(secs(10));
    assert_eq!(world.received_list(subscriber, "orders").len(), 2);
    assert_excused(&world, "living", |event| matches!(event, Event::LinkChanged { .. }));
}

/// A reset ends the session of a ZAB follower, which then knows no leader. The other engines only
/// repeat a message.
#[test]
fn link_reset_makes_reads_stale_only_with_zab() {
    for engine in Engine::ALL {
        let mut world = cluster(3, WorldSettings { engine, ..settings() });
        // Until then, the start of the cluster excuses stale reads.
        world.run(secs(13));
        let [leader, follower, _] = leader_first(&world);
        let pause = Duration::from_millis(40);
        let workload = ConfigWorkload { pause, only_publishes: false, ..publisher(1_000, 20) };
        world.add_config_client_of(vec![follower], workload);
        for (from, to) in [(follower, leader), (leader, follower)].repeat(2) {
            world.run(secs(1));
            world.inject_network(NetworkFault::Reset(from, to));
        }
        world.run(secs(4));
        if engine == Engine::Zab {
            assert_excused(&world, "stale", |event| matches!(event, Event::LinkReset { .. }));
        } else {
            assert_sound(&world, &engine.to_string());
        }
    }
}

/// Bug: a node that had announced its departure still listed itself as alive, until another member
/// changed.
#[test]
fn leaving_node_updates_its_own_view() {
    let mut world = World::cluster(seeded(1), 3, WorldSettings::default(), false);
    world.run(Duration::from_secs(3));
    let follower = (world.leader().expect("a leader") + 1) % 3;
    world.plan_on(follower, world.now(), Fault::Leave);
    world.run(Duration::from_millis(300));
    assert!(!world.alive_members(follower).contains(&follower));
}

/// Bug: a node that restarted while it was cut off had forgotten the last entry of its log, here
/// the floor of a namespace.
#[test]
fn floor_survives_restart_without_a_leader() {
    let (mut world, limit) =
        (World::cluster(seeded(1), 3, WorldSettings::default(), false), Duration::from_secs(5));
    world.run(limit);
    world.publish(0, "a", "old", limit).expect("a reply");
    let path = "/v1/namespaces/public/consistency";
    let reply =
        world.request_json(0, http::Method::PUT, path, r#"{"consistency": "linearizable"}"#, limit);
    assert!(reply.as_ref().is_some_and(|reply| reply.status.is_success()), "{reply:?}");
    world.run(Duration::from_secs(1));
    world.split(&[&[0, 1], &[2]]);
    world.plan_on(2, world.now(), Fault::Kill);
    world.run(3 * limit);
    let reply = world.read_config(2, "a", limit).expect("a reply");
    assert!(reply.status == 503 && reply.text.contains("linearizable"), "{reply:?}");
}
