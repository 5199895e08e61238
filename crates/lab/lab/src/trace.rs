//! The result of a run. Its JSON form is all that the page of the lab knows.

use base::{Duration, Engine};
use serde::{Serialize, Serializer};
use std::{collections::BTreeMap, fmt};

/// Version of the JSON form. Readers skip unknown kinds of events, so new kinds need no new
/// version.
pub const FORMAT: u32 = 2;

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Trace {
    pub format: u32,
    pub source: &'static str,
    /// Version of Trine. Another build may give another trace for the same text and seed.
    pub version: &'static str,
    pub story: String,
    pub seed: u64,
    pub protocol: Protocol,
    /// The panel that shows the state of the nodes.
    pub panel: &'static str,
    /// Usual time of a message.
    pub hop: Time,
    /// The step that "write here" adds, with `{node}` in the place of the node.
    pub write: String,
    pub title: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<Text>,
    /// Only the stories that come with Trine have references.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub references: Option<References>,
    pub nodes: Vec<TracedNode>,
    pub clients: Vec<Client>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Key>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spread: Option<Dissemination>,
    pub steps: Vec<Passage>,
    /// Sorted by time.
    pub events: Vec<Event>,
    /// The story with the outputs of this run.
    pub text: String,
    /// Outputs that differ from the recorded ones, steps that could not end, and violations found
    /// by checkers.
    pub failures: Vec<String>,
}

/// Further reading on a story. The files are part of the program, so they match the code that ran,
/// and need no network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct References {
    /// The protocol's page in the English manual.
    pub en: Document,
    /// The same page in Chinese.
    pub zh: Document,
    /// The source file that implements the rule.
    pub source: Document,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Document {
    /// From the root of the repository.
    pub path: &'static str,
    pub text: &'static str,
}

/// Virtual time since the start of the story. In JSON: milliseconds with three decimals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(pub Duration);

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(self.0.as_micros() as f64 / 1000.0)
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:.3} s", self.0.as_secs_f64()))
    }
}

/// A node, or a store of the cache: `n1`, `n2` and so on. `r1` is the store that starts as the
/// replica of `n1`, in clusters with two stores on each machine. In the mode `auto`, `s1` is the
/// second store on the machine of `n1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Node {
    pub(crate) letter: char,
    /// Counts from 0, so it is one less than the number in the name.
    pub(crate) index: usize,
}

impl Node {
    pub(crate) const fn new(index: usize) -> Self {
        Self { letter: 'n', index }
    }
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.letter, self.index + 1)
    }
}

