//! Orderly stops of nodes, and connections that move to other nodes. All instances must stay listed
//! meanwhile.

use super::net::{Net, beat, client, deregister, id, register, service, three};
use crate::*;
use base::{ConnectionId, Duration, HybridClock, HybridTime, Now, RequestId};

/// Makes the beat interval of an instance longer than the time for which an orphan stays listed.
fn slow(mut one: Instance) -> Instance {
    for (name, value) in
        [("preserved.heart.beat.timeout", "60000"), ("preserved.ip.delete.timeout", "90000")]
    {
        std::sync::Arc::make_mut(&mut one.metadata).insert(name.into(), value.into());
    }
    one
}

fn leave(net: &mut Net, index: usize) {
    net.step(index, Input::Leave);
    net.wait(Duration::from_millis(100));
    assert!(net.left[index], "it is not finished");
}

/// Makes the other nodes see a stopped node as gone.
fn stop(net: &mut Net, index: usize) {
    for other in (0..net.nodes.len()).filter(|other| *other != index) {
        net.mark_gone(other, index);
        net.cut(index, other);
    }
}

#[test]
fn http_registrations_are_handed_off_before_stop() {
    let mut net = three();
    let one = slow(net.client_of(2));
    net.request(0, register(&one));
    net.wait(Duration::from_secs(1));
    leave(&mut net, 2);
    let owner = net.owner(0, &one).expect("it is there");
    assert!([id(0), id(1)].contains(&owner));
    assert!((1..3).all(|index| net.owner(index, &one) == Some(owner)));
    stop(&mut net, 2);
    for _ in 0..50 {
        net.wait(Duration::from_secs(1));
        assert!((0..2).all(|index| net.shown(index).len() == 1), "at {:?}", net.now.instant);
    }
    net.wait(Duration::from_secs(45));
    assert!((0..2).all(|index| net.shown(index).is_empty()), "it never beat again");
}

#[test]
fn handoff_does_not_extend_life_of_silent_instance() {
    let mut net = three();
    let one = net.client_of(2);
    net.request(2, register(&one));
    net.wait(Duration::from_secs(12));
    leave(&mut net, 2);
    stop(&mut net, 2);
    net.wait(Duration::from_secs(4));
    assert!((0..2).all(|index| net.shown(index)[0].ends_with('!')), "silent for 16 s");
    net.wait(Duration::from_secs(15));
    assert!((0..2).all(|index| net.shown(index).is_empty()), "silent for 31 s");
}

#[test]
fn stopping_node_gets_no_registrations_back() {
    let mut net = three();
    let one = net.client_of(2);
    net.request(2, register(&one));
    leave(&mut net, 2);
    // The other nodes do not know yet that this node is stopping.
    for at in [0, 1, 2] {
        let began = net.now.instant;
        assert!(matches!(net.request(at, beat(&one)), Reply::Beat { known: true, .. }));
        assert!(net.now.instant.since(began) < FORWARD_TIMEOUT, "it said no at once");
        net.wait(Duration::from_millis(100));
        assert!((0..3).all(|index| net.owner(index, &one) != Some(id(2))), "heard at {at}");
    }
    let other = slow(net.client_of(2));
    net.request(2, deregister(&one));
    net.request(2, register(&other));
    net.wait(Duration::from_millis(100));
    assert!((0..3).all(|index| net.owner(index, &other).is_some_and(|owner| owner != id(2))));
}

#[test]
#[ignore = "slow without optimisation"]
fn large_handoff_completes_warm_start_snapshot() {
    let mut net = three();
    let count = 2 * HANDOFF_BURST_MAX + 100;
    for number in 0..count {
        let mut one = client(1);
        one.ip = format!("10.1.{}.{}", number / 250, number % 250).into();
        let at = net.send(2, register(&one));
        net.wait(Duration::from_millis(2));
        assert_eq!(net.reply(at), Some(Reply::Done));
    }
    net.step(2, Input::Leave);
    assert!(!net.left[2], "not in one piece");
    net.wait(Duration::from_millis(500));
    assert!(net.left[2]);
    assert_eq!(net.nodes[2].ephemeral.registrations().owned_count(), 0);
    let snapshot = std::mem::take(&mut net.snapshots[2]);
    let clock = HybridClock::above(warm_start_high_water(&snapshot).expect("there is one"));
    let mut again = Naming::new(Settings::default(), net.now, id(2), clock);
    again.step(net.now, Input::WarmStart(snapshot));
    again.step(net.now, Input::Restored);
    while again.is_restoring() {
        again.step(net.now, Input::Wake);
    }
    assert_eq!(again.counts().instances, count);
}

