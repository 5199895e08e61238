//! Bugs that only waste work. The simulator's budgets must find them.

use super::{Edit, Mutation, Test::Sim};

pub const MUTATIONS: &[Mutation] = &[Mutation {
    name: "empty-append-overtakes-entries",
    edits: &[Edit {
        file: "crates/protocols/consensus/src/raft/wire.rs",
        text: "self.kind == MessageKind::Append",
        replacement: "!self.entries.is_empty()",
    }],
    test: Sim("budgets", "concurrent_writes_keep_their_budget"),
    finding: "over budget:",
}];
