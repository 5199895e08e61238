//! HTTP clients that use any node, broken links, and nodes that disagree about the live nodes.

use super::net::{Net, beat, client, deregister, id, name, register, service, three};
use crate::{
    peers::{
        PeerBody,
        forwarding::{ForwardReply, ForwardRequest},
    },
    *,
};
use base::{Duration, HybridTime, Instant, Rng};
use std::sync::Arc;

/// Interval between the beats of a client.
const BEAT: Duration = Duration::from_secs(5);

/// Time since the last sign of life of an orphan's owner.
const ORPHANED: Duration = Duration::from_secs(14);

/// The links from and to n1.
const ISOLATED: [(usize, usize); 4] = [(0, 1), (0, 2), (1, 0), (2, 0)];

#[test]
fn registration_on_any_node_is_owned_by_responsible_node() {
    let mut net = three();
    for index in 0..3 {
        for at in 0..3 {
            let one = net.client_of(index);
            assert_eq!(net.request(at, register(&one)), Reply::Done);
            assert_eq!(net.owner(at, &one), Some(id(index)), "registered at {at}");
            let client = ClientId::Address { ip: one.ip.clone(), port: one.port };
            let responsible = net.request(at, Request::ResponsibleFor { client });
            assert_eq!(responsible, Reply::Responsible(id(index)), "requested at {at}");
            // The client reads its own write.
            let number = one.ip.trim_start_matches("10.0.0.").to_owned();
            assert!(net.shown(at).contains(&number), "registered at {at}");
            assert_eq!(net.request(at, deregister(&one)), Reply::Done);
            assert!(!net.shown(at).contains(&number), "deregistered at {at}");
            // Separates the rounds, because two nodes may not agree on the order of events within
            // one millisecond.
            net.wait(Duration::from_millis(5));
        }
    }
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
    assert_eq!(net.forwards_count, 12, "the responsible node forwards nothing");
}

#[test]
fn beats_to_any_node_keep_instance_healthy() {
    let mut net = three();
    let one = net.client_of(0);
    net.request(1, register(&one));
    for round in 0..20 {
        net.wait(BEAT);
        let reply = net.request(1 + round % 2, beat(&one));
        assert!(matches!(reply, Reply::Beat { known: true, .. }), "{reply:?}");
        let shown = vec![one.ip.trim_start_matches("10.0.0.").to_owned()];
        assert!((0..3).all(|index| net.shown(index) == shown), "round {round}");
    }
    net.wait(Duration::from_secs(40));
    assert!((0..3).all(|index| net.shown(index).is_empty()), "it stopped sending beats");
}

#[test]
fn unanswered_forward_is_executed_by_receiving_node() {
    let mut net = three();
    let one = net.client_of(2);
    // Messages to n3 are lost, but the link looks intact.
    net.lossy_links = vec![(0, 2)];
    let began = net.now.instant;
    assert_eq!(net.request(0, register(&one)), Reply::Done);
    let took = net.now.instant.since(began);
    assert!((FORWARD_TIMEOUT..FORWARD_TIMEOUT * 2).contains(&took), "{took:?}");
    net.wait(Duration::from_millis(1));
    assert_eq!((net.owner(0, &one), net.owner(1, &one)), (Some(id(0)), Some(id(0))));
    net.lossy_links.clear();
    net.wait(BEAT);
    // n3 acknowledges this delta, so it receives forwarded requests again.
    net.request(0, register(&net.client_of(0)));
    net.wait(Duration::from_millis(10));
    net.request(0, beat(&one));
    net.wait(Duration::from_secs(1));
    assert!((0..3).all(|index| net.owner(index, &one) == Some(id(2))), "moved by its beat");
    assert!((0..3).all(|index| net.shown(index).len() == 2));
}

#[test]
fn unresponsive_node_gets_no_forwards_until_it_acknowledges() {
    let mut net = three();
    let one = net.client_of(2);
    net.lossy_links = vec![(0, 2)];
    net.request(0, register(&one));
    let began = net.now.instant;
    for _ in 0..3 {
        let reply = net.request(0, beat(&one));
        assert!(matches!(reply, Reply::Beat { known: true, .. }), "{reply:?}");
        assert_eq!(net.request(0, register(&one)), Reply::Done);
    }
    assert_eq!(net.now.instant.since(began), Duration::ZERO);
}

