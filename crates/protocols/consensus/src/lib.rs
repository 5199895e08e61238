//! Raft consensus: one replicated log, identical on all nodes.
//!
//! # Problem
//!
//! Config, users, locks and membership must never disagree between nodes, whatever crashes or partitions happen. The
//! `raft` crate (the *engine*, a descendant of etcd's) implements the algorithm. This crate is its only importer and
//! adds what the engine leaves to its user: ordering of disk writes and messages, validation of untrusted bytes, and
//! deterministic randomness.
//!
//! # Roles
//!
//! A *voter* is a follower, (pre-)candidate or leader. A *learner* receives the log but has no vote. A sole voter
//! becomes leader as soon as it starts. A node without voters in its settings and with an empty disk waits until a
//! leader sends it the log.
//!
//! # Messages
//!
//! Messages may be lost, duplicated, delayed and reordered. Timers retransmit whatever is lost;
//! [`MessageKind`] has the details. Proposals are not forwarded: [`Refusal::NotLeader`] names the
//! leader.
//!
//! # Duties of the driver (`node`)
//!
//! The *driver* is the code that calls `step` and carries out the outputs. It starts outputs in
//! order, without waiting for one to finish before it starts the next. All disk work of a node
//! ([`Output::Persist`], applied rows, [`Output::Checkpoint`], [`Output::Restore`]) goes through
//! *one* queue, in the order of the outputs. The only allowed reordering is that log writes
//! overtake applied rows.
//!
//! * [`Output::Persist`]: execute the whole write in one durable transaction, then step [`Input::Persisted`] with its
//!   id. Only one write is in progress at a time, and later changes are merged into the next one (group commit). If
//!   `install` is set, first replace the tables and the log by the staged snapshot. If the disk is full, acknowledge
//!   nothing, and repeat the write when there is space. If the fsync fails, stop the node.
//! * [`Output::Send`]: encode the message and pass it to the peer's connection, or drop it. After a broken connection
//!   or a full queue, step [`Input::Unreachable`].
//! * [`Output::Apply`]: apply the entry to its plane, and write the changed rows to the tables together with this
//!   index. The entry is committed and on this node's disk. If `proposal` is set, answer the client now.
//! * [`Output::Advance`]: record this index as the applied index of the tables. Reads may wait for it, and snapshots
//!   are labeled with it.
//! * [`Output::Checkpoint`]: make the tables durable, then step [`Input::Checkpointed`] with their applied index. The
//!   driver may also do this on its own. A checkpoint that already contains later entries is harmless, see
//!   [`Consensus::durable_commit`].
//! * [`Output::SnapshotWanted`]: open a consistent read view of the tables and step [`Input::SnapshotReady`] with its
//!   applied index. If that fails, or if no [`Output::SendSnapshot`] follows within a minute, drop the read view and
//!   step [`Input::SnapshotSent`] with `ok: false`.
//! * [`Output::SendSnapshot`]: send the rows of that read view in pieces and then the message, all
//!   in one stream, and step `SnapshotSent`. The receiver stages the pieces, and steps
//!   [`Input::Message`] after the last piece. It discards the staged pieces unless an
//!   [`Output::Persist`] installs a snapshot with the same index. It accepts no second stream until
//!   the pieces are installed or discarded.
//! * [`Output::Restore`]: the tables were replaced. Reload the planes from them before any later `Apply`.
//! * [`Output::Refused`], [`Output::Lost`], [`Output::Unknown`]: answer the client. Only `Unknown` leaves the outcome
//!   open. An isolated node may never answer a proposal, so the driver needs a timeout.
//! * [`Output::ReadReady`]: execute the read once the applied index has reached this index. [`Output::ReadFailed`]:
//!   answer with stale data or an error.
//! * [`Output::Leader`], [`Output::MembersChanged`]: publish the new leader or members, and update
//!   the peer links. At start, `MembersChanged` is emitted again for the membership stored in the
//!   log.
//! * [`Output::LogReplaced`]: warn the operators that acknowledged writes may be lost.
//! * [`Output::MessageRefused`]: count it. [`Output::Halt`]: stop the node, because its disk has lost acknowledged
//!   entries.
//!
//! At start, open the disk, pass the recovered data to [`Consensus::recover`], and restore the planes from the tables.
//! Entries after the applied index of the tables follow as `Apply`.
//!
//! When a majority is lost for good, operators work offline: [`log_summary`] describes the log of a node, and
//! [`make_sole_voter`] lets this node continue alone. `survivor.rs` explains why the node keeps its whole log.
//! [`start_after`] starts the log of a node that was restored from a backup.
//!
//! # Invariants
//!
//! * applied ≤ min(commit, persisted) ≤ last. These indexes never decrease, except that `last` does
//!   when uncommitted entries are truncated.
//! * A vote, acknowledgement or term is sent only after the hard state and the entries it refers to are durable. Two
//!   exceptions: a leader sends entries before its own write completes, but only in a durable term; heartbeat replies
//!   acknowledge no entries.
//! * compacted ≤ applied index of the newest durable checkpoint.
//! * There is at most one leader per term, and no two nodes apply different data at one index.
//! * The same seed, inputs and times produce the same outputs.
//!
//! # Copied data directories
//!
//! If a data directory is copied and both nodes run, two processes vote under one id, and two majorities need not
//! overlap. Then one term can have two leaders, and different entries can have the same index and term, which Raft
//! considers equal. The cluster plane stops the copy after some seconds. Until then both sides may acknowledge writes,
//! and some of these must be lost. These rules limit the damage:
//!
//! * **Logs are compared by content.** A running checksum covers each entry and all entries before
//!   it. An append message carries the checksum of the entry that precedes its entries. The
//!   follower compares this checksum with its own, and also compares each entry of the message that
//!   it already has. So it never acknowledges an entry whose content differs from the leader's.
//! * **A diverged follower requests a snapshot.** A follower has diverged if one of its entries
//!   differs from the leader's, although the terms are equal or the follower has already committed
//!   the entry. [`Output::LogReplaced`] reports this, and whether the follower had applied the
//!   replaced entries. No write is lost silently.
//! * **A node that detects two leaders ends the term.** The evidence is a message from the second
//!   leader, or an acknowledgement of an entry that was never sent. The node then moves to the next
//!   term, which forces a new election.
//! * **One node cannot replace the log of a majority.** A node refuses its vote to a candidate with
//!   different committed entries, and a leader steps down if a majority has applied entries that
//!   differ from its own. After one of the two duplicate nodes has stopped, the nodes on the side
//!   of the remaining duplicate form a majority and agree.
//!
//! If some nodes of that majority are down, there may be no leader until they return.
//! `tests/copies.rs` tests these rules with random schedules.
//!
//! # Limits
//!
//! Proposals larger than `entry_bytes_max` are refused with [`Refusal::TooLarge`], and proposals beyond
//! [`PROPOSALS_MAX`] with [`Refusal::Busy`]. When the log reaches `log_bytes_max`, proposals are refused with
//! [`Refusal::LogFull`] until a checkpoint allows compaction; a follower drops appends above twice this limit. Reads
//! beyond [`READS_WAITING_MAX`] result in `ReadFailed`.
//!
//! # Left out
//!
//! Lease reads, because clocks drift. Forwarding of proposals, because the `node` crate forwards
//! requests itself. Witness members.
#![forbid(unsafe_code)]

mod engine;
mod error;
mod gate;
mod inspect;
mod members;
mod memory_log;
mod proposals;
mod reads;
mod recover;
mod settings;
mod snapshots;
mod surface;
mod survivor;
mod wire;
mod writes;

pub use engine::{APPEND_BYTES_MAX, APPENDS_IN_FLIGHT_MAX, APPLY_BYTES_MAX, Consensus};
pub use error::{Error, HaltReason, MessageFault};
pub use inspect::{InspectedEntry, Inspection, Role};
pub use members::{MEMBERS_MAX, Members};
pub use proposals::PROPOSALS_MAX;
pub use reads::READS_WAITING_MAX;
pub use settings::Settings;
pub use surface::{Input, Output, Refusal, WriteId};
pub use survivor::{LogSummary, log_summary, make_sole_voter, start_after};
pub use wire::{MESSAGE_BYTES_MAX, Message, MessageKind, WIRE_VERSION};

#[cfg(test)]
mod tests;
