//! The planted bugs of the cache.

use super::{Edit, Mutation, Test};

const FAILOVER: Test = Test::Sim("cache_cluster", "planned_failover_loses_nothing");
const SUSPENSION: Test = Test::Sim("cache_cluster", "suspended_primary_acknowledges_nothing");
const POWER_LOSS: Test =
    Test::Sim("cache_cluster", "power_loss_costs_at_most_what_the_policy_allows");
const FULL_SYNC: Test =
    Test::Sim("cache_cluster", "replica_restarts_with_the_keys_of_its_full_sync");

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "vote-not-durable",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/bus_host.rs",
            text: "self.is_saving = true;",
            replacement: "",
        }],
        test: FAILOVER,
        finding: "vote: not durable",
    },
    Mutation {
        name: "lease-from-start-of-turn",
        edits: &[Edit {
            file: "crates/cache/store/src/host/replies.rs",
            text: "store.may_acknowledge(now)",
            replacement: "store.may_acknowledge(store.state.now.instant)",
        }],
        test: SUSPENSION,
        finding: "one writer:",
    },
    Mutation {
        name: "held-reply-needs-no-lease",
        edits: &[Edit {
            file: "crates/cache/store/src/host/replies.rs",
            text: " || reply.confirms_write && !may_acknowledge",
            replacement: "",
        }],
        test: SUSPENSION,
        finding: "one writer:",
    },
    Mutation {
        name: "replica-keeps-slot-map",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/bus_orders.rs",
            text: "view.number > it.view.number",
            replacement: "view.number > it.view.number && it.view.map.primary.is_none()",
        }],
        test: FAILOVER,
        finding: "not within",
    },
    Mutation {
        name: "claim-with-old-epoch",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "me.config_epoch = me.config_epoch.max(epoch);",
            replacement: "",
        }],
        test: SUSPENSION,
        finding: "not within",
    },
    Mutation {
        name: "promotion-lost",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/bus_orders.rs",
            text: "BusOrder::Lead => self.state.assign_role(Assignment::Primary),",
            replacement: "BusOrder::Lead => {}",
        }],
        test: FAILOVER,
        finding: "not within",
    },
    Mutation {
        name: "demotion-lost",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/bus_orders.rs",
            text: "self.state.assign_role(Assignment::replica_of(address));",
            replacement: "if self.state.keyspace.len() == 0 { self.state.assign_role(Assignment::replica_of(address)); }",
        }],
        test: FAILOVER,
        finding: "not within",
    },
    Mutation {
        name: "stream-part-lost",
        edits: &[Edit {
            file: "crates/cache/store/src/replication/delivery.rs",
            text: "output.send_part(client, part);",
            replacement: "if sent % 16 > 0 { output.send_part(client, part); }",
        }],
        test: FULL_SYNC,
        finding: "position:",
    },
    Mutation {
        name: "full-sync-misses-writes",
        edits: &[Edit {
            file: "crates/cache/store/src/replication/replicas.rs",
            text: "has_new_replica = true;",
            replacement: "has_new_replica = true; replica.sent = Some(self.state.replication.backlog.end);",
        }],
        test: FULL_SYNC,
        finding: "position:",
    },
    Mutation {
        name: "full-sync-repeats-writes",
        edits: &[Edit {
            file: "crates/cache/store/src/replication/replicas.rs",
            text: "replica.sent = Some(state.replication.backlog.end);",
            replacement: "replica.sent = Some(state.replication.backlog.start());",
        }],
        test: FULL_SYNC,
        finding: "position:",
    },
    Mutation {
        name: "files-not-replaced",
        edits: &[Edit {
            file: "crates/cache/store/src/replication/link/handler.rs",
            text: "replication.detach_files();",
            replacement: "",
        }],
        test: FULL_SYNC,
        finding: "position:",
    },
    Mutation {
        name: "reply-before-fsync",
        edits: &[Edit {
            file: "crates/cache/store/src/host/files.rs",
            text: "if holds_replies { log.end } else { 0 }",
            replacement: "0",
        }],
        test: POWER_LOSS,
        finding: "restart:",
    },
    Mutation {
        name: "everysec-writes-late",
        edits: &[
            Edit {
                file: "crates/cache/store/src/host/files.rs",
                text: "appender.filter(|_| handover == self.handover)",
                replacement: "None",
            },
            Edit {
                file: "crates/cache/store/src/host/files.rs",
                text: "is_behind || log.awaits_write()",
                replacement: "is_behind",
            },
        ],
        test: Test::Sim("cache_cluster", "kills_lose_nothing_with_everysec"),
        finding: "restart:",
    },
    Mutation {
        name: "everysec-never-waits",
        edits: &[Edit {
            file: "crates/cache/store/src/host/files.rs",
            text: "(is_old || self.end",
            replacement: "(self.end",
        }],
        test: POWER_LOSS,
        finding: "restart:",
    },
];