/// A beat with the complete instance.
fn full_beat(one: &Instance) -> Request {
    let Instance { ip, port, cluster_name, .. } = one.clone();
    let full = Some(one.clone());
    Request::Beat { client: name(one), service: service(), full, ip, port, cluster_name }
}

/// A client deregisters while a node is paused with an old beat in its socket buffers. `index` is
/// the paused node.
fn an_old_beat_at(index: usize, registered_at: usize, before_its_peers: bool) {
    let mut net = three();
    let one = net.client_of(2);
    net.request(registered_at, register(&one));
    net.wait(Duration::from_secs(1));
    net.pause(index);
    let at = (index + 1) % 3;
    assert_eq!(net.request(at, deregister(&one)), Reply::Done);
    for other in (0..3).filter(|other| *other != index) {
        net.wait(Duration::from_secs(4));
        net.mark_gone(other, index);
    }
    net.wait(Duration::from_secs(4));
    net.resume();
    if !before_its_peers {
        net.wait(Duration::from_millis(1));
    }
    let late = net.send(index, full_beat(&one));
    for other in (0..3).filter(|other| *other != index) {
        net.mark_alive(other, index);
    }
    for _ in 0..100 {
        net.wait(Duration::from_millis(50));
        let shown: Vec<usize> = (0..3).map(|index| net.shown(index).len()).collect();
        assert_eq!(shown[at], 0, "at {index}, registered at {registered_at}: {shown:?}");
    }
    assert!(matches!(net.reply(late), Some(Reply::Beat { .. })));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
    // `SETTLE_TIME` has passed since the pause, so a new beat registers the instance.
    net.request(index, full_beat(&one));
    net.wait(Duration::from_millis(10));
    assert!((0..3).all(|index| net.shown(index).len() == 1));
}

#[test]
fn stale_beat_after_pause_registers_no_instance() {
    for index in 0..3 {
        for registered_at in 0..3 {
            for before_its_peers in [true, false] {
                an_old_beat_at(index, registered_at, before_its_peers);
            }
        }
    }
}

#[test]
fn broken_link_ends_wait_for_forward_reply() {
    let mut net = three();
    let one = net.client_of(2);
    let number = net.send(0, register(&one));
    assert!(net.replies.is_empty());
    net.cut(0, 2);
    net.wait(Duration::from_millis(1));
    assert_eq!(net.replies.remove(&number), Some(Reply::Done));
    assert_eq!(net.owner(0, &one), Some(id(0)));
    let before = net.forwards_count;
    net.request(0, beat(&one));
    assert_eq!(net.forwards_count, before, "no forward without a link");
}

#[test]
fn late_forward_does_not_restore_deregistered_instance() {
    let mut net = three();
    let one = net.client_of(2);
    // The registration reaches n3 after two seconds. By then the client has deregistered.
    net.latency = Duration::from_secs(2);
    net.request(0, register(&one));
    net.wait(Duration::from_millis(1_500));
    net.latency = Duration::from_millis(1);
    net.lossy_links = vec![(0, 2), (1, 2)];
    net.request(0, deregister(&one));
    net.wait(Duration::from_secs(3));
    assert_eq!(net.shown(0), Vec::<String>::new());
    net.lossy_links.clear();
    net.wait(Duration::from_secs(5));
    assert!((0..3).all(|index| net.shown(index).is_empty()), "{:?}", net.views);
}

/// n1 owns the instance of a client for which n3 is responsible. It forwards a beat, n3 takes the
/// record over, and n1 does not learn of it.
fn beat_with_lost_reply() -> (Net, Instance) {
    let mut net = three();
    let one = net.client_of(2);
    net.cut(0, 2);
    net.request(0, register(&one));
    net.link(0, 2);
    net.wait(BEAT);
    assert_eq!((net.owner(0, &one), net.owner(2, &one)), (Some(id(0)), Some(id(0))));
    net.lossy_links = vec![(2, 0), (1, 0)];
    let beat = net.send(0, beat(&one));
    net.wait(Duration::from_millis(10));
    assert_eq!((net.owner(0, &one), net.owner(2, &one)), (Some(id(0)), Some(id(2))));
    net.lossy_links = ISOLATED.to_vec();
    net.wait(FORWARD_TIMEOUT);
    assert!(matches!(net.reply(beat), Some(Reply::Beat { known: true, .. })));
    (net, one)
}

