//! A few cluster planes without Raft engines, in virtual time, with automatic links.

use crate::{
    Address, Cluster, Effect, Formation, Identity, Input, Message, Output, Protocols, Request,
    Secret, Settings, State,
};
use base::{ConnectionId, Duration, HybridTime, Instant, Lane, NodeId, Now, RequestId, Rng};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use testkit::{Faults, Network, Subject, Wait};

const LATENCY: Duration = Duration::from_millis(1);
const DIAL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) struct Machine {
    pub(crate) cluster: Option<Cluster>,
    disk: Identity,
    advertise: Address,
    seeds: Vec<Address>,
    expect: Option<u32>,
    never_votes: bool,
    wanted: Vec<Address>,
    /// Identity writes wait for the command `fsync`.
    slow: bool,
    writes: Vec<Identity>,
    started: Option<Vec<NodeId>>,
    /// Offset of the machine's clock at its next start.
    ahead: Duration,
    /// Newest protocol version that the machine reads from its next start on.
    pub(crate) reads: u16,
    pub(crate) alive: BTreeMap<NodeId, bool>,
}

/// Dialing machine and dialed address.
type Link = (String, Address);

pub(crate) struct World {
    pub(crate) now: Now,
    pub(crate) machines: BTreeMap<String, Machine>,
    /// Machine that each link leads to.
    links: BTreeMap<Link, String>,
    network: Network<String, (NodeId, Message)>,
    cut: BTreeSet<(String, String)>,
    dial_at: Instant,
    last_id: u64,
    lives: u64,
    requests_sent: u64,
    pub(crate) transcript: String,
}

pub(crate) fn address(name: &str) -> Address {
    Address::new(&format!("{name}:7848")).expect("an address")
}

fn ordered(a: &str, b: &str) -> (String, String) {
    (a.min(b).to_owned(), a.max(b).to_owned())
}

