//! A slow SDK can reconnect a second time just after it has registered again.

use super::{
    handoff::{connection, deregister_on, register_on},
    net::{Net, client, id, three},
};
use crate::{Input, Member, Presence};
use base::{ConnectionId, Duration, HybridTime};

/// Registers client 1 on a new connection of a slow SDK.
fn connect_slow(net: &mut Net, index: usize, counter: u64) -> ConnectionId {
    let slow = connection(index, counter);
    net.step(index, Input::Opened(slow));
    net.step(index, Input::SlowClient(slow));
    register_on(net, index, slow, &client(1));
    slow
}

/// Client 1 has registered on node 0, which has then lost its links.
fn after_loss_of_links() -> Net {
    let mut net = three();
    connect_slow(&mut net, 0, 1);
    net.wait(Duration::from_secs(1));
    net.cut(0, 1);
    net.cut(0, 2);
    net
}

/// The instance of client 1 is an orphan.
fn after_loss_of_node() -> Net {
    let mut net = after_loss_of_links();
    net.mark_gone(1, 0);
    net.mark_gone(2, 0);
    assert_shown_after(&mut net, 20, "1");
    net
}

#[track_caller]
fn assert_shown_after(net: &mut Net, seconds: u64, expected: &str) {
    net.wait(Duration::from_secs(seconds));
    assert_eq!(net.shown(1).join(" "), expected);
    assert_eq!(net.shown(2).join(" "), expected);
}

/// Client 1 registers on node 1, and closes that connection after this time.
fn return_briefly(net: &mut Net, counter: u64, seconds: u64) {
    let slow = connect_slow(net, 1, counter);
    net.wait(Duration::from_secs(seconds));
    net.step(1, Input::Closed(slow));
}

/// Clients 2 to 4 register, and lose their connections together.
fn lose_many(net: &mut Net) {
    for number in 2..=4 {
        register_on(net, 2, connection(2, number), &client(number as usize));
    }
    net.wait(Duration::from_secs(1));
    for number in 2..=4 {
        net.step(2, Input::Closed(connection(2, number)));
    }
}

#[test]
fn second_reconnect_leaves_no_gap() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 2);
    assert_shown_after(&mut net, 30, "1");
    let last = connect_slow(&mut net, 2, 1);
    assert_shown_after(&mut net, 1, "1");
    deregister_on(&mut net, 2, last, &client(1));
    assert_shown_after(&mut net, 1, "");
}

#[test]
fn second_reconnect_before_gossip_leaves_no_gap() {
    let mut net = after_loss_of_links();
    let alive = Member { generation: Some(HybridTime(1)), presence: Presence::Alive };
    net.step(1, Input::Members([(id(0), alive), (id(2), alive)].into()));
    net.step(1, Input::PeerEnded(id(0)));
    let slow = connect_slow(&mut net, 1, 1);
    net.mark_gone(1, 0);
    net.mark_gone(2, 0);
    net.wait(Duration::from_secs(2));
    net.step(1, Input::Closed(slow));
    assert_shown_after(&mut net, 30, "1");
}

#[test]
fn second_reconnect_after_a_mass_loss_leaves_no_gap() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 20);
    lose_many(&mut net);
    assert_shown_after(&mut net, 60, "1 2 3 4");
    return_briefly(&mut net, 2, 2);
    assert_shown_after(&mut net, 12, "1 2 3 4");
    assert_shown_after(&mut net, 18, "1");
}

#[test]
fn mass_loss_includes_a_client_that_has_just_returned() {
    let mut net = after_loss_of_node();
    register_on(&mut net, 2, connection(2, 2), &client(2));
    register_on(&mut net, 2, connection(2, 3), &client(3));
    return_briefly(&mut net, 1, 2);
    net.step(2, Input::Closed(connection(2, 2)));
    net.step(2, Input::Closed(connection(2, 3)));
    assert_shown_after(&mut net, 10, "1 2 3");
    assert_shown_after(&mut net, 160, "1 2 3");
    assert_shown_after(&mut net, 15, "");
}

#[test]
fn deregistration_on_the_second_connection_takes_effect() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 2);
    assert_shown_after(&mut net, 1, "1");
    net.step(2, Input::Opened(connection(2, 1)));
    deregister_on(&mut net, 2, connection(2, 1), &client(1));
    assert_shown_after(&mut net, 1, "");
}

#[test]
fn client_that_dies_after_its_return_is_listed_for_45_s() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 14);
    assert_shown_after(&mut net, 44, "1");
    assert_shown_after(&mut net, 2, "");
}

#[test]
fn later_close_ends_the_instance() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 16);
    assert_shown_after(&mut net, 1, "");
}

#[test]
fn crash_loop_is_excused_only_once() {
    let mut net = after_loss_of_node();
    return_briefly(&mut net, 1, 2);
    return_briefly(&mut net, 2, 2);
    return_briefly(&mut net, 3, 2);
    assert_shown_after(&mut net, 1, "");
}

#[test]
fn close_of_another_sdk_ends_the_instance() {
    let mut net = after_loss_of_node();
    register_on(&mut net, 1, connection(1, 1), &client(1));
    net.step(1, Input::Closed(connection(1, 1)));
    assert_shown_after(&mut net, 1, "");
}
