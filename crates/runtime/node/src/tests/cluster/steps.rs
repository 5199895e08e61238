//! Steps of scripts with several nodes.
//!
//! The leader is called `leader`, and the others `a`, `b` and so on. A name is assigned when a
//! script first uses it, in the order of node ids.

use super::{Cluster, Disk, client, ordered};
use crate::{
    Input,
    tests::{address, config_key, instance, service},
};
use base::{ConnectionId, Consistency, Demand, Duration, HybridTime, NodeId};
use edge::Request;
use membership::{ClientMove, Protocols};
use std::{collections::BTreeSet, fmt::Write as _};
use testkit::{Subject, duration};

/// The last two releases whose formats differ, so that an upgrade needs a finalization.
const OLDER_BUILD: Protocols = Protocols { min: 6, max: 6 };
const NEWER_BUILD: Protocols = membership::PROTOCOLS;

impl Subject for Cluster {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["nodes", count] => *self = Self::new(count.parse().expect("a number"), false),
            // Nodes that have no cluster yet.
            ["nodes", count, "fresh"] => *self = Self::new(count.parse().expect("a number"), true),
            // The last node runs the previous release.
            ["nodes", count, "mixed"] => {
                *self = Self::stopped(count.parse().expect("a number"), false);
                for disk in self.disks.values_mut() {
                    disk.protocols = Some(NEWER_BUILD);
                }
                self.set_build("older");
                self.start_all();
            }
            // Restarts the last node with another build.
            ["build", age] => {
                let last = *self.disks.keys().last().expect("a node");
                self.kill(last);
                self.set_build(age);
                self.start(last);
            }
            ["publish", name, key, content] => {
                let id = self.named(name);
                let request = config::Request::write(
                    config::Action::publish(
                        config_key(key),
                        content.into(),
                        None,
                        config::DetailsPatch::default(),
                    ),
                    config::Author::default(),
                );
                self.ask(id, Request::Config(request));
            }
            ["fill", name, count] => {
                let filler = "x".repeat(100_000);
                for number in 0..count.parse::<u64>().expect("a number") {
                    let key = format!("filler-{}", number % 3);
                    self.run_step(&["publish", name, &key, &filler]);
                    self.wait(Duration::from_millis(10));
                }
                self.transcript.clear();
            }
            ["register", name, port] => {
                let id = self.named(name);
                let from = ConnectionId { node: id, boot: HybridTime(1), counter: 1 };
                self.step(id, Input::Opened(from));
                let client = naming::ClientId::Connection(from);
                let (service, instance) = (service(), instance(port.parse().expect("a port")));
                let request = naming::Request::Register { client, service, instance };
                self.ask(id, Request::Naming(request));
            }
            // Registers persistent instances. The port of each is the index of its log entry.
            ["persist", name, count] => {
                let id = self.named(name);
                for _ in 0..count.parse().expect("a number") {
                    let port = self.seen[&id].applied as u16 + 1;
                    let (service, instance) = (service(), instance(port));
                    let request = naming::Request::RegisterPersistent { service, instance };
                    self.ask(id, Request::Naming(request));
                    self.wait(Duration::from_millis(20));
                }
                self.transcript.clear();
            }
            ["acquire", name, owner, ttl, wait] => {
                let (id, owner) = (self.named(name), owner.into());
                let (ttl, wait) = (duration(ttl), duration(wait));
                let request = lock::Request::Acquire { key: "job".into(), owner, ttl, wait };
                self.ask(id, Request::Lock(request));
            }
            // Renews a lease with the token of an earlier grant: 0 means the newest grant, 1 the
            // grant before it.
            ["renew", name, back] => {
                let id = self.named(name);
                let back: usize = back.parse().expect("a number");
                let token = self.tokens[self.tokens.len() - 1 - back];
                let request = lock::Request::Renew { key: "job".into(), token, ttl: None };
                self.ask(id, Request::Lock(request));
            }
            ["release", name] => {
                let (id, token) = (self.named(name), self.tokens.last().copied());
                self.ask(id, Request::Lock(lock::Request::Release { key: "job".into(), token }));
            }
            // Releases the lock without a token, whichever client holds it.
            ["free", name] => {
                let id = self.named(name);
                let request = lock::Request::Release { key: "job".into(), token: None };
                self.ask(id, Request::Lock(request));
            }
            ["tokens"] => {
                let grow = self.tokens.is_sorted_by(|one, next| one < next);
                let count = self.tokens.len();
                writeln!(self.transcript, "{count} tokens, growing: {grow}").expect("text");
            }
            ["read", name] => {
                let id = self.named(name);
                self.ask(id, Request::Fresh(Demand::Prefer(Consistency::Linearizable)));
            }
            ["explain", name] => {
                let id = self.named(name);
                let subject = journal::Subject::Config {
                    namespace: "public".into(),
                    group: "g".into(),
                    data_id: "k".into(),
                };
                self.ask(
                    id,
                    Request::Explain { by: client(), subject, limit: 100, until_ms: None },
                );
            }
            ["clients", name] => {
                let id = self.named(name);
                self.ask(id, Request::CountClients { by: client() });
            }
            ["rebalance", name, from, to, clients] => {
                let (id, from, to) = (self.named(name), self.named(from), self.named(to));
                let clients = clients.parse().expect("a number");
                let moves = vec![ClientMove { from, to, clients }; 2];
                self.ask(id, Request::Rebalance { by: client(), moves });
            }
            ["kill", name] => {
                let id = self.named(name);
                self.kill(id);
            }
            // Unlike `kill`, it leaves a machine that refuses connections.
            ["end-process", name] => {
                let id = self.named(name);
                self.kill(id);
                for peer in Vec::from_iter(self.awake().map(|(peer, _)| *peer)) {
                    self.step(peer, Input::PeerEnded(id));
                }
            }
            ["hang", name] => {
                let id = self.named(name);
                self.hung.insert(id);
            }
            // The node can neither open a snapshot nor finish reading one.
            ["tables", name, "stuck"] => {
                let id = self.named(name);
                self.stuck_tables.insert(id, Vec::new());
            }
            ["tables", name, "free"] => {
                let id = self.named(name);
                for result in self.stuck_tables.remove(&id).expect("they are stuck") {
                    self.step(id, result);
                }
            }
            ["start", name] => {
                let id = self.named(name);
                self.start(id);
            }
            ["cut", a, b] => {
                let (a, b) = (self.named(a), self.named(b));
                self.cut.insert(ordered(a, b));
                self.unlink(a, b);
            }
            ["stall", a, b] => {
                let (a, b) = (self.named(a), self.named(b));
                self.links.stall(&a, &b);
            }
            ["flow"] => self.links.resume(),
            ["heal"] => {
                for (a, b) in std::mem::take(&mut self.cut) {
                    self.link(a, b);
                }
            }
            ["show", key] => self.show(key),
            ["leaders"] => self.show_leaders(),
            ["join", name, by] => {
                let by = self.named(by);
                let id = NodeId(self.disks.len() as u64 + 1);
                let identity = Some(membership::Identity::fresh(id));
                let seeds = vec![address(by.0)];
                self.disks.insert(id, Disk { identity, seeds, ..Disk::default() });
                self.names.insert(name.to_owned(), id);
                self.start(id);
            }
            ["remove", receiver, name] => {
                let (receiver, node) = (self.named(receiver), self.named(name));
                self.ask(
                    receiver,
                    Request::Cluster(membership::Request::Remove { node, forced: false }),
                );
            }
            ["transfer", receiver, name] => {
                let (receiver, node) = (self.named(receiver), self.named(name));
                self.ask(receiver, Request::Cluster(membership::Request::TransferLeader(node)));
            }
            ["finalize", receiver] => {
                let receiver = self.named(receiver);
                self.ask(receiver, Request::Cluster(membership::Request::FinalizeUpgrade));
            }
            ["token", receiver] => {
                let (receiver, ttl) = (self.named(receiver), Duration::from_secs(60));
                self.ask(
                    receiver,
                    Request::Cluster(membership::Request::MakeToken { ttl, reusable: false }),
                );
            }
            ["members", receiver] => {
                let receiver = self.named(receiver);
                self.show_members(receiver);
            }
            // Starts these nodes again, at the same time, with or without a cache.
            ["cache", setting, ref names @ ..] => {
                let ids: Vec<NodeId> = names.iter().map(|name| self.named(name)).collect();
                for id in &ids {
                    self.kill(*id);
                    self.disks.get_mut(id).expect("a disk").cache = setting == "on";
                }
                ids.into_iter().for_each(|id| self.start(id));
            }
            ["owner"] => self.show_cache_owner(),
            ["leave", name] => {
                let id = self.named(name);
                self.step(id, Input::Leave);
            }
            ["disk", name, how] => {
                let id = self.named(name);
                self.step(id, Input::DiskFull(how == "full"));
            }
            _ => testkit::unknown(words),
        }
        std::mem::take(&mut self.transcript)
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.wait(time);
        std::mem::take(&mut self.transcript)
    }
}

