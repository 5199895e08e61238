//! What the trace has told about a node so far.

use crate::trace::{
    EventKind, Health, Listing, Liveness, LogEntry, Node, Process, Protocol, Record, Role, Time,
    Variables,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem::replace,
};

#[derive(Clone, Debug, Default)]
pub(crate) struct NodeState {
    pub(crate) process: Process,
    has_slow_disk: bool,
    variables: Variables,
    pub(crate) role: Option<Role>,
    is_non_voter: bool,
    pub(crate) timer: Option<Time>,
    pub(crate) log: BTreeMap<u64, LogEntry>,
    pub(crate) commit: u64,
    /// Indexes of the committed entries that have no effect.
    skipped: BTreeSet<u64>,
    pub(crate) records: BTreeMap<String, Record>,
    pub(crate) digests: BTreeMap<Node, String>,
    hashes: BTreeMap<String, u64>,
    /// The member list. Empty unless the story shows these lists.
    pub(crate) members: BTreeMap<Node, Liveness>,
    /// Round in which the node has learned the news.
    pub(crate) learned: Option<u32>,
    pub(crate) ranges: Vec<(u16, u16)>,
    /// The slot map, and the keys of the store. Each is empty unless the story shows it.
    pub(crate) owners: BTreeMap<Node, Vec<(u16, u16)>>,
    keys: Vec<String>,
    pub(crate) is_linearizable: bool,
    load_percent: u64,
    hot_key: Option<String>,
    /// The stores that this one does not consider healthy.
    opinions: BTreeMap<Node, Health>,
}

/// Sets or removes an entry. Returns whether that has changed the map.
fn put<K: Ord + Clone, V: PartialEq + Clone>(
    map: &mut BTreeMap<K, V>,
    key: &K,
    value: Option<&V>,
) -> bool {
    match value {
        Some(value) => map.insert(key.clone(), value.clone()).as_ref() != Some(value),
        None => map.remove(key).is_some(),
    }
}

impl NodeState {
    /// Returns whether the event has changed the state.
    pub(crate) fn apply(&mut self, event: &EventKind) -> bool {
        match event {
            EventKind::Process { state } => replace(&mut self.process, *state) != *state,
            EventKind::Disk { slow } => replace(&mut self.has_slow_disk, *slow) != *slow,
            EventKind::Role(role) => self.role.replace(role.clone()).as_ref() != Some(role),
            EventKind::Voter { votes } => replace(&mut self.is_non_voter, !votes) == *votes,
            EventKind::Hash { key, hash, .. } => put(&mut self.hashes, key, Some(hash)),
            EventKind::Member { about, state } => put(&mut self.members, about, state.as_ref()),
            EventKind::Variables(new) => replace(&mut self.variables, new.clone()) != *new,
            EventKind::Timer { until, .. } => replace(&mut self.timer, *until) != *until,
            EventKind::Append(entry) => put(&mut self.log, &entry.index, Some(entry)),
            EventKind::Truncate { index, .. } => !self.log.split_off(index).is_empty(),
            EventKind::Overwrite { index, .. } => self.log.remove(index).is_some(),
            EventKind::Skip { index, .. } => self.skipped.insert(*index),
            EventKind::Commit { index, .. } => replace(&mut self.commit, *index) != *index,
            EventKind::Record(record) => {
                let kept = Some(record).filter(|record| record.state != Listing::Gone);
                put(&mut self.records, &record.key, kept)
            }
            EventKind::Digest { owner, sum } => put(&mut self.digests, owner, sum.as_ref()),
            EventKind::Learn { round } => {
                self.learned.is_none() && self.learned.replace(*round).is_none()
            }
            EventKind::Forget => self.learned.take().is_some(),
            EventKind::Slots { ranges } => replace(&mut self.ranges, ranges.clone()) != *ranges,
            EventKind::Owner { about, ranges } => {
                put(&mut self.owners, about, Some(ranges).filter(|ranges| !ranges.is_empty()))
            }
            EventKind::Keys { names } => replace(&mut self.keys, names.clone()) != *names,
            EventKind::Load { percent } => replace(&mut self.load_percent, *percent) != *percent,
            EventKind::Consistency { linearizable } => {
                replace(&mut self.is_linearizable, *linearizable) != *linearizable
            }
            EventKind::Hot { key } => replace(&mut self.hot_key, key.clone()) != *key,
            EventKind::Opinion { about, state } => {
                put(&mut self.opinions, about, Some(state).filter(|state| **state != Health::Ok))
            }
            EventKind::Network { .. }
            | EventKind::Message(_)
            | EventKind::Request { .. }
            | EventKind::Answer { .. }
            | EventKind::Crash { .. }
            | EventKind::Vote { .. } => true,
        }
    }

    pub(crate) fn has_role(&self, name: &str) -> bool {
        self.role.as_ref().is_some_and(|role| role.role == name)
    }

    /// The values of the log entries in a range of indexes, as words, without the skipped ones.
    pub(crate) fn values(&self, indexes: impl std::ops::RangeBounds<u64>) -> String {
        let entries = self.log.range(indexes).filter(|(index, _)| !self.skipped.contains(index));
        entries.filter_map(|(_, entry)| entry.value.as_deref()).collect::<Vec<_>>().join(" ")
    }

    /// The values that are not committed, with `_` for each gap between them.
    fn open_values(&self) -> String {
        let (Some(first), Some(last)) = (self.log.keys().next(), self.log.keys().next_back())
        else {
            return String::new();
        };
        let word = |index| self.log.get(&index).map_or(Some("_"), |entry| entry.value.as_deref());
        ((self.commit + 1).max(*first)..=*last).filter_map(word).collect::<Vec<_>>().join(" ")
    }

