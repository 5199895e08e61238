//! The steps that describe what runs: `cluster`, `set` and `client`.

use super::Operation;
use super::words::{self, Words};
use crate::trace::{Client, Node, Protocol};
use base::{Duration, Engine};
use shards::{Acks, Policy};
use sim::{CacheLayout, FirstSlots};
use std::{collections::BTreeSet, ops::RangeInclusive};
use store::Persist;

pub(super) const NO_CLUSTER: &str = "a story begins with a cluster, such as `> cluster raft 3`";

/// Numbers of machines with nodes. Trine has at most seven voters.
const FOUNDERS: RangeInclusive<u64> = 1..=7;
const SPARES: RangeInclusive<u64> = 1..=2;
/// Numbers of machines in `cluster slots N`, `auto N` and `shard N`.
const STORE_MACHINES: RangeInclusive<u64> = 3..=7;
/// Numbers of primaries if each store has a machine of its own.
const LONE_PRIMARIES: RangeInclusive<u64> = 3..=4;
const GOSSIP_NODES: RangeInclusive<u64> = 2..=100;
const CLIENTS_MAX: usize = 8;
/// Maximum number of instances and keys. Each instance beats, and each step of a node reads all its
/// records.
const NAMES_MAX: usize = 24;
pub(super) const LATENCY: RangeInclusive<Duration> =
    Duration::from_micros(100)..=Duration::from_secs(2);

/// Level of detail in the pictures of a story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Consensus without terms, timers and logs: only the value of each node.
    Low,
    Normal,
    /// Adds Raft's previous entry, Distro's hashes, or SWIM's member lists.
    High,
    /// A cache beside the registry of the same machines, with the keys and instances that each
    /// machine holds.
    Keys,
    /// The slot map of each store.
    Maps,
}

/// The server's setting `--cache-consistency`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CacheConsistency {
    Eventual,
    Linearizable,
}

impl CacheConsistency {
    pub(super) fn read(words: &mut Words<'_>) -> Result<Self, String> {
        let word = words.one_of("a consistency", &["eventual", "linearizable"])?;
        Ok(if word == "eventual" { Self::Eventual } else { Self::Linearizable })
    }

    fn acks(self) -> Acks {
        match self {
            Self::Eventual => Acks::Primary,
            Self::Linearizable => Acks::Durable,
        }
    }

    pub(crate) fn persist(self) -> Persist {
        match self {
            Self::Eventual => Persist::Everysec,
            Self::Linearizable => Persist::Always,
        }
    }
}

/// What a story runs.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    pub(crate) protocol: Protocol,
    /// In the order in which the page places them on its ring. Empty before the step `cluster`.
    pub(crate) nodes: Vec<Node>,
    pub(crate) machines: usize,
    /// Machines that run from the start. The others join when a step starts them.
    pub(crate) founders: usize,
    pub(crate) clients: Vec<Client>,
    pub(crate) seed: u64,
    /// Usual time of a message.
    pub(crate) latency: Duration,
    /// The config, instance or cache key of steps that name none.
    pub(crate) key: Option<String>,
    /// Number of nodes to which a node gossips in each round.
    pub(crate) fanout: Option<usize>,
    /// Share of the gossip messages that get lost.
    pub(crate) loss_percent: u64,
    pub(crate) first_slots: FirstSlots,
    pub(crate) detail: Detail,
    /// Number of replicas of each shard in the mode `auto`.
    replicas: u8,
    /// The setting with which the nodes first start.
    consistency: CacheConsistency,
    /// Whether the run is a sandbox session, whose trace has the fields of nodes and messages.
    pub(crate) is_session: bool,
    /// Whether a step has acted. From then on, `set` would come too late.
    pub(super) has_begun: bool,
    pub(super) has_sweep: bool,
    /// Names of the instances and keys that steps write.
    names: BTreeSet<String>,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            protocol: Protocol::RAFT,
            nodes: Vec::new(),
            machines: 0,
            founders: 0,
            clients: Vec::new(),
            seed: 1,
            latency: Duration::from_millis(5),
            key: None,
            fanout: None,
            loss_percent: 0,
            first_slots: FirstSlots::Even,
            detail: Detail::Normal,
            replicas: 1,
            consistency: CacheConsistency::Eventual,
            is_session: false,
            has_begun: false,
            has_sweep: false,
            names: BTreeSet::new(),
        }
    }
}