impl World {
    pub(crate) fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1000));
        Self {
            now,
            machines: BTreeMap::new(),
            links: BTreeMap::new(),
            network: Network::datagrams([0; 32], Faults::none(LATENCY)),
            cut: BTreeSet::new(),
            dial_at: now.instant,
            last_id: 0,
            lives: 0,
            requests_sent: 0,
            transcript: String::new(),
        }
    }

    fn print(&mut self, text: &str) {
        writeln!(self.transcript, "{text}").expect("text");
    }

    /// Adds a stopped machine with an empty disk.
    fn machine(&mut self, name: &str, seeds: &str, expect: Option<u32>) {
        self.last_id += 1;
        let machine = Machine {
            cluster: None,
            disk: Identity::fresh(NodeId(self.last_id)),
            advertise: address(name),
            seeds: seeds.split(',').filter(|name| !name.is_empty()).map(address).collect(),
            expect,
            never_votes: false,
            wanted: Vec::new(),
            slow: false,
            writes: Vec::new(),
            started: None,
            ahead: Duration::ZERO,
            reads: crate::PROTOCOLS.max,
            alive: BTreeMap::new(),
        };
        self.machines.insert(name.to_owned(), machine);
    }

    fn start(&mut self, name: &str) {
        self.lives += 1;
        let machine = self.machines.get_mut(name).expect("a machine");
        let settings = Settings {
            seeds: machine.seeds.clone(),
            expect: machine.expect,
            never_votes: machine.never_votes,
            secret: Some(Secret::new(&[7; 32]).expect("long enough")),
            protocols: Protocols { min: 1, max: machine.reads },
            ..Settings::alone(machine.disk.clone(), machine.advertise.clone())
        };
        let generation = HybridTime::from_unix_ms(self.now.after(machine.ahead).unix_ms);
        let rng = Rng::from_seed([self.lives as u8; 32]);
        machine.cluster =
            Some(Cluster::new(settings, self.now, generation, rng).expect("settings"));
        machine.wanted.clear();
        machine.started = None;
        machine.writes.clear();
        self.step(name, Input::Restored);
    }

    fn stop(&mut self, name: &str) {
        let machine = self.machines.get_mut(name).expect("a machine");
        machine.cluster = None;
        let broken: Vec<Link> = self
            .links
            .iter()
            .filter(|((from, _), to)| from == name || *to == name)
            .map(|(link, _)| link.clone())
            .collect();
        for link in broken {
            self.hang_up(&link);
        }
    }

    fn hang_up(&mut self, link: &Link) {
        let Some(to) = self.links.remove(link) else { return };
        let from = &link.0;
        let node = self.machines[&to].disk.node;
        if !self.is_linked(from, &to) {
            self.step(from, Input::PeerDown(node));
        }
    }

    fn is_linked(&self, from: &str, to: &str) -> bool {
        self.links.iter().any(|((source, _), target)| source == from && target == to)
    }

    pub(crate) fn step(&mut self, name: &str, input: Input) {
        let machine = self.machines.get_mut(name).expect("a machine");
        let Some(cluster) = &mut machine.cluster else { return };
        cluster.step(self.now, input);
        while let Some(output) =
            self.machines.get_mut(name).and_then(|machine| machine.cluster.as_mut()?.poll())
        {
            self.carry_out(name, output);
        }
    }

    fn carry_out(&mut self, name: &str, output: Output) {
        let machine = self.machines.get_mut(name).expect("a machine");
        match output {
            Output::Effect(Effect::KeepIdentity(identity)) => {
                let identity = Identity::decode(&identity.encode()).expect("it reads back");
                machine.writes.push(identity);
                if !machine.slow {
                    self.fsync(name);
                }
            }
            Output::Effect(Effect::StartConsensus { voters }) => {
                assert_eq!(machine.started, None, "the engine starts once");
                machine.started = Some(voters.clone());
                if !voters.is_empty() {
                    self.step(
                        name,
                        Input::Members { voters, learners: Vec::new(), is_joint: false },
                    );
                }
            }
            Output::Effect(Effect::Links(wanted)) => machine.wanted = wanted,
            Output::Effect(Effect::Peer { to, message }) => {
                let from = machine.disk.node;
                let message = Message::decode(&message.encode()).expect("it reads back");
                let mut links = self.links.iter().filter(|((source, _), _)| source == name);
                let link = links.find(|(_, target)| self.machines[*target].disk.node == to);
                if let Some((_, target)) = link {
                    let name = name.to_owned();
                    self.network.send(self.now.instant, &name, target, (from, message));
                }
            }
            Output::Effect(Effect::NodeAlive { node, .. }) => {
                machine.alive.insert(node, true);
            }
            Output::Effect(Effect::NodeGone { node, last_seen }) => {
                machine.alive.insert(node, false);
                let silent = self.now.instant.since(last_seen).as_secs_f32();
                let who = self.name_of(node);
                self.print(&format!("{name}: {who} is gone, last seen {silent:.1} s ago"));
            }
            Output::Reply { id, reply, .. } => {
                let reply = format!("{reply:?}");
                let reply = reply.split(" {").next().unwrap_or_default();
                self.print(&format!("{name}: reply {id} {reply}"));
            }
            Output::Effect(Effect::Change(changes)) => {
                let changes: Vec<_> = changes.iter().map(|change| format!("{change:?}")).collect();
                self.print(&format!("{name}: change {}", changes.join(", ")))
            }
            Output::Effect(Effect::TransferLeader(to)) => {
                let who = self.name_of(to);
                self.print(&format!("{name}: transfers leadership to {who}"));
            }
            Output::Propose { id, command, .. } => {
                let command = format!("{command:?}");
                let command = command.split(" {").next().unwrap_or_default();
                self.print(&format!("{name}: propose {id} {command}"));
            }
            Output::ProposeInternal(command) => match command {
                crate::Command::EndTokens(_) => self.print(&format!("{name}: ends tokens")),
                crate::Command::Remove(node) => {
                    self.print(&format!("{name}: proposes removal of {node}"));
                }
                crate::Command::RunStores { runs, .. } => {
                    self.print(&format!("{name}: runs stores: {runs}"))
                }
                crate::Command::ClaimCache(_) => self.print(&format!("{name}: claims the cache")),
                crate::Command::ReleaseCache(_) => {
                    self.print(&format!("{name}: releases the cache"));
                }
                crate::Command::Name { .. } | crate::Command::Introduce { .. } => {
                    self.print(&format!("{name}: requests its name"))
                }
                crate::Command::FinalizeV5
                | crate::Command::FinalizeV6
                | crate::Command::Finalize { .. }
                | crate::Command::MakeToken { .. }
                | crate::Command::MakeSingleToken { .. }
                | crate::Command::UseToken { .. } => {
                    panic!("{command:?} is proposed only on request")
                }
            },
            Output::Effect(Effect::Left) => self.print(&format!("{name}: left")),
            Output::Halt(why) | Output::Effect(Effect::Restart(why) | Effect::Removed(why)) => {
                let why = why.split(':').next().unwrap_or_default().to_owned();
                self.print(&format!("{name} halts: {why}"));
                self.stop(name);
            }
            Output::Publish(_) | Output::Event(..) => {}
        }
    }

    fn fsync(&mut self, name: &str) {
        let machine = self.machines.get_mut(name).expect("a machine");
        for identity in std::mem::take(&mut machine.writes) {
            self.machines.get_mut(name).expect("a machine").disk = identity;
            self.step(name, Input::IdentityKept);
        }
    }

    pub(crate) fn name_of(&self, node: NodeId) -> String {
        let mut machines = self.machines.iter();
        machines
            .find(|(_, machine)| machine.disk.node == node)
            .map_or_else(|| node.to_string(), |(name, _)| name.clone())
    }

    pub(crate) fn node(&self, name: &str) -> NodeId {
        self.machines[name].disk.node
    }

    /// Opens wanted links and closes unwanted ones.
    fn dial(&mut self) {
        let admits = |to: &str, from: &str| {
            let (to, from) = (&self.machines[to].cluster, &self.machines[from].cluster);
            let (Some(to), Some(from)) = (to, from) else { return true };
            to.view().admits(from.introduction()).is_ok()
        };
        let stale: Vec<Link> = self
            .links
            .iter()
            .filter(|((from, to), target)| {
                !self.machines[from].wanted.contains(to) || !admits(target, from)
            })
            .map(|(link, _)| link.clone())
            .collect();
        for link in stale {
            self.hang_up(&link);
        }
        let names: Vec<String> = self.machines.keys().cloned().collect();
        for from in &names {
            for to in self.machines[from].wanted.clone() {
                self.dial_one(from, to);
            }
        }
    }

    fn dial_one(&mut self, from: &str, to: Address) {
        let target = to.as_str().trim_end_matches(":7848").to_owned();
        let link = (from.to_owned(), to.clone());
        let cut = self.cut.contains(&ordered(from, &target));
        if self.links.contains_key(&link) || cut || !self.machines.contains_key(&target) {
            return;
        }
        let (Some(source), Some(aim)) =
            (&self.machines[from].cluster, &self.machines[&target].cluster)
        else {
            return;
        };
        let peer = aim.introduction().clone();
        let refused = aim
            .view()
            .admits(source.introduction())
            .and_then(|()| source.view().admits(&peer))
            .err();
        match refused {
            Some(why) => self.step(from, Input::PeerRefused { address: to, why }),
            None => {
                self.links.insert(link, target);
                self.step(from, Input::PeerUp { address: to, peer });
            }
        }
    }

    pub(crate) fn wait(&mut self, time: Duration) {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.deadline(), &mut self.now) {
            if self.dial_at <= self.now.instant {
                self.dial_at = self.now.instant.after(DIAL_INTERVAL);
                self.dial();
            }
            while let Some((source, target, (from, message))) =
                self.network.receive(self.now.instant)
            {
                if self.is_linked(&source, &target) {
                    // A real node also receives messages of other planes, on both lanes.
                    self.step(&target, Input::Activity { node: from, lane: Lane::Bulk });
                    self.step(&target, Input::Peer { from, message });
                }
            }
            let names: Vec<String> = self.machines.keys().cloned().collect();
            for name in names {
                let deadline = self.machines[&name].cluster.as_ref().and_then(Cluster::deadline);
                if deadline.is_some_and(|due| due <= self.now.instant) {
                    self.step(&name, Input::Wake);
                }
            }
        }
    }

    fn deadline(&self) -> Option<Instant> {
        let machines = self.machines.values().filter_map(|machine| machine.cluster.as_ref());
        let deadlines = machines.filter_map(Cluster::deadline).chain([self.dial_at]);
        deadlines.chain(self.network.deadline()).min()
    }

    pub(crate) fn ask(&mut self, name: &str, request: Request) {
        self.requests_sent += 1;
        let from = ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: 1 };
        let id = RequestId(self.requests_sent);
        self.step(name, Input::Request { from, id, request });
    }

    fn show(&mut self) {
        let mut clusters = Vec::new();
        let mut lines = Vec::new();
        for (name, machine) in &self.machines {
            let (word, cluster) = match &machine.disk.formation {
                Formation::Fresh => ("fresh", None),
                Formation::Adopted { cluster, .. } => ("adopted", Some(*cluster)),
                Formation::Formed { cluster, .. } => ("formed", Some(*cluster)),
                Formation::Joining { cluster } => ("joining", Some(*cluster)),
            };
            let which = cluster.map_or_else(String::new, |cluster| {
                if !clusters.contains(&cluster) {
                    clusters.push(cluster);
                }
                format!(" #{}", clusters.iter().position(|c| *c == cluster).unwrap_or(0) + 1)
            });
            let state = match &machine.cluster {
                None => " (off)".to_owned(),
                Some(cluster) => {
                    let members = &cluster.view().members;
                    let alive = members.iter().filter(|m| m.state == State::Alive).count();
                    format!(" {alive}/{} alive", members.len())
                }
            };
            lines.push(format!("{name} {word}{which}{state}"));
        }
        self.print(&lines.join(", "));
    }
}

