//! Raft's messages and disk records. The protobuf types of the `raft` crate never leave the
//! process, because their parser is unsafe for untrusted bytes (RUSTSEC-2024-0437).

use super::members::conf_change_bytes;
use crate::{
    Error, Members,
    codec::{self, ENTRY_BYTES, decode_body},
    content::{Blob, Content, Data},
};
use base::{Engine, MemberChange};
use bytes::Bytes;
use raft::eraftpb;
use serde::{Deserialize, Serialize};

/// Oldest readable record version. Its snapshot records have no checksum; the other records are the
/// same.
const FIRST_RECORD_VERSION: u8 = 1;

/// Log entry, as sent to peers and stored on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogEntry {
    pub(crate) term: u64,
    pub(crate) index: u64,
    pub(crate) content: Content,
}

impl LogEntry {
    pub(crate) fn from_engine(entry: &eraftpb::Entry) -> Self {
        let content = match entry.get_entry_type() {
            eraftpb::EntryType::EntryNormal => Content::Data(data_of(entry)),
            eraftpb::EntryType::EntryConfChange | eraftpb::EntryType::EntryConfChangeV2 => {
                Content::Members(changes_of(entry))
            }
        };
        Self { term: entry.term, index: entry.index, content }
    }

    /// Encodes the entry for the disk.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let bytes = Vec::with_capacity(ENTRY_BYTES + self.content.data_bytes());
        codec::encode_onto(Engine::Raft, bytes, self)
    }

    pub(crate) fn into_engine(self) -> eraftpb::Entry {
        eraftpb::Entry { term: self.term, index: self.index, ..entry_of(self.content) }
    }
}

/// Creates an entry without term and index.
pub(crate) fn entry_of(content: Content) -> eraftpb::Entry {
    match content {
        Content::Data(Data { bytes, checksum }) => {
            let context = checksum.into_iter().flat_map(u32::to_le_bytes).collect();
            eraftpb::Entry { context, ..data_entry(bytes) }
        }
        Content::Members(changes) => members_entry(&changes),
    }
}

/// The data of a normal entry, whose `context` carries the checksum through the engine.
pub(crate) fn data_of(entry: &eraftpb::Entry) -> Data {
    Data { bytes: entry.data.clone(), checksum: known_checksum(entry) }
}

pub(crate) fn known_checksum(entry: &eraftpb::Entry) -> Option<u32> {
    let is_normal = entry.get_entry_type() == eraftpb::EntryType::EntryNormal;
    entry.context.first_chunk().filter(|_| is_normal).map(|bytes| u32::from_le_bytes(*bytes))
}

fn data_entry(data: Bytes) -> eraftpb::Entry {
    eraftpb::Entry { data, ..Default::default() }
}

/// Creates the log entry of a membership change. `data` contains the protobuf form, which the
/// engine parses when the change is proposed. `context` contains our own encoding, which
/// `changes_of` reads.
fn members_entry(changes: &[MemberChange]) -> eraftpb::Entry {
    let mut entry = eraftpb::Entry::default();
    entry.set_entry_type(eraftpb::EntryType::EntryConfChangeV2);
    if !changes.is_empty() {
        entry.data = conf_change_bytes(changes).into();
        entry.context = body(&changes).into();
    }
    entry
}

pub(crate) fn changes_of(entry: &eraftpb::Entry) -> Vec<MemberChange> {
    if entry.context.is_empty() {
        return Vec::new(); // The engine ended a joint change.
    }
    postcard::from_bytes(&entry.context).expect("only `members_entry` writes this context")
}

/// Metadata of a snapshot or compaction point: it stands for the log up to and including `index`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotMeta {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) members: Members,
    /// Checksum of all entries up to `index`, see [`super::memory_log::chain`]. `None` in logs of
    /// the first record version.
    pub(crate) checksum: Option<u32>,
}

impl SnapshotMeta {
    pub(crate) fn into_engine(self) -> eraftpb::Snapshot {
        // The engine does not use `data`, and neither do our snapshots, whose rows are sent
        // separately. So `data` can carry the checksum.
        let data = self.checksum.map(u32::to_le_bytes).into_iter().flatten().collect();
        let mut snapshot = eraftpb::Snapshot { data, ..Default::default() };
        let meta = snapshot.mut_metadata();
        meta.index = self.index;
        meta.term = self.term;
        meta.set_conf_state(self.members.state());
        snapshot
    }

