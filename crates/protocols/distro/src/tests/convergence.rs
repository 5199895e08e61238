//! Random writes, deletions, cuts and losses. Two digest rounds after the last link is restored,
//! all nodes must list the same records with the greatest versions.

use super::network::{Core, Network};
use crate::*;
use base::Duration;
use proptest::prelude::*;
use std::{
    collections::BTreeMap,
    string::{String, ToString},
    vec::Vec,
};

#[derive(Clone, Debug)]
enum Action {
    Write(u64, u8),
    Delete(u64, u8),
    Cut(u64, u64),
    Link(u64, u64),
    Lose(u64, u64, usize),
    Wait(u64),
}

fn action(count: u64) -> impl Strategy<Value = Action> {
    let node = 1..=count;
    let pair = (node.clone(), node.clone()).prop_filter("two nodes", |(a, b)| a != b);
    prop_oneof![
        4 => (node.clone(), 0..6u8).prop_map(|(node, key)| Action::Write(node, key)),
        2 => (node, 0..6u8).prop_map(|(node, key)| Action::Delete(node, key)),
        1 => pair.clone().prop_map(|(a, b)| Action::Cut(a, b)),
        1 => pair.clone().prop_map(|(a, b)| Action::Link(a, b)),
        1 => (pair, 1..4usize).prop_map(|((a, b), count)| Action::Lose(a, b, count)),
        3 => (0..3000u64).prop_map(Action::Wait),
    ]
}

fn listed(core: &Core) -> BTreeMap<String, (Version, u32)> {
    let entries = core.from(&String::new()).filter(|(_, entry)| entry.listed());
    entries.map(|(key, entry)| (key.clone(), (entry.version, entry.value))).collect()
}

fn run(count: u64, actions: &[Action]) -> Network {
    let mut network = Network::new(count);
    let mut value = 0;
    for action in actions {
        match *action {
            Action::Write(node, key) => {
                value += 1;
                let key = key.to_string();
                network.step(NodeId(node), Input::Write { key, value });
            }
            Action::Delete(node, key) => {
                network.step(
                    NodeId(node),
                    Input::Delete { key: key.to_string(), reason: Reason::Lost },
                );
            }
            Action::Cut(a, b) => network.cut(NodeId(a), NodeId(b)),
            Action::Link(a, b) => {
                network.cut(NodeId(a), NodeId(b));
                network.link(NodeId(a), NodeId(b));
            }
            Action::Lose(a, b, count) => network.links.lose(&NodeId(a), &NodeId(b), count),
            Action::Wait(ms) => network.wait(Duration::from_millis(ms)),
        }
    }
    network
}

/// Restarts n3 with the records whose bits are set in `saved`. It then writes every `pace`
/// milliseconds.
fn restart_busy_node(actions: &[Action], saved: u64, pace: u64) {
    let mut network = run(3, actions);
    let restarted = NodeId(3);
    let others = [NodeId(1), NodeId(2)];
    for (a, b) in [(1, 2), (2, 3), (3, 1)] {
        network.links.lose(&NodeId(a), &NodeId(b), 0);
        network.links.lose(&NodeId(b), &NodeId(a), 0);
    }
    // Links the other two nodes. If the restarted node were their only bridge, the recovery would
    // take more rounds.
    if !network.links.is_linked(&others[0], &others[1]) {
        network.link(others[0], others[1]);
    }
    let snapshot: Vec<Record<String, u32>> = listed(&network.nodes[&restarted])
        .into_iter()
        .enumerate()
        .filter(|(at, _)| saved >> at & 1 == 1)
        .map(|(_, (key, (version, value)))| Record { key, version, value: Some(value) })
        .collect();
    network.wait(Duration::from_millis(1));
    network.start(restarted);
    for record in snapshot {
        network.step(restarted, Input::Restore(record));
    }
    let expected: Vec<(String, Version)> = others
        .iter()
        .flat_map(|other| listed(&network.nodes[other]))
        .filter(|(_, (version, _))| version.incarnation.node == restarted)
        .map(|(key, (version, _))| (key, version))
        .collect();
    for ms in 0..6_000 {
        if ms % pace == 0 {
            let key = (ms % 7).to_string();
            network.step(restarted, Input::Write { key: std::format!("new-{key}"), value: 1 });
        }
        network.wait(Duration::from_millis(1));
        let core = &network.nodes[&restarted];
        if others.iter().all(|other| core.agreed_at(*other).is_some()) {
            // A deletion may have reached the other nodes since.
            let is_listed = |key: &String| {
                others.iter().any(|other| listed(&network.nodes[other]).contains_key(key))
            };
            for (key, version) in expected.iter().filter(|(key, _)| is_listed(key)) {
                assert!(core.known_version(key) >= Some(*version), "{} lacks {}", restarted, key);
            }
            return;
        }
    }
    panic!("it never agreed");
}

