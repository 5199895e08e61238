//! Each rule of an instance's lifetime, broken in turn. The fifth has several parts.

use super::{Edit, Mutation, Test::Naming};

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "naming-deregistration-spares-fallbacks",
        edits: &[Edit {
            file: "crates/planes/naming/src/ephemeral/losses.rs",
            text: "self.lost.supersede(context, key, version.incarnation)",
            replacement: "()",
        }],
        test: Naming("lifetimes", "deregistration_ends_a_fallback"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-silence-holds-nothing",
        edits: &[Edit {
            file: "crates/planes/naming/src/preservation/listing.rs",
            text: "now.after(silence.hold_left)",
            replacement: "now",
        }],
        test: Naming("lifetimes", "instance_of_a_silent_node_is_held_beside_a_live_one"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-fallbacks-end-with-the-silence",
        edits: &[Edit {
            file: "crates/planes/naming/src/preservation/silences.rs",
            text: "self.aftermath_until = now.after(self.hold_time)",
            replacement: "self.aftermath_until = now",
        }],
        test: Naming("lifetimes", "lone_loss_leaves_a_fallback_only_soon_after_a_silence"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-replaced-fallbacks-come-back",
        edits: &[Edit {
            file: "crates/planes/naming/src/preservation/lost.rs",
            text: "since.after(reconnect_time(is_slow))",
            replacement: "since.after(100 * reconnect_time(is_slow))",
        }],
        test: Naming("lifetimes", "live_instance_ends_the_fallbacks_after_15_s"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-reuse-only-within-a-namespace",
        edits: &[Edit {
            file: "crates/planes/naming/src/ephemeral/reuse.rs",
            text: "is_foreign && record.listing.scope",
            replacement: "is_foreign || record.listing.scope",
        }],
        test: Naming("lifetimes", "other_namespace_ends_a_fallback_but_no_hold"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-new-fallbacks-find-no-occupant",
        edits: &[Edit {
            file: "crates/planes/naming/src/ephemeral/occupied.rs",
            text: "self.occupied.needs_scan = true",
            replacement: "self.occupied.needs_scan = false",
        }],
        test: Naming("lifetimes", "live_instance_ends_a_fallback_on_a_restarted_node"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-occupant-ends-a-mass-loss",
        edits: &[Edit {
            file: "crates/planes/naming/src/preservation/lost.rs",
            text: "Cause::HoldEnded | Cause::Restored { .. }",
            replacement: "Cause::HoldEnded | Cause::Restored { .. } | Cause::Closed",
        }],
        test: Naming("lifetimes", "live_instance_spares_the_fallbacks_of_a_mass_loss"),
        finding: "wrong list",
    },
    Mutation {
        name: "naming-old-snapshot-is-held",
        edits: &[Edit {
            file: "crates/planes/naming/src/warm_start/restore.rs",
            text: "downtime > context.settings.hold_time",
            replacement: "false",
        }],
        test: Naming("lifetimes", "old_snapshot_yields_only_fallbacks"),
        finding: "wrong list",
    },
];