impl Setup {
    /// Reads the rest of `cluster PROTOCOL N` or `cluster PROTOCOL N+M`.
    pub(super) fn read_cluster(&mut self, words: &mut Words<'_>) -> Result<(), String> {
        if !self.nodes.is_empty() {
            return Err("a story has only one cluster: remove this line".to_owned());
        }
        let others = ["distro", "gossip", "slots", "auto", "shard"];
        let protocols = [&Engine::ALL.map(Engine::name)[..], &others[..]].concat();
        let name = words.one_of("a protocol", &protocols)?;
        self.protocol = match name {
            "distro" => Protocol::Distro,
            "gossip" => Protocol::Gossip,
            "slots" => Protocol::Slots,
            "auto" | "shard" => Protocol::Auto,
            engine => Protocol::Consensus(engine.parse()?),
        };
        let size = words.next("the number of nodes")?;
        let count = |word, range| {
            Ok::<_, String>(words::number(word, "a number of nodes", range)? as usize)
        };
        let (founders, spares) = match (self.protocol, size.split_once('+')) {
            (Protocol::Gossip, None) => (count(size, GOSSIP_NODES)?, 0),
            (Protocol::Gossip, Some((founders, spares))) => {
                (count(founders, GOSSIP_NODES)?, count(spares, SPARES)?)
            }
            (Protocol::Auto, _) if name == "shard" => {
                let stores = count(size, STORE_MACHINES)?;
                self.replicas = (stores - 1) as u8;
                (stores, 0)
            }
            (Protocol::Slots, None) | (Protocol::Auto, _) => {
                return count(size, STORE_MACHINES).map(|it| self.pair_stores(it));
            }
            (Protocol::Slots, Some((primaries, replicas))) => {
                let primaries = count(primaries, LONE_PRIMARIES)?;
                (primaries + count(replicas, primaries as u64..=primaries as u64)?, 0)
            }
            (_, None) => (count(size, FOUNDERS)?, 0),
            (_, Some((founders, spares))) => (count(founders, FOUNDERS)?, count(spares, SPARES)?),
        };
        (self.founders, self.machines) = (founders, founders + spares);
        self.nodes = (0..self.machines).map(Node::new).collect();
        Ok(())
    }

    /// Gives each machine a primary, and the replica of the next machine's primary. In the mode
    /// `auto`, the planner decides whose replica the second store is.
    fn pair_stores(&mut self, machines: usize) {
        (self.founders, self.machines) = (machines, machines);
        let replica = |machine| match self.protocol {
            Protocol::Auto => Node { letter: 's', index: machine },
            _ => Node { letter: 'r', index: (machine + 1) % machines },
        };
        self.nodes = (0..machines).flat_map(|it| [Node::new(it), replica(it)]).collect();
    }

