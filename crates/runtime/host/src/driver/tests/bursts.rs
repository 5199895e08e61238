//! Bursts of expensive inputs. These tests count what the node does in one turn of the timer.

use super::take;
use crate::{Host, Interceptor, driver::BATCH_WORK_MAX, links::tests::net::Net};
use base::{ConnectionId, Duration, HybridTime, NodeId, Now, RequestId};
use config::{Audience, ConfigKey};
use edge::Request;
use naming::{ClientId, Instance, ServiceKey};
use node::{Input, Node, Output, PeerPayload};
use std::sync::{
    Arc,
    mpsc::{Receiver, Sender, channel},
};

const CLIENTS: usize = 8;
/// Number of instances or configs with which one input fills a batch.
const LARGE: usize = BATCH_WORK_MAX as usize;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    /// A request, or a closed connection.
    Client,
    ConsensusReceived,
    ConsensusSent,
}

struct Observer(Sender<Event>);

impl Observer {
    fn report(&self, event: Event) {
        self.0.send(event).expect("the test listens");
    }
}

impl Interceptor for Observer {
    fn step(&mut self, node: &mut Node, now: Now, input: Input) {
        if matches!(input, Input::Request { .. } | Input::Closed { .. }) {
            self.report(Event::Client);
        }
        if let Input::Peer { message, .. } = &input
            && matches!(message.payload, PeerPayload::Consensus(_))
        {
            self.report(Event::ConsensusReceived);
        }
        node.step(now, input);
    }

    fn poll(&mut self, node: &mut Node) -> Option<Output> {
        let output = node.poll()?;
        if let Output::Peer { message, .. } = &output
            && matches!(message.payload, PeerPayload::Consensus(_))
        {
            self.report(Event::ConsensusSent);
        }
        Some(output)
    }
}

/// A cluster whose leader has `CLIENTS` clients.
struct Burst {
    net: Net,
    leader: usize,
    events: Receiver<Event>,
}

impl Burst {
    fn new(nodes: usize) -> Self {
        let mut net = Net::new(nodes, crate::LOG_BYTES_MAX);
        net.run_until_ready();
        net.run(Duration::from_secs(1));
        let leader = net.leader().expect("they are ready");
        let (sender, events) = channel();
        net.host(leader).intercept(Box::new(Observer(sender)));
        let burst = Self { net, leader, events };
        burst.queue(Input::Opened);
        burst
    }

    fn host(&self) -> &Host {
        self.net.host(self.leader)
    }

    fn clients(&self) -> impl Iterator<Item = ConnectionId> {
        let node = NodeId(self.leader as u64 + 1);
        let client = move |counter| ConnectionId { node, boot: HybridTime(1), counter };
        (1..).map(client).take(CLIENTS)
    }

    /// Queues an input of each client, as threads do that find the node locked.
    fn queue(&self, input: impl Fn(ConnectionId) -> Input) {
        for client in self.clients() {
            self.host().lanes.push(input(client));
        }
    }

    /// Runs the driver, and then the timer until the burst is over. Returns the number of client
    /// inputs in each of these turns.
    fn turns(&self) -> Vec<usize> {
        self.host().driver.run(self.net.now);
        let mut turns = Vec::new();
        while let stepped @ 1.. = count(&take(&self.events), Event::Client) {
            turns.push(stepped);
            self.host().wake_node(self.net.now);
        }
        turns
    }

    fn owned_instances(&self) -> usize {
        self.host().driver.inspect(Node::status).counts.responsible_instances
    }
}

fn count(events: &[Event], wanted: Event) -> usize {
    events.iter().filter(|event| **event == wanted).count()
}

fn request(from: ConnectionId, request: Request) -> Input {
    Input::Request { from, id: RequestId(1), request, authorization: None, audit: None }
}

fn register(from: ConnectionId, count: usize) -> Input {
    let name = format!("service-{}", from.counter).into();
    let service = ServiceKey { namespace: "public".into(), group: "g".into(), name };
    let instance = |port| Instance {
        ip: format!("127.0.0.{}", from.counter).into(),
        port,
        cluster_name: "DEFAULT".into(),
        weight: 1.0,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: Arc::default(),
        instance_id: None,
    };
    let instances = (1..).map(instance).take(count).collect();
    let client = ClientId::Connection(from);
    request(from, Request::Naming(naming::Request::RegisterBatch { client, service, instances }))
}

fn listen(from: ConnectionId) -> Input {
    let key = |id: usize| ConfigKey {
        namespace: "public".into(),
        group: "g".into(),
        data_id: id.to_string().into(),
    };
    let items = (0..LARGE).map(|id| (key(id), "".into())).collect();
    let listen = config::Request::Listen {
        listener: 0,
        items,
        audience: Audience::default(),
        is_confirmed: true,
    };
    request(from, Request::Config(listen))
}

fn close(connection: ConnectionId) -> Input {
    Input::Closed { connection, reason: "lost" }
}

#[test]
fn batch_ends_at_its_work_limit() {
    let burst = Burst::new(1);
    burst.queue(|client| register(client, 1));
    assert_eq!(burst.turns(), [CLIENTS]);
    // New, unchanged and removed instances all count.
    for instances in [LARGE / 2, LARGE / 2, 0] {
        burst.queue(|client| register(client, instances));
        assert_eq!(burst.turns(), [2; CLIENTS / 2]);
        assert_eq!(burst.owned_instances(), CLIENTS * instances);
    }
}

#[test]
fn burst_on_one_thread_is_left_to_the_timer() {
    let burst = Burst::new(1);
    for client in burst.clients() {
        burst.host().driver.step(burst.net.now, register(client, LARGE));
    }
    assert_eq!(burst.turns(), [1; CLIENTS]);
}

#[test]
fn heartbeats_pass_between_the_batches_of_a_burst() {
    let mut burst = Burst::new(3);
    burst.queue(|client| register(client, LARGE));
    // On this slow machine, the burst takes two election timeouts. A heartbeat needs two ticks.
    for _ in 0..CLIENTS / 2 {
        for _ in 0..2 {
            burst.net.now = burst.net.now.after(crate::ELECTION_TIMEOUT / 4);
            burst.net.run(Duration::from_millis(1));
        }
        let events = take(&burst.events);
        assert_eq!(count(&events, Event::Client), 2);
        assert!(count(&events, Event::ConsensusSent) >= 2, "{events:?}");
        assert!(count(&events, Event::ConsensusReceived) >= 2, "{events:?}");
    }
    assert_eq!(burst.owned_instances(), CLIENTS * LARGE);
    assert_eq!(burst.net.leader(), Some(burst.leader));
}

#[test]
fn many_listeners_come_and_go_in_separate_batches() {
    let burst = Burst::new(1);
    burst.queue(listen);
    assert_eq!(burst.turns(), [1; CLIENTS]);
    burst.queue(close);
    assert_eq!(burst.turns(), [1; CLIENTS]);
}

#[test]
fn mass_disconnect_removes_one_budget_in_each_turn() {
    let burst = Burst::new(1);
    burst.queue(|client| register(client, LARGE));
    assert_eq!(burst.turns(), [1; CLIENTS]);
    burst.queue(close);
    let budget = naming::Settings::default().work_per_wake;
    let mut left = burst.owned_instances();
    // Other background jobs get turns, too.
    for _ in 0..10 * CLIENTS {
        burst.host().wake_node(burst.net.now);
        let removed = left - burst.owned_instances();
        assert!(removed <= budget, "{removed} instances in one turn");
        left -= removed;
    }
    assert_eq!(left, 0);
}
