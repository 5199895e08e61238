//! Stop of a server: clients are asked to leave, and disconnected if they do not.

use super::{
    connections,
    grpc_client::{Client, OpenStream, kind},
    raw_client::read_response,
    setup::{Target, soon},
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_server_disconnects_clients_and_answers_polls() {
    let target = Target::start().await;
    let mut clients = Vec::new();
    for _ in 0..50 {
        let client = Client::connect(target.grpc, &target.token).await;
        let stream = client.set_up().await;
        clients.push((client, stream));
    }
    let mut poll = connections::poll(&target, "a").await;
    // The poll must be waiting before the stop. Otherwise its connection is idle and is closed
    // without a response.
    connections::until_listeners(&target, 1).await;
    target.until_connections(51).await;
    let api = target.api;
    let stopping = tokio::spawn(target.running.stop());
    let reply = soon("an answer", read_response(&mut poll)).await.expect("an answer");
    assert_eq!((reply.status, reply.text()), (200, String::new()));
    for (client, mut stream) in clients {
        let asked = async {
            while kind(&stream.next().await.expect("the stream lives")) != "ConnectResetRequest" {}
        };
        soon("the request to leave", asked).await;
        // Some SDKs do not support this request, so the server also closes the connection.
        soon("its connection is closed", client.connection).await.expect("no panic");
    }
    soon("the stop", stopping).await.expect("no panic");
    assert!(tokio::net::TcpStream::connect(api).await.is_err(), "the port is closed");
}

/// Body of the request that asks a client to leave.
async fn reset_request(stream: &mut OpenStream) -> String {
    let asked = async {
        loop {
            let payload = stream.next().await.expect("the stream lives");
            if kind(&payload) == "ConnectResetRequest" {
                let body = payload.body.expect("it has one").value;
                return String::from_utf8(body.into()).expect("JSON");
            }
        }
    };
    soon("the request to leave", asked).await
}

/// An operator first moves all clients except one to another node, then the last one by its
/// connection id. The server disconnects none of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operator_moves_clients_to_chosen_server() {
    let target = Target::start().await;
    let mut clients = Vec::new();
    for _ in 0..3 {
        let client = Client::connect(target.grpc, &target.token).await;
        let stream = client.set_up().await;
        clients.push((client, stream));
    }
    let ask = async |query: &str| {
        let path = format!("/nacos/v2/core/loader/{query}");
        target.normal("GET", &path, "").await.text()
    };
    let shown = ask("current").await;
    assert_eq!(shown.matches("\"connectionId\"").count(), 3, "{shown}");
    assert!(ask("cluster").await.contains("\"sdkConCount\":\"3\""));
    assert_eq!(ask("reloadCurrent?count=1&redirectAddress=10.0.0.2:8848").await, "success");
    for (_, stream) in &mut clients[1..] {
        let text = reset_request(stream).await;
        assert!(text.contains(r#""serverIp":"10.0.0.2","serverPort":"8848""#), "{text}");
    }
    // The oldest client has not been moved yet. The reset request that it receives names no target
    // server, because the operator gives no address and the cluster has no other member.
    let name = shown.split('"').nth(1).expect("a name");
    assert_eq!(ask(&format!("reloadClient?connectionId={name}")).await, "success");
    let text = reset_request(&mut clients[0].1).await;
    assert!(!text.contains("serverIp"), "{text}");
}
