//! Delivers a few messages in every possible order, each of them twice. All nodes must end with the
//! greatest version.

use super::network::{Core, Network};
use crate::*;
use base::Duration;
use std::{
    collections::BTreeMap,
    string::{String, ToString},
    vec::Vec,
};

/// A message with its sender and receiver.
type Envelope = (NodeId, NodeId, Message<String, u32>);

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

fn write(key: &str, value: u32) -> Input<String, u32> {
    Input::Write { key: key.to_string(), value }
}

fn delete(key: &str) -> Input<String, u32> {
    Input::Delete { key: key.to_string(), reason: Reason::Lost }
}

/// Three linked nodes that know record `a`, and the messages they send after concurrent writes.
fn setup(writes: &[(NodeId, Input<String, u32>)]) -> (Network, Vec<Envelope>) {
    let mut network = Network::new(3);
    network.step(N1, write("a", 1));
    network.wait(Duration::from_millis(100));
    let mut envelopes = Vec::new();
    for (node, input) in writes {
        let core = network.nodes.get_mut(node).expect("a node");
        core.step(network.now, input.clone());
        while let Some(output) = core.poll() {
            if let Output::Send { to, message } = output {
                envelopes.push((*node, to, message));
            }
        }
    }
    (network, envelopes)
}

/// Calls `then` with every order of the indices `0..count`, each of them occurring twice.
fn each_order_with_duplicates(count: usize, then: &mut impl FnMut(&[usize])) {
    fn go(left: &mut [u8], order: &mut Vec<usize>, then: &mut impl FnMut(&[usize])) {
        if left.iter().all(|left| *left == 0) {
            return then(order);
        }
        for index in 0..left.len() {
            if left[index] > 0 {
                left[index] -= 1;
                order.push(index);
                go(left, order, then);
                order.pop();
                left[index] += 1;
            }
        }
    }
    let mut left = std::vec![2; count];
    go(&mut left, &mut Vec::new(), then);
}

fn listed(core: &Core) -> BTreeMap<String, (Version, u32)> {
    let entries = core.from(&String::new()).filter(|(_, entry)| entry.listed());
    entries.map(|(key, entry)| (key.clone(), (entry.version, entry.value))).collect()
}

/// Checks that, for every delivery order, all nodes list `expected` after comparing digests.
fn check(
    writes: &[(NodeId, Input<String, u32>)],
    envelopes_count: usize,
    expected: &[(&str, u32)],
) {
    let (_, envelopes) = setup(writes);
    assert_eq!(envelopes.len(), envelopes_count, "{envelopes:?}");
    let mut orders_count = 0;
    each_order_with_duplicates(envelopes.len(), &mut |order| {
        orders_count += 1;
        let (mut network, envelopes) = setup(writes);
        for index in order {
            let (from, to, message) = envelopes[*index].clone();
            network.step(to, Input::Received { from, message });
        }
        network.wait(Duration::from_millis(4500));
        let first = listed(&network.nodes[&N1]);
        let values: Vec<(&str, u32)> =
            first.iter().map(|(key, (_, value))| (key.as_str(), *value)).collect();
        assert_eq!(values, expected, "in the order {order:?}");
        for core in network.nodes.values() {
            assert_eq!(listed(core), first, "in the order {order:?}");
        }
    });
    assert!(orders_count >= 2520, "only {orders_count} orders");
}

#[test]
fn later_of_two_concurrent_writes_wins() {
    let writes = [(N1, write("a", 2)), (N2, write("a", 3))];
    check(&writes, 4, &[("a", 3)]);
}

#[test]
fn concurrent_delete_and_write_keep_the_greatest_version() {
    let writes = [(N2, write("a", 2)), (N1, delete("a"))];
    // n1 deletes the state it owns, but n2 has taken over the record with a greater incarnation.
    check(&writes, 4, &[("a", 2)]);
    let writes = [(N2, write("b", 2)), (N3, delete("a"))];
    check(&writes, 4, &[("b", 2)]);
}
