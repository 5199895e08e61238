//! Two registries with a link between them.

use crate::*;
use base::{ConnectionId, Duration, HybridClock, HybridTime, NodeId, Now, RequestId};
use std::{collections::BTreeMap, sync::Arc};
use testkit::Wait;

/// Both registries and their views.
struct Pair {
    now: Now,
    nodes: [Naming; 2],
    views: [BTreeMap<ServiceKey, Arc<ServiceView>>; 2],
    linked: bool,
    pushed: Vec<ConnectionId>,
}

fn id(index: usize) -> NodeId {
    NodeId(index as u64 + 1)
}

impl Pair {
    fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1));
        let node = |index| Naming::new(Settings::default(), now, id(index), HybridClock::default());
        let nodes = [node(0), node(1)];
        let mut pair =
            Self { now, nodes, views: Default::default(), linked: false, pushed: Vec::new() };
        for index in 0..2 {
            pair.step(index, Input::Restored);
            let alive = Input::NodeAlive { node: id(1 - index), generation: HybridTime(0) };
            pair.step(index, alive);
        }
        pair.link();
        pair
    }

    fn link(&mut self) {
        self.linked = true;
        for index in 0..2 {
            self.step(index, Input::PeerUp(id(1 - index)));
        }
    }

    fn cut(&mut self) {
        self.linked = false;
        for index in 0..2 {
            self.step(index, Input::PeerDown(id(1 - index)));
        }
    }

    /// Processes an input. Messages arrive at once, after encoding and decoding.
    fn step(&mut self, index: usize, input: Input) {
        self.nodes[index].step(self.now, input);
        while let Some(output) = self.nodes[index].poll() {
            match output {
                Output::Publish(ViewUpdate::Service(view)) => {
                    self.views[index].insert(view.key.clone(), view);
                }
                Output::Effect(Effect::Peer { message, .. }) if self.linked => {
                    let bytes = postcard::to_allocvec(&message).expect("it encodes");
                    let message = postcard::from_bytes(&bytes).expect("it reads back");
                    self.step(1 - index, Input::Peer { from: id(index), message });
                }
                Output::Effect(Effect::Push { to, .. }) => self.pushed.push(to),
                _ => {}
            }
        }
    }

    fn wait(&mut self, time: Duration) {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.nodes.iter().filter_map(Naming::deadline).min(), &mut self.now) {
            for index in 0..2 {
                self.step(index, Input::Wake);
            }
        }
    }

    fn register(&mut self, index: usize, counter: u64, port: u16) -> ConnectionId {
        let boot = HybridTime(1);
        let from = ConnectionId { node: id(index), boot, counter };
        self.step(index, Input::Opened(from));
        let request = Request::Register {
            client: ClientId::Connection(from),
            service: service(),
            instance: instance(port),
        };
        self.step(index, Input::Request { from, id: RequestId(1), request });
        from
    }

    fn subscribe(&mut self, index: usize, counter: u64) -> ConnectionId {
        let from = ConnectionId { node: id(index), boot: HybridTime(1), counter };
        self.step(index, Input::Opened(from));
        let subscriber = Subscriber::default();
        let request = Request::Subscribe { service: service(), clusters: Arc::new([]), subscriber };
        self.step(index, Input::Request { from, id: RequestId(2), request });
        from
    }

    fn version(&self, index: usize) -> u64 {
        self.views[index][&service()].version
    }

    fn ports(&self, index: usize) -> Vec<u16> {
        let view = self.views[index].get(&service());
        view.map_or_else(Vec::new, |view| view.instances.iter().map(|one| one.port).collect())
    }
}

fn service() -> ServiceKey {
    ServiceKey { namespace: "public".into(), group: "DEFAULT_GROUP".into(), name: "shop".into() }
}

fn instance(port: u16) -> Instance {
    super::scripts::instance(&[&format!("10.0.0.1:{port}")])
}

