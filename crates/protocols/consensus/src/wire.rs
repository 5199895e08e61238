//! Encoding of peer messages and disk records: postcard after a version byte. The engine's protobuf types never leave
//! the process, because their parser is unsafe for untrusted bytes (RUSTSEC-2024-0437).

use crate::{Error, Members, members::conf_change_bytes};
use base::MemberChange;
use bytes::Bytes;
use raft::eraftpb;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;

/// Format version of messages and records.
pub const WIRE_VERSION: u8 = 2;
/// Oldest readable record version. Its snapshot records have no checksum; the other records are the same.
const FIRST_RECORD_VERSION: u8 = 1;

/// Maximum size of a readable message in bytes, well above the largest valid one.
pub const MESSAGE_BYTES_MAX: usize = 72 << 20;

/// Typical size of a message without its entries. Like `ENTRY_BYTES` for an entry without its data,
/// it is only used to reserve memory.
const MESSAGE_BYTES: usize = 96;
const ENTRY_BYTES: usize = 32;

/// Limit for terms and indexes, so that incrementing them never overflows. Larger ones come from a faulty peer.
pub(crate) const NUMBER_MAX: u64 = 1 << 62;

/// Bytes that serde handles as one block instead of byte by byte. With `Bytes` inside, the engine's
/// log, the pending write and the messages to all followers share one copy of an entry's data.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Blob<T = Bytes>(pub(crate) T);

impl<T: AsRef<[u8]>> fmt::Debug for Blob<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} B", self.0.as_ref().len())
    }
}

impl<T: AsRef<[u8]>> Serialize for Blob<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0.as_ref())
    }
}

impl<'de, T: From<Vec<u8>>> Deserialize<'de> for Blob<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Vec<u8>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }
            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
                Ok(bytes.to_vec())
            }
        }
        deserializer.deserialize_bytes(Visitor).map(|bytes| Self(bytes.into()))
    }
}

/// Content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Content {
    /// Proposed data. Empty in the no-op entry that a new leader appends.
    Data(Blob),
    /// Membership change. Empty at the end of a joint change.
    Members(Vec<MemberChange>),
}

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
            eraftpb::EntryType::EntryNormal => Content::Data(Blob(entry.data.clone())),
            eraftpb::EntryType::EntryConfChange | eraftpb::EntryType::EntryConfChangeV2 => {
                Content::Members(changes_of(entry))
            }
        };
        Self { term: entry.term, index: entry.index, content }
    }

    /// Encodes the entry for the disk.
    pub(crate) fn encode(&self) -> Vec<u8> {
        encode_onto(Vec::with_capacity(ENTRY_BYTES + self.data_bytes()), self)
    }

    fn data_bytes(&self) -> usize {
        match &self.content {
            Content::Data(data) => data.0.len(),
            Content::Members(_) => 0,
        }
    }

    pub(crate) fn into_engine(self) -> eraftpb::Entry {
        let mut entry = match self.content {
            Content::Data(data) => data_entry(data.0),
            Content::Members(changes) => members_entry(&changes),
        };
        entry.term = self.term;
        entry.index = self.index;
        entry
    }
}

pub(crate) fn data_entry(data: Bytes) -> eraftpb::Entry {
    eraftpb::Entry { data, ..Default::default() }
}

/// Creates the log entry of a membership change. `data` contains the protobuf form, which the engine parses when the
/// change is proposed. `context` contains our own encoding, which `changes_of` reads.
pub(crate) fn members_entry(changes: &[MemberChange]) -> eraftpb::Entry {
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
    /// Checksum of all entries up to `index`, see [`crate::memory_log::chain`]. `None` in logs of the first record
    /// version.
    pub(crate) checksum: Option<u32>,
}

