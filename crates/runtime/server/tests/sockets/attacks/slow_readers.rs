//! Clients that do not read their pushes and events.

use super::{
    grpc_client::{Client, OpenStream, STREAM, UNARY, body, message, setup},
    raw_client::request,
    setup::{SHORT, Target, soon},
};
use bytes::Bytes;
use h2::{SendStream, client::ResponseFuture};
use serde_json::json;
use server::Limits;
use std::collections::BTreeSet;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpSocket, TcpStream},
};

async fn subscribe(client: &Client, name: &str) {
    let request = json!({"serviceName": name, "groupName": "DEFAULT_GROUP", "subscribe": true});
    let answer = client.ask("SubscribeServiceRequest", request).await.json();
    assert_eq!(answer["resultCode"], 200, "{answer}");
}

/// Subscribes without waiting for the reply. A slow client's HTTP/2 window is zero, so the reply
/// cannot arrive.
async fn ask_for(client: &Client, name: &str) -> Option<(ResponseFuture, SendStream<Bytes>)> {
    let request = json!({"serviceName": name, "groupName": "DEFAULT_GROUP", "subscribe": true});
    let asked = message("SubscribeServiceRequest", &request.to_string(), &client.token);
    client.try_begin(UNARY, asked, true).await
}

/// Registers a service with this many instances. Its list has about 350 bytes per instance.
async fn fill(client: &Client, name: &str, instances: u32) {
    let all: Vec<_> = (0..instances)
        .map(|n| json!({"ip": format!("10.1.{}.{}", n / 250, n % 250 + 1), "port": 80}))
        .collect();
    let request = json!({"serviceName": name, "groupName": "DEFAULT_GROUP",
        "type": "batchRegisterInstance", "instances": all});
    let answer = client.ask("BatchInstanceRequest", request).await.json();
    assert_eq!(answer["resultCode"], 200, "{answer}");
}

async fn change(target: &Target, name: &str, port: u32) {
    let form = format!("serviceName={name}&ip=10.9.9.9&port={port}");
    assert_eq!(target.normal("POST", "/nacos/v1/ns/instance", &form).await.status, 200);
}

#[tokio::test]
async fn pushes_to_slow_reader_are_merged() {
    let target = Target::start().await;
    let owner = Client::connect(target.grpc, &target.token).await;
    let owners = owner.set_up().await;
    fill(&owner, "busy", 100).await;
    let slow = Client::with_window(target.grpc, &target.token, 0).await;
    let (slow_stream, slow_sender) = {
        let (response, send) = slow.begin(STREAM, setup(), false).await;
        (soon("a head", response).await.expect("a head"), send)
    };
    let held = ask_for(&slow, "busy").await;
    let reader = Client::connect(target.grpc, &target.token).await;
    let mut stream = reader.set_up().await;
    subscribe(&reader, "busy").await;
    // Each list has about 30 KB. Without merging, these pushes would far exceed the limit of a
    // connection.
    for port in 1..=100 {
        change(&target, "busy", port).await;
    }
    let last = async {
        loop {
            let push = body(&stream.next().await.expect("the stream lives"));
            let answer = json!({"requestId": push["requestId"], "resultCode": 200}).to_string();
            let answer = message("NotifySubscriberResponse", &answer, "");
            stream.send.send_data(answer, false).expect("sent");
            let hosts = push["serviceInfo"]["hosts"].as_array().map_or(0, Vec::len);
            if hosts == 200 {
                return;
            }
        }
    };
    soon("the last list", last).await;
    assert!(!slow.connection.is_finished(), "one push waits for it, not a hundred");
    drop((slow_stream, slow_sender, held, slow, stream, reader, owners, owner));
    target.check_and_stop().await;
}

/// Reads and acknowledges pushes until each of these services has this many instances.
async fn read_until(stream: &mut OpenStream, services: &[String], instances: usize) {
    let mut missing: BTreeSet<&str> = services.iter().map(String::as_str).collect();
    while !missing.is_empty() {
        let push = body(&stream.next().await.expect("the stream lives"));
        let answer = json!({"requestId": push["requestId"], "resultCode": 200}).to_string();
        let answer = message("NotifySubscriberResponse", &answer, "");
        stream.send.send_data(answer, false).expect("sent");
        let info = &push["serviceInfo"];
        if info["hosts"].as_array().map_or(0, Vec::len) == instances {
            missing.remove(info["name"].as_str().unwrap_or_default());
        }
    }
}

