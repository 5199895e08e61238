//! Draining an instance. The event stream reports when a subscriber, on any node, has received a
//! list without the instance.

use super::{
    grpc_client::{Client, OpenStream, body, kind, message},
    setup::{Cluster, soon},
};
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines},
    net::{TcpStream, UdpSocket},
};

/// A client that subscribes to `svc`, and confirms pushes only when the test wants it to.
struct Subscriber {
    /// Keeps the connection open.
    _client: Client,
    stream: OpenStream,
}

impl Subscriber {
    async fn connect(address: SocketAddr) -> Self {
        let client = Client::connect(address, "").await;
        let stream = client.set_up().await;
        let request =
            json!({"serviceName": "svc", "groupName": "DEFAULT_GROUP", "subscribe": true});
        let subscribed = client.ask("SubscribeServiceRequest", request).await.json();
        assert_eq!(subscribed["resultCode"], 200, "{subscribed}");
        Self { _client: client, stream }
    }

    /// Confirms pushes until one has a list of this length.
    async fn confirm_until(&mut self, instances: usize) {
        let confirmed = async {
            loop {
                let payload = self.stream.next().await.expect("the stream lives");
                if kind(&payload) != "NotifySubscriberRequest" {
                    continue;
                }
                let push = body(&payload);
                let reply = json!({"requestId": push["requestId"], "resultCode": 200}).to_string();
                let reply = message("NotifySubscriberResponse", &reply, "");
                self.stream.send.send_data(reply, false).expect("sent");
                if push["serviceInfo"]["hosts"].as_array().map_or(0, Vec::len) == instances {
                    return;
                }
            }
        };
        soon("the list is pushed", confirmed).await;
    }
}

/// A client of version 1.x, which polls its list and ignores pushes.
struct Poller {
    socket: UdpSocket,
}

impl Poller {
    async fn bind() -> Self {
        Self { socket: UdpSocket::bind("127.0.0.1:0").await.expect("a free port") }
    }

    async fn poll(&self, cluster: &Cluster, node: usize) -> String {
        let port = self.socket.local_addr().expect("bound").port();
        let target = format!("/nacos/v1/ns/instance/list?serviceName=svc&udpPort={port}");
        let agent = "user-agent: Nacos-Java-Client:v1.4.8\r\n";
        cluster.reply(node, "GET", &target, agent, "").await.text
    }
}

/// Reads the event stream of a drain request.
struct Drain {
    lines: Lines<BufReader<TcpStream>>,
}

impl Drain {
    async fn start(address: SocketAddr, options: &str) -> Self {
        let mut socket = TcpStream::connect(address).await.expect("it listens");
        let request = format!(
            "POST /v1/services/svc/instances/10.0.0.1:80/drain HTTP/1.1\r\nhost: a\r\n\
             content-length: {}\r\n\r\n{options}",
            options.len()
        );
        socket.write_all(request.as_bytes()).await.expect("sent");
        Self { lines: BufReader::new(socket).lines() }
    }

    async fn next(&mut self) -> Value {
        let event = async {
            loop {
                let line = self.lines.next_line().await.expect("readable").expect("it goes on");
                if let Some(data) = line.strip_prefix("data: ") {
                    return serde_json::from_str(data).expect("JSON");
                }
            }
        };
        soon("an event of the drain", event).await
    }

    /// Reads events until `count` of them report a subscriber in this state. Returns the nodes of
    /// these subscribers.
    async fn until_state(&mut self, state: &str, count: usize) -> Vec<String> {
        let mut nodes = Vec::new();
        while nodes.len() < count {
            let event = self.next().await;
            if event["state"] == state {
                nodes.push(event["node"].as_str().expect("a name").to_owned());
            }
        }
        nodes
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn drain_waits_for_subscribers_of_all_nodes() {
    let cluster = Cluster::start(3).await;
    cluster.register(0, "svc", "10.0.0.1").await;
    cluster.register(0, "svc", "10.0.0.2").await;
    for node in 0..3 {
        cluster.until_listed(node, "svc", &["10.0.0.1", "10.0.0.2"]).await;
    }
    let mut fast = Subscriber::connect(cluster.api(0)).await;
    let mut slow = Subscriber::connect(cluster.api(1)).await;
    let poller = Poller::bind().await;
    assert!(poller.poll(&cluster, 2).await.contains("10.0.0.1"));
    fast.confirm_until(2).await;
    slow.confirm_until(2).await;

    let mut drain = Drain::start(cluster.api(0), r#"{"settle_ms":10}"#).await;
    fast.confirm_until(1).await;
    let first = drain.until_state("confirmed", 1).await;
    // Only the fast subscriber has confirmed the new list, so the event must be about this
    // subscriber.
    let subscribers = cluster.page(2, "/v1/services/svc/subscribers").await;
    let subscribers: Value = serde_json::from_str(&subscribers).expect("JSON");
    assert_eq!(subscribers["count"], 3, "{subscribers}");
    let current = subscribers["items"].as_array().expect("a list");
    let current: Vec<&Value> = current.iter().filter(|one| one["current"] == true).collect();
    assert_eq!(current.len(), 1, "{subscribers}");
    assert_eq!(current[0]["node"], first[0]);

    slow.confirm_until(1).await;
    drain.until_state("confirmed", 1).await;
    assert!(!poller.poll(&cluster, 2).await.contains("10.0.0.1"));
    drain.until_state("confirmed", 1).await;
    assert!(drain.next().await["until"].is_string(), "it waits for caches");
    let done = drain.next().await;
    let expected = json!({"drained": true, "confirmed": 3, "gone": 0, "pending": 0, "unlisted": 0, "behind": []});
    assert_eq!(done, expected);
    cluster.end().await;
}

/// The connection of the dead subscriber stays open, but the subscriber never confirms a push.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn drain_without_all_confirmations_fails_at_timeout() {
    let cluster = Cluster::alone().await;
    cluster.register(0, "svc", "10.0.0.1").await;
    let dead = Subscriber::connect(cluster.api(0)).await;
    let mut drain = Drain::start(cluster.api(0), r#"{"timeout_ms":300,"last":true}"#).await;
    drain.until_state("pending", 1).await;
    let done = drain.next().await;
    let expected = json!({"drained": false, "confirmed": 0, "gone": 0, "pending": 1, "unlisted": 0, "behind": []});
    assert_eq!(done, expected);

    // A subscriber that disconnects may still use its old list, so the drain keeps waiting for it.
    let mut drain = Drain::start(cluster.api(0), r#"{"timeout_ms":60000}"#).await;
    drain.until_state("pending", 1).await;
    drop(dead);
    drain.until_state("gone", 1).await;
    let mut back = Subscriber::connect(cluster.api(0)).await;
    back.confirm_until(0).await;
    let mut event = drain.next().await;
    while event["drained"].is_null() {
        event = drain.next().await;
    }
    assert_eq!((&event["drained"], &event["gone"]), (&json!(true), &json!(0)), "{event}");
    cluster.end().await;
}
