//! Tests of sessions, including several edges on one connection, as browsers and proxies use them.

use crate::{Arrival, Chunk, Host, Sending, StreamId, TransportId, links::tests::net::Net};
use base::Duration;
use edge::{CallId, Login};
use std::{
    sync::Arc,
    task::{Poll, Waker},
};

const POLL: CallId = CallId(1);
const WATCH: CallId = CallId(2);

/// A connection with a long poll of the Nacos API and a watch of `/v1`, both for the config `a`.
struct Scene {
    net: Net,
    host: Arc<Host>,
    transport: TransportId,
}

impl Scene {
    fn new() -> Self {
        let mut net = Net::new(1, crate::LOG_BYTES_MAX);
        net.run_until_ready();
        let host = Arc::clone(net.host(0));
        let (remote, local) = (([10, 0, 1, 1], 40_000).into(), ([10, 0, 0, 1], 8848).into());
        let transport = host.connections.open(net.now, remote, local, Login::Open);
        let scene = Self { net, host, transport };
        let listened = "Listening-Configs=a%02g%02%01";
        scene.request(POLL, "POST", "/nacos/v1/cs/configs/listener", listened);
        scene.request(WATCH, "GET", "/v1/configs/a?group=g&watch=true", "");
        scene
    }

    fn request(&self, call: CallId, method: &str, uri: &str, body: &'static str) {
        let request = http::Request::builder()
            .method(method)
            .uri(uri)
            .header("content-type", "application/x-www-form-urlencoded")
            .header("long-pulling-timeout", "30000")
            .body(body.into())
            .expect("a request");
        let arrival = Arrival::Http { call, forwarded: None, request };
        self.host.deliver(self.net.now, self.transport, arrival);
    }

    /// Chunks of the watch that were not read yet, and the body of the reply to the long poll, if
    /// it has ended.
    fn received(&self) -> (String, Option<String>) {
        let (mut watched, mut polled) = (String::new(), None);
        while let Some(sending) = self.host.connections.take_sending(self.transport) {
            if let Sending::Http { call, response, .. } = sending {
                assert_eq!(call, POLL);
                polled = Some(String::from_utf8_lossy(response.body()).into_owned());
            }
        }
        let stream = StreamId::Events(WATCH);
        while let Poll::Ready(Some(Chunk::Bytes(bytes))) =
            self.host.poll_stream(self.net.now, self.transport, stream, Waker::noop())
        {
            watched.push_str(&String::from_utf8_lossy(&bytes));
        }
        (watched, polled)
    }
}

#[test]
fn edges_on_one_connection_have_separate_sessions() {
    let mut scene = Scene::new();
    assert_eq!(scene.host.sessions.slots.counts(), (2, 0));
    let (watched, polled) = scene.received();
    assert!(watched.contains("event: absent") && polled.is_none(), "{watched} {polled:?}");
    scene.net.publish(0, "a", "content");
    let (watched, polled) = scene.received();
    assert_eq!(watched.matches("event: config").count(), 1, "{watched}");
    assert_eq!(polled.as_deref(), Some("a%02g%01\n"));
    scene.request(CallId(3), "GET", "/v1/namespaces?watch=true", "");
    assert_eq!(scene.host.sessions.slots.counts(), (2, 1));
    scene.host.close(scene.net.now, scene.transport, "done");
    assert_eq!(scene.host.sessions.slots.counts(), (0, 0));
}

#[test]
fn ended_call_of_one_edge_leaves_other_edge_subscribed() {
    for ended in [POLL, WATCH] {
        let mut scene = Scene::new();
        scene.received();
        scene.host.deliver(scene.net.now, scene.transport, Arrival::Dropped(ended));
        scene.net.publish(0, "a", "content");
        let (watched, polled) = scene.received();
        assert_eq!((!watched.is_empty(), polled.is_some()), (ended == POLL, ended == WATCH));
    }
}

#[test]
fn read_with_node_is_answered_by_that_node() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    for node in ["n1", "n2", "n3"] {
        let (status, body) = net.ask(0, "GET", &format!("/v1/status?node={node}"));
        assert_eq!(status, 200);
        assert!(body.starts_with(&format!("{{\"node\":\"{node}\"")), "{body}");
    }
    let status = |net: &mut Net, uri: &str| net.ask(0, "GET", uri).0;
    assert_eq!(status(&mut net, "/v1/services/none?node=n2"), 404, "the answer of n2");
    assert_eq!(status(&mut net, "/v1/status?node=n9"), 404);
    assert_eq!(status(&mut net, "/v1/services/web?watch=true&node=n2"), 400);
    assert_eq!(status(&mut net, "/v1/status?node=n2&unknown=1"), 400);
    net.isolate(1);
    assert_eq!(status(&mut net, "/v1/status?node=n2"), 503);
    for machine in 0..3 {
        assert_eq!(net.host(machine).sessions.slots.counts(), (0, 0), "sessions of nodes end");
    }
}