fn names(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("service{number}")).collect()
}

#[tokio::test]
async fn burst_of_changes_keeps_reading_client_connected() {
    let target = Target::start().await;
    let services = names(49);
    let (owner, other) = (
        Client::connect(target.grpc, &target.token).await,
        Client::connect(target.grpc, &target.token).await,
    );
    let (owners, others) = (owner.set_up().await, other.set_up().await);
    for name in &services {
        fill(&owner, name, 200).await;
        let one = json!({"serviceName": name, "groupName": "DEFAULT_GROUP",
            "type": "registerInstance", "instance": {"ip": "10.9.9.9", "port": 1}});
        let answer = other.ask("InstanceRequest", one).await.json();
        assert_eq!(answer["resultCode"], 200, "{answer}");
    }
    let reader = Client::connect(target.grpc, &target.token).await;
    let mut stream = reader.set_up().await;
    let acting = async {
        for name in &services {
            subscribe(&reader, name).await;
        }
        // Closing this client removes its instance from all lists at the same time, which causes
        // about 2 MB of pushes for each subscriber.
        drop((others, other));
    };
    let reading = read_until(&mut stream, &services, 200);
    soon("all lists", async { tokio::join!(acting, reading) }).await;
    drop((stream, reader, owners, owner));
    target.check_and_stop().await;
}

#[tokio::test]
async fn client_that_reads_no_pushes_is_disconnected() {
    let target = Target::with_limits(Limits {
        stream_patience: SHORT,
        close_timeout: SHORT,
        ..Limits::default()
    })
    .await;
    let owner = Client::connect(target.grpc, &target.token).await;
    let owners = owner.set_up().await;
    let services = names(9);
    for name in &services {
        fill(&owner, name, 1_000).await;
    }
    let slow = Client::with_window(target.grpc, &target.token, 0).await;
    let (response, sender) = slow.begin(STREAM, setup(), false).await;
    let head = soon("a head", response).await.expect("a head");
    let mut held = Vec::new();
    for name in &services {
        held.push(ask_for(&slow, name).await);
    }
    let reader = Client::connect(target.grpc, &target.token).await;
    let mut stream = reader.set_up().await;
    // This client subscribes to only one list, which is smaller than the limit. So it stays
    // connected even on a slow machine.
    subscribe(&reader, &services[0]).await;
    change(&target, &services[0], 1).await;
    soon("the list", read_until(&mut stream, &services[..1], 1_001)).await;
    // Once the slow client has been blocked long enough, the next push disconnects it. Each new
    // subscription causes a push.
    for number in 0..100 {
        if slow.connection.is_finished() {
            break;
        }
        held.push(ask_for(&slow, &format!("late{number}")).await);
        tokio::time::sleep(SHORT / 10).await;
    }
    soon("it is closed", slow.connection).await.expect("no panic");
    change(&target, &services[0], 2).await;
    soon("the list", read_until(&mut stream, &services[..1], 1_002)).await;
    drop((head, sender, held, slow.send, stream, reader, owners, owner));
    assert!(target.rejected(host::limits::PUSH_BYTES).await >= 1);
    target.check_and_stop().await;
}

/// Size of a config that socket buffers cannot hold.
const LARGE_BYTES: usize = 9_000_000;

const FOLLOW_LARGE: &str = "/v1/events?topics=config:public/g/large";

/// Requests the config `large`. The socket has a small receive buffer, and nothing was read from it
/// yet.
async fn request_large(target: &Target, path: &str) -> TcpStream {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(64 * 1024).expect("a small buffer");
    let mut socket = socket.connect(target.api).await.expect("the port is open");
    let token = format!("authorization: Bearer {0}\r\naccessToken: {0}\r\n", target.token);
    let request = request("GET", path, &token, "");
    socket.write_all(request.as_bytes()).await.expect("sent");
    socket
}

pub(crate) async fn unread_bytes(target: &Target) -> usize {
    let page = target.normal("GET", "/metrics", "").await.text();
    let line = page.lines().find_map(|line| line.strip_prefix("trine_push_pending_bytes "));
    line.expect("the gauge").parse().expect("a number")
}

