//! Bugs of failovers on the cluster bus: at least one for each rule of the fence.

use super::{Edit, Mutation, Test};

const RANDOM_FAULTS: Test = Test::Bus("main", "cluster_survives_random_faults");

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "lease-from-answer",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: "lease_ping = Some(ping);",
            replacement: "lease_ping = Some(self.now.instant);",
        }],
        test: Test::Bus("fence", "late_answer_counts_from_its_ping"),
        finding: "one lease:",
    },
    Mutation {
        name: "lease-too-long",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: "start.after(lease_time(self.settings.node_timeout));",
            replacement: "start.after(self.settings.node_timeout * 2);",
        }],
        test: RANDOM_FAULTS,
        finding: "one lease:",
    },
    Mutation {
        name: "lease-ignores-successor",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: " && !header.message_flags.all(MessageFlags::REPLACED)",
            replacement: "",
        }],
        test: Test::Bus("fence", "answer_that_knows_a_successor_does_not_count"),
        finding: "one lease:",
    },
    Mutation {
        name: "rare-lease-pings",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: "since(ping) >= interval;",
            replacement: "since(ping) >= interval * 5;",
        }],
        test: Test::Bus("fence", "interruption_below_the_node_timeout_costs_no_write"),
        finding: "gap:",
    },
    Mutation {
        name: "suspicion-during-lease",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/tick.rs",
            text: " && self.has_lease_expired(id)",
            replacement: "",
        }],
        test: Test::Bus("fence", "voters_suspect_a_primary_only_after_its_lease"),
        finding: "suspected with a lease",
    },
    Mutation {
        name: "old-answers-after-promotion",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "self.restart_lease();",
            replacement: "",
        }],
        test: Test::Bus("fence", "answers_from_before_a_promotion_do_not_count"),
        finding: "lease without a new answer",
    },
    Mutation {
        name: "old-answers-after-pause",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/manual_failover.rs",
            text: "self.restart_lease();",
            replacement: "",
        }],
        test: Test::Bus("fence", "answers_from_before_the_end_of_a_pause_do_not_count"),
        finding: "one lease:",
    },
    Mutation {
        name: "offset-of-earlier-attempt",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/manual_failover.rs",
            text: "self.ping(sender);",
            replacement: "self.manual_failover.primary_offset = Some(header.offset); self.changes.election = true;",
        }],
        test: Test::Bus("late_messages", "repeated_failover_ignores_offset_of_first_attempt"),
        finding: "handover:",
    },
];
