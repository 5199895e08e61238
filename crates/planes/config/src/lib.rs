//! The config plane: entries, history, gray versions and listeners. A replicated state machine.
//!
//! # Problem
//!
//! Applications store their configuration here. They need three guarantees: an acknowledged publish
//! is never lost, concurrent changes can be detected (CAS), and clients are notified when a config
//! they use has changed. Operators want to see who changed what, and to restore old versions. Reads
//! are frequent and must not wait for writes.
//!
//! # Data flow
//!
//! ```text
//!   edge ── Request ──► step ── Propose{Command} ──► the Raft log ──► apply ── rows ──► state tables
//!                        │                                             │
//!                        └── Reply (listen, history, refused)          └── Publish, Notify, Event ──► poll
//! ```
//!
//! * `step` validates a request and creates a `Command`. The command carries all values that
//!   `apply` cannot take from the replicated state: the md5, the wall clock time and the author.
//! * `apply` checks CAS and quota, and decides which history rows to drop. It is a pure function of
//!   state and command, without clock, randomness or node settings. So all nodes that apply the
//!   same log have the same rows.
//! * A client's change is one [`Write`] all the way, and `apply` returns what it has changed.
//!   Only [`mod@format`] knows how the log stores it.
//! * Poll the outputs of `apply` *before* reporting its outcome, so that the client can read its
//!   own write.
//!
//! If a proposal is lost because of a leader change or a timeout, this crate has changed nothing.
//! The node reports the proposal as lost or its outcome as unknown.
//!
//! # State
//!
//! | table | key | value |
//! |---|---|---|
//! | 0 | namespace, group, data id (`base::push_part` each) | version byte, postcard of `Entry` |
//! | 1 | the revision and the key of table 0 (`format/key_order.rs`) | version byte, a `HistoryRow` (`format/history.rs`) |
//! | 2 | key of table 0, then the name of the gray version (`beta`, `tag_…`, `rollout`) | version byte, postcard of `Gray` |
//! | 3 | key of table 0 | version byte, postcard of `Rollout` |
//! | 4 | as in table 1 | version byte, postcard of a content to which rows of the tables 0 to 2 refer (`format/rows.rs`) |
//! | 5 | empty | version byte, postcard of `Retention` |
//! | 6 | id in 8 bytes, big-endian | version byte, postcard of a `ChangeRequest` (`format/request_rows.rs`) |
//! | 7 | key of table 6, then 0 or 1 | version byte, postcard of the old or the new versions of that request |
//! | 8 | page number in one byte | version byte, postcard of that page of `DeletedNames` |
//!
//! Current contents are held in memory. The history is on disk. Memory holds only an index of the
//! history (revision, time, size), which suffices to decide which rows to drop. A
//! `Request::History` causes one `Effect::Load`, which reads exactly the required rows from the
//! disk.
//!
//! # Gray versions
//!
//! A gray version is an alternative content of a config that only some clients see. All other
//! clients see the formal (regular) version, which need not exist. A config can have one gray
//! version for a list of addresses (beta), one per tag, and named gray versions for clients with
//! certain labels, up to `GRAY_VERSIONS_MAX` in total. If several gray versions match a client, the
//! client sees the version with the highest priority. Reads and notifications select the version by
//! the same rule, so a client is notified exactly when the content that *it* sees has changed.
//!
//! # Rollouts
//!
//! A rollout serves new content to a growing share of the clients, as a gray version with the
//! lowest priority. `rollout.rs` describes the details.
//!
//! # Atomic changes of several configs
//!
//! `Action::Publish` changes several configs atomically: either all changes take effect, or none.
//! It becomes one command, which checks all CAS conditions before it changes anything.
//! `revert.rs` undoes such a command with another one.
//!
//! # Review
//!
//! In a protected namespace, a second person approves each change. The node calls `Config::admit`
//! before each `apply`. `review.rs` describes the details.
//!
//! # Versions from another server
//!
//! `Action::RecordPast` imports the history of a config that is migrated from another server
//! (`past.rs`).
//!
//! # Watching names
//!
//! A connection can watch name patterns (fuzzy watch). For each matching config that is created or
//! removed, it receives a notification that tells whether the config exists now. A client that
//! first starts the watch and then reads the existing names from the views misses nothing.
//! Duplicate notifications are harmless.
//!
//! # Invariants
//!
//! * `contents_bytes` is the total size of all entries and gray versions, as `weight` computes it.
//!   It never grows above `CONTENTS_BYTES_MAX`.
//! * `entry.revision ≤` the last applied index, and the revisions of a key increase.
//! * A row of table 4 exists exactly as long as a history row refers to it. The history row of a
//!   current version is never dropped, so neither is its content.
//! * The history exceeds the limits of `Retention` only until the leader has trimmed it
//!   (`retention.rs`).
//! * Only `HistoryCommand::Trim` drops rows by age (`history/versions.rs`). The leader proposes it
//!   by the time that the members agree on, so one wrong clock deletes nothing.
//! * Unless a restore is in progress, `published_grays = grays`, and every listener has been
//!   notified of the md5 of the version that its client sees, or waits in the outbox (`notify.rs`),
//!   or waits for the node to catch up, or keeps the content of a config that this cluster has
//!   never seen (`unknown.rs`).
//!
//! # Restore
//!
//! A restore replaces the state with rows from the disk or from a snapshot. It consists of the
//! inputs `Reset`, `Restore` (several times) and `Restored`. The first `apply` after a restore
//! implies `Restored`. Entries that the new state lacks stay readable until `Restored`, because
//! applications fall back to their defaults if a config disappears even briefly. The restored gray
//! versions are also published only at `Restored`, so that their clients never see the formal
//! version in between.
//!
//! # Catching up
//!
//! A node that has restarted or lags may have older contents than its clients, and passes through
//! further old ones while it applies the log. So a listener whose request no quorum has confirmed
//! is *withheld*: it is not notified until the node has everything that was committed before the
//! listener came. A confirmation that began earlier does not prove that.
//!
//! # Left out
//!
//! This crate neither searches configs nor lists the names that match a pattern. The edges do both,
//! using the published views.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod address_list;
mod applied;
mod apply;
mod check;
mod config;
mod content;
mod cost;
mod deleted_names;
pub mod format;
mod gray;
mod history;
mod labels;
pub mod limits;
mod listeners;
mod many;
mod model;
mod notify;
mod own_keys;
mod past;
mod patch;
mod request;
mod restore;
mod retention;
mod revert;
mod review;
mod rollout;
mod surface;
#[cfg(test)]
mod tests;
mod unknown;
mod write;

