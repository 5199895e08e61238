//! Behavior of a cluster as seen by clients of several nodes.

use super::net::Net;
use crate::{AcceptError, Flow, Reading};
use base::{Duration, Lane};
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::Wake,
};

fn three() -> Net {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    net
}

#[test]
fn publish_at_follower_is_readable_on_all_nodes() {
    let mut net = three();
    let follower = net.follower();
    net.publish(follower, "a", "one");
    assert_eq!(net.config(follower, "a").as_deref(), Some("one"));
    for machine in 0..3 {
        net.run_until("the others have it", |net| {
            net.config(machine, "a").as_deref() == Some("one")
        });
    }
}

#[test]
fn instance_is_listed_and_removed_on_all_nodes() {
    let mut net = three();
    let instance = "serviceName=s&ip=10.1.1.1&port=80";
    let (status, body) = net.ask(0, "POST", &format!("/nacos/v1/ns/instance?{instance}"));
    assert_eq!((status, &*body), (200, "ok"));
    let listed = |net: &mut Net, machine| {
        let uri = "/nacos/v1/ns/instance/list?serviceName=s";
        net.ask(machine, "GET", uri).1.contains("10.1.1.1")
    };
    for machine in 0..3 {
        net.run_until("it is listed", |net| listed(net, machine));
    }
    net.ask(1, "DELETE", &format!("/nacos/v1/ns/instance?{instance}"));
    for machine in 0..3 {
        net.run_until("it is gone", |net| !listed(net, machine));
    }
}

#[test]
fn restarted_node_receives_missed_writes() {
    let mut net = three();
    let away = net.follower();
    net.crash(away);
    let there = net.follower();
    net.publish(there, "a", "two");
    net.run(Duration::from_secs(1));
    net.start(away);
    net.run_until("it serves again", |net| net.host(away).lifecycle.is_ready());
    net.run_until("it has it", |net| net.config(away, "a").as_deref() == Some("two"));
    assert!((0..3).all(|other| other == away || net.are_linked(other, away)));
}

#[test]
fn links_are_restored_after_a_partition() {
    let mut net = three();
    let lost = net.leader().expect("somebody leads");
    net.isolate(lost);
    net.run_until("another one leads", |net| {
        (0..3).any(|machine| machine != lost && net.host(machine).gauges(net.now).leads)
    });
    let there = (lost + 1) % 3;
    net.publish(there, "a", "three");
    net.heal();
    net.run_until("it has it", |net| net.config(lost, "a").as_deref() == Some("three"));
}

#[test]
fn invalid_frame_closes_only_its_connection() {
    let mut net = three();
    assert_eq!(net.inject(0, 1, vec![9, 9].into()).as_deref(), Some("a frame of unknown kind 9"));
    assert_eq!(net.inject(1, 0, Default::default()).as_deref(), Some("an empty frame"));
    let piece = super::super::frame::of_piece(base::LogIndex(9), 3, b"x");
    let why = net.inject(2, 1, piece);
    assert_eq!(why.as_deref(), Some("piece 3 of a snapshot, 0 was expected"));
    assert_eq!(net.host(1).counters.links.counts().bad_frames, 2);
    assert_eq!(net.host(0).counters.links.counts().bad_frames, 1);
    net.run_until("they are linked again", |net| {
        net.are_linked(0, 1) && net.are_linked(1, 0) && net.are_linked(2, 1)
    });
    let follower = net.follower();
    net.publish(follower, "a", "four");
}

#[test]
fn blocked_link_is_closed_and_dialed_again() {
    let mut net = Net::new(3, 1 << 20);
    net.run_until_ready();
    let leader = net.leader().expect("somebody leads");
    let stalled = (leader + 1) % 3;
    net.stalled.insert((leader, stalled));
    let content = "x".repeat(100_000);
    for n in 0..100 {
        if net.host(leader).counters.links.counts().overflows > 0 {
            net.heal();
            net.run_until("they are linked again", |net| net.are_linked(leader, stalled));
            let last = format!("d{}", n - 1);
            net.run_until("it has caught up", |net| net.config(stalled, &last).is_some());
            return;
        }
        net.publish(leader, &format!("d{n}"), &content);
    }
    panic!("a link that carries nothing holds 10 MB");
}