impl Subject for World {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            // Forms a cluster of these machines. The first one leads.
            ["cluster", names] => {
                let founders: Vec<&str> = names.split(',').collect();
                let expect = founders.len() as u32;
                founders.iter().for_each(|name| self.machine(name, names, Some(expect)));
                founders.iter().for_each(|name| self.start(name));
                self.wait(Duration::from_secs(3));
                super::members::command(self, &["lead", founders[0]]);
            }
            // `seeds` is a comma-separated list, and `expect` is the number of founders.
            ["machine", name, "join", seeds, "expect", expect] => {
                self.machine(name, seeds, Some(expect.parse().expect("a number")));
            }
            ["machine", name, "join", seeds] => self.machine(name, seeds, None),
            ["machine", name] => self.machine(name, "", None),
            ["reconfigure", name, "join", seeds, "expect", expect] => {
                let machine = self.machines.get_mut(name).expect("a machine");
                machine.seeds = seeds.split(',').map(address).collect();
                machine.expect = Some(expect.parse().expect("a number"));
            }
            ["advertise", name, host] => {
                self.machines.get_mut(name).expect("a machine").advertise = address(host);
            }
            ["voter", name, votes] => {
                self.machines.get_mut(name).expect("a machine").never_votes = votes == "false";
            }
            // Puts a protocol version in use on the running members.
            ["protocol", version] => {
                let running = self.machines.values_mut().filter_map(|it| it.cluster.as_mut());
                for member in running.filter(|it| it.started) {
                    member.use_protocol(version.parse().expect("a version"));
                }
            }
            ["non-voters", name] => {
                let view = self.machines[name].cluster.as_ref().expect("it runs").view().clone();
                let listed = view.members.iter().filter(|it| it.never_votes);
                let names: Vec<String> = listed.map(|it| self.name_of(it.node)).collect();
                self.print(&format!("{name}: {names:?}"));
            }
            ["start", name] => self.start(name),
            ["ahead", name, ms] => {
                let ahead = Duration::from_millis(ms.parse().expect("milliseconds"));
                self.machines.get_mut(name).expect("a machine").ahead = ahead;
            }
            ["kill", name] => self.stop(name),
            ["wipe", name] => {
                self.last_id += 1;
                let id = NodeId(self.last_id);
                self.machines.get_mut(name).expect("a machine").disk = Identity::fresh(id);
            }
            ["copy", from, to] => {
                let disk = self.machines[from].disk.clone();
                self.machines.get_mut(to).expect("a machine").disk = disk;
            }
            ["slow", name] => self.machines.get_mut(name).expect("a machine").slow = true,
            ["fsync", name] => {
                self.machines.get_mut(name).expect("a machine").slow = false;
                self.fsync(name);
            }
            ["cut", a, b] => {
                self.cut.insert(ordered(a, b));
                for (from, to) in [(a, b), (b, a)] {
                    self.hang_up(&(from.to_owned(), address(to)));
                }
            }
            ["heal"] => self.cut.clear(),
            ["show"] => self.show(),
            ["strangers", name] => {
                let view = self.machines[name].cluster.as_ref().expect("it runs").view().clone();
                let ignored = view.ignored_seeds.iter().map(Address::as_str).collect::<Vec<_>>();
                self.print(&format!("{name}: {:?}, ignores {ignored:?}", view.strangers));
            }
            ["dials", name] => {
                let wanted = self.machines[name].wanted.iter().map(Address::as_str);
                self.print(&format!("{name} dials {}", wanted.collect::<Vec<_>>().join(", ")));
            }
            ["stored-peers", name] => {
                let peers: Vec<&str> =
                    self.machines[name].disk.peers.iter().map(Address::as_str).collect();
                self.print(&format!("{name} stores {}", peers.join(", ")));
            }
            ["leave", name] => self.step(name, Input::Leave),
            _ => super::members::command(self, words),
        }
        std::mem::take(&mut self.transcript)
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.wait(time);
        std::mem::take(&mut self.transcript)
    }
}