#[test]
fn lone_node_leaves_at_once() {
    let now = Now::START.after(Duration::from_secs(1));
    let mut node = Naming::new(Settings::default(), now, id(0), HybridClock::default());
    node.step(now, Input::Restored);
    node.step(now, Input::Leave);
    let left =
        std::iter::from_fn(|| node.poll()).filter(|output| *output == Output::Effect(Effect::Left));
    assert_eq!(left.count(), 1);
}

pub(super) fn connection(index: usize, counter: u64) -> ConnectionId {
    ConnectionId { node: id(index), boot: HybridTime(1), counter: 1_000 + counter }
}

pub(super) fn register_on(net: &mut Net, index: usize, from: ConnectionId, one: &Instance) {
    net.step(index, Input::Opened(from));
    let (client, instance) = (ClientId::Connection(from), one.clone());
    let request = Request::Register { client, service: service(), instance };
    net.step(index, Input::Request { from, id: RequestId(0), request });
    net.forget_replies();
}

pub(super) fn deregister_on(net: &mut Net, index: usize, from: ConnectionId, one: &Instance) {
    let Instance { ip, port, cluster_name, .. } = one.clone();
    let client = ClientId::Connection(from);
    let request = Request::Deregister { client, service: service(), ip, port, cluster_name };
    net.step(index, Input::Request { from, id: RequestId(0), request });
    net.forget_replies();
}

/// A client of n1 that was asked to move to another node. Its connection is still open.
fn moved(net: &mut Net) -> (ConnectionId, Instance) {
    let (here, one) = (connection(0, 0), client(1));
    register_on(net, 0, here, &one);
    net.wait(Duration::from_secs(1));
    net.step(0, Input::Moving(here));
    (here, one)
}

#[test]
fn moving_client_stays_listed_until_it_registers() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    net.step(0, Input::Closed(here));
    for _ in 0..10 {
        net.wait(Duration::from_secs(1));
        assert!((0..3).all(|index| net.shown(index) == ["1"]));
    }
    let there = connection(1, 1);
    register_on(&mut net, 1, there, &one);
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.shown(index) == ["1"]));
    deregister_on(&mut net, 1, there, &one);
    net.wait(Duration::from_millis(10));
    assert!((0..3).all(|index| net.shown(index).is_empty()), "nothing was left behind");
}

/// n1 broadcasts the new registration of a client that moved, for nodes that have not received it
/// from n2.
#[test]
fn peer_gets_new_registration_before_removal_of_old() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    let there = connection(1, 1);
    net.lossy_links = vec![(1, 2)];
    register_on(&mut net, 1, there, &one);
    net.wait(Duration::from_millis(5));
    net.step(0, Input::Closed(here));
    for _ in 0..20 {
        net.wait(Duration::from_millis(1));
        assert_eq!(net.shown(2), ["1"]);
    }
    assert_eq!(net.nodes[2].ephemeral.registrations().len(), 1, "only where it is");
}

#[test]
fn client_moved_before_close_leaves_no_registration() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    let there = connection(1, 1);
    register_on(&mut net, 1, there, &one);
    net.wait(Duration::from_secs(1));
    net.step(0, Input::Closed(here));
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.shown(index) == ["1"]));
    deregister_on(&mut net, 1, there, &one);
    net.wait(Duration::from_millis(10));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
}

#[test]
fn moving_client_that_never_arrives_expires_like_orphan() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    net.step(0, Input::Closed(here));
    net.wait(Duration::from_secs(14));
    assert!((0..3).all(|index| net.shown(index) == ["1"]));
    net.wait(Duration::from_secs(2));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
    // If a client has not moved within the time limit, its instance ends when its connection
    // closes.
    let here = connection(0, 3);
    register_on(&mut net, 0, here, &one);
    net.step(0, Input::Moving(here));
    net.wait(Duration::from_secs(20));
    net.step(0, Input::Closed(here));
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
    // A client that deregisters before its connection closes is removed at once.
    let here = connection(0, 2);
    register_on(&mut net, 0, here, &one);
    net.step(0, Input::Moving(here));
    deregister_on(&mut net, 0, here, &one);
    net.step(0, Input::Closed(here));
    net.wait(Duration::from_millis(10));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
}