#[test]
fn fourth_node_joins_with_a_token() {
    let mut net = Net::fresh(3);
    net.run_until_ready();
    net.publish(1, "a", "five");
    let cluster = net.host(0).views.introduction().expect("it runs").cluster;
    assert!((1..3).all(|m| net.host(m).views.introduction().expect("it runs").cluster == cluster));
    // The request is passed directly to the node, without an edge.
    let (node, boot) = (base::NodeId(0), base::HybridTime(0));
    let from = base::ConnectionId { node, boot, counter: 7 };
    let make = membership::Request::MakeToken { ttl: Duration::from_secs(3600), reusable: false };
    let (id, request) = (base::RequestId(1), edge::Request::Cluster(make));
    net.host(0).lanes.push(node::Input::Request {
        from,
        id,
        request,
        authorization: None,
        audit: None,
    });
    let mut token = None;
    net.run_until("the token is made", |net| {
        let view = net.host(0).views.cluster().expect("it runs");
        token = view.tokens.first_key_value().map(|(id, token)| (*id, token.key.clone()));
        token.is_some()
    });
    let (id, key) = token.expect("just seen");
    let fourth = net.add(membership::JoinToken { id, key });
    net.run_until("the fourth one serves", |net| net.host(fourth).lifecycle.is_ready());
    assert_eq!(net.config(fourth, "a").as_deref(), Some("five"));
    net.run_until("all dial it", |net| (0..3).all(|other| net.are_linked(other, fourth)));
    // The token admits one node. Other nodes are rejected, but the admitted one can use it again
    // until the token is deleted.
    let mut stranger = net.host(fourth).views.introduction().expect("it runs");
    stranger.node = base::NodeId(stranger.node.0 + 1);
    let token = crate::KeyName::Token(id);
    let accepted = net.host(0).accept(net.now, &stranger, Lane::Urgent, token);
    assert_eq!(accepted, Err(AcceptError::TokenUsed));
    // The node has stored the secret on disk, so it can return without the token.
    net.crash(fourth);
    net.forget_token(fourth);
    net.start(fourth);
    net.run_until("it serves again", |net| net.host(fourth).lifecycle.is_ready());
}

#[test]
fn removed_node_halts() {
    let mut net = three();
    let (leader, removed) = (net.leader().expect("somebody leads"), net.follower());
    let (node, boot) = (base::NodeId(0), base::HybridTime(0));
    let from = base::ConnectionId { node, boot, counter: 7 };
    let remove = membership::Request::Remove { node: net.host(removed).id(), forced: false };
    let (id, request) = (base::RequestId(1), edge::Request::Cluster(remove));
    net.host(leader).lanes.push(node::Input::Request {
        from,
        id,
        request,
        authorization: None,
        audit: None,
    });
    net.run_until("it stops", |net| net.host(removed).lifecycle.halted().is_some());
    let halt = net.host(removed).lifecycle.halted().expect("just seen");
    assert!(halt.reason.contains("was removed from the cluster for good"), "{halt:?}");
    assert_eq!(halt.kind, node::HaltKind::Removed);
    net.publish(leader, "a", "without it");
}

/// A waker that counts its calls.
#[derive(Default)]
struct Woken(AtomicUsize);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
fn overloaded_node_pauses_reading_from_peers() {
    let mut net = three();
    let (host, inbound) = net.inbound(0, 1);
    let woken = Arc::new(Woken::default());
    let message = node::ProposalMessage::Unknown { proposal: base::ProposalId(1) };
    let message = node::PeerMessage {
        time: base::HybridTime(0),
        payload: node::PeerPayload::Proposal(message),
    };
    let frame = super::super::frame::of_message(&message);
    let busy = host.driver.hold();
    let mut accepted = 0;
    while host.peer_frame(net.now, inbound, frame.clone()) == Ok(Flow::Go) {
        accepted += 1;
        assert!(accepted < 2 * crate::PEERS_LEN_MAX, "it never ends");
    }
    host.links.listen_inbound(inbound, woken.clone().into());
    assert_eq!(host.links.reading(inbound), Reading::Pause);
    drop(busy);
    assert_eq!(woken.0.load(Ordering::Relaxed), 0);
    host.wake(net.now);
    assert!(woken.0.load(Ordering::Relaxed) > 0);
    assert_eq!(host.links.reading(inbound), Reading::Go);
    net.publish(1, "a", "six");
}

