//! The cache mode `auto`: the map as each node sees it, failure reports, moves, and load.
//!
//! Its clients are those of `stores`. Messages and reports of a node appear at its store `nX`.

use super::{
    cluster::{Cluster, Timer, http_request, json},
    stores::set_values,
};
use crate::{
    recorder::{CallResult, Label, Weight},
    story::Setup,
    trace::{Client, EventKind, Health, Node, Outcome, Role},
};
use base::{Duration, LogIndex};
use node::PeerPayload;
use shards::{Shard, ShardId, View};
use sim::World;
use slots::SlotSet;
use std::{collections::BTreeMap, sync::Arc};

/// The step `load` sends one read for each percent in this time. Each read counts as a hundredth of
/// it.
const LOAD_INTERVAL: Duration = Duration::from_secs(1);
/// Number of the calls of `load`, whose replies nobody awaits.
const LOAD_CALL: u64 = u64::MAX;

#[derive(Default)]
pub(super) struct Auto {
    /// The last view of each node that was recorded.
    views: BTreeMap<Node, Arc<View>>,
    /// For each store, the version of the map and whether it paused slots, when its role was
    /// recorded.
    roles: BTreeMap<usize, (LogIndex, bool)>,
    /// The share of a core that the reads of each key take, in percent.
    loads: BTreeMap<String, u64>,
    /// The last acknowledgement of each replica.
    acks: BTreeMap<Node, Ack>,
}

/// Offsets in the replication stream, as a replica reports them with
/// `REPLCONF ACK OFFSET FACK OFFSET`.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Ack {
    applied: u64,
    durable: u64,
}

impl Ack {
    fn last_in(bytes: &[u8]) -> Option<Self> {
        let text = String::from_utf8_lossy(bytes);
        let lines: Vec<&str> = text.lines().collect();
        // In RESP, a line with its length precedes each argument.
        let [.., "ACK", _, applied, _, "FACK", _, durable] = lines[..] else { return None };
        Some(Self { applied: applied.parse().ok()?, durable: durable.parse().ok()? })
    }
}

/// Names the first primaries `n1`, `n2` and so on, in the order of their slots. In `cluster shard`,
/// the replicas continue this row. Returns the machines in that order, and the name of each store
/// of the world.
pub(super) fn name_stores(world: &World, setup: &Setup) -> Result<(Vec<usize>, Vec<Node>), String> {
    let view = world.shards().expect("the cache has formed");
    let primary = |shard: &Arc<Shard>| world.store_named(shard.primary?.store);
    let mut firsts: Vec<usize> = view.map.shards.values().filter_map(primary).collect();
    if let [only] = firsts[..] {
        firsts.extend((1..setup.machines).map(|step| (only + step) % setup.machines));
    }
    let machines: Vec<usize> = firsts.iter().map(|store| store % setup.machines).collect();
    let name = |store: usize| {
        let index = machines.iter().position(|machine| *machine == store % setup.machines)?;
        Some(Node { letter: if firsts[index] == store { 'n' } else { 's' }, index })
    };
    let names = (0..setup.nodes.len()).map(name).collect::<Option<_>>();
    Ok((machines, names.ok_or("a machine has no primary: try another seed")?))
}

/// Of the consensus protocol, only the messages with entries belong to the story.
pub(super) fn label_peer(payload: &PeerPayload) -> Option<Label> {
    match payload {
        PeerPayload::Shards(message) => Some(match message.name() {
            name @ ("Renew" | "Version" | "Load") => Label::new(name, Weight::Periodic),
            name @ "Confirm" => Label::reply(name, Weight::Periodic),
            name @ ("Fetch" | "Changes") => Label::new(name, Weight::Routine),
            name => Label::new(name, Weight::Notable),
        }),
        PeerPayload::Consensus(message) => {
            let message = message.inspect();
            (!message.entries.is_empty()).then(|| Label::new(message.name, Weight::Notable))
        }
        PeerPayload::Proposal(node::ProposalMessage::Propose { .. }) => {
            Some(Label::new("Propose", Weight::Notable))
        }
        _ => None,
    }
}

