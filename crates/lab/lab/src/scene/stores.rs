//! Redis Cluster: clients that follow redirects, and the roles, leases, suspicions and messages of
//! the stores.

use super::cluster::{Cluster, Timer};
use crate::{
    recorder::{CallResult, Label, Weight},
    state::describe_ranges,
    story::{Detail, Operation},
    trace::{Client, EventKind, Health, Node, Outcome, Protocol, Role, Time},
};
use base::{Duration, Instant};
use slots::{Body, Bus, NodeDescription, NodeFlags, SlotSet, StoreId};
use std::collections::BTreeMap;

/// Time after which a client stops waiting for a store.
const TIMEOUT: Duration = Duration::from_secs(1);
const REDIRECTS_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Stores {
    /// The name of each store of the world.
    pub(super) nodes: Vec<Node>,
    pub(super) names: BTreeMap<StoreId, Node>,
    /// The slots that each store claims, and the end of its lease.
    claims: BTreeMap<Node, (SlotSet, Option<Time>)>,
    /// By client and slot: the owner that a redirect has named.
    owners: BTreeMap<(String, u16), Node>,
    pending: BTreeMap<usize, Command>,
    /// The number of keys and the replication stream of each store, when its keys were last
    /// recorded.
    keys_seen: BTreeMap<Node, (u64, String)>,
    pub(super) violations: Vec<String>,
}

struct Command {
    client: Client,
    slot: u16,
    text: String,
    written: Option<String>,
    routine: bool,
    redirects: usize,
}

impl Stores {
    /// Number of a store in the world.
    pub(super) fn number(&self, node: Node) -> usize {
        self.nodes.iter().position(|known| *known == node).expect("a store of the story")
    }
}

impl Cluster {
    pub(super) fn send_to_store(&mut self, client: &Client, operation: &Operation, routine: bool) {
        let (key, written) = match operation {
            Operation::Write(changes) => (&changes[0].0, changes[0].1.clone()),
            Operation::Read { key, .. } => (key, None),
            Operation::Assign(slots) => return self.assign_slots(client, *slots),
            Operation::Move { slots, to } => return self.request_move(client, *slots, *to),
            Operation::Load { key, percent } => return self.set_load(key, *percent),
            _ => unreachable!("a cache has no such step"),
        };
        let text = written
            .as_ref()
            .map_or_else(|| format!("GET {key}"), |value| format!("SET {key} {value}"));
        let slot = slots::slot(key.as_bytes());
        self.send_command(Command {
            client: client.clone(),
            slot,
            text,
            written,
            routine,
            redirects: 0,
        });
    }

    fn assign_slots(&mut self, client: &Client, (first, last): (u16, u16)) {
        let text = format!("CLUSTER ADDSLOTSRANGE {first} {last}");
        let command = Command {
            client: client.clone(),
            slot: first,
            text,
            written: None,
            routine: false,
            redirects: 0,
        };
        self.send_command_to(client.node, command);
    }

    /// Sends a command to the owner of its slot, or to the client's own store if the client knows
    /// no owner.
    fn send_command(&mut self, command: Command) {
        let Command { client, slot, .. } = &command;
        let owner = self.stores.owners.get(&(client.id.clone(), *slot)).copied();
        let node = owner.or_else(|| Some(self.server_of(client)?.node)).unwrap_or(client.node);
        self.send_command_to(node, command);
    }

    fn send_command_to(&mut self, node: Node, command: Command) {
        let Command { client, text, written, routine, .. } = &command;
        let server = Client { id: client.id.clone(), node };
        let id = self.recorder.request(&server, text.clone(), written.clone(), *routine);
        self.world.call_store(
            self.world_machine(client.node),
            self.stores.number(node),
            id as u64,
            text,
        );
        self.timers.push(self.world.now().after(TIMEOUT), Timer::StoreTimeout(id));
        self.stores.pending.insert(id, command);
    }