/// n1 owns an instance and is cut off. The client sends a beat to n2, which takes the record over.
fn beat_on_other_side() -> (Net, Instance) {
    let mut net = three();
    let one = net.client_of(0);
    net.request(0, register(&one));
    net.wait(BEAT);
    net.lossy_links = ISOLATED.to_vec();
    net.request(1, beat(&one));
    net.wait(Duration::from_millis(10));
    assert_eq!((net.owner(0, &one), net.owner(1, &one)), (Some(id(0)), Some(id(1))));
    (net, one)
}

/// Ends all losses, and returns the weights of the instances that each node lists when they have
/// compared their records.
fn weights_after_healing(net: &mut Net) -> Vec<Vec<f64>> {
    net.lossy_links.clear();
    net.wait(Duration::from_secs(8));
    let weights = |index: usize| {
        let instances =
            net.views[index].get(&service()).into_iter().flat_map(|it| it.instances.iter());
        instances.map(|instance| instance.weight).collect()
    };
    (0..3).map(weights).collect()
}

#[test]
fn deregistration_at_former_owner_wins_against_earlier_beat() {
    for (mut net, one) in [beat_with_lost_reply(), beat_on_other_side()] {
        assert_eq!(net.request(0, deregister(&one)), Reply::Done);
        assert_eq!(weights_after_healing(&mut net), [[0.0; 0]; 3]);
    }
}

#[test]
fn change_at_former_owner_wins_against_earlier_beat() {
    for (mut net, one) in [beat_with_lost_reply(), beat_on_other_side()] {
        assert_eq!(net.request(0, register(&Instance { weight: 2.0, ..one })), Reply::Done);
        assert_eq!(weights_after_healing(&mut net), [[2.0]; 3]);
    }
}

#[test]
fn unchanged_registration_wins_against_earlier_requests() {
    let change = |one: &Instance| register(&Instance { weight: 2.0, ..one.clone() });
    for earlier in [deregister, change] {
        for (mut net, one) in [beat_with_lost_reply(), beat_on_other_side()] {
            assert_eq!(net.request(2, earlier(&one)), Reply::Done);
            net.wait(Duration::from_secs(1));
            let view = net.views[0][&service()].clone();
            assert_eq!(net.request(0, register(&one)), Reply::Done);
            assert_eq!(net.views[0][&service()], view, "subscribers are not disturbed");
            assert_eq!(weights_after_healing(&mut net), [[1.0]; 3]);
        }
    }
}

#[test]
fn beats_after_lost_reply_win_against_remote_expiry() {
    let (mut net, one) = beat_with_lost_reply();
    for _ in 0..7 {
        net.wait(BEAT);
        net.request(0, beat(&one));
    }
    assert_eq!((net.shown(0).len(), net.shown(2).len()), (1, 0));
    assert_eq!(weights_after_healing(&mut net), [[1.0]; 3]);
}

#[test]
fn forward_expired_in_pause_loses_to_later_deregistration() {
    let mut net = three();
    let one = net.client_of(2);
    net.lossy_links = ISOLATED.to_vec();
    net.cut(0, 2);
    net.request(0, register(&one));
    net.link(0, 2);
    net.wait(BEAT);
    net.send(0, beat(&one));
    net.pause(0);
    net.wait(BEAT);
    assert_eq!(net.request(2, deregister(&one)), Reply::Done);
    net.wait(BEAT);
    net.resume();
    net.wait(Duration::from_millis(10));
    assert_eq!(weights_after_healing(&mut net), [[0.0; 0]; 3]);
}

#[test]
fn deregistration_wins_against_registration_that_its_node_lacks() {
    // n3 gets the deregistration from the client, or from n1.
    for at in [2, 0] {
        let mut net = three();
        let one = net.client_of(2);
        net.bulk_latency = Duration::from_secs(1);
        net.cut(0, 2);
        net.request(0, register(&one));
        net.link(0, 2);
        net.wait(Duration::from_millis(10));
        assert_eq!(net.request(at, deregister(&one)), Reply::Done);
        assert_eq!(net.shown(at), [""; 0], "at {at}");
        assert_eq!(weights_after_healing(&mut net), [[0.0; 0]; 3], "at {at}");
    }
}

#[test]
fn forwarded_request_is_not_forwarded_again() {
    let mut net = three();
    let one = net.client_of(2);
    // n3 sees only n2 as alive. It must execute the request itself.
    net.mark_gone(2, 2);
    net.mark_gone(2, 0);
    net.mark_gone(2, 1);
    net.mark_alive(2, 1);
    let before = net.forwards_count;
    net.request(0, register(&one));
    net.wait(Duration::from_secs(1));
    assert_eq!(net.forwards_count, before + 1);
}

