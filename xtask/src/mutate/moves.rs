//! Each rule of the moves of slots and of the adoption in the cache mode `auto`, left out.

use super::{
    Edit, Mutation,
    Test::{Shards, Sim},
};

const COMMAND: &str = "crates/planes/shards/src/command.rs";
const MAP: &str = "crates/planes/shards/src/moves.rs";
const STORE: &str = "crates/cache/store/src/cluster/moves.rs";
const IMPORT: &str = "crates/cache/store/src/cluster/moves/import.rs";

const CANCELLED: &str = "= self.moves.of(id)";

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "switch-consent-before-fsync",
        edits: &[Edit {
            file: "crates/cache/store/src/cluster/switch.rs",
            text: "|end| end <= durable",
            replacement: "|_| durable < u64::MAX",
        }],
        test: Sim("cache_switch", "adopted_keys_survive_a_power_loss"),
        finding: "panicked",
    },
    Mutation {
        name: "move-keeps-old-keys",
        edits: &[Edit {
            file: IMPORT,
            text: "self.drop_foreign(&slots);",
            replacement: "let _ = slots;",
        }],
        test: Sim("cache_moves", "second_attempt_starts_without_the_keys_of_the_first"),
        finding: "violation",
    },
    Mutation {
        name: "move-pause-ends-by-timeout",
        edits: &[Edit {
            file: STORE,
            text: "pause.holds_until = None;",
            replacement: "self.pause_slots(None);",
        }],
        test: Sim("cache_moves", "source_stays_paused_while_it_is_cut_off"),
        finding: "one writer: store",
    },
    Mutation {
        name: "move-raises-no-floor",
        edits: &[Edit {
            file: MAP,
            text: "target.floor = target.floor.max(Some(position));",
            replacement: "",
        }],
        test: Shards("moves", "commit_rules_out_a_replica_that_lacks_the_import"),
        finding: "a candidate lacks imported keys",
    },
    Mutation {
        name: "move-survives-new-source",
        edits: &[Edit {
            file: COMMAND,
            text: CANCELLED,
            replacement: "= self.moves.of(id).filter(|it| it.1.to == id)",
        }],
        test: Sim("cache_moves", "handover_during_the_pause_cancels_the_move"),
        finding: "violation",
    },
    Mutation {
        name: "move-survives-new-target",
        edits: &[Edit {
            file: COMMAND,
            text: CANCELLED,
            replacement: "= self.moves.of(id).filter(|it| it.1.from == id)",
        }],
        test: Shards("moves", "late_commit_gives_no_slots_to_a_successor"),
        finding: "a primary lacks imported keys",
    },
    Mutation {
        name: "move-drops-keys-before-leading",
        edits: &[Edit { file: STORE, text: "self.role.may_extend_shard() && ", replacement: "" }],
        test: Sim("cache_moves", "moved_keys_survive_a_power_loss_of_all_nodes"),
        finding: "violation",
    },
];
