//! Sends requests to a registry with 100 000 instances, without a network. Valgrind counts the
//! instructions of each kind of request, and they are the same in every run:
//!
//! ```sh
//! cargo build --release -p naming --example cost
//! valgrind --tool=callgrind --callgrind-out-file=cost.out target/release/examples/cost
//! callgrind_annotate --inclusive=yes --threshold=100 cost.out | grep cost::each_     # divide by 2 000
//! ```

use base::{ConnectionId, Duration, HybridClock, HybridTime, NodeId, Now, RequestId};
use naming::{
    ClientId, Effect, Input, Instance, Naming, Output, PeerMessage, Request, ServiceKey, Settings,
    Subscriber,
};

const SERVICES: u64 = 1_000;
const HOSTS_EACH: u64 = 100;
/// Number of requests of each kind.
const REQUESTS: u64 = 2_000;
/// Number of connections that own the instances that exist from the beginning.
const FIRST_CONNECTIONS: u64 = 10;
/// Interval between two requests.
const INTERVAL: Duration = Duration::from_micros(20);

/// A service key with newly allocated strings, like a key that an edge has decoded.
fn service(number: u64) -> ServiceKey {
    let name = format!("com.example.shop.service-{}", number % SERVICES);
    ServiceKey { namespace: "public".into(), group: "DEFAULT_GROUP".into(), name: name.into() }
}

fn instance(number: u64, port: u16, weight: f64) -> Instance {
    Instance {
        ip: format!("10.{}.{}.{}", number >> 16, number >> 8 & 255, number & 255).into(),
        port,
        cluster_name: "DEFAULT".into(),
        weight,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: std::sync::Arc::new([("version".into(), "1.4.2".into())].into()),
        instance_id: None,
    }
}

fn connection(number: u64) -> ConnectionId {
    ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: number }
}

fn over_grpc(number: u64) -> ClientId {
    ClientId::Connection(connection(number))
}

/// The HTTP client of the instance with this number.
fn over_http(number: u64) -> ClientId {
    let Instance { ip, port, .. } = instance(number, 8_081, 1.0);
    ClientId::Address { ip, port }
}

fn register(client: ClientId, number: u64, port: u16, weight: f64) -> Request {
    let instance = instance(number, port, weight);
    Request::Register { client, service: service(number), instance }
}

fn deregister(client: ClientId, number: u64, port: u16) -> Request {
    let Instance { ip, cluster_name, .. } = instance(number, port, 1.0);
    Request::Deregister { client, service: service(number), ip, port, cluster_name }
}

fn beat(number: u64) -> Request {
    let Instance { ip, port, cluster_name, .. } = instance(number, 8_081, 1.0);
    let (client, service) = (over_http(number), service(number));
    Request::Beat { client, service, full: None, ip, port, cluster_name }
}

fn subscribe(number: u64) -> Request {
    let subscriber = Subscriber { address: "10.0.0.1:40000".into(), ..Subscriber::default() };
    Request::Subscribe { service: service(number), clusters: [].into(), subscriber }
}

/// One input for each request, prepared before the instructions are counted.
fn requests(request: impl Fn(u64) -> Request) -> Vec<Input> {
    let numbers = FIRST_CONNECTIONS..FIRST_CONNECTIONS + REQUESTS;
    let input = |n| Input::Request { from: connection(n), id: RequestId(n), request: request(n) };
    numbers.map(input).collect()
}

/// A node, and the messages that it has sent to its peer.
struct Node {
    now: Now,
    naming: Naming,
    sent: Vec<Vec<u8>>,
}

impl Node {
    fn new(id: u64) -> Self {
        let now = Now::START.after(Duration::from_secs(1));
        let naming = Naming::new(Settings::default(), now, NodeId(id), HybridClock::default());
        let mut node = Self { now, naming, sent: Vec::new() };
        node.step(Input::Restored);
        node
    }

    fn step(&mut self, input: Input) {
        self.now = self.now.after(INTERVAL);
        if self.naming.deadline().is_some_and(|due| due <= self.now.instant) {
            self.naming.step(self.now, Input::Wake);
        }
        self.naming.step(self.now, input);
        while let Some(output) = self.naming.poll() {
            if let Output::Effect(Effect::Peer { message, .. }) = output {
                self.sent.push(postcard::to_allocvec(&message).expect("it encodes"));
            }
        }
    }

