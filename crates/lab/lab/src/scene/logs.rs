//! Consensus: clients that write and read configs, and the roles, timers, logs and messages of the
//! nodes.

use super::cluster::{Cluster, LOOPBACK_TIME, escaped, http_request, json};
use crate::{
    recorder::{CallResult, Label, Weight},
    story::{Detail, Setup},
    trace::{Client, EventKind, LogEntry, Node, Outcome, Protocol, Role, Time},
};
use base::LogIndex;
use bytes::Bytes;
use consensus::{InspectedEntry, Purpose};
use http::{Method, StatusCode};
use node::ProposalMessage;
use sim::{ClientEvent, ConfigOp};
use std::collections::BTreeMap;

pub(super) struct Logs {
    /// Last index before the story. The entries up to it have formed the cluster, and are not
    /// shown.
    before: u64,
    /// By leader and follower: index of the last entry with a value that the follower has not
    /// acknowledged.
    unacknowledged: BTreeMap<(Node, Node), LogIndex>,
    /// The key whose name is not shown beside its values.
    key: String,
    detail: Detail,
}

impl Logs {
    pub(super) fn after(before: u64, setup: &Setup) -> Self {
        Self {
            before,
            unacknowledged: BTreeMap::new(),
            key: setup.key().to_owned(),
            detail: setup.detail,
        }
    }

    /// `is_reading` is whether a client waits for a read. Otherwise, nodes confirm their freshness
    /// by a timer.
    pub(super) fn label(
        &mut self,
        (from, to): (Node, Node),
        message: &consensus::Message,
        is_reading: bool,
    ) -> Label {
        use Weight::{Data, Notable, Periodic, Routine};
        let message = message.inspect();
        let entries = message.entries.iter().map(|entry| self.entry(entry));
        let values: Vec<_> = entries.filter_map(|it| Some((it.index, it.value?))).collect();
        let weight = match message.purpose {
            Purpose::Replication => {
                self.unacknowledged
                    .extend(values.last().map(|(index, _)| ((from, to), LogIndex(*index))));
                Routine
            }
            Purpose::Acknowledgement(acknowledged) => {
                let awaited = self.unacknowledged.get(&(to, from)).copied();
                if awaited.is_some_and(|index| index <= acknowledged) {
                    self.unacknowledged.remove(&(to, from));
                }
                if awaited.is_some() { Data } else { Routine }
            }
            Purpose::Recovery => Notable,
            Purpose::Read if is_reading => Data,
            Purpose::Read | Purpose::Heartbeat => Periodic,
        };
        let label = if message.is_reply { Label::reply } else { Label::new };
        let values: Vec<String> = values.into_iter().map(|(_, value)| value).collect();
        let term = message.term.map(|term| term.0);
        let previous = message
            .previous
            .filter(|_| self.detail == Detail::High)
            .map(|(index, term)| (index.0, term.0));
        Label { term, previous, ..label(message.name, weight).carrying(&values) }
    }

    pub(super) fn entry(&self, entry: &InspectedEntry) -> LogEntry {
        let value = entry.data.as_deref().and_then(|data| self.value(data));
        let internal = value.is_none() && entry.data.as_ref().is_none_or(|data| !data.is_empty());
        let (ballot, counter) = (entry.ballot.map(|ballot| ballot.0), entry.counter);
        LogEntry { index: entry.index.0, term: entry.term.0, ballot, counter, value, internal }
    }

    /// What the data of an entry writes, as one word.
    fn value(&self, data: &[u8]) -> Option<String> {
        let changes = node::published_changes(data);
        let changes =
            changes.iter().filter_map(|it| Some((&*it.key.data_id, &*it.to.as_ref()?.content)));
        Some(self.describe(changes)).filter(|value| !value.is_empty())
    }

    fn describe<'a>(&self, changes: impl Iterator<Item = (&'a str, &'a str)>) -> String {
        let describe = |(key, value): (&str, &str)| {
            if key == self.key { value.to_owned() } else { format!("{key}={value}") }
        };
        changes.map(describe).collect::<Vec<_>>().join(",")
    }

    pub(super) fn label_proposal(&self, message: &ProposalMessage) -> Label {
        match message {
            ProposalMessage::Propose { entry, .. } => {
                Label::new("Forward", Weight::Routine).carrying(self.value(entry).as_slice())
            }
            ProposalMessage::Refused { .. } => Label::reply("Refused", Weight::Notable),
            ProposalMessage::Unknown { .. } => Label::reply("Unknown", Weight::Notable),
        }
    }
}

impl Cluster {
    /// First index at which the shown log of a node can still change.
    pub(super) fn first_open(&self, node: Node) -> LogIndex {
        LogIndex(self.recorder.states[&node].commit.max(self.logs.before) + 1)
    }