pub use address_list::AddressList;
pub use applied::{Applied, ChangeKind, ChangedConfig};
pub use check::{
    BETA_ADDRESSES_CHARS_MAX, CONTENT_BYTES_MAX, CONTENT_TYPES, GRAY_TAG_CHARS_MAX, NOTE_CHARS_MAX,
    type_by_ending, type_by_spelling, version as check_version,
};
pub use config::{CONTENTS_BYTES_MAX, Config, LOADS_MAX, Settings, md5_hex};
pub use content::Content;
pub use deleted_names::DeletedNames;
pub use format::rows::{DecodedRows, GRAYS as GRAYS_TABLE, HISTORY as HISTORY_TABLE};
pub use gray::GRAY_VERSIONS_MAX;
pub use history::{
    ChangePage, ChangeQuery, Deletion, HISTORY_REPLY_BYTES_MAX, HISTORY_REPLY_ROWS_MAX,
    HistoryRead, RecordedChange,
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
pub use own_keys::{OWN_KEYS_BYTES_MAX, OWN_KEYS_MAX, OwnKeys, OwnKeysPatch};
pub use past::{PastVersion, StampedPastVersion};
pub use patch::{DetailsPatch, GrayPatch, Patch};
pub use request::{Command, KeyListener, Outcome, Refusal, Reply, Request};
pub use retention::{
    HISTORY_DELETED_ROWS_MAX, HISTORY_VERSIONS_KEPT, HistoryCommand, Retention, RetentionPatch,
    SizeLimit, VoterDisks,
};
pub use revert::{RevertRefusal, Undo, is_as_left_by, plan_revert};
pub use review::{
    Authority, CHANGE_REQUESTS_MAX, ChangeRequest, Decision, PENDING_REQUESTS_MAX, Person,
    Privilege, RequestState, RequestedChange, ReviewRefusal, ReviewRequest, Reviewed, Verdict,
    Versions,
};
pub use rollout::{
    Baseline, GUARDED_INSTANCES_MAX, GuardedInstances, GuardedService, ROLLOUTS_MAX, Rollout,
    RolloutCommand, RolloutDecision, RolloutGuard, RolloutPlan, RolloutRefusal, RolloutStart,
    RolloutState,
};
pub use surface::{Effect, Input, LoadedRows, Output, ViewUpdate};
pub use unknown::{KeptConfigs, has_content};
pub use write::{Action, Review, Write};
