//! Inputs and outputs of a node.

use crate::{Data, HaltReason, Members, Message, MessageFault};
use base::{Deferred, LogIndex, LogWrite, MemberChange, NodeId, ProposalId, RequestId, Term};

/// Id of an [`Output::Persist`], increasing by one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(pub u64);

/// Event for a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// Propose data. Results in at most one of `Apply` (with the id), `Refused`, `Lost` or
    /// `Unknown`. An isolated node may not answer at all, so the client needs a timeout.
    Propose {
        /// Id chosen by the caller.
        id: ProposalId,
        /// Data to replicate, not empty.
        data: Data,
    },
    /// Propose a membership change. Results in `MembersChanged` instead of `Apply`.
    ChangeMembers {
        /// Id chosen by the caller.
        id: ProposalId,
        /// Changes to make together.
        changes: Vec<MemberChange>,
    },
    /// Request a linearizable read. Results in `ReadReady` or `ReadFailed`.
    ReadIndex {
        /// Id chosen by the caller.
        id: RequestId,
    },
    /// Message from a peer.
    Message {
        /// Sender, authenticated by its connection.
        from: NodeId,
        /// The decoded message.
        message: Message,
    },
    /// Write the commit index now, if it has changed. Otherwise it is only written together with
    /// the next change of the log.
    PersistCommit,
    /// This write is durable.
    Persisted(WriteId),
    /// The state tables are durable, so the log can be compacted.
    Checkpointed {
        /// Applied index of the durable tables.
        applied: LogIndex,
    },
    /// Like `Checkpointed`, but the entries are removed even if the log is short. A follower that
    /// lacks them needs a snapshot.
    Compact {
        /// Applied index of a checkpoint.
        through: LogIndex,
    },
    /// A consistent read view of the state tables is open, to be sent to a peer as a snapshot.
    SnapshotReady {
        /// Receiver of the snapshot.
        to: NodeId,
        /// Applied index of the read view.
        index: LogIndex,
    },
    /// A snapshot was sent, or could not be opened or sent.
    SnapshotSent {
        /// Node that needs the snapshot.
        to: NodeId,
        /// Whether the connection accepted the whole snapshot.
        ok: bool,
    },
    /// Messages to a peer were lost, because its connection broke or its queue was full.
    Unreachable {
        /// The unreachable peer.
        peer: NodeId,
    },
    /// The process of a peer has probably ended: its connection was closed, and a new one was
    /// refused. If it was the leader, the election begins early. This hint may be wrong, repeated
    /// or missing.
    PeerEnded {
        /// The peer that refuses connections.
        peer: NodeId,
    },
    /// Transfer the leadership. Ignored unless this node leads.
    TransferLeader {
        /// Designated next leader.
        to: NodeId,
    },
    /// The election timer expires early. A leader ignores this. Only simulations use it; safety
    /// never depends on the timer.
    ElectionTimeout,
    /// The deadline has passed.
    Wake,
}

/// Reason to refuse a proposal, which is then never applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This node is not the leader.
    NotLeader {
        /// Current leader, if known.
        leader: Option<NodeId>,
    },
    /// The log in memory is full. It shrinks with the next checkpoint.
    LogFull,
    /// The data exceeds `entry_bytes_max`.
    TooLarge,
    /// The data is empty.
    Empty,
    /// A leadership transfer is in progress.
    HandingOver,
    /// Another membership change is in progress, or too many proposals are pending.
    Busy,
    /// The membership change is invalid, with an explanation.
    InvalidMembers(&'static str),
}

/// Effect to carry out. The driver starts outputs in order and waits for none; the crate
/// documentation describes each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Make a write durable, then step `Persisted`.
    Persist {
        /// Id for `Input::Persisted`.
        id: WriteId,
        /// Changes to make.
        write: Deferred<LogWrite>,
    },
    /// Send a message, which may get lost.
    Send {
        /// Receiver of the message.
        to: NodeId,
        /// Message to send.
        message: Message,
    },
    /// Open a consistent read view of the state tables, then step `SnapshotReady`, or
    /// `SnapshotSent { ok: false }`.
    SnapshotWanted {
        /// Receiver of the snapshot.
        to: NodeId,
    },
    /// Send the rows of the read view for this receiver in pieces, and then `message`. Then step
    /// `SnapshotSent`.
    SendSnapshot {
        /// Receiver of the snapshot.
        to: NodeId,
        /// Applied index of the read view.
        index: LogIndex,
        /// Message that the receiver steps after the last piece.
        message: Message,
    },
    /// Apply an entry that is committed and on this node's disk.
    Apply {
        /// Index of the entry.
        index: LogIndex,
        /// Term of the entry.
        term: Term,
        /// Set if this process proposed the entry.
        proposal: Option<ProposalId>,
        /// The proposed data.
        data: Data,
    },
    /// Record this applied index for the state tables. The entries since the last `Apply` contain
    /// nothing to apply.
    Advance {
        /// New applied index.
        index: LogIndex,
        /// Term of that entry.
        term: Term,
    },
    /// Reload the planes from the state tables, which an installed snapshot has replaced.
    Restore {
        /// Applied index of the new tables.
        index: LogIndex,
    },
    /// The proposal was refused.
    Refused {
        /// Id of the proposal.
        id: ProposalId,
        /// Reason for the refusal.
        why: Refusal,
    },
    /// Another entry was committed at the index of the proposal, which is therefore never applied.
    Lost {
        /// Id of the proposal.
        id: ProposalId,
    },
    /// An installed snapshot covers the index of the proposal, so the proposal may have been
    /// applied or lost.
    Unknown {
        /// Id of the proposal.
        id: ProposalId,
    },
    /// The read may be executed once this index is applied here.
    ReadReady {
        /// Id of the read.
        id: RequestId,
        /// Read index confirmed by the leader.
        index: LogIndex,
    },
    /// No leader confirmed the read in time.
    ReadFailed {
        /// Id of the read.
        id: RequestId,
    },
    /// The leader or the term has changed.
    Leader {
        /// Current leader, if known.
        leader: Option<NodeId>,
        /// Current term of this node.
        term: Term,
        /// Whether this node is the leader.
        is_self: bool,
    },
    /// The membership has changed.
    MembersChanged {
        /// Index of the change.
        index: LogIndex,
        /// Set if this process proposed the change.
        proposal: Option<ProposalId>,
        /// All current members.
        members: Members,
    },
    /// Make the state tables durable and step `Checkpointed`, because the log has grown long.
    Checkpoint,
    /// The leader's log replaces the log of this node. The two logs have different entries at the
    /// same index, although the terms are equal or the local entry is committed. Raft excludes
    /// this, unless a data directory was copied and both copies have voted.
    LogReplaced {
        /// Leader that provides the new state.
        leader: NodeId,
        /// First index at which the logs differ.
        index: LogIndex,
        /// Applied index of this node. If it is not below `index`, acknowledged writes are lost.
        applied: LogIndex,
    },
    /// A message of a peer was dropped.
    MessageRefused {
        /// Sender of the message.
        from: NodeId,
        /// Reason to drop the message.
        why: MessageFault,
    },
    /// Stop the node. No further output follows.
    Halt(HaltReason),
}