    pub(super) fn observe_log(&mut self, node: Node, state: &consensus::Inspection) {
        let term = Some(state.term.0);
        let role = match state.role {
            consensus::Role::Follower => Role::new("follower", term),
            consensus::Role::PreCandidate => Role::new("pre-candidate", term),
            consensus::Role::Candidate { votes } => Role {
                votes: Some(votes),
                needs: Some(state.quorum),
                ..Role::new("candidate", term)
            },
            consensus::Role::Leader => Role::new("leader", term),
        };
        self.recorder.update(node, EventKind::Role(Role { phase: state.phase, ..role }), false);
        self.recorder.update(node, EventKind::Voter { votes: state.is_voter }, true);
        let until = state.election_at.map(|at| self.story_time(node, at));
        self.recorder.update(
            node,
            EventKind::Timer { until, full: Time(state.election_timeout_max) },
            true,
        );
        self.observe_entries(node, state);
        let (shown, index) = (&self.recorder.states[&node], state.commit.min(state.durable).0);
        if index > shown.commit.max(self.logs.before) {
            self.observe_commit(node, index);
        }
    }

    fn observe_entries(&mut self, node: Node, state: &consensus::Inspection) {
        let mut entries = self.compacted_entries(node, state);
        entries.extend(state.entries.iter().map(|entry| self.logs.entry(entry)));
        if self.setup.protocol != Protocol::PAXOS {
            self.observe_truncation(node, &entries, state.durable);
        }
        for entry in entries {
            let (shown, index) = (&self.recorder.states[&node], entry.index);
            if shown.log.get(&index).is_some_and(|old| old.term != entry.term) {
                let value = shown.values(index..=index);
                let routine = value.is_empty();
                self.recorder.update(node, EventKind::Overwrite { index, value }, routine);
            }
            let routine = entry.value.is_none() || self.recorder.is_loaded;
            self.recorder.update(node, EventKind::Append(entry), routine);
        }
    }

    /// The entries that a node has received as a snapshot, taken from the nodes that have committed
    /// them.
    fn compacted_entries(&self, node: Node, state: &consensus::Inspection) -> Vec<LogEntry> {
        let first_held = state.entries.first().map_or(u64::MAX, |entry| entry.index.0);
        let end = first_held.min(state.commit.min(state.durable).0 + 1);
        let committed = |index| {
            let mut states = self.recorder.states.values().filter(|it| it.commit >= index);
            states.find_map(|it| it.log.get(&index)).cloned()
        };
        (self.first_open(node).0..end).filter_map(committed).collect()
    }

    /// Raft and ZAB remove all entries from the first one that differs.
    fn observe_truncation(&mut self, node: Node, entries: &[LogEntry], durable: LogIndex) {
        let shown = &self.recorder.states[&node];
        let is_kept = |entry: &LogEntry| {
            let replaces = |new: &LogEntry| new.index == entry.index && new.term != entry.term;
            entry.index <= durable.0 && !entries.iter().any(replaces)
        };
        if let Some((&index, _)) = shown.log.range(shown.commit + 1..).find(|(_, it)| !is_kept(it))
        {
            let value = shown.values(index..);
            let routine = value.is_empty();
            self.recorder.update(node, EventKind::Truncate { index, value }, routine);
        }
    }

    fn observe_commit(&mut self, node: Node, index: u64) {
        // The origin rule of Multi-Paxos. In the other engines, the terms of a log never decrease.
        let (mut latest, mut skipped) = (0, Vec::new());
        for (_, entry) in self.recorder.states[&node].log.range(..=index) {
            latest = entry.term.max(latest);
            skipped.extend((entry.term < latest).then(|| (entry.index, entry.value.clone())));
        }
        for (index, value) in skipped {
            let (routine, value) = (value.is_none(), value.unwrap_or_default());
            self.recorder.update(node, EventKind::Skip { index, value }, routine);
        }
        let shown = &self.recorder.states[&node];
        let value = shown.values(shown.commit + 1..=index);
        let routine = value.is_empty() || self.recorder.is_loaded;
        self.recorder.update(node, EventKind::Commit { index, value }, routine);
    }

    /// A node keeps its term and its log on disk, but not its role.
    pub(super) fn forget_role(&mut self, node: Node) {
        let term = self.recorder.states[&node].role.as_ref().and_then(|role| role.term);
        self.recorder.update(node, EventKind::Role(Role::new("follower", term)), true);
        self.recorder.update(node, EventKind::Timer { until: None, full: Time::default() }, true);
    }

