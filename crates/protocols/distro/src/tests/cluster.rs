//! Scripts with several nodes. Only the steps `show`, `count`, `agreed` and `traffic` have an
//! output.

use super::network::Network;
use crate::*;
use base::Duration;
use std::{
    fmt::Write,
    format,
    string::{String, ToString},
    vec::Vec,
};
use testkit::Subject;

fn node(text: &str) -> NodeId {
    NodeId(text.trim_start_matches('n').parse().expect("a node, as n1"))
}

fn show(network: &Network, key: &str) -> String {
    let states = network.nodes.iter().map(|(id, core)| {
        let entry = core.get(&key.to_string()).filter(|entry| entry.listed());
        let state = entry.map_or("-".to_string(), |entry| {
            let owned = if core.owns(entry) { "*" } else { "" };
            let orphan = if entry.state == RecordState::Orphan { "?" } else { "" };
            format!("{}{owned}{orphan}", entry.value)
        });
        format!("{id}={state}")
    });
    states.collect::<Vec<_>>().join(" ")
}

fn show_count(network: &Network) -> String {
    let counts = network.nodes.iter().map(|(id, core)| format!("{id}={}", core.len()));
    counts.collect::<Vec<_>>().join(" ")
}

fn show_agreement(network: &Network) -> String {
    let mut text = String::new();
    for (id, core) in &network.nodes {
        let others = network.nodes.keys().filter(|other| *other != id);
        let agreed = others.filter(|other| {
            let fresh = |at: Instant| network.now.instant.since(at) <= DIGEST_PERIOD;
            core.agreed_at(**other).is_some_and(fresh)
        });
        let names = agreed.map(ToString::to_string).collect::<Vec<_>>().join(",");
        write!(text, "{id}:{names} ").expect("a string takes all");
    }
    text.trim_end().to_string()
}

impl Subject for Network {
    fn run_step(&mut self, words: &[&str]) -> String {
        let string = |text: &str| text.to_string();
        match *words {
            ["nodes", count] => {
                (1..=count.parse().expect("a number")).for_each(|id| self.start(NodeId(id)));
            }
            ["write", id, key, value] => {
                let value = value.parse().expect("a number");
                self.step(node(id), Input::Write { key: string(key), value });
            }
            ["fill", id, count] => {
                for number in 0..count.parse::<u32>().expect("a number") {
                    let input = Input::Write { key: format!("{id}-{number:06}"), value: number };
                    self.step(node(id), input);
                }
            }
            ["delete", id, key] => {
                self.step(node(id), Input::Delete { key: string(key), reason: Reason::Lost })
            }
            ["cut", a, b] => self.cut(node(a), node(b)),
            ["link", a, b] => self.link(node(a), node(b)),
            ["lose", a, b, count] => {
                self.links.lose(&node(a), &node(b), count.parse().expect("a number"));
            }
            ["gone", id] => {
                let last_seen = self.now.instant;
                let others: Vec<NodeId> =
                    self.nodes.keys().copied().filter(|other| *other != node(id)).collect();
                for other in others {
                    self.cut(node(id), other);
                    self.step(other, Input::OwnerGone { owner: node(id), last_seen });
                }
            }
            ["repair", id, peer] => self.step(node(id), Input::Repair { peer: node(peer) }),
            ["start", id] => self.start(node(id)),
            ["save", id] => self.save_snapshot(node(id)),
            ["show", key] => return show(self, key),
            ["count"] => return show_count(self),
            ["agreed"] => return show_agreement(self),
            ["traffic"] => {
                let traffic = std::mem::take(&mut self.traffic);
                let kinds = traffic.iter().map(|(kind, count)| format!("{kind} {count}"));
                return kinds.collect::<Vec<_>>().join(", ");
            }
            _ => testkit::unknown(words),
        }
        String::new()
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.wait(time);
        String::new()
    }
}