#[test]
fn subscribers_are_listed_from_all_reachable_nodes() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    for machine in [1, 2] {
        let host = net.host(machine);
        let (remote, local) = (([10, 0, 1, 1], 40_000).into(), ([10, 0, 0, 1], 8848).into());
        let transport = host.connections.open(net.now, remote, local, Login::Open);
        let request = http::Request::get("/v1/services/web?watch=true").body("".into());
        let request = request.expect("a request");
        let arrival = Arrival::Http { call: WATCH, forwarded: None, request };
        host.deliver(net.now, transport, arrival);
    }
    let uri = "/v1/services/web/subscribers";
    let (status, body) = net.ask(0, "GET", uri);
    assert_eq!((status, body.matches("\"address\"").count()), (200, 2), "{body}");
    let (_, own) = net.ask(0, "GET", &format!("{uri}?node=n1"));
    assert!(
        own.starts_with(r#"{"count":0,"items":[],"#) && own.ends_with(r#""silent":[]}"#),
        "{own}"
    );
    net.isolate(2);
    let (_, body) = net.ask(0, "GET", uri);
    assert!(body.contains(r#""node":"n2""#) && body.ends_with(r#""silent":["n3"]}"#), "{body}");
}

#[test]
#[ignore = "slow without optimisation"]
fn agreement_shows_when_a_node_was_cut_off() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    net.run(Duration::from_secs(10));
    let (_, before) = net.ask(0, "GET", "/v1/cluster/agreement");
    assert_eq!(before.matches(r#""differed":[]"#).count(), 3, "{before}");
    assert!(before.contains(r#""agree":true"#), "{before}");
    net.isolate(2);
    net.run(Duration::from_secs(30));
    let (_, during) = net.ask(0, "GET", "/v1/cluster/agreement");
    assert!(during.contains(r#""agree":false"#), "{during}");
    assert!(during.contains(r#"{"node":"n3","differed":[{"from":"#), "{during}");
    net.heal();
    net.run(Duration::from_secs(30));
    let (_, after) = net.ask(0, "GET", "/v1/cluster/agreement");
    let differed = after.matches(r#""to":"#).count();
    assert!(after.contains(r#""agree":true"#), "{after}");
    assert_eq!(differed, 3, "one of n3, and one of each pair with it: {after}");
}

#[test]
fn answer_of_megabytes_reaches_another_node() {
    let mut net = Net::new(2, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    // JSON needs two bytes for each of these.
    net.publish(0, "long", &"\"".repeat(900_000));
    net.run(Duration::from_secs(1));
    let (status, body) = net.ask(0, "GET", "/v1/configs/long?group=g&consistency=stale&node=n2");
    assert_eq!(status, 200, "{body}");
    assert!(body.len() > 1_800_000);
}

/// Each response has almost 1 MB. A client that requests many of them must not break the link
/// between the nodes.
#[test]
#[ignore = "slow without optimisation"]
fn flood_of_long_answers_never_closes_a_link() {
    let mut net = Net::new(2, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    net.publish(0, "long", &"x".repeat(900_000));
    net.run(Duration::from_secs(1));
    net.stalled.insert((1, 0));
    let host = Arc::clone(net.host(0));
    let (remote, local) = (([10, 0, 1, 1], 40_000).into(), ([10, 0, 0, 1], 8848).into());
    let transport = host.connections.open(net.now, remote, local, Login::Open);
    for call in 1..=60 {
        let uri = "/v1/configs/long?group=g&consistency=stale&node=n2";
        let request = http::Request::get(uri).body("".into()).expect("a request");
        let arrival = Arrival::Http { call: CallId(call), forwarded: None, request };
        host.deliver(net.now, transport, arrival);
    }
    net.run(Duration::from_secs(2));
    let counts = net.host(1).counters.links.counts();
    assert_eq!(counts.overflows, 0);
    assert!(counts.unsent > 0, "the test needs more answers: {counts:?}");
}

/// Another thread has queued many inputs, a second after this one read its clock.
#[test]
fn busy_node_has_the_newest_time_and_frees_its_thread() {
    let Scene { host, net: Net { now, .. }, .. } = &Scene::new();
    let later = now.after(Duration::from_secs(1));
    let held = host.driver.hold();
    (0..100).for_each(|_| host.lanes.push(node::Input::Wake));
    host.driver.run(later);
    drop(held);
    host.driver.run(*now);
    assert!(host.driver.inspect(node::Node::deadline).is_none_or(|due| due > later.instant));
    assert!(!host.lanes.is_empty() && host.timers.deadline() <= Some(now.instant));
    host.wake(later);
    assert!(host.lanes.is_empty());
}

/// The status request waits in the lanes meanwhile, so this thread tries to take the node, and
/// fails.
#[test]
fn host_replies_while_another_thread_holds_the_node() {
    let scene = Scene::new();
    scene.received();
    let _node = scene.host.driver.hold();
    scene.request(CallId(3), "GET", "/v1/status?node=n1", "");
    assert!(!scene.host.lanes.is_empty());
    scene.request(CallId(4), "GET", "/nacos/v2/core/loader/reloadCurrent?count=1", "");
    let sent = scene.host.connections.take_sending(scene.transport);
    assert!(matches!(sent, Some(Sending::Http { call: CallId(4), .. })));
}

/// The timer finds a request in the lanes, and a long poll whose time is over.
#[test]
fn timer_of_the_node_renders_no_response() {
    let scene = Scene::new();
    scene.received();
    let host = &scene.host;
    let held = host.driver.hold();
    scene.request(CallId(3), "GET", "/v1/status", "");
    drop(held);
    let later = scene.net.now.after(Duration::from_secs(30));
    (0..10).for_each(|_| host.wake_node(later));
    assert!(host.lanes.is_empty());
    assert!(host.timers.deadline().is_none_or(|due| due > later.instant), "the timer may sleep");
    let responses =
        || std::iter::from_fn(|| host.connections.take_sending(scene.transport)).count();
    assert_eq!(responses(), 0);
    host.wake_sessions(later);
    assert_eq!(responses(), 2);
}
