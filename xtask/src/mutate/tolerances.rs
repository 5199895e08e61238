//! Bugs for checks that tolerate a harmless case. Each shows that its check still finds the harmful
//! one.

use super::{
    Edit, Mutation,
    Test::{Shards, Sim},
};

pub const MUTATIONS: &[Mutation] = &[
    // Late moves are tolerated if they improve the balance.
    Mutation {
        name: "balancer-follows-noise",
        edits: &[Edit {
            file: "crates/planes/shards/src/statistics.rs",
            text: "cpu_ns * 5 > mean_cpu_ns * 6",
            replacement: "cpu_ns > mean_cpu_ns",
        }],
        test: Shards("balance", "skewed_load_is_evened_out_and_then_left_alone"),
        finding: "moves have gained",
    },
    // A former replica may drop its keys if it founds a new shard.
    Mutation {
        name: "promoted-replica-drops-keys",
        edits: &[Edit {
            file: "crates/cache/store/src/role/change.rs",
            text: "cluster.record(PromotionEvent::Continued { epoch: leading.epoch, offset });",
            replacement: "discard_keys(keyspace, replication);",
        }],
        test: Sim("cache_auto", "replica_takes_over_within_the_silence"),
        finding: "lacks Acknowledgement",
    },
    // A reported loss is tolerated if only unacknowledged writes are missing.
    Mutation {
        name: "acknowledged-write-lost-under-faults",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/mode.rs",
            text: "replication.replicated(role).unwrap_or(0)",
            replacement: "u64::MAX",
        }],
        test: Sim("linearizable", "history_is_linearizable_under_random_faults"),
        finding: "not linearizable",
    },
    // A heartbeat may win against a simultaneous deregistration, but not against a later one.
    Mutation {
        name: "deregistration-is-not-newer",
        edits: &[Edit {
            file: "crates/protocols/distro/src/deletion.rs",
            text: "Some(self.issue(now, self.known_version(&key)))",
            replacement: "self.known_version(&key).map(|mut it| { it.incarnation.at.0 += 1; it })",
        }],
        test: Sim("preservation", "deploy_during_a_partition_brings_no_instance_back"),
        finding: "an instance is back after healing",
    },
    // A follower may lack entries that it acknowledged in an earlier term, but not in the current
    // one.
    Mutation {
        name: "lost-entries-ignored",
        edits: &[Edit {
            file: "crates/protocols/consensus/src/raft/gate.rs",
            text: "MessageKind::Snapshot => Decision::Take,",
            replacement: "MessageKind::Snapshot => Decision::Take,
                MessageKind::Heartbeat if message.commit > last => Decision::Ignore,",
        }],
        test: Sim("bad_disk_in_cluster", "follower_without_acknowledged_entries_halts"),
        finding: "the leader detects the missing entries",
    },
];
