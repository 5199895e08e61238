//! Each planted bug of a single node is found by the expected checker. `--nocapture` prints the
//! seed that finds it.

use crate::common::assert_found;
use sim::{PlantedBug, RunSettings};

/// Bugs that need several nodes. `planted_peers.rs` tests them.
const CLUSTER_BUGS: [&str; 29] = [
    "silence-taken-for-death",
    "hold-never-ends",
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
    "lock-reply-repeated",
];

macro_rules! bugs {
    ($($test:ident: $name:literal by $checker:literal;)*) => {
        $(#[test] fn $test() { assert_found($name, $checker, RunSettings::new(0, 1)); })*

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
    log_write_acked_early: "log-write-acked-early" by "durable";
    fsync_error_ignored: "fsync-error-ignored" by "linear";
    row_checksum_ignored: "row-checksum-ignored" by "sound";
    warm_start_not_written: "warm-start-not-written" by "living";
    warm_start_changes_lost: "warm-start-changes-lost" by "living";
    warm_start_read_late: "warm-start-read-late" by "living";
    table_writes_lost: "table-writes-lost" by "persistent";
    clock_mark_ignored: "clock-mark-ignored" by "versions";
    config_view_late: "config-view-late" by "listen";
    cas_checked_early: "cas-checked-early" by "linear";
    notifications_lost: "notifications-lost" by "listen";
    missing_beats_ignored: "missing-beats-ignored" by "gone";
    closed_connections_ignored: "closed-connections-ignored" by "gone";
    old_lists_published: "old-lists-published" by "versions";
    pushes_lost: "pushes-lost" by "stuck";
    no_tombstones: "no-tombstones" by "gone";
}