    /// Publishes configs, all or none.
    pub(super) fn publish(
        &mut self,
        client: &Client,
        changes: &[(String, Option<String>)],
        routine: bool,
    ) {
        let changes = || {
            changes.iter().map(|(key, value)| (key.as_str(), value.as_deref().unwrap_or_default()))
        };
        let (server, value) = (self.server_of(client), self.logs.describe(changes()));
        let text = format!("write {value}");
        let id =
            self.recorder.request(server.as_ref().unwrap_or(client), text, Some(value), routine);
        let Some(server) = server else { return self.recorder.answer(id, CallResult::no_node()) };
        let count = changes().count() as u64;
        for (number, (key, content)) in (0..).zip(changes()) {
            let op = ConfigOp::Publish { content: content.to_owned(), cas: None };
            self.add_history(id, ClientEvent::ConfigSent { number, key: key.to_owned(), op });
        }
        let body = changes()
            .map(|(key, content)| serde_json::json!({ "data_id": key, "content": content }));
        let request = http_request(
            Method::POST,
            "/v1/configs",
            body.collect::<serde_json::Value>().to_string(),
        );
        self.call(server.node, request, move |this, response| {
            let (answer, outcome) = match response {
                Some(response) if response.status() == StatusCode::OK => {
                    (CallResult::new(Outcome::Ok, ""), sim::Outcome::Done)
                }
                Some(response) if response.status() != StatusCode::GATEWAY_TIMEOUT => {
                    refusal(&response)
                }
                Some(_) | None => (CallResult::new(Outcome::Unknown, ""), sim::Outcome::Unknown),
            };
            for number in 0..count {
                this.add_history(
                    id,
                    ClientEvent::ConfigReplied { number, outcome: outcome.clone() },
                );
            }
            this.recorder.answer(id, answer);
        });
    }

    pub(super) fn read_config(
        &mut self,
        client: &Client,
        key: &str,
        level: Option<&str>,
        routine: bool,
    ) {
        let server = self.server_of(client);
        let words = [Some("read"), Some(key).filter(|key| *key != self.logs.key), level];
        let text = words.into_iter().flatten().collect::<Vec<_>>().join(" ");
        let id = self.recorder.request(server.as_ref().unwrap_or(client), text, None, routine);
        let Some(server) = server else { return self.recorder.answer(id, CallResult::no_node()) };
        self.add_history(
            id,
            ClientEvent::ConfigSent { number: 0, key: key.to_owned(), op: ConfigOp::Query },
        );
        let query =
            level.map(|level| format!("?consistency={}", escaped(level))).unwrap_or_default();
        let request =
            http_request(Method::GET, &format!("/v1/configs/{key}{query}"), String::new());
        let demand = level.map(|level| level.parse().expect("the parser has checked it"));
        let (key, arrived) = (key.to_owned(), self.world.now().after(LOOPBACK_TIME));
        self.call(server.node, request, move |this, response| {
            let answer = response
                .as_ref()
                .and_then(|response| sim::parse_level_response(this.world.now(), response));
            if let Some(demand) = demand.filter(|_| answer.is_some()) {
                let read = sim::LevelRead { key, demand, seen: 0, arrived, answer };
                this.add_history(id, ClientEvent::LevelRead(Box::new(read)));
            }
            let (answer, outcome) = match response {
                Some(response)
                    if [StatusCode::OK, StatusCode::NOT_FOUND].contains(&response.status()) =>
                {
                    content(&response, demand.is_some())
                }
                Some(response) => refusal(&response),
                None => (CallResult::no_node(), sim::Outcome::Unknown),
            };
            this.add_history(id, ClientEvent::ConfigReplied { number: 0, outcome });
            this.recorder.answer(id, answer);
        });
    }

    /// Tells the checkers of a call. Each call counts as a client of its own, because a client can
    /// have several pending.
    fn add_history(&mut self, call: usize, event: ClientEvent) {
        let machine = self.world_machine(self.recorder.calls[call].node);
        self.world.record(sim::Event::Client { client: call, machine, event });
    }
}

fn refusal(response: &http::Response<Bytes>) -> (CallResult, sim::Outcome) {
    let code = json(response)["code"].as_str().unwrap_or_default().to_owned();
    (CallResult::new(Outcome::Refused, code.clone()), sim::Outcome::Refused(code))
}

fn content(response: &http::Response<Bytes>, shows_level: bool) -> (CallResult, sim::Outcome) {
    let found = json(response)["content"].as_str().map(str::to_owned);
    let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
    let level = header(edge::CONSISTENCY_HEADER).expect("each response names its level");
    let proof = [Some(level).filter(|level| *level != "stale"), header(edge::REASON_HEADER)];
    let words = [found.as_deref().or(Some("nothing"))]
        .into_iter()
        .chain(proof.into_iter().filter(|_| shows_level));
    let text = words.flatten().collect::<Vec<_>>().join(" · ");
    let outcome = if level == "stale" { Outcome::Stale } else { Outcome::Ok };
    let checked =
        if level == "linearizable" { sim::Outcome::Found } else { sim::Outcome::FoundStale };
    (CallResult { found: found.clone(), ..CallResult::new(outcome, text) }, checked(found))
}
