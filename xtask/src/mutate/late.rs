//! Bugs that take a late answer for that of a later request, as releases up to 0.3.0 did. Random
//! schedules must find them, without a script of their history.

use super::{Edit, Mutation, Test};

const STATUS: &str = "crates/runtime/node/src/status.rs";

const LATE_DRILL: Test = Test::Sim("cluster_seeds", "late_messages_break_no_guarantee");
const PREMATURE_NOTIFICATION: &str = "may have seen index";

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "read-request-not-numbered",
        edits: &[Edit {
            file: "crates/protocols/consensus/src/raft/read_requests.rs",
            text: "self.last_number += 1;",
            replacement: "",
        }],
        test: Test::Adversary("raft"),
        finding: "read without evidence:",
    },
    Mutation {
        name: "zab-session-reopens",
        edits: &[Edit {
            file: "crates/protocols/consensus/src/zab/session.rs",
            text: "if ids.contains(&id) {",
            replacement: "if false {",
        }],
        test: Test::Adversary("zab"),
        finding: "does not fit the phase of its session",
    },
    Mutation {
        name: "older-round-confirms-listener",
        edits: &[
            Edit {
                file: STATUS,
                text: "if read_status != self.read_status {",
                replacement:
                    "let has_round_ended = read_status.confirmed != self.read_status.confirmed;
                if read_status != self.read_status {",
            },
            Edit {
                file: STATUS,
                text: "if is_current {",
                replacement: "if is_current || has_round_ended {",
            },
        ],
        test: LATE_DRILL,
        finding: PREMATURE_NOTIFICATION,
    },
    Mutation {
        name: "entry-notifies-withheld-listener",
        edits: &[Edit {
            file: "crates/planes/config/src/listeners.rs",
            text: "if listened.withheld_since.is_some() {",
            replacement: "if false {",
        }],
        test: LATE_DRILL,
        finding: PREMATURE_NOTIFICATION,
    },
];