impl Serialize for Node {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Text {
    pub en: String,
    pub zh: String,
}

impl Text {
    pub(crate) fn new(en: impl Into<String>, zh: impl Into<String>) -> Self {
        Self { en: en.into(), zh: zh.into() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    Distro,
    /// SWIM, by which nodes know each other.
    Gossip,
    /// Redis Cluster: hash slots, and the gossip of its bus.
    Slots,
    /// The cache mode `auto`: hash slots with a map in the log, and leases from the voters.
    Auto,
    /// The replicated log. In JSON: the name of the engine.
    #[serde(untagged)]
    Consensus(Engine),
}

impl Protocol {
    pub const RAFT: Self = Self::Consensus(Engine::Raft);
    pub const PAXOS: Self = Self::Consensus(Engine::Paxos);
    pub const ZAB: Self = Self::Consensus(Engine::Zab);

    pub(crate) const fn is_consensus(self) -> bool {
        matches!(self, Self::Consensus(_))
    }

    pub(crate) const fn is_cache(self) -> bool {
        matches!(self, Self::Slots | Self::Auto)
    }

    /// The protocol's word for the reign of a leader, in English and in Chinese.
    pub(crate) const fn term_words(self) -> [&'static str; 2] {
        match self {
            Self::PAXOS => ["ballot", "提案编号"],
            Self::ZAB | Self::Slots | Self::Auto => ["epoch", "纪元"],
            Self::RAFT | Self::Distro | Self::Gossip => ["term", "任期"],
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TracedNode {
    pub id: Node,
    /// Number of its colour; none in clusters with more nodes than colours.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub colour: Option<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Client {
    pub id: String,
    /// The node beside which it runs. It reaches what that node's machine reaches.
    pub node: Node,
}

/// The key of a story about the cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Key {
    pub name: String,
    pub slot: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Dissemination {
    pub fanout: usize,
    pub sweep: Vec<SweepRow>,
}

/// The cost of one piece of news in a cluster of one size.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SweepRow {
    pub nodes: usize,
    /// Rounds until all nodes know.
    pub rounds: u32,
    /// Size of one incremental exchange between two nodes, of which only one knows.
    pub bytes: usize,
    /// Size of the same exchange if it sends all members.
    pub bytes_full: usize,
}

/// The part of a story that one caption describes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Passage {
    /// End of the part.
    pub at: Time,
    /// Its steps and their outputs.
    pub lines: Vec<String>,
    pub say: Text,
    pub note: Option<Text>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Event {
    pub at: Time,
    /// The node whose state changes, or that receives a request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<Node>,
    #[serde(flatten)]
    pub kind: EventKind,
    /// Whether the event is background, such as a heartbeat.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub routine: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum EventKind {
    /// All cut directions. `sides` is empty unless they separate the nodes into groups.
    Network {
        sides: Vec<Vec<Node>>,
        cut: Vec<(Node, Node)>,
    },
    Message(Message),
    Request {
        id: usize,
        client: String,
        text: String,
    },
    Answer {
        id: usize,
        outcome: Outcome,
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<String>,
    },
    Process {
        state: Process,
    },
    Disk {
        slow: bool,
    },
    Role(Role),
    /// In the sandbox: all variables of the node, whenever one of them changes.
    Variables(Variables),
    /// Whether the node counts towards a majority. Without this event, it does.
    Voter {
        votes: bool,
    },
    /// The election timer or the write lease ends at `until`, and lasts at most `full`.
    Timer {
        #[serde(skip_serializing_if = "Option::is_none")]
        until: Option<Time>,
        full: Time,
    },
    /// An entry has become durable, or Multi-Paxos has accepted it again in a higher ballot.
    Append(LogEntry),
    /// The entries from `index` on are removed. `value` lists their values.
    Truncate {
        index: u64,
        value: String,
    },
    /// Multi-Paxos: the entry at `index` gives way to another one. Later entries remain.
    Overwrite {
        index: u64,
        value: String,
    },
    /// Multi-Paxos: the entry at `index` is chosen, but has no effect, because an entry of a later
    /// origin precedes it.
    Skip {
        index: u64,
        value: String,
    },
    /// The entries up to `index` are committed. `value` lists the values of those that were not
    /// before.
    Commit {
        index: u64,
        value: String,
    },
    Record(Record),
    /// The rendezvous hash of this node and an instance's address, scaled to four digits.
    Hash {
        key: String,
        address: String,
        hash: u64,
    },
    /// An entry in the node's SWIM member list. Without a state, it does not know the member.
    Member {
        about: Node,
        #[serde(skip_serializing_if = "Option::is_none")]
        state: Option<Liveness>,
    },
    /// The instance with this name has died.
    Crash {
        key: String,
    },
    /// Checksum of the records of one owner, shortened.
    Digest {
        owner: Node,
        #[serde(skip_serializing_if = "Option::is_none")]
        sum: Option<String>,
    },
    Learn {
        round: u32,
    },
    /// Newer news has replaced what the node knows.
    Forget,
    /// The slots that a store claims, as first and last slot.
    Slots {
        ranges: Vec<(u16, u16)>,
    },
    /// With `set detail maps`: the slots of `about` in the slot map of this store.
    Owner {
        about: Node,
        ranges: Vec<(u16, u16)>,
    },
    /// With `set detail keys`: the keys in the memory of a store.
    Keys {
        names: Vec<String>,
    },
    /// The share of a core that the step `load` takes at a store.
    Load {
        percent: u64,
    },
    /// The guarantee that is in force for the shard of a store, as far as its node knows.
    Consistency {
        linearizable: bool,
    },
    /// The key that the warning `hot-slot` names for the shard of a primary.
    Hot {
        #[serde(skip_serializing_if = "Option::is_none")]
        key: Option<String>,
    },
    Opinion {
        about: Node,
        state: Health,
    },
    Vote {
        #[serde(rename = "for")]
        candidate: Node,
        term: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Message {
    pub from: Node,
    pub to: Node,
    #[serde(rename = "type")]
    pub name: &'static str,
    /// What it carries, as words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Time at which it reaches its receiver or a cut.
    pub end: Time,
    pub fate: Fate,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reply: bool,
    /// If it carries the news of a story about gossip: the round in which it was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round: Option<u32>,
    /// Whether its receiver knew the news already.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub duplicate: bool,
    /// Term or ballot of the sender.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// With `set detail high`: index and term of the entry that must precede the new ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous: Option<(u64, u64)>,
    /// Times at which an `until` has found it. The pictures of those passages show it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub awaited: Vec<Time>,
    #[serde(flatten)]
    pub handling: Handling,
}

/// A name and its value. A name occurs once for each element of a list.
pub type Field = (&'static str, String);

/// The facts that a reader needs to inspect or drop a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Handling {
    /// Recorded only in the sandbox.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<Field>,
    /// Whether it cannot be dropped: it is a part of a byte stream, or TCP retransmits it after a
    /// partition.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reliable: bool,
    /// Time of the step `drop` that has removed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped: Option<Time>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Variables {
    pub fields: Vec<Field>,
    /// The node's variables about other nodes. All rows have the same names.
    pub peers: BTreeMap<Node, Vec<Field>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Fate {
    Arrived,
    Lost,
    /// It waits at a cut. If it is delivered after the heal, that is a second message.
    Held,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    Ok,
    /// A read that its node could not confirm, and has marked so.
    Stale,
    /// The request has had no effect.
    Refused,
    /// A write that may or may not take effect.
    Unknown,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ok => "ok",
            Self::Stale => "stale",
            Self::Refused => "refused",
            Self::Unknown => "unknown",
        })
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Process {
    #[default]
    Up,
    Paused,
    Stopped,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Role {
    /// `leader`, `follower`, `pre-candidate`, `candidate`, `peer`, `primary` or `replica`.
    pub role: &'static str,
    /// Phase of Multi-Paxos or ZAB that the node must finish before it serves, or the part of a
    /// primary in a move.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phase: Option<&'static str>,
    /// Term of Raft, ballot of Multi-Paxos, or epoch of ZAB and of the slots.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub votes: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needs: Option<usize>,
    /// Primary of a replica.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<Node>,
}

impl Role {
    pub(crate) const fn new(role: &'static str, term: Option<u64>) -> Self {
        Self { role, phase: None, term, votes: None, needs: None, of: None }
    }

    /// Whether the node leads, and has finished its recovery.
    pub(crate) fn is_serving_leader(&self) -> bool {
        self.role == "leader" && self.phase.is_none()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LogEntry {
    pub index: u64,
    /// Term, ballot or epoch in which the entry was first proposed.
    pub term: u64,
    /// Multi-Paxos: the ballot in which this node has accepted it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ballot: Option<u64>,
    /// ZAB: the second half of its zxid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counter: Option<u64>,
    /// What a client has written; none in a no-op, and in Trine's own entries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Whether it is an entry of Trine itself, such as a change of the members.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub internal: bool,
}

/// A `distro::Version`. The later `since` wins, and then the higher `seq`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Version {
    /// Time of the registration or takeover, by the owner's hybrid clock.
    pub since: Time,
    /// Number of the owner's change, from 1.
    pub seq: u64,
}

/// State of a member in SWIM.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Liveness {
    Alive,
    Suspect,
    Down,
    Left,
}

impl fmt::Display for Liveness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Alive => "alive",
            Self::Suspect => "suspect",
            Self::Down => "down",
            Self::Left => "left",
        })
    }
}

/// The registration of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Record {
    pub key: String,
    pub owner: Node,
    pub version: Version,
    pub state: Listing,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Listing {
    Listed,
    /// Its owner has been gone for too long.
    Hidden,
    Gone,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    Ok,
    /// Suspected by this store, or reported by this voter.
    Pfail,
    /// Suspected by a majority of the primaries, or reported by a majority of the voters.
    Fail,
}
