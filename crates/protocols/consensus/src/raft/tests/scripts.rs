//! Runs Raft's scripts in `tests/scripts` on a single node. They show which messages the node sends
//! only after a disk write is durable.

use super::*;
use crate::{
    content::{Blob, Content},
    reads::RoundName,
};
use std::{collections::BTreeMap, fmt::Write as _};
use testkit::{Subject, Wait};
use wire::{HardState, LogEntry, SnapshotMeta, decode_record};
use world::Disk;

/// A message with empty fields.
pub fn blank(kind: MessageKind, term: u64) -> Message {
    Message {
        kind,
        term,
        log_term: 0,
        index: 0,
        commit: 0,
        commit_term: 0,
        reject: false,
        reject_hint: 0,
        request_snapshot: 0,
        checksum: None,
        context: Blob::default(),
        entries: Vec::new(),
        snapshot: None,
    }
}

pub struct Conversation {
    node: Consensus,
    settings: Settings,
    disk: Disk,
    writes: Vec<(WriteId, LogWrite)>,
    now: Now,
    /// The distinct contexts of the heartbeats so far. Scripts call them `round 1`, `round 2`, ….
    rounds: Vec<Box<[u8]>>,
}

/// Parses a message and its sender. Only the needed fields are given:
/// `kind from 2 term 5 prev 1/1 entries 2:x,3:y commit 2 last 1/1 index 4 reject hint 3`.
/// A heartbeat reply repeats one of `rounds` (`round 1`), and a read request has a `name`.
fn parse(words: &[&str], rounds: &[Box<[u8]>]) -> (NodeId, Message) {
    let mut fields = BTreeMap::new();
    let mut rest = words[1..].iter();
    while let Some(name) = rest.next() {
        let value = if *name == "reject" { "1" } else { rest.next().unwrap() };
        fields.insert(*name, value);
    }
    let number = |name| fields.get(name).map_or(0, |v: &&str| v.parse().unwrap());
    let pair = |name| {
        let (a, b) = fields.get(name).map_or(("0", "0"), |v: &&str| v.split_once('/').unwrap());
        (a.parse::<u64>().unwrap(), b.parse::<u64>().unwrap())
    };
    let term = number("term");
    let kind = match words[0] {
        "append" => MessageKind::Append,
        "append-reply" => MessageKind::AppendReply,
        "vote" => MessageKind::Vote,
        "vote-reply" => MessageKind::VoteReply,
        "prevote" => MessageKind::PreVote,
        "prevote-reply" => MessageKind::PreVoteReply,
        "snapshot" => MessageKind::Snapshot,
        "heartbeat" => MessageKind::Heartbeat,
        "heartbeat-reply" => MessageKind::HeartbeatReply,
        "read-index" => MessageKind::ReadIndex,
        "timeout-now" => MessageKind::TimeoutNow,
        _ => testkit::unknown(words),
    };
    let mut message = blank(kind, term);
    (message.index, message.log_term) =
        pair(if kind == MessageKind::Vote { "last" } else { "prev" });
    message.commit = number("commit");
    message.reject = fields.contains_key("reject");
    message.reject_hint = number("hint");
    if fields.contains_key("index") {
        message.index = number("index");
    }
    if let Some(round) = (number("round") as usize).checked_sub(1) {
        message.context = Blob(rounds[round].clone());
    }
    if kind == MessageKind::ReadIndex {
        let name: RoundName = std::array::from_fn(|_| number("name") as u8);
        message.context = Blob(name.into());
    }
    for text in fields.get("entries").into_iter().flat_map(|text| text.split(',')) {
        let (index, data) = text.split_once(':').unwrap();
        let content = Content::Data(Vec::from(data).into());
        message.entries.push(LogEntry { term, index: index.parse().unwrap(), content });
    }
    if kind == MessageKind::Snapshot {
        let (index, term) = pair("at");
        let members =
            Members { voters: vec![NodeId(1), NodeId(2), NodeId(3)], ..Members::default() };
        message.snapshot = Some(SnapshotMeta { index, term, checksum: Some(0), members }.into());
    }
    (NodeId(number("from")), message)
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            // `start` takes the ids of the voters. The node under test is n1.
            ["start", ref voters @ ..] => *self = Self::new(voters),
            ["propose", id, data] => {
                let id = ProposalId(id.parse().unwrap());
                self.node.step(self.now, Input::Propose { id, data: Vec::from(data).into() });
            }
            ["read", id] => {
                let id = RequestId(id.parse().unwrap());
                self.node.step(self.now, Input::ReadIndex { id });
            }
            ["fsync"] => {
                let mut staged = None;
                for (id, write) in std::mem::take(&mut self.writes) {
                    if let Some((index, _)) = write.install {
                        staged = Some((index.0, Vec::new()));
                    }
                    self.disk.write(&write, &mut staged);
                    self.node.step(self.now, Input::Persisted(id));
                }
            }
            ["crash"] => {
                self.writes.clear();
                let recovered = self.disk.recovered.clone();
                self.node = Consensus::recover(self.settings.clone(), self.now, recovered).unwrap();
            }
            _ => {
                let (from, message) = parse(words, &self.rounds);
                self.node.step(self.now, Input::Message { from, message: message.into() });
            }
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.node.deadline(), &mut self.now) {
            self.node.step(self.now, Input::Wake);
        }
        self.output()
    }
}