async fn read_large(mut socket: TcpStream) {
    let (mut length, mut piece) = (0, vec![0; 64 * 1024]);
    while length < LARGE_BYTES {
        let read = socket.read(&mut piece).await.expect("the stream lives");
        assert_ne!(read, 0, "the stream ended after {length} bytes");
        length += read;
    }
}

#[tokio::test]
async fn client_that_reads_no_events_is_disconnected() {
    // The patience is long enough that a reading client stays connected, even on a busy machine.
    let limits = Limits { stream_patience: 5 * SHORT, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    target.publish("large", &"x".repeat(LARGE_BYTES)).await;
    let slow = request_large(&target, FOLLOW_LARGE).await;
    let closed = async { while target.rejected(host::limits::PUSH_BYTES).await == 0 {} };
    soon("it is closed", closed).await;
    target.until_connections(0).await;
    drop(slow);
    let reader = request_large(&target, FOLLOW_LARGE).await;
    soon("a client that reads", read_large(reader)).await;
    target.check_and_stop().await;
}

#[tokio::test]
async fn unread_data_of_all_clients_is_limited() {
    let all_streams_bytes_max = 2 * LARGE_BYTES + 100_000;
    let target = Target::with_limits(Limits { all_streams_bytes_max, ..Limits::default() }).await;
    target.publish("large", &"x".repeat(LARGE_BYTES)).await;
    let (path, mut slow) = ("/nacos/v1/cs/configs?group=g&dataId=large", Vec::new());
    for _ in 0..10 {
        let socket = request_large(&target, path).await;
        soon("a response", socket.peek(&mut [0])).await.expect("a response");
        slow.push(socket);
        assert!(unread_bytes(&target).await <= all_streams_bytes_max);
    }
    assert!(target.rejected(edge::limits::OUTPUT).await >= 1);
    let has_room = async { while unread_bytes(&target).await > LARGE_BYTES + 100_000 {} };
    soon("a slow client is closed", has_room).await;
    assert!(target.rejected(host::limits::PUSH_BYTES_ALL).await >= 1);
    soon("a client that reads", read_large(request_large(&target, path).await)).await;
    drop(slow);
    target.check_and_stop().await;
}

#[tokio::test]
async fn clients_of_one_config_share_its_bytes() {
    let target = Target::start().await;
    target.publish("large", &"x".repeat(LARGE_BYTES)).await;
    let paths = [FOLLOW_LARGE, "/v1/configs/large?group=g", "/v1/configs/large?group=g&watch=true"];
    let mut slow = Vec::new();
    for path in paths.repeat(10) {
        let socket = request_large(&target, path).await;
        soon("a response", socket.peek(&mut [0])).await.expect("a response");
        slow.push(socket);
    }
    assert!(unread_bytes(&target).await < (paths.len() + 1) * LARGE_BYTES);
    soon("a client that reads", read_large(request_large(&target, FOLLOW_LARGE).await)).await;
    drop(slow);
    soon("the memory is free", async { while unread_bytes(&target).await > 0 {} }).await;
    target.check_and_stop().await;
}

#[tokio::test]
async fn responses_repeat_only_checked_names() {
    let target = Target::start().await;
    target.publish("a", "1").await;
    let search = "/nacos/v1/cs/configs?search=accurate&dataId=&group=";
    let page = target.normal("GET", search, &format!("tenant=public{}", "+".repeat(900_000))).await;
    assert!(page.text().contains(r#""tenant":"public""#), "{:.300}", page.text());
    let long = "x".repeat(500_000);
    for (path, form) in [
        ("/nacos/v1/cs/configs?dataId=&group=", format!("search={long}")),
        ("/nacos/v1/ns/instance/list?serviceName=a", format!("clusters={}", "a,".repeat(101))),
    ] {
        let reply = target.normal("GET", path, &form).await;
        assert!(reply.status == 400 && reply.body.len() < 4096, "{path}: {}", reply.status);
    }
    let client = Client::connect(target.grpc, "").await;
    let reply = client.ask("ServerCheckRequest", json!({"requestId": long})).await.json();
    assert!(reply.get("requestId").is_none());
    drop(client);
    target.check_and_stop().await;
}