    fn run(&mut self, inputs: Vec<Input>) {
        inputs.into_iter().for_each(|input| self.step(input));
    }

    /// Registers the instances that exist from the beginning, in batches.
    fn fill(&mut self) {
        self.run((0..FIRST_CONNECTIONS).map(|n| Input::Opened(connection(n))).collect());
        for number in 0..SERVICES {
            let from = connection(number % FIRST_CONNECTIONS);
            let hosts = (0..HOSTS_EACH).map(|host| instance(1 << 20 | host, number as u16, 1.0));
            let request = Request::RegisterBatch {
                client: ClientId::Connection(from),
                service: service(number),
                instances: hosts.collect(),
            };
            self.step(Input::Request { from, id: RequestId(number), request });
        }
    }
}

/// Defines functions whose names valgrind reports.
macro_rules! counted {
    ($($name:ident)*) => {
        $(
            #[inline(never)]
            fn $name(node: &mut Node, inputs: Vec<Input>) {
                // Makes the code of each function unique, because the compiler would merge
                // identical functions.
                std::hint::black_box(stringify!($name));
                node.run(inputs);
            }
        )*
    };
}

counted! {
    each_open
    each_register_grpc
    each_register_changed
    each_register_unchanged
    each_subscribe
    each_unsubscribe
    each_deregister_grpc
    each_close
    each_register_http
    each_beat
    each_deregister_http
    each_register_linked
    each_register_received
}

/// The messages that a node has sent since the last call, as inputs of its peer.
fn messages(from: &mut Node, id: u64) -> Vec<Input> {
    let decode = |bytes: Vec<u8>| -> PeerMessage {
        postcard::from_bytes(&bytes).expect("it was just encoded")
    };
    let input = |bytes| Input::Peer { from: NodeId(id), message: decode(bytes) };
    from.sent.drain(..).map(input).collect()
}

/// Delivers messages between two nodes until none are left.
fn exchange(node: &mut Node, peer: &mut Node) {
    while !(node.sent.is_empty() && peer.sent.is_empty()) {
        peer.run(messages(node, 1));
        node.run(messages(peer, 2));
    }
}

fn main() {
    let mut node = Node::new(1);
    node.fill();
    let opened = FIRST_CONNECTIONS..FIRST_CONNECTIONS + REQUESTS;
    each_open(&mut node, opened.clone().map(|n| Input::Opened(connection(n))).collect());
    each_register_grpc(&mut node, requests(|n| register(over_grpc(n), n, 8_080, 1.0)));
    each_register_changed(&mut node, requests(|n| register(over_grpc(n), n, 8_080, 2.0)));
    each_register_unchanged(&mut node, requests(|n| register(over_grpc(n), n, 8_080, 2.0)));
    each_subscribe(&mut node, requests(subscribe));
    each_unsubscribe(&mut node, requests(|n| Request::Unsubscribe { service: service(n) }));
    each_deregister_grpc(&mut node, requests(|n| deregister(over_grpc(n), n, 8_080)));
    node.run(requests(|n| register(over_grpc(n), n, 8_080, 1.0)));
    each_close(&mut node, opened.clone().map(|n| Input::Closed(connection(n))).collect());

    each_register_http(&mut node, requests(|n| register(over_http(n), n, 8_081, 1.0)));
    each_beat(&mut node, requests(beat));
    each_deregister_http(&mut node, requests(|n| deregister(over_http(n), n, 8_081)));

    let mut peer = Node::new(2);
    peer.step(Input::NodeAlive { node: NodeId(1), generation: HybridTime(1) });
    peer.step(Input::PeerUp(NodeId(1)));
    node.step(Input::PeerUp(NodeId(2)));
    exchange(&mut node, &mut peer);
    node.run(opened.map(|n| Input::Opened(connection(n))).collect());
    for request in requests(|n| register(over_grpc(n), n, 8_080, 1.0)) {
        each_register_linked(&mut node, vec![request]);
        each_register_received(&mut peer, messages(&mut node, 1));
        node.run(messages(&mut peer, 2));
    }
    println!("{:?}", peer.naming.counts());
}
