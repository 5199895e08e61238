//! Runs the scripts in `tests/scripts`. Steps:
//!
//! ```text
//! start n1 n2 n3      start nodes; n1 is their seed      leave n3       announce the departure
//! stop n3             power off                          heal           remove all cuts
//! cut n1 n2 | n3      drop messages both ways            lose 300       per mille of all messages
//! cut n1 → n3         one way only                       trace on       show messages, too
//! move n3 b:1         change the address                 view n1        list its members
//! copy n3 as n3b      another node with n3's id          health n1      0 is healthy
//! hang n3 20s         pause a node                       forge 9 n1 X   send an invalid message from n9
//! clock 5000          wall clocks at the start, in ms    count n1 X     show a counter
//! seeds n1 a:1 b:1    change the seeds               times n1       show its round trips
//! ```

use crate::network::{CLUSTER, Network, show_member};
use base::{Duration, NodeId};
use gossip::{Address, Body, Change, Input, Message, Output, Update};
use std::{collections::BTreeMap, fmt::Write};
use testkit::{Subject, duration};

struct Conversation {
    network: Network,
    /// Index in `network.nodes` for each node label of the script.
    nodes: BTreeMap<String, usize>,
}

fn plain(text: &str) -> Address {
    Address::new(text).expect("scripts contain valid addresses")
}

impl Conversation {
    fn new() -> Self {
        let delay = Duration::from_millis(1);
        let faults = testkit::Faults::none(delay);
        Self { network: Network::new(1, faults), nodes: BTreeMap::new() }
    }

    fn index(&self, label: &str) -> usize {
        *self.nodes.get(label).unwrap_or_else(|| panic!("no node {label}"))
    }

    fn indexes(&self, labels: &[&str]) -> Vec<usize> {
        labels.iter().map(|label| self.index(label)).collect()
    }

    fn start(&mut self, label: &str) {
        let index = self.nodes.get(label).copied().unwrap_or_else(|| {
            let id = NodeId(label[1..].parse().expect("n and a number"));
            let index = self.network.add(id, plain(&format!("{label}:1")));
            self.nodes.insert(label.to_owned(), index);
            index
        });
        self.network.start(index, vec![plain("n1:1")], |_| {});
    }

    fn copy(&mut self, original: &str, label: &str) {
        let id = self.network.nodes[self.index(original)].id;
        let index = self.network.add(id, plain(&format!("{label}:1")));
        self.nodes.insert(label.to_owned(), index);
        self.network.start(index, vec![plain("n1:1")], |_| {});
    }

    /// Sends an invalid message in the name of another node.
    fn forge(&mut self, from: u64, to: &str, what: &str) {
        let (to, from) = (self.index(to), NodeId(from));
        let mut message =
            Message { cluster: CLUSTER, from, body: Body::Gossip, updates: Vec::new() };
        match what {
            "cluster" => message.cluster += 1,
            "suspicion" => {
                let own = self.network.nodes[to].core().own().clone();
                message.updates.push(Update::Suspect {
                    node: own.node(),
                    generation: own.generation(),
                    incarnation: own.incarnation,
                    by: Vec::new(),
                });
            }
            _ => panic!("nothing to forge: {what}"),
        }
        self.network.step(to, Input::Received { from: plain("x:1"), message });
    }

    fn view(&self, label: &str) -> String {
        let mut answer = String::new();
        for member in self.network.nodes[self.index(label)].core().members() {
            let line = format!("{} at {}", show_member(member), member.record.address());
            writeln!(answer, "{line}").expect("writing to a string cannot fail");
        }
        answer
    }

    /// Outputs since the last call, with messages if traced, sorted by time.
    fn recorded(&mut self) -> String {
        let labels: BTreeMap<usize, &String> =
            self.nodes.iter().map(|(label, index)| (*index, label)).collect();
        let mut lines = std::mem::take(&mut self.network.trace);
        for recorded in self.network.recorded.drain(..) {
            let what = match recorded.output {
                Output::Send { .. } => continue,
                Output::Event(event) => format!("{event:?}"),
                Output::Changed { member, change: Change::State(before) } => {
                    format!("{} (was {before:?})", show_member(&member))
                }
                Output::Changed { member, change } => {
                    format!("{} ({change:?})", show_member(&member))
                }
            };
            lines.push((recorded.at, format!("{}: {what}", labels[&recorded.by])));
        }
        lines.sort_by_key(|(at, _)| *at);
        for node in &self.network.nodes {
            node.core.iter().for_each(gossip::Gossip::check);
        }
        lines.iter().map(|(at, line)| format!("{at} {line}\n")).collect()
    }
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        let mut answer = String::new();
        match *words {
            ["start", ..] => words[1..].iter().for_each(|label| self.start(label)),
            ["stop", label] => self.network.stop(self.index(label)),
            ["leave", label] => self.network.step(self.index(label), Input::Leave),
            ["cut", from, "→", to] => {
                self.network.cut_one_way(self.index(from), self.index(to));
            }
            ["cut", ..] => {
                let mut sides = words[1..].split(|word| *word == "|");
                let mut side = || self.indexes(sides.next().expect("two sides"));
                let (ones, others) = (side(), side());
                self.network.part(&ones, &others);
            }
            ["hang", label, time] => {
                let index = self.index(label);
                let until = self.network.now.after(duration(time));
                self.network.nodes[index].stands_until = Some(until);
            }
            ["clock", unix_ms] => self.network.wall_ms = unix_ms.parse().expect("milliseconds"),
            ["heal"] => self.network.heal(),
            ["lose", per_mille] => {
                self.network.faults.lost_per_mille = per_mille.parse().expect("a number");
            }
            ["move", label, address] => self.network.rename(self.index(label), plain(address)),
            ["copy", original, "as", label] => self.copy(original, label),
            ["seeds", label, ..] => {
                let seeds = words[2..].iter().map(|seed| plain(seed)).collect();
                self.network.step(self.index(label), Input::Join { seeds });
            }
            ["forge", from, label, what] => {
                self.forge(from.parse().expect("an id"), label, what);
            }
            ["health", label] => {
                answer = format!("{}\n", self.network.nodes[self.index(label)].core().health());
            }
            ["trace", on] => self.network.traces = on == "on",
            ["view", label] => answer = self.view(label),
            ["times", label] => {
                for (node, time) in self.network.nodes[self.index(label)].core().round_trips() {
                    writeln!(answer, "{node} {time:?}").expect("writing to a string cannot fail");
                }
            }
            ["count", label, name] => {
                let counters =
                    format!("{:?}", self.network.nodes[self.index(label)].core().counters());
                let found = counters
                    .split([' ', ','])
                    .skip_while(|word| word.trim_end_matches(':') != name);
                answer = format!("{}\n", found.take(2).collect::<Vec<_>>().join(" "));
            }
            _ => testkit::unknown(words),
        }
        self.recorded() + &answer
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.network.run(time);
        self.recorded()
    }
}

testkit::scripts! {
    Conversation::new() => {
        probe_is_acked
        blocked_probe_succeeds_through_helpers
        suspect_refutes_after_first_message
        dead_node_is_suspected_then_down
        node_leaves_and_rejoins
        node_changes_address
        restarted_node_has_later_generation
        isolated_node_reconnects_through_seed
        duplicate_id_is_reported_by_both_nodes
        restart_with_clock_set_back
        paused_node_causes_no_false_alarm
        unreachable_node_lowers_its_own_health
        silent_node_is_probed_by_helpers
        partition_heals_by_refutation
        separate_clusters_merge_through_common_seed
        invalid_messages_change_nothing
    }
}