    /// Reads the rest of `set NAME VALUE`. Returns the name.
    pub(super) fn read_setting(&mut self, words: &mut Words<'_>) -> Result<&'static str, String> {
        if self.has_begun {
            return Err("`set` comes too late: move it right after `cluster`".to_owned());
        }
        let name = words.one_of(
            "a setting",
            &["seed", "latency", "key", "detail", "fanout", "loss", "slots", "consistency"],
        )?;
        match (name, self.protocol == Protocol::Gossip) {
            ("seed", _) => self.seed = words.number("a seed", 0..=u64::MAX)?,
            ("latency", _) => self.latency = words.duration(LATENCY)?,
            ("detail", _) => self.detail = self.read_detail(words)?,
            ("slots", _) if self.protocol == Protocol::Slots => {
                words.one_of("a state of the slots", &["unassigned"])?;
                self.first_slots = FirstSlots::Unassigned;
            }
            ("slots", _) => return Err("`set slots` needs `cluster slots`".to_owned()),
            ("consistency", _) if self.protocol == Protocol::Auto => {
                self.consistency = CacheConsistency::read(words)?;
            }
            ("consistency", _) => {
                return Err("`set consistency` needs `cluster auto` or `shard`".to_owned());
            }
            ("key", false) => self.key = Some(words.name("a key")?),
            ("key", true) => return Err("`cluster gossip` has no keys".to_owned()),
            ("fanout", true) => self.fanout = Some(words.number("a fanout", 1..=10)? as usize),
            ("loss", true) => {
                let percent = words.next("a share such as `10%`")?.trim_end_matches('%');
                self.loss_percent = words::number(percent, "a percentage", 0..=50)?;
            }
            _ => return Err(format!("`set {name}` needs `cluster gossip` before it")),
        }
        Ok(name)
    }

    fn read_detail(&self, words: &mut Words<'_>) -> Result<Detail, String> {
        if self.nodes.is_empty() {
            return Err(NO_CLUSTER.to_owned());
        }
        match (words.one_of("a level of detail", &["low", "high", "keys", "maps"])?, self.protocol)
        {
            ("low", Protocol::Consensus(_)) => Ok(Detail::Low),
            ("high", Protocol::RAFT | Protocol::Distro | Protocol::Gossip) => Ok(Detail::High),
            ("keys", Protocol::Slots) if self.nodes.len() == self.machines => Ok(Detail::Keys),
            ("maps", Protocol::Slots) => Ok(Detail::Maps),
            (level, _) => Err(format!("this cluster has no `detail {level}`: remove this line")),
        }
    }

    /// Reads the rest of `client NAME NODE`.
    pub(super) fn read_client(&mut self, words: &mut Words<'_>) -> Result<(), String> {
        let client = Client { id: words.name("a name")?, node: words.node(&self.nodes)? };
        if self.callers().any(|known| known.id == client.id) {
            return Err(format!("`{}` exists already: choose another name", client.id));
        }
        if self.clients.len() == CLIENTS_MAX {
            return Err(format!("a story has at most {CLIENTS_MAX} clients"));
        }
        self.clients.push(client);
        Ok(())
    }

    pub(super) fn count_names(&mut self, operation: &Operation) -> Result<(), String> {
        match operation {
            Operation::Write(changes) => {
                self.names.extend(changes.iter().map(|(key, _)| key.clone()))
            }
            Operation::Register { instance, .. } | Operation::Deregister(instance) => {
                self.names.extend([instance.clone()])
            }
            Operation::Load { key, .. } => self.names.extend([key.clone()]),
            _ => {}
        }
        if self.names.len() > NAMES_MAX {
            return Err(format!("a story has at most {NAMES_MAX} instances and keys"));
        }
        Ok(())
    }

    /// All who can send requests: the clients, and for each node a client that has its name.
    pub(super) fn callers(&self) -> impl Iterator<Item = Client> {
        let at_nodes = self.nodes.iter().map(|node| Client { id: node.to_string(), node: *node });
        self.clients.iter().cloned().chain(at_nodes)
    }

    /// Names of the instances and keys that steps write.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.names.iter()
    }

    /// Whether the story leaves out the nodes beside the stores.
    pub(crate) fn shows_only_stores(&self) -> bool {
        self.protocol == Protocol::Slots && self.detail != Detail::Keys
    }

    pub(crate) fn key(&self) -> &str {
        self.key.as_deref().unwrap_or(match self.protocol {
            Protocol::Consensus(_) | Protocol::Gossip => "value",
            Protocol::Distro => "X",
            Protocol::Slots | Protocol::Auto => "order:9",
        })
    }

    /// The machine on which a node or store runs. Faults hit whole machines.
    pub(crate) fn machine(&self, node: Node) -> usize {
        (node.index + self.machines - usize::from(node.letter == 'r')) % self.machines
    }

    pub(crate) fn nodes_on(&self, machine: usize) -> impl Iterator<Item = Node> {
        self.nodes.iter().copied().filter(move |node| self.machine(*node) == machine)
    }

    pub(crate) fn cache_policy(&self, consistency: CacheConsistency) -> Policy {
        Policy { replicas: self.replicas, acks: consistency.acks(), ..Policy::default() }
    }

    pub(crate) fn cache_layout(&self) -> CacheLayout {
        CacheLayout {
            machines: self.machines,
            stores_per_machine: self.nodes.len() / self.machines,
            clients: 0,
            auto: (self.protocol == Protocol::Auto).then(|| self.cache_policy(self.consistency)),
            persist: self.consistency.persist(),
            first_slots: self.first_slots,
            ..CacheLayout::default()
        }
    }
}