    /// Ends a call, unless it has timed out before.
    pub(super) fn store_replied(&mut self, id: usize, reply: Option<Vec<u8>>) {
        let Some(command) = self.stores.pending.remove(&id) else { return };
        let route = (command.client.id.clone(), command.slot);
        let reply = reply.map(|reply| String::from_utf8(reply).expect("keys and values are text"));
        let words: Vec<&str> = reply.iter().flat_map(|reply| reply.split_whitespace()).collect();
        let answer = match words[..] {
            ["+OK"] => CallResult::new(Outcome::Ok, ""),
            ["$-1"] => CallResult::new(Outcome::Ok, "nothing"),
            [length, value] if length.starts_with('$') => {
                CallResult { found: Some(value.to_owned()), ..CallResult::new(Outcome::Ok, value) }
            }
            ["-MOVED", slot, address] => {
                let store =
                    self.setup.cache_layout().store_at(address.parse().expect("an address"));
                let owner = self.stores.nodes[store];
                self.recorder
                    .answer(id, CallResult::new(Outcome::Refused, format!("MOVED {slot} {owner}")));
                self.stores.owners.insert(route, owner);
                if command.redirects < REDIRECTS_MAX {
                    self.send_command(Command { redirects: command.redirects + 1, ..command });
                }
                return;
            }
            [error, ..] => CallResult::new(Outcome::Refused, error.trim_start_matches('-')),
            [] if command.written.is_some() => CallResult::new(Outcome::Unknown, ""),
            [] => CallResult::new(Outcome::Refused, "no reply"),
        };
        // After a failure, a client asks for the owner again. It must not forget a newer one than
        // it has tried.
        if answer.outcome != Outcome::Ok
            && self.stores.owners.get(&route) == Some(&self.recorder.calls[id].node)
        {
            self.stores.owners.remove(&route);
        }
        self.recorder.answer(id, answer);
    }

    pub(super) fn observe_buses(&mut self) {
        let stores = 0..self.stores.nodes.len();
        for store in stores.clone() {
            let id = self.world.read_bus(store, Bus::id).expect("all stores run at the start");
            self.stores.names.insert(id, self.stores.nodes[store]);
        }
        stores.for_each(|store| self.observe_store(store));
    }

    pub(super) fn observe_store(&mut self, store: usize) {
        let state =
            self.world.read_bus(store, |bus| (bus.nodes(), bus.candidacy(), bus.write_lease()));
        let Some((members, candidacy, lease)) = state else { return };
        let node = self.stores.nodes[store];
        self.observe_bus_variables(node, &members);
        for NodeDescription { id, flags, primary, config_epoch, slots, .. } in members {
            let about = self.stores.names[&id];
            if self.setup.detail == Detail::Maps {
                let ranges = slots.ranges().collect();
                self.recorder.update(node, EventKind::Owner { about, ranges }, false);
            }
            if about != node {
                self.recorder.update(
                    node,
                    EventKind::Opinion { about, state: health(flags) },
                    false,
                );
                continue;
            }
            let of = primary.map(|primary| self.stores.names[&primary]);
            let role = match (candidacy, of) {
                (Some(it), _) => Role {
                    votes: Some(it.votes),
                    needs: Some(it.quorum),
                    of,
                    ..Role::new("candidate", Some(it.epoch))
                },
                (None, Some(_)) => Role { of, ..Role::new("replica", None) },
                (None, None) => Role::new("primary", Some(config_epoch)),
            };
            self.recorder.update(node, EventKind::Role(role), false);
            self.observe_claim(node, slots);
        }
        self.observe_lease(node, lease);
        if self.setup.detail == Detail::Keys {
            self.observe_keys(store);
        }
    }

    /// Records the keys that a running store holds.
    fn observe_keys(&mut self, store: usize) {
        const RUNS: &str = "its bus runs";
        let node = self.stores.nodes[store];
        // A copy is expensive. Stories delete no keys, so within one stream, an equal number means
        // equal names.
        let stream = self.world.probe_store(store).expect(RUNS).stream.to_owned();
        let seen = (self.world.count_keys(store).expect(RUNS), stream);
        if self.stores.keys_seen.get(&node) == Some(&seen) {
            return;
        }
        self.stores.keys_seen.insert(node, seen);
        let mut keys = self.world.copy_keys(store).expect(RUNS);
        let names =
            self.setup.names().filter(|name| keys.contains(name.as_bytes())).cloned().collect();
        self.recorder.update(node, EventKind::Keys { names }, false);
    }

    /// The slots that a primary claims in a message, if the story shows slot maps and the
    /// receiver's map differs.
    fn new_claim(&self, (from, to): (Node, Node), header: &slots::Header) -> Option<String> {
        if self.setup.detail != Detail::Maps || header.primary.is_some() {
            return None;
        }
        let claimed: Vec<_> = header.slots.ranges().collect();
        let is_known = self.recorder.states[&to].owners.get(&from) == Some(&claimed);
        (!is_known && !claimed.is_empty()).then(|| describe_ranges(&claimed))
    }

