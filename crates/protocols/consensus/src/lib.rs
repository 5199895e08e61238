//! Consensus: one replicated log, identical on all nodes, by Raft, Multi-Paxos or ZAB.
//!
//! # Problem
//!
//! Config, users, locks and membership must never disagree between nodes, whatever crashes or
//! partitions happen. Three protocols solve this, and each is an *engine* behind the same [`Input`]
//! and [`Output`]. A cluster keeps the engine with which it was formed.
//!
//! | code | content |
//! |---|---|
//! | `raft.rs`, `paxos.rs`, `zab.rs` | the engines, each with its invariants at the top |
//! | `protocol.rs`, `replica.rs` | the interface of an engine, and the state that all have in common |
//! | `writes.rs`, `reads.rs`, `proposals.rs`, `members.rs` | group commit, read rounds, outcomes of proposals, members |
//! | `log.rs`, `heartbeats.rs`, `window.rs` | for Multi-Paxos and ZAB: the parts that the `raft` crate contains for Raft |
//!
//! # Example
//!
//! A sole voter commits a value. `cargo run -p consensus --example three_nodes` adds a network and
//! timers.
//!
//! ```
//! use base::{Engine, NodeId, Now, ProposalId, RecoveredLog};
//! use consensus::{Consensus, Input, Output, Settings};
//!
//! for engine in Engine::ALL {
//!     let now = Now::START;
//!     let settings = Settings { engine, ..Settings::new(NodeId(1), vec![NodeId(1)], 7) };
//!     let mut node = Consensus::recover(settings, now, RecoveredLog::default())?;
//!     node.step(now, Input::Propose { id: ProposalId(1), data: b"x = 1".to_vec().into() });
//!
//!     let mut applied = Vec::new();
//!     while let Some(output) = node.poll() {
//!         match output {
//!             // A real driver answers only after the write is durable.
//!             Output::Persist { id, .. } => node.step(now, Input::Persisted(id)),
//!             Output::Apply { data, .. } => applied.push(data.to_vec()),
//!             _ => {}
//!         }
//!     }
//!     assert_eq!(applied, [b"x = 1"]);
//! }
//! # Ok::<(), consensus::Error>(())
//! ```
//!
//! # Roles
//!
//! A *voter* follows, campaigns or leads. A *learner* receives the log but has no vote. A sole
//! voter becomes leader as soon as it starts. A node without voters in its settings and with an
//! empty disk waits until a leader sends it the log. Proposals are not forwarded:
//! [`Refusal::NotLeader`] names the leader.
//!
//! # The contract
//!
//! The driver relies on these rules, and `tests/contract` checks them for every engine. A *term* is
//! Raft's term, a ballot of Multi-Paxos, or an epoch of ZAB. The term of an entry is the term in
//! which it was proposed.
//!
//! 1. **Once an entry of a later term is applied, no proposal of an earlier term is ever applied.**
//!    So the driver may send a write to the next leader without the risk that it is applied twice.
//! 2. A term has at most one leader. A proposal enters the log in the term of the last
//!    [`Output::Leader`], or not at all.
//! 3. Log indexes are dense. Every node applies the same data at the same index, in order, or
//!    reports with [`Output::Restore`] that it skips some.
//! 4. An entry is applied only when it is durable on a majority and on this node. A proposal is
//!    applied at most once, and never after [`Output::Refused`] or [`Output::Lost`].
//! 5. The index of [`Output::ReadReady`] covers every entry that any node had applied when the read
//!    was requested.
//! 6. Any list of [`base::MemberChange`]s takes effect as a whole, or is refused.
//! 7. A node halts when its leader knows that its disk has lost acknowledged entries.
//! 8. While a majority is connected, it elects a leader. That leader commits an entry of its term
//!    without any proposal. ZAB also needs the node with the greatest vote to reach a majority, if
//!    it reaches any node.
//! 9. The same seed, inputs and times produce the same outputs.
//!
//! Messages may be lost, duplicated, delayed and reordered without harm to rules 1 to 7. ZAB makes
//! progress only while each lane ([`Message::lane`]) mostly keeps its order. If both lanes keep
//! it and lose nothing, a follower receives little more than the log, however slow its link is.
//!
//! # Duties of the driver (`node`)
//!
//! The *driver* is the code that calls `step` and carries out the outputs. It starts outputs in
//! order, without waiting for one to finish before it starts the next. Work on the tables (applied
//! rows, [`Output::Checkpoint`], [`Output::Restore`], the `install` of a write) runs in the order
//! of the outputs. Other log writes are independent of it: an entry is applied only when it is
//! durable, and compacted only after a checkpoint.
//!
//! * [`Output::Persist`]: execute the whole write in one durable transaction, then step
//!   [`Input::Persisted`] with its id. Only one write is in progress at a time, and later changes
//!   are merged into the next one (group commit). If `install` is set, first replace the tables and
//!   the log by the staged snapshot. If the disk is full, acknowledge nothing, and repeat the write
//!   when there is space. If the fsync fails, stop the node.
//! * [`Output::Send`]: encode the message and pass it to the peer's connection, or drop it. After a
//!   broken connection or a full queue, step [`Input::Unreachable`]. If the peer then refuses a new
//!   connection, step [`Input::PeerEnded`].
//! * [`Output::Apply`]: apply the entry to its plane, and write the changed rows to the tables
//!   together with this index. The entry is committed and on this node's disk. If `proposal` is
//!   set, answer the client now.
//! * [`Output::Advance`]: record this index as the applied index of the tables. Reads may wait for
//!   it, and snapshots are labeled with it.
//! * [`Output::Checkpoint`]: make the tables durable, then step [`Input::Checkpointed`] with their
//!   applied index. The driver may also do this on its own. A checkpoint that already contains
//!   later entries is harmless, see [`Consensus::durable_commit`].
//! * [`Output::SnapshotWanted`]: open a consistent read view of the tables and step
//!   [`Input::SnapshotReady`] with its applied index. If that fails, or if no
//!   [`Output::SendSnapshot`] follows within a minute, drop the read view and step
//!   [`Input::SnapshotSent`] with `ok: false`.
//! * [`Output::SendSnapshot`]: send the rows of that read view in pieces and then the message, all
//!   in one stream, and step `SnapshotSent`. The receiver stages the pieces, and steps
//!   [`Input::Message`] after the last piece. It discards the staged pieces unless an
//!   [`Output::Persist`] installs a snapshot with the same index. It accepts no second stream until
//!   the pieces are installed or discarded.
//! * [`Output::Restore`]: the tables were replaced. Reload the planes from them before any later
//!   `Apply`.
//! * [`Output::Refused`], [`Output::Lost`], [`Output::Unknown`]: answer the client. Only `Unknown`
//!   leaves the outcome open. An isolated node may never answer a proposal, so the driver needs a
//!   timeout.
//! * [`Output::ReadReady`]: execute the read once the applied index has reached this
//!   index. [`Output::ReadFailed`]: answer with stale data or an error.
//! * [`Output::Leader`], [`Output::MembersChanged`]: publish the new leader or members, and update
//!   the peer links. At start, `MembersChanged` is emitted again for the membership stored in the
//!   log.
//! * [`Output::LogReplaced`]: warn the operators that acknowledged writes may be lost. Only Raft
//!   detects this.
//! * [`Output::MessageRefused`]: count it. [`Output::Halt`]: stop the node, because its disk has
//!   lost acknowledged entries.
//!
//! At start, open the disk, pass the recovered data to [`Consensus::recover`], and restore the
//! planes from the tables. Entries after the applied index of the tables follow as `Apply`.
//!
//! When a majority is lost for good, operators work offline: [`log_summary`] describes the log of a
//! node, and [`surviving_entries`] completes its state. `offline.rs` explains why the node keeps
//! its whole log. [`start_after`] starts the log of a node that was recovered, or restored from a
//! backup.
//!
//! # Limits
//!
//! Proposals larger than `entry_bytes_max` are refused with [`Refusal::TooLarge`], and proposals
//! beyond [`PROPOSALS_MAX`] with [`Refusal::Busy`]. When the log reaches `log_bytes_max`, proposals
//! are refused with [`Refusal::LogFull`] until a checkpoint allows compaction; a follower drops
//! appends above twice this limit. Reads beyond [`READS_WAITING_MAX`] result in `ReadFailed`.
//!
//! # Left out
//!
//! Lease reads, because clocks drift. Forwarding of proposals, because the `node` crate forwards
//! requests itself. Witness members.
#![forbid(unsafe_code)]

