//! Bugs that the simulator found, each reduced to the shortest scenario.

use crate::common::{acknowledged, assert_sound, keys, publisher, settings, started_disk, world};
use base::{Duration, Instant};
use sim::{
    ClientEvent, ConfigWorkload, Drill, Endpoint, Event, Fault, NetworkFault, Outcome, World,
    WorldSettings, run, run_drill, seeded,
};
use storage::Survivors;

/// Bug: at the first start, writing the generated secrets failed on a full disk and was never repeated.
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

/// Bug: the disk was full and the database was reopened. The next crash lost all rows since the last checkpoint.
#[test]
fn rows_before_full_disk_survive_next_crash() {
    let disk = started_disk();
    let ends = [Fault::Stop, Fault::Kill, Fault::PowerLoss(Survivors::Random)];
    for seed in testkit::sweep(0..6) {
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

/// Bug: a client moved to another node during a partition. After the partition, its first node did not know yet that
/// the client had left. That node considered the new registration an orphan and deleted it. The client was alive, but
/// no node listed its instance again.
#[test]
fn client_moved_during_partition_stays_listed() {
    let report = run_drill(2, 3, &Drill::PARTITIONS, None, false);
    assert!(report.passed(), "{report}");
}

/// The wall clock of one machine is an hour ahead, and so are the versions of its lists. A client moves from this
/// machine to another machine. The client must still receive changes, although it drops every list that looks older
/// than its current list.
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
    // Machine 0 only lists records that other machines own. It owns no record itself, so the other machines do not
    // learn its time.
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

/// A machine crashed soon after a deregistration, with an older warm-start snapshot. By the time of its restart, all
/// other nodes had restarted as well, so no node had the tombstone. The instance is listed again as an orphan, and
/// disappears after the usual time.
#[test]
fn forgotten_deregistration_lists_instance_as_orphan() {
    let mut world = World::cluster(seeded(20_041), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "{:?}", world.unrecovered());
    let client = world.add_manual_client(vec![0], &["orders"]);
    world.register(client, "orders");
    world.run(Duration::from_secs(8));
    world.deregister(client);
    world.run(Duration::from_millis(100));
    let counts = |world: &mut World, machines: &[usize]| -> Vec<Option<usize>> {
        let listed = |machine| world.listed(machine, "orders").map(|list| list.len());
        machines.iter().copied().map(listed).collect()
    };
    assert_eq!(counts(&mut world, &[0, 1, 2]), [Some(0); 3]);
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

/// A drill found the same situation as in the previous test. The machine with the old snapshot crashed three times,
/// each time before it had stored the changes from its peers. Then all machines crashed.
#[test]
fn forgotten_deregistration_after_repeated_crashes_passes() {
    let report = run_drill(20_041, 3, &Drill::CRASHES, None, false);
    assert!(report.passed(), "{report}");
}

/// The machine of a client crashes, and the client moves to a cut-off machine that has older content than the client.
/// That machine cannot know which content is newer, so it must report a difference and mark the reply as stale. When
/// the machine has caught up, the client reads the newer content again.
#[test]
fn listen_after_partition_reports_change_as_stale() {
    let is_stale_change = |(_, event): &(Instant, Event)| {
        let Event::Client { machine: 0, event, .. } = event else { return false };
        matches!(event, ClientEvent::ListenReplied { changed, stale: true, .. } if !changed.is_empty())
    };
    for seed in testkit::sweep(0..8) {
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
        let moved = |world: &World| world.history().iter().any(is_stale_change);
        assert!(world.run_until(Duration::from_secs(5), moved), "seed {seed}");
        world.run(mended_after);
        world.heal_network();
        world.run(Duration::from_secs(8));
        assert_sound(&world, &format!("seed {seed}"));
    }
}

/// The disk of a follower takes up to 200 ms, and each message up to 80 ms. Before the fix, a read waited for the
/// follower's own writes, for the writes of a quorum and for the previous read, so most replies were stale.
#[test]
fn read_with_slow_disks_is_not_stale() {
    assert_eq!(stale_reads(1, Duration::from_millis(80)), 0);
}

/// A message takes 200 to 400 ms in each direction, so most reads cannot be confirmed within 500 ms.
#[test]
fn read_over_very_slow_link_is_stale() {
    assert!(stale_reads(2, Duration::from_millis(400)) > 0);
}

/// Number of stale reads from a follower whose messages take up to `latency_max`. Also asserts that no checker reports
/// a violation.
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
    // Runs until the checker `stale` no longer accepts the start of the cluster as a reason for a stale read.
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

/// The simulator wrongly reported lost writes. A disk ignored fsyncs until the fault phase ended, and lost power in the
/// calm phase. The history did not record that this power loss returned the disk to an earlier state.
#[test]
fn power_loss_after_the_faults_undoes_lost_fsyncs() {
    let report = run(24_886_006, None, false);
    assert!(report.passed(), "{report}");
}

/// The simulator reported different lists at the end of a run. A machine had restarted 13 s before, and still
/// listed an orphan that the others had hidden.
#[test]
fn orphans_of_a_late_restart_expire_before_the_end() {
    let report = run_drill(29_986_003, 3, &Drill::LOST_FSYNCS, None, false);
    assert!(report.passed(), "{report}");
}

/// The clock of a machine was ahead and was then corrected. Afterwards an old copy of its disk was restored, so new
/// lists had smaller versions than the lists that clients already had.
#[test]
fn restored_disk_has_no_record_of_clock_ahead() {
    let report = run(24_886_035, None, false);
    assert!(report.passed(), "{report}");
}

/// The simulator wrongly reported a missing instance. A network cut had delayed a push for 3 s, and the instance was
/// registered in that time.
#[test]
fn push_that_a_cut_delays_may_be_old() {
    let report = run_drill(28_971_007, 3, &Drill::LOCKS, None, false);
    assert!(report.passed(), "{report}");
}

/// Bug: a node that had announced its departure still listed itself as alive, until another member changed.
#[test]
fn leaving_node_updates_its_own_view() {
    let mut world = World::cluster(seeded(1), 3, WorldSettings::default(), false);
    world.run(Duration::from_secs(3));
    let follower = (world.leader().expect("a leader") + 1) % 3;
    world.plan_on(follower, world.now(), Fault::Leave);
    world.run(Duration::from_millis(300));
    assert!(!world.alive_members(follower).contains(&follower));
}

/// Bug: a node that restarted while it was cut off had forgotten the last entry of its log, here the floor of a namespace.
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