impl Conversation {
    pub fn new(voters: &[&str]) -> Self {
        let voters = voters.iter().map(|id| NodeId(id.parse().unwrap())).collect();
        let settings = Settings::new(NodeId(1), voters, 1);
        let node =
            Consensus::recover(settings.clone(), Now::START, RecoveredLog::default()).unwrap();
        let disk = Disk::default();
        Self { node, settings, disk, writes: Vec::new(), now: Now::START, rounds: Vec::new() }
    }

    fn show_context(&mut self, Message { kind, context: Blob(context), .. }: &Message) -> String {
        match kind {
            MessageKind::Heartbeat if !context.is_empty() => {
                if !self.rounds.contains(context) {
                    self.rounds.push(context.clone());
                }
                let position = self.rounds.iter().position(|it| it == context).unwrap();
                format!(" round={}", position + 1)
            }
            MessageKind::ReadIndexReply => {
                let name = RoundName::try_from(&context[..]).expect("the name of a round");
                format!(" name={}", name[0])
            }
            _ => String::new(),
        }
    }

    fn output(&mut self) -> String {
        let mut text = String::new();
        while let Some(output) = self.node.poll() {
            if let Some(line) = self.show(output) {
                writeln!(text, "{line}").unwrap();
            }
        }
        text
    }

    fn show(&mut self, output: Output) -> Option<String> {
        Some(match output {
            Output::Persist { id, write } => {
                let write = write.into_value();
                let mut text = format!("persist {}", id.0);
                if let Some((index, _)) = &write.install {
                    write!(text, " install={index}").unwrap();
                }
                if let Some(from) = write.truncate_from {
                    write!(text, " truncate={from}").unwrap();
                }
                let entries: Vec<_> =
                    write.entries.iter().map(|(at, _)| at.0.to_string()).collect();
                if !entries.is_empty() {
                    write!(text, " entries={}", entries.join(",")).unwrap();
                }
                if let Some(bytes) = &write.hard_state {
                    let state: HardState = decode_record("", bytes).unwrap();
                    write!(
                        text,
                        " term={} vote={} commit={}",
                        state.term, state.vote, state.commit
                    )
                    .unwrap();
                }
                self.writes.push((id, write));
                text
            }
            Output::Send { to, mut message } => {
                let message = message.as_raft_mut().unwrap();
                let no = if message.reject { " no" } else { "" };
                let Message { kind, term, index, .. } = *message;
                let context = self.show_context(message);
                format!("→ {to} {kind:?} term={term} index={index}{no}{context}")
            }
            Output::Apply { index, data, proposal, .. } => {
                let data = String::from_utf8(data.to_vec()).unwrap();
                let asker = proposal.map_or(String::new(), |id| format!(" for {id}"));
                format!("apply {index} {data}{asker}")
            }
            Output::Leader { leader, term, is_self } => {
                let who = leader.map_or("nobody".into(), |id| id.to_string());
                format!("leader {who} {term}{}", if is_self { " (me)" } else { "" })
            }
            Output::MembersChanged { .. } => return None,
            Output::Advance { index, term: _ } => format!("advance {index}"),
            Output::Restore { index } => format!("restore {index}"),
            other => format!("{other:?}"),
        })
    }
}