#[test]
fn registration_is_listed_by_peer_at_once() {
    let mut pair = Pair::new();
    let first = pair.register(0, 1, 80);
    pair.register(1, 1, 81);
    assert_eq!((pair.ports(0), pair.ports(1)), (vec![80, 81], vec![80, 81]));
    pair.step(0, Input::Closed(first));
    pair.wait(Duration::from_secs(1));
    assert_eq!((pair.ports(0), pair.ports(1)), (vec![81], vec![81]));
}

#[test]
fn registrations_during_partition_are_merged_after_it() {
    let mut pair = Pair::new();
    let first = pair.register(0, 1, 80);
    pair.cut();
    pair.register(0, 2, 90);
    pair.register(1, 1, 81);
    pair.step(0, Input::Closed(first));
    pair.wait(Duration::from_secs(5));
    assert_eq!((pair.ports(0), pair.ports(1)), (vec![90], vec![80, 81]));
    pair.link();
    pair.wait(Duration::from_secs(3));
    assert_eq!((pair.ports(0), pair.ports(1)), (vec![81, 90], vec![81, 90]));
}

#[test]
fn instances_of_dead_node_stay_listed_for_15_s() {
    let mut pair = Pair::new();
    pair.register(1, 1, 81);
    pair.cut();
    let heard = pair.now.instant;
    pair.step(0, Input::NodeGone { node: id(1), last_seen: heard });
    pair.wait(Duration::from_secs(14));
    assert_eq!(pair.ports(0), vec![81]);
    pair.wait(Duration::from_secs(2));
    assert_eq!(pair.ports(0), Vec::<u16>::new());
}

#[test]
fn client_switching_nodes_in_partition_gets_newer_version() {
    let mut pair = Pair::new();
    pair.register(0, 1, 80);
    let stays = pair.subscribe(1, 1);
    pair.wait(Duration::from_secs(1));
    pair.cut();
    // This change happens on n1 during the partition. The client that later subscribes at n2 is
    // assumed to have seen it.
    pair.register(0, 2, 90);
    pair.wait(Duration::from_secs(1));
    assert!(pair.version(1) < pair.version(0));
    pair.pushed.clear();
    let comes = pair.subscribe(1, 2);
    assert!(pair.version(1) > pair.version(0), "or it would hold on to the other list");
    assert_eq!(pair.ports(1), vec![80]);
    // Existing subscribers get no push, because nothing has changed for them.
    let again = pair.subscribe(1, 3);
    pair.wait(Duration::from_secs(1));
    assert_eq!(pair.pushed, vec![comes, again], "not to {stays}: nothing changed for it");
}

/// Names and addresses are stored once, even in records from another node.
#[test]
fn received_records_share_texts() {
    let mut pair = Pair::new();
    let client = pair.register(0, 1, 80);
    let batch = Request::RegisterBatch {
        client: ClientId::Connection(client),
        service: service(),
        instances: (80..90).map(instance).collect(),
    };
    pair.step(0, Input::Request { from: client, id: RequestId(2), request: batch });
    pair.register(1, 2, 90);
    pair.wait(distro::DELTA_INTERVAL);

    let receiver = &pair.nodes[1];
    let name = receiver.views.shared_key(&service());
    let registrations: Vec<_> = receiver.ephemeral.registrations().after(None).collect();
    assert_eq!(registrations.len(), 11);
    let (first, _) = registrations[0];
    let local = &registrations[10].1.value.instance;
    for (key, entry) in &registrations[..10] {
        assert!(std::ptr::eq(&*key.service, &*name), "{key:?}");
        assert!(Arc::ptr_eq(&key.client, &first.client), "{key:?}");
        assert!(Arc::ptr_eq(&key.address.ip, &first.address.ip), "{key:?}");
        assert!(Arc::ptr_eq(&key.address.cluster_name, &local.cluster_name), "{key:?}");
        assert!(Arc::ptr_eq(&entry.value.instance.metadata, &local.metadata), "{key:?}");
        assert!(Arc::ptr_eq(&entry.value.instance.ip, &key.address.ip), "{key:?}");
        assert!(
            Arc::ptr_eq(&entry.value.instance.cluster_name, &key.address.cluster_name),
            "{key:?}"
        );
    }
}