impl SnapshotMeta {
    pub(crate) fn into_engine(self) -> eraftpb::Snapshot {
        // The engine does not use `data`, and neither do our snapshots, whose rows are sent separately. So `data` can
        // carry the checksum.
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

/// Type of a message.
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
    /// Request for a vote without raising the term, so that a returning isolated node does not depose the leader.
    PreVote,
    /// Answer to `PreVote`, granted or refused.
    PreVoteReply,
    /// Snapshot for a follower that needs compacted entries. The rows are sent separately.
    Snapshot,
    /// Heartbeat of the leader. Its context names the current ReadIndex round (see `reads.rs`). If lost, the next
    /// heartbeat replaces it.
    Heartbeat,
    /// Answer to `Heartbeat`, with the same read round.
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

/// Message between two nodes. The connection identifies the sender.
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
    /// Checksum of the sender's log: up to `index` in appends, up to `commit` in vote messages. `None` in other
    /// messages, and if the sender no longer has that entry.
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

    /// Number of log entries in the message.
    #[must_use]
    pub fn entries(&self) -> usize {
        self.entries.len()
    }

    /// Applied index of the snapshot that the message announces.
    #[must_use]
    pub fn snapshot_index(&self) -> Option<base::LogIndex> {
        self.snapshot.as_ref().map(|snapshot| base::LogIndex(snapshot.index))
    }

    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_onto(Vec::new())
    }

    /// Appends the encoded message to `bytes`.
    #[must_use]
    pub fn encode_onto(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        let entries = self.entries.iter().map(|entry| ENTRY_BYTES + entry.data_bytes());
        // Avoids copying the entries whenever the buffer grows.
        bytes.reserve(MESSAGE_BYTES + entries.sum::<usize>());
        encode_onto(bytes, self)
    }

    /// Decodes a message. Never panics.
    ///
    /// # Errors
    /// [`Error::Version`] or [`Error::Malformed`].
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        const WHAT: &str = "a consensus message";
        if bytes.len() > MESSAGE_BYTES_MAX {
            return Err(Error::Malformed { what: WHAT, why: "it is too long" });
        }
        decode(WHAT, bytes)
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
    encode_onto(Vec::new(), value)
}

fn encode_onto(mut bytes: Vec<u8>, value: &impl Serialize) -> Vec<u8> {
    bytes.push(WIRE_VERSION);
    postcard::to_extend(value, bytes).expect(PLAIN)
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(
    what: &'static str,
    bytes: &'a [u8],
) -> Result<T, Error> {
    match bytes.split_first() {
        None => Err(Error::Malformed { what, why: "it is empty" }),
        Some((&WIRE_VERSION, body)) => read(what, body),
        Some((&found, _)) => Err(Error::Version { what, found, known: WIRE_VERSION }),
    }
}

/// Decodes a record type that is unchanged since the first version.
pub(crate) fn decode_record<'a, T: Deserialize<'a>>(
    what: &'static str,
    bytes: &'a [u8],
) -> Result<T, Error> {
    match bytes.split_first() {
        Some((&FIRST_RECORD_VERSION, body)) => read(what, body),
        _ => decode(what, bytes),
    }
}

pub(crate) fn decode_snapshot_record(bytes: &[u8]) -> Result<SnapshotMeta, Error> {
    const WHAT: &str = "the snapshot record";
    match bytes.split_first() {
        Some((&FIRST_RECORD_VERSION, body)) => {
            let no_checksum = postcard::to_extend(&None::<u32>, body.to_vec()).expect(PLAIN);
            read(WHAT, &no_checksum)
        }
        _ => decode(WHAT, bytes),
    }
}

fn read<'a, T: Deserialize<'a>>(what: &'static str, body: &'a [u8]) -> Result<T, Error> {
    match postcard::take_from_bytes(body) {
        Ok((value, [])) => Ok(value),
        Ok(_) => Err(Error::Malformed { what, why: "it has trailing bytes" }),
        Err(_) => Err(Error::Malformed { what, why: "its content is malformed" }),
    }
}