/// At the restart, n2 still lists a record of n3 that n1 has deleted.
#[test]
fn restarted_node_need_not_recover_a_deleted_record() {
    use Action::{Cut, Delete, Link, Lose, Wait, Write};
    let deleted = [Write(3, 5), Wait(1), Write(2, 0), Delete(1, 5), Lose(1, 2, 1)];
    let cut = [Cut(2, 1), Link(1, 2), Cut(2, 3), Write(1, 0), Wait(1744), Wait(258)];
    restart_busy_node(&[&deleted[..], &cut].concat(), 0, 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn nodes_converge_after_last_cut_heals(
        (count, actions) in (3..6u64).prop_flat_map(|count| (Just(count), prop::collection::vec(action(count), 0..40))),
    ) {
        let mut network = run(count, &actions);
        for a in 1..=count {
            for b in a + 1..=count {
                network.links.lose(&NodeId(a), &NodeId(b), 0);
                network.links.lose(&NodeId(b), &NodeId(a), 0);
                network.cut(NodeId(a), NodeId(b));
                network.link(NodeId(a), NodeId(b));
            }
        }
        network.wait(DIGEST_PERIOD * 2 + Duration::from_millis(100));
        let states: Vec<_> = network.nodes.values().map(listed).collect();
        for state in &states {
            prop_assert_eq!(state, &states[0]);
        }
        for (id, core) in &network.nodes {
            for other in network.nodes.keys().filter(|other| *other != id) {
                prop_assert!(core.agreed_at(*other).is_some(), "{} never agreed with {}", id, other);
            }
        }
    }

    #[test]
    fn messages_lost_on_open_links_are_recovered(
        actions in prop::collection::vec(action(3), 0..40),
    ) {
        let mut network = run(3, &actions);
        let ends: Vec<NodeId> = network.nodes.keys().copied().collect();
        for a in &ends {
            for b in ends.iter().filter(|b| *b != a) {
                network.links.lose(a, b, 0);
            }
        }
        for (a, b) in [(1, 2), (2, 3)] {
            // Links n1-n2 and n2-n3 suffice for convergence. The link n1-n3 may be up or down.
            if !network.links.is_linked(&NodeId(a), &NodeId(b)) {
                network.link(NodeId(a), NodeId(b));
            }
        }
        // A lost reply is requested again after `EXCHANGE_TIMEOUT`. The wait is doubled, because a
        // record may have to travel two hops.
        network.wait((EXCHANGE_TIMEOUT + DIGEST_PERIOD * 2) * 2);
        let states: Vec<_> = network.nodes.values().map(listed).collect();
        for state in &states {
            prop_assert_eq!(state, &states[0]);
        }
    }

    #[test]
    fn restarted_busy_node_recovers_records_before_agreeing(
        actions in prop::collection::vec(action(3), 0..30),
        saved in any::<u64>(),
        pace in 1..40u64,
    ) {
        restart_busy_node(&actions, saved, pace);
    }

    #[test]
    fn random_peer_messages_leave_own_records_unchanged(
        records in prop::collection::vec((0..6u8, any::<u64>(), 0..5u64, any::<u64>(), any::<bool>()), 0..80),
        sums in prop::collection::vec(any::<u64>(), 0..300),
        range in (any::<Option<u8>>(), any::<Option<u8>>()),
        keys in prop::collection::vec((any::<u8>(), any::<u64>()), 0..20),
    ) {
        let mut network = Network::new(2);
        network.step(NodeId(1), Input::Write { key: "own".to_string(), value: 7 });
        network.wait(Duration::from_millis(10));
        let records = records.into_iter().map(|(key, at, node, seq, living)| Record {
            key: key.to_string(),
            version: version(at, node, seq),
            value: living.then_some(1),
        });
        let owner = NodeId(2);
        let versions = keys.into_iter().map(|(key, at)| (key.to_string(), version(at, 2, 1)));
        let (after, until) = (range.0.map(|key| key.to_string()), range.1.map(|key| key.to_string()));
        let all = BucketSet::default();
        let messages = [
            Message::Delta { number: u64::MAX, records: records.collect() },
            Message::DeltaAck { number: u64::MAX },
            Message::Digest { summaries: Vec::from([Summary { owner, count: 1, sum: 1 }]) },
            Message::Versions { owner, buckets: all, after, until, versions: versions.collect() },
            Message::Buckets { owner: NodeId(1), sums },
            Message::Fetch { keys: Vec::from(["own".to_string(), "none".to_string()]) },
            Message::More { owner, buckets: all, after: "z".to_string() },
        ];
        for message in messages {
            network.step(NodeId(1), Input::Received { from: NodeId(2), message });
            network.wait(Duration::from_millis(3));
        }
        network.wait(Duration::from_secs(10));
        let own = network.nodes[&NodeId(1)].get(&"own".to_string());
        prop_assert_eq!(own.map(|entry| entry.value), Some(7));
    }
}

fn version(at: u64, node: u64, seq: u64) -> Version {
    Version { incarnation: Incarnation { at: HybridTime(at), node: NodeId(node) }, seq }
}