#[test]
fn light_beat_forwarded_to_new_node_keeps_registration() {
    let mut net = three();
    let one = net.client_of(2);
    net.lossy_links = vec![(0, 2), (1, 2), (2, 0), (2, 1)];
    net.request(0, register(&one));
    // n3 can receive forwarded requests again, but has no records yet.
    net.lossy_links = vec![(1, 2)];
    let reply = net.request(0, beat(&one));
    assert!(matches!(reply, Reply::Beat { known: true, .. }), "{reply:?}");
}

#[test]
fn beats_keep_instances_after_responsible_node_dies() {
    let mut net = three();
    let one = net.client_of(2);
    net.request(0, register(&one));
    net.wait(BEAT);
    net.request(0, beat(&one));
    net.cut(0, 2);
    net.cut(1, 2);
    for round in 0..10 {
        if round == 1 {
            net.mark_gone(0, 2);
            net.mark_gone(1, 2);
        }
        net.wait(BEAT);
        net.request(round % 2, beat(&one));
        net.wait(Duration::from_millis(100));
        assert_eq!((net.shown(0).len(), net.shown(1).len()), (1, 1), "round {round}");
    }
    let new = net.owner(0, &one);
    assert!(new == net.owner(1, &one) && new != Some(id(2)));
}

#[test]
fn forward_reply_contains_records_in_transit() {
    let mut net = three();
    net.bulk_latency = Duration::from_millis(500);
    let one = net.client_of(2);
    net.request(0, register(&one));
    assert_eq!((net.shown(0).len(), net.shown(1).len(), net.owner(0, &one)), (1, 0, Some(id(2))));
    net.wait(Duration::from_millis(5));
    net.request(0, deregister(&one));
    assert_eq!(net.shown(0).len(), 0);
    net.wait(Duration::from_secs(2));
    assert!((0..3).all(|index| net.shown(index).is_empty()));
}

#[test]
fn forwarded_beat_extends_orphan_of_dead_owner() {
    let mut net = three();
    let one = net.client_of(2);
    net.request(0, register(&one));
    net.wait(Duration::from_secs(10));
    net.request(0, beat(&one));
    // The other nodes have received nothing from n3 for 14 s.
    net.cut(0, 2);
    let last_seen = Instant::START.after(net.now.instant.since(Instant::START.after(ORPHANED)));
    net.step(0, Input::NodeGone { node: id(2), last_seen });
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(0).len(), 1);
    net.wait(Duration::from_secs(6));
    assert_eq!(net.shown(0).len(), 0);
}

#[test]
fn forwards_over_limit_are_executed_locally() {
    let mut net = Net::new(2, &Settings::default());
    let one = net.client_of(1);
    net.lossy_links = vec![(0, 1)];
    for _ in 0..FORWARDS_PENDING_MAX {
        net.send(0, beat(&one));
    }
    assert_eq!((net.nodes[0].forwards_pending(), net.replies.len()), (FORWARDS_PENDING_MAX, 0));
    net.send(0, register(&one));
    assert_eq!(net.replies.len(), 1);
    net.wait(FORWARD_TIMEOUT);
    assert_eq!((net.nodes[0].forwards_pending(), net.replies.len()), (0, FORWARDS_PENDING_MAX + 1));
}

/// n3 has read a request of n1, but replies only after n1 has restarted.
#[test]
fn reply_to_former_run_confirms_no_request() {
    let mut net = three();
    let one = net.client_of(2);
    net.restart(0, &Settings::default());
    net.link_all();
    net.lossy_links = vec![(0, 2)];
    let request = net.send(0, register(&one));
    let late = PeerBody::ForwardReply(ForwardReply::forged(1, HybridTime(1)));
    net.step(0, Input::Peer { from: id(2), message: PeerMessage(late) });
    net.wait(FORWARD_TIMEOUT * 2);
    assert_eq!(net.reply(request), Some(Reply::Done));
    assert_eq!(net.shown(0).len(), 1, "an acknowledged registration is lost");
}

