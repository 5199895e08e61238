//! Runs the gossip core: carries its messages over the links and reports which nodes are alive.

use crate::{
    Address, Body, Cluster, ClusterId, Effect, Message, Output, cluster::AliveNode,
    non_voter::NEVER_VOTES, reach::unreachable_fact, version::add_version,
};
use base::{Duration, HybridTime, Instant, NodeId};
use gossip::{Change, Description, Event, Fact, Generation, Gossip, Roles};
use journal::{Kind, Subject};

/// Minimum time to refute a suspicion, as a number of probe intervals. These 3 s cover the pauses
/// of 1 to 2 s seen on overloaded machines. A dead node is suspected after 1 s and declared down on
/// all nodes after about 4 s.
const SUSPICION_FACTOR: u32 = 6;
const PROBE_INTERVAL: Duration = Duration::from_millis(500);
const PROBE_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum time of a suspicion that no other node confirms, as a multiple of the minimum time.
const SUSPICION_MAX_FACTOR: u32 = 2;
const GOSSIP_INTERVAL: Duration = Duration::from_millis(100);
const RECONNECT_INTERVAL: Duration = Duration::from_secs(2);
const EXCHANGE_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum time to announce the departure.
const GOODBYE_TIME: Duration = Duration::from_secs(1);
/// Assumed silence in `NodeGone` for a node from which nothing was ever received. Gossip takes
/// about this long to declare a crashed node down.
const DOWN_AFTER: Duration = Duration::from_secs(4);

/// Shortened cluster id. Gossip rejects messages with a different one.
fn short(cluster: ClusterId) -> u32 {
    (cluster.0 ^ (cluster.0 >> 32)) as u32
}

/// Key of the `gossip::Fact` with the start time of a node: milliseconds since 1970, 8 bytes,
/// little-endian.
const STARTED_FACT: u16 = 1;

fn started_fact(started_ms: u64) -> Fact {
    Fact { key: STARTED_FACT, value: started_ms.to_le_bytes().into() }
}

/// Start time from a gossip record, in milliseconds since 1970.
pub(crate) fn started_ms(description: &Description) -> Option<u64> {
    let fact = description.facts.iter().find(|fact| fact.key == STARTED_FACT)?;
    Some(u64::from_le_bytes((*fact.value).try_into().ok()?))
}

/// An announcement is split into the facts with the keys from this one on.
const ANNOUNCEMENT_FACTS: u16 = 16;
/// Maximum size of an announcement. It takes all facts that this plane does not need.
pub const ANNOUNCEMENT_BYTES_MAX: usize = (gossip::FACTS_LEN_MAX - 2) * gossip::FACT_BYTES_MAX;

pub(crate) fn announcement(description: &Description) -> Vec<u8> {
    let facts = description.facts.iter().filter(|fact| fact.key >= ANNOUNCEMENT_FACTS);
    facts.flat_map(|fact| fact.value.iter().copied()).collect()
}

/// Adds a fact that only informs operators to the sorted facts of a record. It is left out while
/// the record is full, because the cluster needs the other facts to work.
pub(crate) fn add_optional_fact(facts: &mut Vec<Fact>, fact: Fact) {
    if facts.len() < gossip::FACTS_LEN_MAX && fact.value.len() <= gossip::FACT_BYTES_MAX {
        facts.insert(facts.partition_point(|other| other.key < fact.key), fact);
    }
}

impl Cluster {
    pub(crate) fn announce(&mut self, bytes: Vec<u8>) {
        assert!(
            bytes.len() <= ANNOUNCEMENT_BYTES_MAX,
            "an announcement is checked where it is made"
        );
        (self.announcement, self.view_is_old) = (bytes, true);
        self.gossip_step(gossip::Input::SetLocal(self.description()));
    }

    /// Starts gossip once the node belongs to a cluster.
    pub(crate) fn start_gossip(&mut self, cluster: ClusterId) {
        let generation = Generation(self.me.generation.0);
        let settings = gossip::Settings {
            probe_interval: PROBE_INTERVAL,
            probe_timeout: PROBE_TIMEOUT,
            suspicion_factor: SUSPICION_FACTOR,
            suspicion_max_factor: SUSPICION_MAX_FACTOR,
            gossip_interval: GOSSIP_INTERVAL,
            reconnect_interval: RECONNECT_INTERVAL,
            exchange_interval: EXCHANGE_INTERVAL,
            leave_time: GOODBYE_TIME,
            ..gossip::Settings::new(self.me.node, generation, short(cluster))
        };
        let rng = self.rng.fork();
        let gossip = Gossip::new(self.now, settings, self.description(), Vec::new(), rng)
            .expect("the settings are ours, and an address is checked where it is made");
        self.gossip = Some(gossip);
        // Runs gossip's first attempt to join, which is due now. Without seeds, the attempt sets no
        // timer, so a single node never wakes up for gossip.
        self.gossip_step(gossip::Input::Wake);
        let linked: Vec<Address> =
            self.links.up.values().map(|linked| linked.peer.address.clone()).collect();
        for address in linked {
            self.contact(address);
        }
    }

    /// The gossip record of this node.
    pub(crate) fn description(&self) -> Description {
        let mut addresses = vec![self.settings.advertise.clone()];
        addresses.extend(self.settings.api.clone());
        let facts = [started_fact(self.started_at.unix_ms)]
            .into_iter()
            .chain(unreachable_fact(&self.unreachable));
        let parts = (ANNOUNCEMENT_FACTS..).zip(self.announcement.chunks(gossip::FACT_BYTES_MAX));
        let facts = facts.chain(parts.map(|(key, part)| Fact { key, value: part.into() }));
        let mut facts = facts.collect();
        if let Some(stalls) = self.stalls.fact() {
            add_optional_fact(&mut facts, stalls);
        }
        if let Some(version) = self.settings.version {
            add_version(&mut facts, version);
        }
        let never_votes = if self.never_votes() { NEVER_VOTES } else { 0 };
        let roles = Roles(self.succession.roles().0 | never_votes);
        Description { addresses, roles, protocols: self.me.protocols, facts }
    }

