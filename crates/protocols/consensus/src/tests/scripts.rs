//! Runs the scripts in `tests/scripts`. Those of Multi-Paxos and ZAB move three nodes of the search
//! by hand.

use super::search::node::{Engine, Event, Node};
use crate::{paxos::Paxos, raft::tests::scripts::Conversation, zab::Zab};
use base::Duration;
use std::{collections::BTreeMap, fmt::Write as _};
use testkit::Subject;

struct Group<E> {
    nodes: BTreeMap<u64, Node<E>>,
    /// Messages with their receivers, oldest first.
    in_flight: Vec<(u64, Event)>,
    output: String,
}

fn id(word: &str) -> u64 {
    word.strip_prefix('n').and_then(|number| number.parse().ok()).expect("a node, such as n1")
}

impl<E: Engine> Subject for Group<E> {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            // Both complete the writes of these nodes, and deliver the messages among them.
            // `settle` shows nothing.
            ["exchange", ref nodes @ ..] => self.exchange(nodes),
            ["settle", ref nodes @ ..] => {
                self.exchange(nodes);
                self.output.clear();
            }
            ["lose", "all"] => self.in_flight.clear(),
            [node, "loses", name] => drop(self.take(id(node), name)),
            [node, "receives", name, "twice"] => {
                let message = self.take(id(node), name);
                self.in_flight.push((id(node), message.clone()));
                self.handle(id(node), &message);
            }
            [node, "receives", name] => {
                let message = self.take(id(node), name);
                self.handle(id(node), &message);
            }
            [node, ref event @ ..] => {
                let event = match *event {
                    ["campaigns", ballot] => Event::Campaign(ballot.parse().unwrap()),
                    ["follows", leader] => Event::Follow(id(leader)),
                    ["proposes", "1", "MiB"] => Event::Propose("x".repeat(1 << 20).leak()),
                    ["proposes", data] => Event::Propose(data.to_owned().leak()),
                    ["times", "out"] => Event::TimeOut,
                    ["fsync"] => Event::Fsync,
                    ["crashes"] => Event::Crash,
                    _ => testkit::unknown(words),
                };
                self.handle(id(node), &event);
            }
            [] => testkit::unknown(words),
        }
        std::mem::take(&mut self.output)
    }

    fn run_for(&mut self, _: Duration) -> String {
        panic!("the nodes have no common clock; use `n1 times out`")
    }
}

impl<E: Engine> Group<E> {
    fn new() -> Self {
        let nodes = (1..=3).map(|id| (id, Node::new(id, true))).collect();
        Self { nodes, in_flight: Vec::new(), output: String::new() }
    }

    fn take(&mut self, id: u64, name: &str) -> Event {
        let is_it = |(to, event): &(u64, Event)| *to == id && event.message_name() == Some(name);
        let position = self.in_flight.iter().position(is_it).expect("such a message is under way");
        self.in_flight.remove(position).1
    }

    fn exchange(&mut self, nodes: &[&str]) {
        let ids: Vec<u64> = nodes.iter().copied().map(id).collect();
        let is_inside = |(to, event): &(u64, Event)| matches!(event, Event::Receive(from, _) if ids.contains(from) && ids.contains(to));
        loop {
            if let Some(id) = ids.iter().find(|id| self.nodes[id].is_writing()) {
                writeln!(self.output, "n{id} fsync").unwrap();
                self.handle(*id, &Event::Fsync);
            } else if let Some(position) = self.in_flight.iter().position(is_inside) {
                let (to, message) = self.in_flight.remove(position);
                self.handle(to, &message);
            } else {
                return;
            }
        }
    }

    fn handle(&mut self, id: u64, event: &Event) {
        let node = self.nodes.get_mut(&id).unwrap();
        let before = node.facts.clone();
        let effects = node.handle(event).expect("the event can happen");
        assert_eq!(effects.complaint, None);
        for (to, message) in effects.sent {
            let crate::InspectedMessage { name, entries, .. } = message.inspect();
            // The scripts dictate the result of each election.
            if name != "LOOKING" {
                let indexes: String = entries.iter().map(|it| format!(" {}", it.index.0)).collect();
                writeln!(self.output, "n{id} → n{to} {name}{indexes}").unwrap();
                self.in_flight.push((to, Event::Receive(id, message)));
            }
        }
        for entry in node.facts.applied.difference(&before.applied) {
            writeln!(self.output, "n{id} applies {} {:.8}", entry.index, entry.data).unwrap();
        }
        for _ in node.facts.lost.difference(&before.lost) {
            writeln!(self.output, "n{id} reports a proposal as lost").unwrap();
        }
    }
}

testkit::scripts! {
    Conversation::new(&["1"]) => {
        vote_is_sent_after_it_is_durable
        vote_lost_in_crash_was_never_sent
        proposals_during_write_share_next_write
        follower_acknowledges_and_applies_only_durable_entries
        heartbeat_reply_waits_only_for_durable_term
        overwritten_entry_is_truncated_on_disk
        writes_during_write_are_merged
        snapshot_is_acknowledged_after_install
        isolated_leader_steps_down
        node_with_unpersisted_log_does_not_campaign
        late_heartbeat_reply_confirms_no_later_read
    }
    Group::<Paxos>::new() => {
        paxos_replies_wait_for_fsync
        paxos_long_promise_has_pages
        paxos_gap_delays_applying
    }
    Group::<Zab>::new() => {
        zab_diff_is_durable_before_its_ack
        zab_trunc_removes_uncommitted_entry
        zab_gap_ends_session
        zab_ended_session_stays_closed
    }
}
