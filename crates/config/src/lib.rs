//! The config plane: entries, history, gray versions and listeners. A replicated state machine.
//!
//! # Problem
//!
//! Applications store their configuration here. They need three guarantees: an acknowledged publish is never lost,
//! concurrent changes can be detected (CAS), and clients are notified when a config they use has changed. Operators
//! want to see who changed what, and to restore old versions. Reads are frequent and must not wait for writes.
//!
//! # Data flow
//!
//! ```text
//!   edge ── Request ──► step ── Propose{Command} ──► the Raft log ──► apply ── rows ──► state tables
//!                        │                                             │
//!                        └── Reply (listen, history, refused)          └── Publish, Notify, Event ──► poll
//! ```
//!
//! * `step` validates a request and puts everything that is not replicated state (md5, wall clock, author) into a
//!   `Command`.
//! * `apply` decides CAS, quota and history retention. It is a pure function of state and command, without clock,
//!   randomness or node settings, so every node that applies the same log has the same rows.
//! * Poll the outputs of `apply` *before* reporting its outcome, so that the client can read its own write.
//!
//! If a proposal is lost because of a leader change or a timeout, this crate has changed nothing. The node reports the
//! proposal as lost or its outcome as unknown.
//!
//! # State
//!
//! | table | key | value |
//! |---|---|---|
//! | 0 | namespace, group, data id (`base::push_part` each) | version byte, postcard of `Entry` |
//! | 1 | key of table 0, then the revision in 8 bytes, big-endian | version byte, postcard of `HistoryRow` |
//! | 2 | key of table 0, then the name of the gray version (`beta`, `tag_…`, `rollout`) | version byte, postcard of `Gray` |
//! | 3 | key of table 0 | version byte, postcard of `Rollout` |
//!
//! Current contents are held in memory. Of the history, memory holds only an index (revision, time, size), which
//! suffices to decide which rows to drop. A `Request::History` causes one `Load` of exactly the rows it needs.
//!
//! # Gray versions
//!
//! A config has at most one version for a list of addresses (beta), one per tag, named versions for clients with
//! certain labels, and `GRAY_VERSIONS_MAX` in total. The formal version need not exist. A client sees the matching
//! version with the highest priority, and otherwise the formal one.
//! Listeners and readers use the same rule, so a client is notified exactly when the content
//! that *it* sees has changed.
//!
//! # Rollouts
//!
//! A rollout gives a content to a growing share of the clients, as a gray version with the lowest priority.
//! `rollout.rs` describes it.
//!
//! # Atomic changes of several configs
//!
//! `Request::PublishMany` changes several configs or none. It is one command, which checks all conditions before it
//! changes anything.
//!
//! # Versions from another server
//!
//! `Request::RecordPast` adds the history of a config that moves here from another server (`past.rs`).
//!
//! # Watching names
//!
//! A connection can watch name patterns (fuzzy watch). It receives one notification for each matching config that is
//! created or removed, even if several of its patterns match. A client that first starts the watch and then reads the
//! existing names from the views misses nothing. Duplicate notifications are harmless.
//!
//! # Invariants
//!
//! * `contents_bytes = Σ weight(entry) + Σ weight(gray)`, and it never grows above `CONTENTS_BYTES_MAX`.
//! * `entry.revision ≤` the last applied index, and the revisions of a key increase.
//! * Per key, `history rows ≤ HISTORY_ROWS_MAX`. Rows older than `HISTORY_AGE_MAX`, by the clock in the command, or
//!   beyond a total of `HISTORY_BYTES_MAX` are dropped, oldest first. One command drops at most `HISTORY_PRUNED_MAX`
//!   rows. This bounds its cost, and the damage by a node with a wrong clock.
//! * Outside a restore, `published_grays = grays`, and every listener was notified of the md5 of the version that it
//!   sees.
//!
//! # Restore
//!
//! A restore consists of `Reset`, several `Restore` and `Restored`. Readers keep the old views until `Restored`, or
//! until the first `apply`, which implies it. Entries missing in the new state are retired only then, because
//! applications fall back to their defaults when a config disappears even briefly. Gray versions are published together
//! at the end, so that their clients never see the formal version in between.
//!
//! # Left out
//!
//! Searching, and listing the names that match a pattern. Edges do both on the published views.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod apply;
mod check;
mod config;
mod content;
mod gray;
mod history;
mod labels;
mod listeners;
mod many;
mod model;
mod past;
mod request;
mod rollout;
mod rows;
mod surface;
#[cfg(test)]
mod tests;

pub use check::{
    BETA_ADDRESSES_CHARS_MAX, CONTENT_BYTES_MAX, CONTENT_TYPES, GRAY_TAG_CHARS_MAX, type_by_ending,
};
pub use config::{CONTENTS_BYTES_MAX, Config, LOADS_MAX, Settings, md5_hex};
pub use content::Content;
pub use gray::GRAY_VERSIONS_MAX;
pub use history::{
    HISTORY_AGE_MAX, HISTORY_BYTES_MAX, HISTORY_PRUNED_MAX, HISTORY_REPLY_BYTES_MAX,
    HISTORY_ROWS_MAX,
};
pub use labels::{LabelRule, LabelRuleError, Labels};
pub use listeners::{LISTENERS_MAX, LISTENERS_SHOWN_MAX};
pub use many::{
    CHANGES_DETAILS_BYTES_MAX, CHANGES_MAX, Change, Conflict, StampedChange, StampedContent,
};
pub use model::{
    Audience, Author, ConfigKey, Details, Entry, Gray, GrayName, GrayRule, Grays, HistoryRow,
    Operation, Pattern,
};
pub use past::{PastVersion, StampedPastVersion};
pub use request::{Command, KeyListener, Outcome, Refusal, Reply, Request};
pub use rollout::{
    GUARDED_INSTANCES_MAX, GuardedInstances, GuardedService, ROLLOUTS_MAX, Rollout, RolloutCommand,
    RolloutGuard, RolloutPlan, RolloutRefusal, RolloutRequest, RolloutState,
};
pub use rows::{GRAYS as GRAYS_TABLE, HISTORY as HISTORY_TABLE};
pub use surface::{Applied, Effect, Input, LoadedRows, Output, ViewUpdate};