    /// Makes gossip contact the node at an address, even if gossip does not list that node yet.
    pub(crate) fn contact(&mut self, address: Address) {
        if self.leaving.is_none() {
            self.gossip_step(gossip::Input::Join { seeds: vec![address] });
        }
    }

    pub(crate) fn gossip_step(&mut self, input: gossip::Input) {
        if let Some(gossip) = &mut self.gossip {
            // Gossip reports changes of the other members only.
            let before = gossip.own().clone();
            gossip.step(self.now, input);
            self.view_is_old |= *gossip.own() != before;
        }
        self.pump_gossip();
    }

    fn pump_gossip(&mut self) {
        while let Some(output) = self.gossip.as_mut().and_then(Gossip::poll) {
            match output {
                gossip::Output::Send { to, address, message, lane: _ } => {
                    if let Some(to) = to.or_else(|| self.links.at(&address)) {
                        self.send(to, Body::Gossip(message));
                    }
                }
                gossip::Output::Changed { member, change } => self.member_changed(&member, change),
                gossip::Output::Event(event) => self.gossip_event(event),
            }
        }
    }

    fn member_changed(&mut self, member: &gossip::Member, change: Change) {
        self.view_is_old = true;
        self.links_are_old = true;
        let node = member.node();
        match change {
            Change::Forgotten => {}
            Change::Added | Change::Record | Change::State(_) => {
                if member.state.is_present() {
                    self.node_is_alive(node, HybridTime(member.generation().0));
                } else {
                    self.node_is_gone(node);
                }
            }
        }
        self.remember_protocols();
        self.remember_peers();
        self.persist();
    }

    fn node_is_alive(&mut self, node: NodeId, generation: HybridTime) {
        if self.alive.get(&node).is_none_or(|known| known.generation != generation) {
            self.alive.insert(node, AliveNode { generation, since: self.now.instant });
            self.outputs.push_back(Output::Effect(Effect::NodeAlive { node, generation }));
        }
    }

    fn node_is_gone(&mut self, node: NodeId) {
        if self.alive.remove(&node).is_some() {
            let latest = Instant::from_nanos(
                self.now.instant.as_nanos().saturating_sub(DOWN_AFTER.as_nanos() as u64),
            );
            let last_seen = self.last_seen.get(&node).map_or(latest, |last_seen| last_seen.at);
            self.outputs.push_back(Output::Effect(Effect::NodeGone { node, last_seen }));
        }
    }

    fn gossip_event(&mut self, event: Event) {
        match event {
            Event::DuplicateId { generation, address } => {
                let place = address.map_or_else(String::new, |address| format!(" at {address}"));
                self.log_warning(format!(
                    "another node{place} has this node's id, with generation {}: one data directory is a copy of the other",
                    generation.0
                ));
            }
            Event::Refused { from, error } => {
                let from = from.map_or_else(|| "here".to_owned(), |from| from.to_string());
                self.log_warning(format!("gossip from {from} was rejected: {error}"));
            }
            Event::LeaveDone => self.left(),
            Event::Overflowed => self.resync_members(),
            Event::Isolated | Event::Joined | Event::Refuted { .. } => {}
        }
    }

    /// Rebuilds the set of live nodes from the full member list, because gossip has dropped change
    /// events.
    fn resync_members(&mut self) {
        let members: Vec<gossip::Member> =
            self.gossip.iter().flat_map(Gossip::members).cloned().collect();
        let gone = self.alive.keys().filter(|node| members.iter().all(|m| m.node() != **node));
        let gone: Vec<NodeId> = gone.copied().collect();
        for node in gone {
            self.node_is_gone(node);
        }
        for member in &members {
            self.member_changed(member, Change::Record);
        }
    }

    pub(crate) fn log_warning(&mut self, why: String) {
        self.outputs.push_back(Output::Event(Kind::Refused(why.into()), Subject::Node));
    }

    /// Sends a message to a node. Dropped if there is no link.
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        if self.links.up.contains_key(&to) {
            let (generation, address) = (self.me.generation, self.me.address.clone());
            let message = Message { generation, address, body, sent_ms: Some(self.now.unix_ms) };
            self.outputs.push_back(Output::Effect(Effect::Peer { to, message }));
        }
    }

    /// Whether gossip considers a node alive or suspect.
    pub(crate) fn is_alive(&self, node: NodeId) -> bool {
        node == self.me.node
            || self
                .gossip
                .as_ref()
                .and_then(|gossip| gossip.member(node))
                .is_some_and(|member| member.state.is_present())
    }

    /// Notes the addresses of the other members for the next start. Those that have left count,
    /// too, because they return, and `View::is_misdirected` must know them then.
    fn remember_peers(&mut self) {
        let members = self.gossip.iter().flat_map(Gossip::members);
        let mut peers: Vec<Address> = members
            .filter(|member| !self.is_removed(member.node()))
            .map(|member| member.record.address().clone())
            .filter(|address| *address != self.settings.advertise)
            .collect();
        peers.sort();
        peers.dedup();
        peers.truncate(crate::links::LINKS_MAX);
        if !peers.is_empty() {
            self.wanted.peers = peers;
        }
    }
}