#[test]
fn new_peer_connection_replaces_former_one_when_it_is_used() {
    let net = three();
    let (host, replaced) = net.inbound(0, 1);
    let mut peer = net.host(0).views.introduction().expect("it runs");
    let later = host.accept(net.now, &peer, Lane::Bulk, crate::KeyName::Cluster).expect("a member");
    assert_eq!(host.links.reading(replaced), Reading::Go, "the dialer may drop the new one");
    let piece = super::super::frame::of_piece(base::LogIndex(1), 0, b"x");
    host.peer_frame(net.now, later, piece).expect("a valid frame");
    assert_eq!(
        (host.links.reading(replaced), host.links.reading(later)),
        (Reading::Closed, Reading::Go)
    );
    let refused = |peer: &membership::Introduction| {
        host.accept(net.now, peer, Lane::Bulk, crate::KeyName::Cluster)
    };
    peer.cluster = Some(membership::ClusterId(9));
    let other = AcceptError::Refused(membership::LinkRefusal::OtherCluster);
    assert_eq!(refused(&peer), Err(other));
    let itself = AcceptError::Refused(membership::LinkRefusal::Itself);
    assert_eq!(refused(&host.views.introduction().expect("it runs")), Err(itself));
    assert_eq!(host.counters.links.counts().not_accepted, 2);
    assert_eq!(host.links.reading(later), Reading::Go);
}

#[test]
fn copy_displaces_no_node_that_answers() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until("they are linked", |net| net.are_linked(0, 1) && net.are_linked(1, 0));
    let (host, original) = net.inbound(0, 1);
    let mut copy = net.host(0).views.introduction().expect("it runs");
    copy.generation.0 += 1;
    let accepted = host.accept(net.now, &copy, Lane::Bulk, crate::KeyName::Cluster);
    assert_eq!(accepted, Err(AcceptError::Occupied));
    assert_eq!(host.links.reading(original), Reading::Go);
}

#[test]
fn node_that_dials_a_copy_keeps_running() {
    let net = three();
    let host = net.host(0);
    let mut copy = host.views.introduction().expect("it runs");
    copy.generation.0 += 1;
    let link = host.links.states()[0].link.expect("it was dialed");
    host.link_opened(net.now, link, copy, None);
    assert!(!host.links.is_up(link));
    assert!(host.lifecycle.halted().is_none());
}

#[test]
fn leaving_leader_transfers_leadership() {
    let mut net = three();
    let leader = net.leader().expect("somebody leads");
    net.host(leader).leave(net.now);
    net.run_until("it has left", |net| net.host(leader).lifecycle.has_left());
    assert!((0..3).any(|m| m != leader && net.host(m).gauges(net.now).leads));
}

#[test]
fn gauges_show_registry_lag_of_linked_nodes() {
    let mut net = three();
    net.run_until("their registries agree", |net| {
        let gauges = net.host(0).gauges(net.now);
        let agreed = |link: &crate::LinkGauge| link.registry_agreed_ago.is_some();
        gauges.links.len() == 2 && gauges.links.iter().all(agreed)
    });
    net.stalled.insert((0, 1));
    net.publish(2, "a", "seven");
    net.run(Duration::from_secs(1));
    let links = net.host(0).gauges(net.now).links;
    let waiting: usize = links.iter().map(|link| link.urgent_bytes + link.bulk_bytes).sum();
    assert!(waiting > 0, "{links:?}");
}

#[test]
fn halted_node_closes_its_links() {
    let mut net = three();
    let (host, inbound) = net.inbound(0, 1);
    host.disk_done(
        net.now,
        crate::DiskLane::Log,
        vec![crate::DiskDone::Failed("pulled".to_owned())],
    );
    assert!(host.lifecycle.halted().is_some());
    assert_eq!(host.links.reading(inbound), Reading::Closed);
    net.run(Duration::from_secs(1));
    assert!(!net.are_linked(1, 0) && !net.are_linked(0, 1) && net.are_linked(0, 2));
    assert_eq!(host.timers.deadline(), None);
}