    fn listed(&self) -> impl Iterator<Item = &Record> {
        self.records.values().filter(|record| record.state == Listing::Listed)
    }

    fn has_lease(&self, now: Time) -> bool {
        self.timer.is_some_and(|until| until > now)
    }

    /// The state in words, without the name of the node. Values in parentheses are not committed.
    pub(crate) fn describe(&self, protocol: Protocol, now: Time) -> String {
        let Some(role) = self.role.as_ref().filter(|_| self.process != Process::Stopped) else {
            return "stopped".to_owned();
        };
        let mut words = Vec::new();
        match protocol {
            Protocol::Consensus(_) => {
                let open = self.open_values();
                let open = if open.is_empty() { open } else { format!("({open})") };
                words.extend([describe_role(role, protocol), self.values(..=self.commit), open]);
            }
            Protocol::Distro => {
                words.push(
                    if self.listed().next().is_some() { "lists" } else { "lists nothing" }
                        .to_owned(),
                );
                words.extend(self.listed().map(describe_record));
            }
            Protocol::Gossip if !self.members.is_empty() => {
                words.push(format!("{} members", self.members.len()));
                let troubled = self.members.iter().filter(|(_, state)| **state != Liveness::Alive);
                words.extend(troubled.map(|(member, state)| format!("{member}={state}")));
            }
            Protocol::Gossip => {
                words.push(
                    if self.learned.is_some() { "knows" } else { "does not know" }.to_owned(),
                );
            }
            Protocol::Slots | Protocol::Auto => {
                words.extend([describe_role(role, protocol), describe_ranges(&self.ranges)]);
                words
                    .extend((self.load_percent > 0).then(|| format!("cpu={}%", self.load_percent)));
                words.extend(self.hot_key.iter().map(|key| format!("hot={key}")));
                if !self.ranges.is_empty() && self.is_linearizable {
                    words.push("linearizable".to_owned());
                }
                if !self.ranges.is_empty() && !self.has_lease(now) {
                    words.push("no-lease".to_owned());
                }
                let opinion = |(about, health): (&Node, &Health)| {
                    format!("{about}={health:?}").to_lowercase()
                };
                words.extend(self.opinions.iter().map(opinion));
                words.extend(describe_list("knows", self.owners.keys()));
                words.extend(describe_list("keys", &self.keys));
                words.extend(describe_list("lists", self.listed().map(|record| &record.key)));
            }
        }
        words.retain(|word| !word.is_empty());
        words.join(" ")
    }
}

/// `name=a,b`, unless there are no items.
fn describe_list(name: &str, items: impl IntoIterator<Item = impl ToString>) -> Option<String> {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    (!items.is_empty()).then(|| format!("{name}={}", items.join(",")))
}

pub(crate) fn describe_role(role: &Role, protocol: Protocol) -> String {
    let [unit, _] = protocol.term_words();
    let of = role.of.map(|primary| format!(" of {primary}"));
    let term = role.term.map(|term| format!(" {unit}={term}"));
    let phase = role.phase.map(|phase| format!(" [{phase}]"));
    [Some(role.role.to_owned()), of, term, phase].into_iter().flatten().collect()
}

pub(crate) fn describe_ranges(ranges: &[(u16, u16)]) -> String {
    ranges.iter().map(|(first, last)| format!("{first}-{last}")).collect::<Vec<_>>().join(" ")
}

/// `A=blue@n1` is the instance `A` with the value `blue`, which `n1` owns.
pub(crate) fn describe_record(record: &Record) -> String {
    let value = record.value.as_ref().map(|value| format!("={value}")).unwrap_or_default();
    format!("{}{value}@{}", record.key, record.owner)
}

/// Whether all nodes that are not stopped hold the same data, and could accept writes.
pub(crate) fn agree(states: &BTreeMap<Node, NodeState>, protocol: Protocol, now: Time) -> bool {
    let running = || states.values().filter(|state| state.process != Process::Stopped);
    let Some(first) = running().next() else { return false };
    let term = |state: &NodeState| state.role.as_ref().map(|role| role.term);
    let lists_agree = running().all(|state| state.listed().eq(first.listed()));
    match protocol {
        Protocol::Consensus(_) => {
            let is_current = |state: &NodeState| {
                let is_committed = state.log.keys().all(|index| *index <= state.commit);
                let serves = state.role.as_ref().is_some_and(|role| role.phase.is_none());
                is_committed && serves && state.commit == first.commit && term(state) == term(first)
            };
            lists_agree && running().all(is_current) && running().any(|it| it.has_role("leader"))
        }
        Protocol::Distro => lists_agree,
        Protocol::Gossip if !first.members.is_empty() => {
            let is_right = |state: &NodeState, member: &Node| match state.members.get(member) {
                Some(Liveness::Alive) => states[member].process != Process::Stopped,
                Some(Liveness::Suspect) => false,
                Some(Liveness::Down | Liveness::Left) | None => {
                    states[member].process == Process::Stopped
                }
            };
            running().all(|state| states.keys().all(|member| is_right(state, member)))
        }
        Protocol::Gossip => running().all(|state| state.learned.is_some()),
        Protocol::Slots | Protocol::Auto => {
            let size = |(first, last): &(u16, u16)| usize::from(last - first) + 1;
            let claimed: usize = running().flat_map(|state| &state.ranges).map(size).sum();
            let is_stopped = |node| states[node].process == Process::Stopped;
            let serves = |state: &NodeState| state.ranges.is_empty() || state.has_lease(now);
            claimed == slots::SLOTS
                && lists_agree
                && running().all(|state| state.owners == first.owners)
                && running().all(|state| serves(state) && state.opinions.keys().all(is_stopped))
        }
    }
}