#[test]
fn invalid_forward_messages_change_nothing() {
    let mut net = three();
    let one = net.client_of(0);
    net.request(0, register(&one));
    let before = net.shown(0);
    for at in [HybridTime(0), HybridTime(u64::MAX)] {
        let request = ForwardRequest::forged(7, at, &one, &service());
        net.step(
            0,
            Input::Peer {
                from: id(1),
                message: PeerMessage(PeerBody::ForwardRequest(request.into())),
            },
        );
        let reply = ForwardReply::forged(7, at);
        net.step(
            0,
            Input::Peer { from: id(1), message: PeerMessage(PeerBody::ForwardReply(reply)) },
        );
    }
    net.wait(Duration::from_secs(3));
    assert_eq!(net.shown(0), before);
    assert!(net.nodes[0].clock_high_water() < HybridTime::from_unix_ms(3_600_000));
}

/// An HTTP client that behaves like an SDK.
#[derive(Clone)]
struct TestClient {
    instance: Instance,
    next_beat: Instant,
    /// `None` if the client is not running, else whether it has registered.
    registered: Option<bool>,
    /// Node and number of the request that the client waits for.
    pending: Option<(usize, u64)>,
    /// Whether the client has run, and no deregistration has surely succeeded since.
    may_be_listed: bool,
    /// Time when the client last registered or stopped.
    since: Instant,
}

struct RandomRun {
    net: Net,
    rng: Rng,
    clients: Vec<TestClient>,
    /// Whether links can break and lose messages.
    cuts: bool,
}

impl RandomRun {
    fn new(seed: u64, cuts: bool) -> Self {
        let net = three();
        let test_client = |number| TestClient {
            instance: client(number),
            next_beat: net.now.instant,
            registered: None,
            pending: None,
            may_be_listed: false,
            since: net.now.instant,
        };
        let clients = (1..=8).map(test_client).collect();
        Self { net, rng: Rng::from_seed(testkit::seed_bytes(seed)), clients, cuts }
    }

    fn node(&mut self) -> usize {
        self.rng.below(3) as usize
    }

    fn step(&mut self) {
        match self.rng.below(20) {
            0..4 => {
                let number = self.rng.below(8) as usize;
                self.start_or_stop(number);
            }
            // One node declares another one gone, although that node still runs.
            4 => {
                let (a, b) = (self.node(), self.node());
                if a != b {
                    self.net.mark_gone(a, b);
                    if !self.cuts {
                        self.pass(Duration::from_secs(3));
                        self.net.mark_alive(a, b);
                    }
                }
            }
            5..8 => {
                let (a, b) = (self.node(), self.node());
                if a != b {
                    self.net.mark_alive(a, b);
                }
            }
            8 if self.cuts => {
                let (a, b) = (self.node(), self.node());
                self.net.cut(a, b);
            }
            9..11 => {
                let (a, b) = (self.node(), self.node());
                if a != b {
                    self.net.link(a, b);
                }
            }
            11 => {
                self.net.latency = Duration::from_millis(1 + self.rng.below(400));
                self.net.bulk_latency = Duration::from_millis(self.rng.below(400));
            }
            12 if self.cuts => {
                let (a, b) = (self.node(), self.node());
                self.net.lossy_links = vec![(a, b)];
            }
            13 => self.net.lossy_links.clear(),
            _ => {}
        }
        let time = Duration::from_millis(self.rng.below(1500));
        self.pass(time);
    }

    fn start_or_stop(&mut self, number: usize) {
        let at = self.node();
        let client = &mut self.clients[number];
        if client.pending.is_some() {
            return; // it has one request at a time
        }
        match client.registered {
            None => {
                client.registered = Some(false);
                client.may_be_listed = true;
                client.next_beat = self.net.now.instant;
            }
            Some(registered) => {
                (client.registered, client.since) = (None, self.net.now.instant);
                // Half of the clients stop without deregistering.
                if registered && number.is_multiple_of(2) {
                    let request = deregister(&client.instance);
                    client.pending = Some((at, self.net.send(at, request)));
                }
            }
        }
    }

    /// Lets time pass in small steps, in which the clients act.
    fn pass(&mut self, time: Duration) {
        let end = self.net.now.instant.after(time);
        while self.net.now.instant < end {
            for number in 0..self.clients.len() {
                self.act(number);
            }
            self.net.wait(Duration::from_millis(100));
        }
    }