impl Cluster {
    fn primary(&self, shard: &Shard) -> Option<Node> {
        Some(self.stores.nodes[self.world.store_named(shard.primary?.store)?])
    }

    fn shard_of<'a>(&self, view: &'a View, store: usize) -> Option<(ShardId, &'a Shard)> {
        let has_it = |shard: &Shard| {
            shard.stores.iter().any(|name| self.world.store_named(*name) == Some(store))
        };
        view.map.shards.iter().map(|(id, shard)| (*id, &**shard)).find(|(_, shard)| has_it(shard))
    }

    /// Records the failure reports that a node knows, and the roles of its stores.
    pub(super) fn observe_map(&mut self, node: Node) {
        let Some(host) = self.world.host(self.world_machine(node)) else { return };
        let (id, view) = (host.id(), host.views.shards());
        if self.auto.views.insert(node, view.clone()).is_some_and(|it| Arc::ptr_eq(&it, &view)) {
            return;
        }
        for (store, about) in self.stores.nodes.clone().into_iter().enumerate() {
            let led = self.shard_of(&view, store).filter(|it| self.primary(it.1) == Some(about));
            let led = led.map(|(shard, _)| shard);
            let state = match led.and_then(|shard| Some((shard, view.reports.get(&shard)?))) {
                Some((shard, _)) if view.has_failed(shard) => Health::Fail,
                Some((_, voters)) if voters.contains(&id) => Health::Pfail,
                Some(_) | None => Health::Ok,
            };
            self.recorder.update(node, EventKind::Opinion { about, state }, false);
            if about.index == node.index {
                let hot = led.and_then(|shard| view.hot_slots.get(&shard));
                let key = hot.map(|hot| String::from_utf8_lossy(&hot.key).into_owned());
                self.observe_shard(store);
                self.recorder.update(about, EventKind::Hot { key }, false);
            }
        }
    }

    /// Records role, slots and lease of a store. A primary does not claim the slots that it has
    /// paused for a move.
    pub(super) fn observe_shard(&mut self, store: usize) {
        let node = self.stores.nodes[store];
        let view = self.world.shards_at(self.world_machine(node));
        let Some((view, probe)) = view.zip(self.world.probe_store(store)) else { return };
        let (lease, is_paused) = (probe.lease.map(|(_, until)| until), probe.pauses_slots);
        let seen = (view.map.version, is_paused);
        if self.auto.roles.insert(store, seen) != Some(seen)
            && let Some((id, shard)) = self.shard_of(&view, store)
        {
            let (of, mut slots) = (self.primary(shard), SlotSet::default());
            let mut role = Role { of, ..Role::new("replica", None) };
            if of == Some(node) {
                let moved = view.map.moves.of(id).map(|(_, moved)| moved);
                let phase = moved.map(|moved| match (moved.from == id, is_paused) {
                    (false, _) => "imports",
                    (true, false) => "exports",
                    (true, true) => "holds",
                });
                let held = moved.filter(|_| is_paused).map(shards::Move::slot_set);
                role = Role { phase, ..Role::new("primary", Some(shard.epoch.0)) };
                slots = &shard.slot_set() - &held.unwrap_or_default();
            }
            self.recorder.update(node, EventKind::Role(role), false);
            self.observe_claim(node, slots);
            let linearizable = shard.is_linearizable;
            self.recorder.update(node, EventKind::Consistency { linearizable }, false);
        }
        self.observe_lease(node, lease);
        self.observe_shard_variables(store);
    }

    /// Labels the bytes between the two primaries of a move; `None` for other stores.
    pub(super) fn label_move(&self, (from, to): (Node, Node), bytes: &[u8]) -> Option<Label> {
        let role = |node| self.recorder.states[&node].role.as_ref();
        let are_primaries =
            [from, to].into_iter().all(|it| role(it).is_some_and(|it| it.of.is_none()));
        let is_moving =
            [from, to].into_iter().any(|it| role(it).is_some_and(|it| it.phase.is_some()));
        if !are_primaries || !is_moving {
            return None;
        }
        let text = String::from_utf8_lossy(bytes);
        let lines: Vec<&str> = text.lines().collect();
        let markers =
            [("import", "Import"), ("imported", "Imported"), ("#end", "End"), ("#check", "Keys")];
        let values = set_values(&lines);
        Some(match markers.into_iter().find(|(marker, _)| lines.contains(marker)) {
            Some((_, name)) => Label::new(name, Weight::Notable).carrying(&values),
            None => Label::new("Writes", Weight::Routine).carrying(&values),
        })
    }

    /// Labels an acknowledgement in a linearizable shard, where it is part of a write. `None` for
    /// other bytes, and for the periodic repetitions.
    pub(super) fn label_ack(&mut self, from: Node, bytes: &[u8]) -> Option<Label> {
        let ack = Ack::last_in(bytes)?;
        let previous = self.auto.acks.insert(from, ack);
        if !self.recorder.states[&from].is_linearizable || previous == Some(ack) {
            return None;
        }
        Some(if previous.is_some_and(|it| it.durable == ack.durable) {
            Label::reply("Received", Weight::Routine)
        } else {
            Label::reply("Fsynced", Weight::Data)
        })
    }

    /// Asks the client's node for a move, as `trine cache move` does.
    pub(super) fn request_move(&mut self, client: &Client, (first, last): (u16, u16), to: Node) {
        let server = self.server_of(client);
        let text = format!("move {first}-{last} to {to}");
        let id = self.recorder.request(server.as_ref().unwrap_or(client), text, None, false);
        let view = self.world.shards();
        let target = view.and_then(|view| Some(self.shard_of(&view, self.stores.number(to))?.0));
        let Some((server, shard)) = server.zip(target) else {
            return self.recorder.answer(id, CallResult::no_node());
        };
        let body = serde_json::json!({ "slots": [first, last], "to": shard });
        let request = http_request(http::Method::POST, "/v1/cache/moves", body.to_string());
        self.call(server.node, request, move |this, response| {
            let answer = match response {
                Some(response) if response.status().is_success() => {
                    CallResult::new(Outcome::Ok, "")
                }
                Some(response) => CallResult::new(
                    Outcome::Refused,
                    json(&response)["code"].as_str().unwrap_or(""),
                ),
                None => CallResult::new(Outcome::Unknown, ""),
            };
            this.recorder.answer(id, answer);
        });
    }

    pub(super) fn set_load(&mut self, key: &str, percent: u64) {
        if self.auto.loads.is_empty() {
            self.timers.push(self.world.now().after(LOAD_INTERVAL), Timer::Load);
        }
        self.auto.loads.insert(key.to_owned(), percent);
    }

    /// Sends the reads of one interval to the owners of their keys. The stores sample them, and
    /// measure their CPU time.
    pub(super) fn send_load(&mut self) {
        self.timers.push(self.world.now().after(LOAD_INTERVAL), Timer::Load);
        let (view, mut totals) = (self.world.shards(), vec![0; self.stores.nodes.len()]);
        for (key, percent) in self.auto.loads.iter().filter(|(_, percent)| **percent > 0) {
            let slot = slots::slot(key.as_bytes());
            let primary = view.as_ref().and_then(|it| it.map.owner("default", slot)?.1.primary);
            let store = primary.and_then(|primary| self.world.store_named(primary.store));
            let Some(store) = store.filter(|it| self.world.probe_store(*it).is_some()) else {
                continue;
            };
            let reads = vec![format!("GET {key}"); *percent as usize].join("\r\n");
            self.world.call_store(store % self.setup.machines, store, LOAD_CALL, &reads);
            self.world.add_cpu_time(store, LOAD_INTERVAL * *percent as u32 / 100);
            totals[store] += percent;
        }
        for (node, percent) in self.stores.nodes.iter().zip(totals) {
            self.recorder.update(*node, EventKind::Load { percent }, false);
        }
    }
}
