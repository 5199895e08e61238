//! What becomes of fallbacks when a partition heals.

use super::{
    handoff::{connection, deregister_on, register_on},
    net::{Net, client, deregister, id, register, service, three},
};
use crate::{Input, Member, Presence};
use base::{Duration, HybridTime};

/// Longer than Distro keeps a tombstone.
const LONG_SILENCE: Duration = Duration::from_secs(11 * 60);

pub(super) fn cluster() -> Net {
    let mut net = three();
    split(&mut net, [0, 0, 0]);
    net
}

/// Links the nodes that have the same side, and cuts the others. Gossip notices it at once.
pub(super) fn split(net: &mut Net, sides: [u8; 3]) {
    net.wait(Duration::from_secs(1));
    set_sides(net, sides);
    net.wait(Duration::from_secs(10));
}

/// Like `split`, but no time passes.
fn set_sides(net: &mut Net, sides: [u8; 3]) {
    for index in 0..3 {
        let others = (0..3).filter(|other| *other != index);
        let is_reached = |other: usize| sides[other] == sides[index];
        let member = |other| {
            let presence = if is_reached(other) { Presence::Alive } else { Presence::Unreachable };
            (id(other), Member { generation: Some(HybridTime(1)), presence })
        };
        net.step(index, Input::Members(others.clone().map(member).collect()));
        for other in others {
            if is_reached(other) {
                net.link(index, other);
                net.mark_alive(index, other);
            } else {
                net.cut(index, other);
                net.mark_gone(index, other);
            }
        }
    }
}

/// Registers client 1 over gRPC, and closes its connection. In a silence, that leaves a fallback.
fn lose_client(net: &mut Net, index: usize) {
    register_on(net, index, connection(index, 1), &client(1));
    net.wait(Duration::from_secs(1));
    net.step(index, Input::Closed(connection(index, 1)));
    net.wait(Duration::from_secs(1));
}

#[test]
fn missed_deregistration_leaves_a_fallback_for_the_hold_time() {
    let mut net = cluster();
    split(&mut net, [0, 1, 2]);
    lose_client(&mut net, 0);
    register_on(&mut net, 1, connection(1, 1), &client(1));
    deregister_on(&mut net, 1, connection(1, 1), &client(1));
    net.wait(LONG_SILENCE);
    assert_eq!(net.shown(0), ["1"]);
    split(&mut net, [0, 0, 0]);
    net.wait(Duration::from_secs(165));
    assert_eq!(net.shown(0), ["1"]);
    net.wait(Duration::from_secs(10));
    assert!(net.shown(0).is_empty());
}

/// The links fail again before the nodes have synchronized, and then only for a moment.
#[test]
fn second_suspicion_while_healing_ends_no_fallback() {
    let mut net = cluster();
    let connections = [1, 2].map(|number| net.connect(service(), number));
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(20));
    connections.into_iter().for_each(|it| net.step(0, Input::Closed(it)));
    net.wait(Duration::from_secs(15));
    for (sides, ms) in [([0, 0, 0], 100), ([0, 1, 1], 3_000), ([0, 0, 0], 170_000)] {
        set_sides(&mut net, sides);
        net.wait(Duration::from_millis(ms));
    }
    let counts = |net: &Net| [0, 1, 2].map(|index| net.shown(index).len());
    assert_eq!(counts(&net), [2; 3], "wrong list");
    net.wait(Duration::from_secs(20));
    assert_eq!(counts(&net), [0; 3], "wrong list");
}

#[test]
fn old_deregistration_spares_a_later_http_fallback() {
    let mut net = cluster();
    let one = net.client_of(2);
    split(&mut net, [0, 1, 0]);
    net.request(1, deregister(&one));
    net.wait(Duration::from_secs(1));
    net.request(2, register(&one));
    split(&mut net, [0, 1, 2]);
    net.wait(2 * LONG_SILENCE);
    assert_eq!(net.shown(0).len(), 1);
    split(&mut net, [0, 0, 2]);
    assert_eq!(net.shown(0).len(), 1);
}

#[test]
fn fallbacks_after_a_partition_are_reported() {
    let mut net = cluster();
    split(&mut net, [0, 1, 1]);
    lose_client(&mut net, 0);
    split(&mut net, [0, 0, 0]);
    assert!(net.nodes[0].silences().is_empty());
    let lost = net.nodes[0].lost_instances();
    assert!(matches!((lost.count, lost.left.as_secs()), (1, 170..180)), "{lost:?}");
    net.connect(service(), 2);
    assert_eq!(net.nodes[0].lost_instances().count, 0);
}

#[test]
fn change_from_http_to_grpc_is_no_deregistration() {
    let mut net = cluster();
    let one = net.client_of(2);
    net.request(2, register(&one));
    split(&mut net, [0, 0, 2]);
    register_on(&mut net, 1, connection(1, 1), &one);
    net.wait(LONG_SILENCE);
    // Node 2 learns of the successor, but not of the tombstone.
    split(&mut net, [0, 1, 1]);
    net.wait(LONG_SILENCE);
    net.step(1, Input::Closed(connection(1, 1)));
    split(&mut net, [0, 0, 2]);
    assert_eq!(net.shown(2).len(), 1);
    split(&mut net, [0, 1, 0]);
    assert_eq!(net.shown(2).len(), 1);
}
