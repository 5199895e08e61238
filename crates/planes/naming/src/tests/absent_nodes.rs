//! The instances of a dead node end when there is no more reason to list them.

use super::net::{Net, client, id, service, three};
use crate::{ClientId, Input, Instance, Member, Presence, Request};
use base::{ConnectionId, Duration, HybridTime};

/// Client 1 has registered on node 0, which has then lost its links.
fn after_loss_of_first_node() -> Net {
    let mut net = three();
    net.connect(service(), 1);
    net.wait(Duration::from_secs(1));
    net.cut(0, 1);
    net.cut(0, 2);
    net
}

/// What gossip tells node 1 about nodes 0 and 2.
fn members(first: Presence, last: Presence) -> Input {
    let member = |presence| Member { generation: Some(HybridTime(1)), presence };
    Input::Members([(id(0), member(first)), (id(2), member(last))].into())
}

#[test]
fn hold_ends_if_the_returning_peer_has_hidden_the_orphan() {
    let mut net = after_loss_of_first_node();
    net.cut(1, 2);
    net.mark_gone(1, 0);
    net.mark_gone(2, 0);
    net.step(1, members(Presence::Left, Presence::Unreachable));
    net.wait(Duration::from_secs(20));
    assert_eq!(net.shown(1), ["1"]);
    assert!(net.shown(2).is_empty());

    net.lossy_links.push((1, 2));
    net.link(1, 2);
    net.step(1, members(Presence::Left, Presence::Alive));
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(1), ["1"], "digests arrive, but no exchange is answered");

    net.lossy_links.clear();
    net.wait(Duration::from_secs(10));
    assert!(net.nodes[1].silences().is_empty());
    assert!(net.nodes[1].ephemeral.lost().service(&service().into()).has_fallbacks());
}

fn register_on(connection: ConnectionId, instance: Instance) -> Request {
    Request::Register { client: ClientId::Connection(connection), service: service(), instance }
}

fn deregister_on(connection: ConnectionId, instance: Instance) -> Request {
    let Instance { ip, port, cluster_name, .. } = instance;
    let client = ClientId::Connection(connection);
    Request::Deregister { client, service: service(), ip, port, cluster_name }
}

/// Client 1 has registered again on node 1, before gossip reports node 0 as down.
fn after_early_move() -> (Net, ConnectionId) {
    let mut net = after_loss_of_first_node();
    net.step(1, members(Presence::Alive, Presence::Alive));
    let connection = ConnectionId { node: id(1), boot: HybridTime(2), counter: 1 };
    net.step(1, Input::Opened(connection));
    net.request(1, register_on(connection, client(1)));
    (net, connection)
}

#[track_caller]
fn assert_survivors_show(net: &mut Net, expected: &str) {
    net.wait(Duration::from_secs(3));
    assert_eq!(net.shown(1).join(" "), expected);
    assert_eq!(net.shown(2).join(" "), expected);
}

#[test]
fn deregistration_ends_the_copy_of_a_crashed_node() {
    for presence in [Presence::Alive, Presence::Unreachable] {
        let (mut net, connection) = after_early_move();
        net.step(1, Input::PeerEnded(id(0)));
        net.step(1, members(presence, Presence::Alive));
        net.request(1, deregister_on(connection, client(1)));
        assert_survivors_show(&mut net, "");
    }
}

#[test]
fn new_address_ends_the_copy_of_a_crashed_node() {
    let (mut net, connection) = after_early_move();
    net.step(1, Input::PeerEnded(id(0)));
    net.request(1, register_on(connection, client(2)));
    assert_survivors_show(&mut net, "2");
}

#[test]
fn closed_connection_ends_the_copy_of_a_crashed_node() {
    let (mut net, connection) = after_early_move();
    net.step(1, Input::PeerEnded(id(0)));
    net.step(1, Input::Closed(connection));
    assert_survivors_show(&mut net, "");
}

#[test]
fn deregistration_keeps_the_client_of_a_live_node() {
    let (mut net, connection) = after_early_move();
    net.request(1, deregister_on(connection, client(1)));
    assert_survivors_show(&mut net, "1");
}
