//! Each rule of the linearizable cache, left out.

use super::{Edit, Mutation, Test::Sim};

const ANOMALY: &str = "not linearizable";
/// The shard finds no copy that it may use, and waits for an operator instead of giving wrong
/// answers.
const STAYS_DOWN: &str = "not within 60s: the stores agree";

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "linear-reads-do-not-wait",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/linearizable.rs",
            text: "self.writers.add(client);",
            replacement: "",
        }],
        test: Sim("linearizable", "partitioned_primary_shows_no_uncommitted_write"),
        finding: ANOMALY,
    },
    Mutation {
        name: "linear-confirmed-before-fsync",
        edits: &[Edit {
            file: "crates/cache/store/src/replication/durable.rs",
            text: "position <= log.durable",
            replacement: "position <= log.end",
        }],
        test: Sim("linearizable", "power_loss_with_a_lost_disk_loses_nothing"),
        finding: ANOMALY,
    },
    Mutation {
        name: "linear-commit-without-replica",
        edits: &[
            Edit {
                file: "crates/cache/store/src/role.rs",
                text: "!it.has_replica",
                replacement: "false",
            },
            Edit {
                file: "crates/cache/store/src/cluster/mode.rs",
                text: "replication.replicated(role).unwrap_or(0)",
                replacement: "replication.replicated(role).unwrap_or(u64::MAX)",
            },
        ],
        test: Sim("linearizable", "last_replica_replaces_a_lost_disk"),
        finding: ANOMALY,
    },
    Mutation {
        name: "linear-full-sync-deletes-old-files",
        edits: &[Edit {
            file: "crates/cache/store/src/host/files.rs",
            text: "self.written = self.end;",
            replacement: "self.push(Job::Log(b\"*1\\r\\n$8\\r\\nFLUSHALL\\r\\n\".to_vec()), outputs);",
        }],
        test: Sim("linearizable", "interrupted_full_sync_falls_back_to_the_old_files"),
        finding: STAYS_DOWN,
    },
    Mutation {
        name: "linear-listed-before-durable",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/shard.rs",
            text: "replication.confirmations(role).collect()",
            replacement: "replication.confirmations(&RoleState::default()).collect()",
        }],
        test: Sim("linearizable", "replica_is_listed_only_with_a_durable_copy"),
        finding: ANOMALY,
    },
    Mutation {
        name: "linear-last-replica-not-eligible",
        edits: &[Edit {
            file: "crates/planes/shards/src/command.rs",
            text: "shard.is_frozen = true;",
            replacement: "",
        }],
        test: Sim("linearizable", "last_replica_replaces_a_lost_disk"),
        finding: STAYS_DOWN,
    },
    Mutation {
        name: "linear-last-replica-stays-eligible",
        edits: &[Edit {
            file: "crates/planes/shards/src/command.rs",
            text: "shard.is_frozen &= in_sync.is_empty();",
            replacement: "",
        }],
        test: Sim("linearizable", "last_replica_is_outdated_once_commits_resume"),
        finding: ANOMALY,
    },
    Mutation {
        name: "linear-empty-store-promoted",
        edits: &[Edit {
            file: "crates/planes/shards/src/election/decision.rs",
            text: "self.shard.is_linearizable || !self.awaited.is_empty()",
            replacement: "!self.awaited.is_empty()",
        }],
        test: Sim("linearizable", "empty_stores_wait_for_an_operator"),
        finding: ANOMALY,
    },
];
