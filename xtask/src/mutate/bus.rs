//! Bugs of failovers on the cluster bus, which releases up to 0.3.0 had.

use super::{Edit, Mutation, Test};

const RANDOM_FAULTS: Test = Test::Bus("main", "cluster_survives_random_faults");

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "lease-despite-own-vote",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: "me.is_voter() && !self.may_be_replaced(me);",
            replacement: "me.is_voter();",
        }],
        test: RANDOM_FAULTS,
        finding: "one lease:",
    },
    Mutation {
        name: "offset-of-earlier-attempt",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/manual_failover.rs",
            text: "self.ping(sender);",
            replacement: "self.manual_failover.primary_offset = Some(header.offset); self.changes.election = true;",
        }],
        test: RANDOM_FAULTS,
        finding: "handover:",
    },
    Mutation {
        name: "votes-outlive-attempt",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/vote.rs",
            text: "if is_manual {",
            replacement: "if false {",
        }],
        test: Test::Bus("late_messages", "votes_of_failed_attempt_stop_writes_only_briefly"),
        finding: "not within",
    },
    Mutation {
        name: "replaced-voter-votes",
        edits: &[
            Edit {
                file: "crates/protocols/slots/src/bus/vote.rs",
                text: "if !(self.is_confirmed() || primary.id == self.id() && can_consent) {",
                replacement: "if false {",
            },
            Edit {
                file: "crates/protocols/slots/src/bus/vote.rs",
                text: "has_rival || !self.has_confirmations()",
                replacement: "false",
            },
        ],
        test: Test::Bus("late_messages", "replaced_voter_elects_nobody"),
        finding: "one lease:",
    },
    Mutation {
        name: "new-voter-inherits-nothing",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "self.open_votes.inherit(&self.members, &confirmed, now);",
            replacement: "",
        }],
        test: Test::Bus("late_messages", "new_voter_respects_votes_of_its_predecessor"),
        finding: "one lease:",
    },
    Mutation {
        name: "old-vote-counts",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "self.confirmed_voters().len() >= quorum",
            replacement: "votes.len() >= quorum",
        }],
        test: Test::Bus("late_messages", "vote_of_replaced_voter_does_not_add_to_a_late_one"),
        finding: "one lease:",
    },
    Mutation {
        name: "new-voter-ignores-leases",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "self.knows_leases_since = self.now.instant;",
            replacement: "",
        }],
        test: Test::Bus("late_messages", "new_voter_respects_leases_of_its_predecessor"),
        finding: "one lease:",
    },
    Mutation {
        name: "handover-without-primary",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/election.rs",
            text: "self.manual_failover.is_forced() ||",
            replacement: "true ||",
        }],
        test: Test::Bus("late_messages", "planned_failover_needs_the_vote_of_its_primary"),
        finding: "one lease:",
    },
    Mutation {
        name: "contested-voter-confirms",
        edits: &[Edit {
            file: "crates/protocols/slots/src/bus/lease.rs",
            text: "voter.contested.is_some_and(is_recent);",
            replacement: "voter.contested.is_some_and(is_recent) && false;",
        }],
        test: Test::Bus("late_messages", "replaced_voters_do_not_confirm_each_other"),
        finding: "one lease:",
    },
];