mod codec;
mod consensus;
mod content;
mod early_election;
mod error;
mod fields;
mod heartbeats;
mod inspect;
mod log;
mod members;
mod message;
mod offline;
mod paxos;
mod proposals;
mod protocol;
mod raft;
mod reads;
mod replica;
mod settings;
mod surface;
mod window;
mod writes;
mod zab;

pub use self::raft::{Message as RaftMessage, MessageKind as RaftMessageKind};
pub use codec::format_byte;
pub use consensus::Consensus;
pub use content::{Data, LARGE_BYTES_MIN};
pub use error::{Error, HaltReason, MessageFault};
pub use fields::{Field, FieldValue, Variables};
pub use inspect::{InspectedEntry, InspectedMessage, Inspection, Purpose, Role};
pub use members::{MEMBERS_MAX, Members};
pub use message::{MESSAGE_BYTES_MAX, Message};
pub use offline::{LogSummary, is_newly_restored, log_summary, start_after, surviving_entries};
pub use proposals::PROPOSALS_MAX;
pub use reads::READS_WAITING_MAX;
pub use settings::{
    APPEND_BYTES_MAX, APPENDS_IN_FLIGHT_MAX, APPLY_BYTES_MAX, ELECTION_TIMEOUT, Settings,
};
pub use surface::{Input, Output, Refusal, WriteId};

#[cfg(test)]
mod tests;