#[test]
fn moving_clients_stay_listed_while_many_others_arrive() {
    let mut net = three();
    for number in 0..=200_u16 {
        let here = connection(0, number.into());
        register_on(&mut net, 0, here, &Instance { port: number, ..client(1) });
        net.step(0, Input::Moving(here));
        net.step(0, Input::Closed(here));
    }
    // All but one arrive, from second 6 to second 22.
    net.wait(Duration::from_secs(6));
    for number in 1..=200_u16 {
        register_on(
            &mut net,
            1,
            connection(1, number.into()),
            &Instance { port: number, ..client(1) },
        );
        net.wait(Duration::from_millis(80));
        assert_eq!(net.shown(2).len(), 201, "after {number} arrivals");
    }
    net.wait(Duration::from_secs(11));
    assert_eq!(net.shown(2).len(), 200);
}

#[test]
fn moved_client_can_deregister_before_it_registers_again() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    net.step(0, Input::Closed(here));
    net.step(1, Input::Opened(connection(1, 1)));
    deregister_on(&mut net, 1, connection(1, 1), &one);
    net.wait(Duration::from_millis(100));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
}

#[test]
fn orphan_of_slow_client_stays_listed_for_45_seconds() {
    let mut net = three();
    let (slow, fast) = (connection(0, 1), connection(0, 2));
    net.step(0, Input::Opened(slow));
    net.step(0, Input::SlowClient(slow));
    register_on(&mut net, 0, slow, &client(1));
    register_on(&mut net, 0, fast, &client(2));
    net.wait(Duration::from_secs(1));
    for other in [1, 2] {
        net.cut(0, other);
        net.mark_gone(other, 0);
    }
    for (seconds, shown) in [(14, &["1", "2"][..]), (2, &["1"]), (28, &["1"]), (2, &[])] {
        net.wait(Duration::from_secs(seconds));
        assert!((1..3).all(|index| net.shown(index) == shown), "{shown:?}");
    }
}

#[test]
fn client_of_stopped_node_stays_listed_until_it_registers() {
    let mut net = three();
    let (here, one) = moved(&mut net);
    net.step(0, Input::Closed(here));
    leave(&mut net, 0);
    stop(&mut net, 0);
    net.wait(Duration::from_secs(10));
    assert!((1..3).all(|index| net.shown(index) == ["1"]));
    let there = connection(1, 1);
    register_on(&mut net, 1, there, &one);
    net.wait(Duration::from_secs(1));
    assert!((1..3).all(|index| net.shown(index) == ["1"]));
    deregister_on(&mut net, 1, there, &one);
    net.wait(Duration::from_millis(10));
    assert!((1..3).all(|index| net.shown(index).is_empty()));
}

/// Each node still lists the instances of the others when its own connection breaks.
#[test]
fn simultaneous_disconnects_on_all_nodes_empty_no_list() {
    let mut net = three();
    for index in 0..3 {
        let one = client(index + 1);
        register_on(&mut net, index, connection(index, 0), &one);
    }
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.shown(index).len() == 3));
    for index in 0..3 {
        net.step(index, Input::Closed(connection(index, 0)));
    }
    net.wait(Duration::from_millis(15));
    // The lists stay complete until pushes are due. A single remaining instance would get all
    // calls.
    for _ in 0..40 {
        net.wait(Duration::from_millis(10));
        assert!((0..3).all(|index| net.shown(index).len() == 3), "at {:?}", net.now.instant);
    }
    net.wait(Settings::default().hold_time);
    assert!((0..3).all(|index| net.shown(index).is_empty()), "none came back");
}

#[test]
fn disconnect_removes_instance_if_others_are_usable() {
    let mut net = three();
    for index in 0..3 {
        register_on(&mut net, index, connection(index, 0), &client(index + 1));
    }
    net.wait(Duration::from_secs(1));
    net.step(2, Input::Closed(connection(2, 0)));
    net.wait(Duration::from_millis(10));
    assert!((0..3).all(|index| net.shown(index) == ["1", "2"]));
    // One of the remaining clients deregisters. The ended instance is not listed again, because
    // another one is usable.
    deregister_on(&mut net, 0, connection(0, 0), &client(1));
    for _ in 0..60 {
        net.wait(Duration::from_millis(10));
        assert!((0..3).all(|index| net.shown(index) == ["2"]), "at {:?}", net.now.instant);
    }
}