impl Cluster {
    /// Sets the build of the last node: `older` or `newer`.
    fn set_build(&mut self, age: &str) {
        let disk = self.disks.values_mut().next_back().expect("a node");
        disk.protocols = Some(if age == "older" { OLDER_BUILD } else { NEWER_BUILD });
    }

    /// Node that a name in a script refers to.
    pub(super) fn named(&mut self, name: &str) -> NodeId {
        if let Some(id) = self.names.get(name) {
            return *id;
        }
        let leaders = self.nodes.iter().filter(|(id, node)| node.status().leader == Some(**id));
        let leader = leaders.max_by_key(|(_, node)| node.status().term).map(|(id, _)| *id);
        let named: Vec<NodeId> = self.names.values().copied().collect();
        let id = if name.starts_with("leader") {
            leader.expect("somebody leads")
        } else {
            let mut free =
                self.disks.keys().filter(|id| !named.contains(id) && Some(**id) != leader);
            *free.next().expect("a node without a name")
        };
        self.names.insert(name.to_owned(), id);
        id
    }

    fn show(&mut self, key: &str) {
        let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
        let mut shown: Vec<String> = ids
            .iter()
            .map(|id| {
                let seen = &self.seen[id];
                let name =
                    self.names.iter().find(|(_, named)| *named == id).map_or("?", |(name, _)| name);
                let content = seen.configs.get(key).map_or("-", String::as_str);
                let ready = match (seen.ready, seen.caught_up) {
                    (true, true) => "",
                    (true, false) => " behind",
                    (false, _) => " not ready",
                };
                format!("{name}={content}/{} hosts{ready}", seen.hosts)
            })
            .collect();
        shown.sort();
        writeln!(self.transcript, "{}", shown.join(", ")).expect("text");
    }