    pub(crate) fn from_engine(snapshot: &eraftpb::Snapshot) -> Self {
        let meta = snapshot.get_metadata();
        Self {
            index: meta.index,
            term: meta.term,
            checksum: snapshot.data.first_chunk().map(|bytes| u32::from_le_bytes(*bytes)),
            members: Members::from_state(meta.get_conf_state()),
        }
    }
}

/// Raft state that must survive a crash, besides the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HardState {
    pub(crate) term: u64,
    pub(crate) vote: u64,
    pub(crate) commit: u64,
}

impl From<HardState> for crate::writes::TermAndCommit {
    fn from(HardState { term, commit, .. }: HardState) -> Self {
        Self { term, commit }
    }
}

/// Type of a Raft message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageKind {
    /// Entries from the leader to a follower. If lost, repeated after the next heartbeat.
    Append,
    /// Reply to `Append`: the last index that the follower has accepted, or a hint where its log
    /// differs.
    AppendReply,
    /// Request for a vote. If lost, the candidate retries in a higher term.
    Vote,
    /// Vote granted or refused.
    VoteReply,
    /// Request for a vote without raising the term, so that a returning isolated node does not
    /// depose the leader.
    PreVote,
    /// Answer to `PreVote`, granted or refused.
    PreVoteReply,
    /// Snapshot for a follower that needs compacted entries. The rows are sent separately.
    Snapshot,
    /// Heartbeat of the leader. Its context names the newest read request (see
    /// `read_requests.rs`). If lost, the next heartbeat replaces it.
    Heartbeat,
    /// Answer to `Heartbeat`, with the same context.
    HeartbeatReply,
    /// Tells the target of a leadership transfer to start an election at once.
    TimeoutNow,
    /// Request for a read index. If lost, the follower repeats it.
    ReadIndex,
    /// Answer with the read index.
    ReadIndexReply,
}

impl MessageKind {
    pub(crate) fn is_of_vote(self) -> bool {
        matches!(self, Self::Vote | Self::VoteReply | Self::PreVote | Self::PreVoteReply)
    }
}

/// Message of Raft.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    pub(crate) kind: MessageKind,
    pub(crate) term: u64,
    pub(crate) log_term: u64,
    pub(crate) index: u64,
    pub(crate) commit: u64,
    pub(crate) commit_term: u64,
    /// Whether a reply refuses the request.
    pub reject: bool,
    pub(crate) reject_hint: u64,
    /// In replies of a diverged follower: minimum index of the snapshot it needs. Otherwise 0.
    pub(crate) request_snapshot: u64,
    /// Checksum of the sender's log: up to `index` in appends, up to `commit` in vote messages.
    /// `None` in other messages, and if the sender no longer has that entry.
    pub(crate) checksum: Option<u32>,
    pub(crate) context: Blob<Box<[u8]>>,
    pub(crate) entries: Vec<LogEntry>,
    pub(crate) snapshot: Option<Box<SnapshotMeta>>,
}

impl Message {
    /// Type of the message.
    #[must_use]
    pub fn kind(&self) -> MessageKind {
        self.kind
    }

    /// An append without entries must not overtake the entries that it follows. The follower would
    /// reject it, and the leader would send them again.
    pub(crate) fn is_bulk(&self) -> bool {
        self.kind == MessageKind::Append
    }

