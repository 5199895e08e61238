//! Frequent changes share their messages.

use super::network::Network;
use crate::*;
use base::Duration;
use std::string::ToString;

const LATENCY: Duration = Duration::from_millis(1);

/// The first of two nodes writes 200 records, one in each millisecond.
fn after_steady_writes() -> Network {
    let mut network = Network::new(2);
    network.wait(Duration::from_secs(1));
    for value in 0..200_u32 {
        network.wait(Duration::from_millis(1));
        network.step(NodeId(1), Input::Write { key: value.to_string(), value });
    }
    network
}

#[test]
fn steady_writes_share_deltas_and_wait_one_interval() {
    let mut network = after_steady_writes();
    network.wait(DELTA_INTERVAL + LATENCY);
    assert_eq!(network.nodes[&NodeId(2)].len(), 200);
    assert_eq!(network.traffic["delta"], 44);
    assert_eq!(network.traffic["taken"], 22);
}

#[test]
fn flush_sends_waiting_changes() {
    let mut network = after_steady_writes();
    assert!(network.nodes[&NodeId(1)].unsent_count(NodeId(2)) > 0);
    network.step(NodeId(1), Input::Flush);
    assert_eq!(network.nodes[&NodeId(1)].unsent_count(NodeId(2)), 0);
}