    pub(super) fn observe_claim(&mut self, node: Node, slots: SlotSet) {
        if self.stores.claims.get(&node).is_none_or(|(claimed, _)| *claimed != slots) {
            let ranges = slots.ranges().collect();
            self.recorder.update(node, EventKind::Slots { ranges }, false);
            self.stores.claims.insert(node, (slots, None));
        }
    }

    /// Records a lease, and checks that no other store has one for any of these slots.
    pub(super) fn observe_lease(&mut self, node: Node, lease: Option<Instant>) {
        let (until, now) = (lease.map(|end| self.story_time(node, end)), self.recorder.time());
        let (slots, known) = &self.stores.claims[&node];
        if until.is_some() && until == *known {
            return;
        }
        let rival = self.stores.claims.iter().find(|(other, (theirs, end))| {
            **other != node && until > Some(now) && *end > Some(now) && !slots.is_disjoint(theirs)
        });
        self.stores.violations.extend(rival.map(|(rival, _)| {
            format!("one writer: at {now}, {node} and {rival} have leases for one slot")
        }));
        self.stores.claims.entry(node).and_modify(|(_, known)| *known = until);
        let is_auto = self.setup.protocol == Protocol::Auto;
        let full = Time(if is_auto { shards::LEASE } else { slots::lease_time(sim::NODE_TIMEOUT) });
        self.recorder.update(node, EventKind::Timer { until, full }, true);
    }

    /// Whether a message is a write for a replica that has been promoted since, and has closed the
    /// connection.
    pub(super) fn is_too_late(&mut self, number: u64) -> bool {
        let receiver =
            self.recorder.in_flight(number).filter(|it| it.name == "SET").map(|it| it.to);
        receiver.is_some_and(|node| self.recorder.states[&node].has_role("primary"))
    }

    /// Also records the vote, if the message is one.
    pub(super) fn label_bus(&mut self, (from, to): (Node, Node), frame: &[u8]) -> Label {
        let message = slots::Message::decode(frame).expect("own messages are valid");
        let claim = self.new_claim((from, to), &message.header);
        let with_news = |label, gossip: &slots::Gossip| {
            let suspects = gossip.entries.iter().any(|entry| health(entry.flags) == Health::Pfail);
            Label { value: suspects.then(|| "PFAIL".to_owned()), ..label }
                .carrying(claim.as_slice())
        };
        match &message.body {
            Body::Ping(gossip) => with_news(Label::new("Ping", Weight::Periodic), gossip),
            Body::Pong(gossip) => with_news(Label::reply("Pong", Weight::Periodic), gossip),
            Body::Fail(id) => Label {
                value: Some(self.stores.names[id].to_string()),
                ..Label::new("FAIL", Weight::Notable)
            },
            Body::FailoverAuthRequest => Label::new("AuthRequest", Weight::Notable),
            Body::FailoverAuthAck => {
                let term = message.header.current_epoch;
                self.recorder.update(from, EventKind::Vote { candidate: to, term }, false);
                Label::reply("AuthAck", Weight::Notable)
            }
            Body::Update(_) => Label::new("Update", Weight::Notable),
            Body::Meet(_)
            | Body::Publish(_)
            | Body::PublishShard(_)
            | Body::ManualFailoverStart
            | Body::Unknown(_) => Label::new("Bus", Weight::Routine),
        }
    }
}

pub(super) fn health(flags: NodeFlags) -> Health {
    match (flags.any(NodeFlags::FAIL), flags.any(NodeFlags::PFAIL)) {
        (true, _) => Health::Fail,
        (false, true) => Health::Pfail,
        (false, false) => Health::Ok,
    }
}

/// The values of the `SET` commands in a stream.
pub(super) fn set_values(lines: &[&str]) -> Vec<String> {
    // In RESP, a line with its length precedes each argument.
    let sets = lines.windows(5).filter(|command| command[0].eq_ignore_ascii_case("SET"));
    sets.map(|command| command[4].to_owned()).collect()
}

pub(super) fn label_replication(bytes: &[u8]) -> Label {
    let text = String::from_utf8_lossy(bytes);
    let lines: Vec<&str> = text.lines().collect();
    let values = set_values(&lines);
    if !values.is_empty() {
        Label::new("SET", Weight::Notable).carrying(&values)
    } else if text.starts_with("REDIS") {
        Label::new("Snapshot", Weight::Notable)
    } else if lines.contains(&"PSYNC") {
        Label::new("PSYNC", Weight::Notable)
    } else {
        Label::new("Replication", Weight::Periodic)
    }
}
