//! Each planted bug is found by the expected checker within `SEEDS_MAX` seeds. The table in the crate's README lists
//! how many seeds were needed.

use sim::{PlantedBug, Report, run};

/// Maximum number of seeds until a bug is found.
const SEEDS_MAX: u64 = 10;

/// Bugs that need several nodes. `planted_peers.rs` tests them.
const CLUSTER_BUGS: [&str; 26] = [
    "staleness-from-heartbeat",
    "staleness-from-end-of-round",
    "read-budget-ignored",
    "index-ahead-of-views",
    "snapshot-rows-lost",
    "tables-ahead-of-log",
    "identity-not-written",
    "one-cluster-per-node",
    "vote-not-written",
    "rejected-votes-counted",
    "write-acked-without-quorum",
    "leader-reads-without-quorum",
    "follower-reads-without-leader",
    "stale-reads-unmarked",
    "all-reads-marked-stale",
    "ready-before-sync",
    "follower-views-lost",
    "follower-notifications-lost",
    "pushes-empty",
    "peer-changes-not-pushed",
    "digests-ignored",
    "peer-deletions-ignored",
    "newer-records-overwritten",
    "unlisted-records-deleted",
    "lock-renewals-ignored",
    "tokens-per-node",
];

/// Runs seeds from `first` on until `checker` finds the bug. The same seed must pass without the bug.
fn assert_found(name: &str, checker: &str, first: u64) {
    let bug = PlantedBug::named(name).expect("a known bug");
    let by_checker = |report: &Report| {
        let mut violations = report.violations.iter();
        violations.any(|what| what.starts_with(checker))
            || (checker == "stuck" && report.stuck.is_some())
    };
    for (needed, seed) in (1..).zip(testkit::seeds(first..first + SEEDS_MAX)) {
        let report = run(seed, Some(bug), false);
        if by_checker(&report) {
            let violation = report.violations.iter().find(|what| what.starts_with(checker));
            let violation = violation.cloned().or(report.stuck).unwrap_or_default();
            println!("| {name} | {first} | {needed} | {violation}");
            let without = run(seed, None, false);
            assert!(without.passed(), "seed {seed} fails without the bug, too: {without}");
            return;
        }
    }
    panic!("{name} was not found by {checker} in {SEEDS_MAX} seeds from {first} on");
}

macro_rules! bugs {
    ($($test:ident: $name:literal by $checker:literal from $first:literal;)*) => {
        $(#[test] fn $test() { assert_found($name, $checker, $first); })*

        #[test]
        fn every_bug_has_a_test() {
            let tested = [$($name),*];
            let names = PlantedBug::ALL.iter().map(|(name, _)| *name);
            let tested = [&tested[..], &CLUSTER_BUGS, &[crate::disk_workers::BUG]].concat();
            let untested = |name: &&str| !tested.contains(name);
            let missing: Vec<&str> = names.filter(untested).collect();
            assert!(missing.is_empty(), "{missing:?}");
        }
    };
}

bugs! {
    log_write_acked_early: "log-write-acked-early" by "durable" from 21;
    fsync_error_ignored: "fsync-error-ignored" by "linear" from 24;
    row_checksum_ignored: "row-checksum-ignored" by "sound" from 27;
    warm_start_not_written: "warm-start-not-written" by "living" from 3;
    warm_start_changes_lost: "warm-start-changes-lost" by "living" from 3;
    warm_start_read_late: "warm-start-read-late" by "living" from 3;
    table_writes_lost: "table-writes-lost" by "persistent" from 32;
    clock_mark_ignored: "clock-mark-ignored" by "versions" from 1;
    config_view_late: "config-view-late" by "listen" from 1;
    cas_checked_early: "cas-checked-early" by "linear" from 2;
    notifications_lost: "notifications-lost" by "listen" from 1;
    missing_beats_ignored: "missing-beats-ignored" by "gone" from 17;
    closed_connections_ignored: "closed-connections-ignored" by "gone" from 3;
    old_lists_published: "old-lists-published" by "versions" from 1;
    pushes_lost: "pushes-lost" by "stuck" from 1;
    no_tombstones: "no-tombstones" by "gone" from 1;
}