    /// Prints the members as `receiver` lists them: name, role, state and leader.
    fn show_members(&mut self, receiver: NodeId) {
        let view = self.seen[&receiver].view.clone().expect("it was published");
        let mut shown: Vec<String> = Vec::new();
        for member in &view.members {
            let name = self.names.iter().find(|(_, named)| **named == member.node);
            let name = name.map_or("?", |(name, _)| name);
            let leads = if member.is_leader { " leads" } else { "" };
            shown.push(format!("{name} {:?} {:?}{leads}", member.role, member.state));
        }
        let tokens = view.tokens.len();
        let tokens = if tokens == 0 { String::new() } else { format!(", {tokens} tokens") };
        shown.sort();
        writeln!(self.transcript, "{}{tokens}", shown.join(", ")).expect("text");
    }

    /// Prints which node runs the cache, as each node knows it.
    fn show_cache_owner(&mut self) {
        let name = |id: &NodeId| {
            let name = self.names.iter().find(|(_, named)| *named == id);
            name.map_or("?", |(name, _)| name)
        };
        let owner = |id: &NodeId| self.seen[id].view.as_ref().and_then(|view| view.cache);
        let shown = self
            .nodes
            .keys()
            .map(|id| format!("{}: {}", name(id), owner(id).as_ref().map_or("nobody", name)));
        let mut shown: Vec<String> = shown.collect();
        shown.sort();
        writeln!(self.transcript, "{}", shown.join(", ")).expect("text");
    }

    /// Prints the number of leaders in the newest term, and the number of nodes that know a leader.
    fn show_leaders(&mut self) {
        let terms: BTreeSet<_> = self.nodes.values().map(|node| node.status().term).collect();
        let term = terms.last().copied().expect("a node runs");
        let newest = self.nodes.iter().filter(|(_, node)| node.status().term == term);
        let leaders =
            newest.clone().filter(|(id, node)| node.status().leader == Some(**id)).count();
        let following = newest.filter(|(_, node)| node.status().leader.is_some()).count();
        writeln!(self.transcript, "{leaders} leads {following} nodes").expect("text");
    }
}