    fn act(&mut self, number: usize) {
        let at = self.node();
        let client = &mut self.clients[number];
        if let Some((node, request)) = client.pending {
            let Some(reply) = self.net.replies.remove(&request) else { return };
            client.pending = None;
            match reply {
                Reply::Done if client.registered == Some(false) => {
                    (client.registered, client.since) = (Some(true), self.net.now.instant);
                    let key = super::scripts::show(
                        &[Arc::new(client.instance.clone())].into_iter().collect(),
                    );
                    let view = self.net.views[node].get(&service()).expect("it was registered");
                    let shown = super::scripts::show(&view.instances);
                    assert!(shown.contains(&key), "it does not read its own write: {shown}");
                }
                // In a partition, a deregistration can lose against an earlier beat.
                Reply::Done if client.registered.is_none() => client.may_be_listed = self.cuts,
                Reply::Beat { known: false, .. } if client.registered.is_some() => {
                    assert!(self.cuts, "{number} beats, but is unknown");
                    client.registered = Some(false);
                    client.next_beat = self.net.now.instant;
                }
                _ => {}
            }
        }
        let client = &mut self.clients[number];
        let Some(registered) = client.registered else { return };
        if client.next_beat <= self.net.now.instant {
            let request =
                if registered { beat(&client.instance) } else { register(&client.instance) };
            client.pending = Some((at, self.net.send(at, request)));
            client.next_beat = self.net.now.instant.after(BEAT);
        }
    }

    fn heal(&mut self) {
        self.net.lossy_links.clear();
        self.net.latency = Duration::from_millis(1);
        self.net.bulk_latency = Duration::ZERO;
        self.net.link_all();
        for index in 0..3 {
            self.net.mark_all_alive(index);
        }
    }

    /// The clients that meet a condition, as `Net::shown` names them.
    fn numbers(&self, condition: fn(&TestClient) -> bool) -> Vec<String> {
        let clients = self.clients.iter().filter(|client| condition(client));
        clients.map(|client| client.instance.ip.trim_start_matches("10.0.0.").to_owned()).collect()
    }

    /// Checks that all nodes list exactly the running clients, and that each registration is owned
    /// by the responsible node. If none runs, those that have not deregistered may first stay as
    /// fallbacks for an hour (R6).
    fn check(&mut self, seed: u64) {
        let expected = self.numbers(|client| client.registered == Some(true));
        if expected.is_empty() {
            let lost = self.numbers(|client| client.may_be_listed);
            for shown in (0..3).map(|index| self.net.shown(index)) {
                let is_lost =
                    |it: &String| lost.iter().any(|lost| lost == it.trim_end_matches('!'));
                assert!(shown.iter().all(is_lost), "seed {seed}: {shown:?}");
            }
            self.net.wait(Duration::from_secs(3_600));
        }
        for index in 0..3 {
            assert_eq!(self.net.shown(index), expected, "seed {seed}, n{}", index + 1);
            for client in self.clients.iter().filter(|client| client.registered == Some(true)) {
                let responsible = id(self.net.responsible(&client.instance));
                let owner = self.net.owner(index, &client.instance);
                assert_eq!(owner, Some(responsible), "seed {seed}, n{}", index + 1);
            }
        }
    }
}

#[test]
fn after_random_faults_only_live_clients_are_listed() {
    // With the last seed, all clients stop soon after a mass loss.
    for seed in testkit::seeds((0..testkit::cases(2, 20)).chain([1_799_406_728_019])) {
        let mut run = RandomRun::new(seed, true);
        for _ in 0..120 {
            run.step();
        }
        run.heal();
        // Clients that stopped without deregistering stay listed until they have missed their
        // beats.
        run.pass(Duration::from_secs(45));
        run.check(seed);
    }
}

#[test]
fn beating_client_is_always_listed_without_partition() {
    for seed in testkit::seeds(0..testkit::cases(2, 20)) {
        let mut run = RandomRun::new(seed, false);
        for _ in 0..120 {
            run.step();
            let known = |client: &&TestClient| {
                let long = run.net.now.instant.since(client.since) > Duration::from_secs(3);
                client.registered == Some(true) && long
            };
            for client in run.clients.iter().filter(known) {
                let number = client.instance.ip.trim_start_matches("10.0.0.").to_owned();
                for index in 0..3 {
                    let shown = run.net.shown(index);
                    assert!(shown.contains(&number), "seed {seed}: {number} at n{}", index + 1);
                }
            }
        }
        run.heal();
        run.pass(Duration::from_secs(45));
        run.check(seed);
    }
}