    /// `None` for messages that are local to the engine.
    pub(crate) fn from_engine(mut message: eraftpb::Message) -> Option<Self> {
        use eraftpb::MessageType as T;
        let kind = match message.get_msg_type() {
            T::MsgAppend => MessageKind::Append,
            T::MsgAppendResponse => MessageKind::AppendReply,
            T::MsgRequestVote => MessageKind::Vote,
            T::MsgRequestVoteResponse => MessageKind::VoteReply,
            T::MsgRequestPreVote => MessageKind::PreVote,
            T::MsgRequestPreVoteResponse => MessageKind::PreVoteReply,
            T::MsgSnapshot => MessageKind::Snapshot,
            T::MsgHeartbeat => MessageKind::Heartbeat,
            T::MsgHeartbeatResponse => MessageKind::HeartbeatReply,
            T::MsgTimeoutNow => MessageKind::TimeoutNow,
            T::MsgReadIndex => MessageKind::ReadIndex,
            T::MsgReadIndexResp => MessageKind::ReadIndexReply,
            T::MsgHup
            | T::MsgBeat
            | T::MsgPropose
            | T::MsgUnreachable
            | T::MsgSnapStatus
            | T::MsgCheckQuorum
            | T::MsgTransferLeader => return None,
        };
        let mut context = message.take_context();
        let mut entries: Vec<_> = message.entries.iter().map(LogEntry::from_engine).collect();
        if matches!(kind, MessageKind::ReadIndex | MessageKind::ReadIndexReply) {
            // The engine stores the name of a read round as the data of an entry.
            context = message.entries.first().map(|entry| entry.data.clone()).unwrap_or_default();
            entries.clear();
        }
        let snapshot = (kind == MessageKind::Snapshot)
            .then(|| SnapshotMeta::from_engine(message.get_snapshot()));
        Some(Self {
            kind,
            term: message.term,
            log_term: message.log_term,
            index: message.index,
            commit: message.commit,
            commit_term: message.commit_term,
            reject: message.reject,
            reject_hint: message.reject_hint,
            request_snapshot: message.request_snapshot,
            checksum: None,
            context: Blob(context[..].into()),
            entries,
            snapshot: snapshot.map(Box::new),
        })
    }

    pub(crate) fn into_engine(self, from: u64, to: u64) -> eraftpb::Message {
        use eraftpb::MessageType as T;
        let mut message = eraftpb::Message::default();
        message.set_msg_type(match self.kind {
            MessageKind::Append => T::MsgAppend,
            MessageKind::AppendReply => T::MsgAppendResponse,
            MessageKind::Vote => T::MsgRequestVote,
            MessageKind::VoteReply => T::MsgRequestVoteResponse,
            MessageKind::PreVote => T::MsgRequestPreVote,
            MessageKind::PreVoteReply => T::MsgRequestPreVoteResponse,
            MessageKind::Snapshot => T::MsgSnapshot,
            MessageKind::Heartbeat => T::MsgHeartbeat,
            MessageKind::HeartbeatReply => T::MsgHeartbeatResponse,
            MessageKind::TimeoutNow => T::MsgTimeoutNow,
            MessageKind::ReadIndex => T::MsgReadIndex,
            MessageKind::ReadIndexReply => T::MsgReadIndexResp,
        });
        message.from = from;
        message.to = to;
        message.term = self.term;
        message.log_term = self.log_term;
        message.index = self.index;
        message.commit = self.commit;
        message.commit_term = self.commit_term;
        message.reject = self.reject;
        message.reject_hint = self.reject_hint;
        message.request_snapshot = self.request_snapshot;
        let mut entries: Vec<_> = self.entries.into_iter().map(LogEntry::into_engine).collect();
        if matches!(self.kind, MessageKind::ReadIndex | MessageKind::ReadIndexReply) {
            entries = vec![data_entry(self.context.0.into())];
        } else {
            message.context = self.context.0.into();
        }
        message.set_entries(entries.into());
        if let Some(snapshot) = self.snapshot {
            message.set_snapshot(snapshot.into_engine());
        }
        message
    }
}

const PLAIN: &str = "plain data always serializes";

fn body(value: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(value, Vec::new()).expect(PLAIN)
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    codec::encode(Engine::Raft, value)
}

/// Decodes a record type that is unchanged since the first version.
pub(crate) fn decode_record<'a, T: Deserialize<'a>>(
    what: &'static str,
    bytes: &'a [u8],
) -> Result<T, Error> {
    match bytes.split_first() {
        Some((&FIRST_RECORD_VERSION, body)) => decode_body(what, body),
        _ => codec::decode(Engine::Raft, what, bytes),
    }
}

pub(crate) fn decode_snapshot_record(bytes: &[u8]) -> Result<SnapshotMeta, Error> {
    const WHAT: &str = "the snapshot record";
    match bytes.split_first() {
        Some((&FIRST_RECORD_VERSION, body)) => {
            let no_checksum = postcard::to_extend(&None::<u32>, body.to_vec()).expect(PLAIN);
            decode_body(WHAT, &no_checksum)
        }
        _ => codec::decode(Engine::Raft, WHAT, bytes),
    }
}
