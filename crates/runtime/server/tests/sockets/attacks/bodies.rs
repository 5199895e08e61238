//! Bodies of HTTP/1.1 requests: too large or too slow. Also responses that the client does not
//! read.

use super::{
    grpc_client::{Client, STREAM, UNARY, message},
    raw_client::{ask, connect, read_response, read_to_end, request},
    setup::{PASSWORD, SHORT, Target, soon},
};
use serde_json::json;
use server::Limits;
use settings::limits::{ANONYMOUS_BODIES, BODIES, HEADER_SIZE};
use std::time::Duration;
use tokio::{io::AsyncWriteExt, net::TcpStream};

const MIB: usize = 1 << 20;
const OVER: usize = nacos::CONFIG_BODY_BYTES_MAX + 1;

fn head(target: &Target, rest: &str) -> String {
    format!(
        "POST /nacos/v1/cs/configs?dataId=big&group=g HTTP/1.1\r\nhost: x\r\naccessToken: {}\r\n\
         content-type: application/x-www-form-urlencoded\r\n{rest}\r\n",
        target.token
    )
}

/// Sends data until the server closes the connection, and returns the status of the response.
async fn answer_while_sending(socket: TcpStream, piece: Vec<u8>) -> u16 {
    let socket = socket.into_std().expect("a socket");
    let second = socket.try_clone().expect("a second handle");
    let mut reader = TcpStream::from_std(socket).expect("a socket");
    let mut writer = TcpStream::from_std(second).expect("a socket");
    let sending = async { while writer.write_all(&piece).await.is_ok() {} };
    tokio::select! {
        biased;
        reply = soon("an answer", read_response(&mut reader)) => reply.expect("an answer").status,
        () = sending => read_response(&mut reader).await.expect("an answer, even if late").status,
    }
}

#[tokio::test]
async fn oversized_body_is_refused_before_it_is_read() {
    let target = Target::start().await;
    for address in target.addresses() {
        // The length is announced, but the body is not sent.
        let mut socket = connect(address).await;
        let announced = head(&target, &format!("content-length: {OVER}\r\n"));
        socket.write_all(announced.as_bytes()).await.expect("sent");
        assert_eq!(read_response(&mut socket).await.expect("an answer").status, 413);
        // The client sends `Expect: 100-continue`, and gets 413 instead of `100 Continue`.
        let mut socket = connect(address).await;
        let asked = head(&target, &format!("content-length: {OVER}\r\nexpect: 100-continue\r\n"));
        socket.write_all(asked.as_bytes()).await.expect("sent");
        assert_eq!(read_response(&mut socket).await.expect("an answer").status, 413);
        // The length is announced, and the body is sent.
        let mut socket = connect(address).await;
        socket.write_all(announced.as_bytes()).await.expect("sent");
        assert_eq!(answer_while_sending(socket, vec![b'a'; 1 << 16]).await, 413);
        // The length is not announced.
        let mut socket = connect(address).await;
        let chunked = head(&target, "transfer-encoding: chunked\r\n");
        socket.write_all(chunked.as_bytes()).await.expect("sent");
        let piece = [b"10000\r\n".to_vec(), vec![b'a'; 1 << 16], b"\r\n".to_vec()].concat();
        assert_eq!(answer_while_sending(socket, piece).await, 413);
    }
    assert_eq!(target.config("big").await.status, 404);
    assert!(target.rejected(nacos::limits::CONFIG_BODY).await >= 8);
    target.check_and_stop().await;
}

#[tokio::test]
async fn slow_body_gets_408() {
    let target = Target::with_limits(Limits { body_timeout: SHORT, ..Limits::default() }).await;
    for address in target.addresses() {
        let mut socket = connect(address).await;
        let announced = head(&target, "content-length: 10000\r\n");
        socket.write_all(announced.as_bytes()).await.expect("sent");
        let trickle = async {
            while socket.write_all(b"a").await.is_ok() {
                tokio::time::sleep(Duration::from_millis(20)).await;
                let mut byte = [0];
                if matches!(
                    tokio::time::timeout(Duration::ZERO, socket.peek(&mut byte)).await,
                    Ok(Ok(1))
                ) {
                    break;
                }
            }
        };
        soon("an answer", trickle).await;
        assert_eq!(read_response(&mut socket).await.expect("an answer").status, 408);
    }
    assert_eq!(target.config("big").await.status, 404);
    assert!(target.rejected(settings::limits::BODY_TIMEOUT).await >= 2);
    target.check_and_stop().await;
}

#[tokio::test]
async fn body_at_minimum_rate_is_accepted() {
    let limits = Limits { body_timeout: SHORT, body_rate_min: 1, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut socket = connect(target.api).await;
    let announced = head(&target, "content-length: 24\r\n");
    socket.write_all(announced.as_bytes()).await.expect("sent");
    for byte in b"content=aaaaaaaaaaaaaaaa" {
        socket.write_all(&[*byte]).await.expect("sent");
        tokio::time::sleep(SHORT / 12).await;
    }
    let reply = soon("an answer", read_response(&mut socket)).await.expect("an answer");
    assert_eq!(reply.status, 200);
    drop(socket);
    target.check_and_stop().await;
}

/// Sends all of a body except its last byte.
async fn stall(target: &Target, headers: &str, bytes: usize) -> TcpStream {
    let mut socket = connect(target.api).await;
    let request = request("POST", "/nacos/v1/cs/configs", headers, &"a".repeat(bytes));
    // The server may drop this body for a later one before all of it is sent.
    let _ = socket.write_all(&request.as_bytes()[..request.len() - 1]).await;
    socket
}

#[tokio::test]
async fn stalled_body_makes_room_for_a_new_one() {
    let target = Target::with_limits(Limits { body_bytes_max: 3 * MIB, ..Limits::default() }).await;
    let token = format!("accessToken: {}\r\n", target.token);
    let stalled = [stall(&target, &token, 2 * MIB).await, stall(&target, &token, 2 * MIB).await];
    soon("one is dropped", async { while target.rejected(BODIES).await < 1 {} }).await;
    // The other body may still be arriving. The publish is then repeated, as an SDK would.
    let form = format!("group=g&dataId=big&content={}", "a".repeat(2 * MIB));
    let publish = async || target.normal("POST", "/nacos/v1/cs/configs", &form).await.status;
    soon("the publish", async {
        while publish().await != 200 || target.rejected(BODIES).await < 2 {}
    })
    .await;
    drop(stalled);
    target.check_and_stop().await;
}

#[tokio::test]
async fn stalled_anonymous_bodies_block_nobody() {
    let limits =
        Limits { body_bytes_max: 4 * MIB, anonymous_body_bytes_max: 4 * MIB, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut stalled = Vec::new();
    for _ in 0..6 {
        stalled.push(stall(&target, "accessToken: wrong\r\n", MIB).await);
    }
    soon("most are dropped", async { while target.rejected(ANONYMOUS_BODIES).await < 4 {} }).await;
    let login = format!("username=nacos&password={}", PASSWORD.replace(' ', "+"));
    assert_eq!(ask(target.api, "POST", "/nacos/v1/auth/login", &login).await.status, 200);
    // These bodies are larger than the share of an address, so their sender must be known.
    let form = format!("group=g&dataId=big&content={}", "a".repeat(3 * MIB));
    let (path, token) = ("/nacos/v1/cs/configs", format!("accessToken={}", target.token));
    assert_eq!(target.normal("POST", path, &form).await.status, 200);
    assert_eq!(ask(target.api, "POST", &format!("{path}?{token}"), &form).await.status, 200);
    assert_eq!(ask(target.api, "POST", path, &format!("{token}&{form}")).await.status, 200);
    let mut socket = connect(target.api).await;
    for body in [format!("{token}&group=g&dataId=a&content=a"), format!("{form}&{token}")] {
        socket.write_all(request("POST", path, "", &body).as_bytes()).await.expect("sent");
        assert_eq!(read_response(&mut socket).await.expect("an answer").status, 200);
    }
    let client = Client::connect(target.grpc, &target.token).await;
    let stream = client.set_up().await;
    let publish = json!({"dataId": "big", "group": "g", "content": "b".repeat(3 * MIB)});
    assert_eq!(client.ask("ConfigPublishRequest", publish).await.json()["resultCode"], 200);
    assert_eq!(target.rejected(BODIES).await, 0);
    drop((stalled, socket, stream, client));
    target.check_and_stop().await;
}

#[tokio::test]
async fn large_structures_are_refused_before_they_are_built() {
    let target = Target::start().await;
    let client = Client::connect(target.grpc, "").await;
    let stream = client.set_up().await;
    let request = json!({"configListenContexts": vec![json!({}); 50_000]});
    assert_ne!(client.ask("ConfigBatchListenRequest", request).await.json()["resultCode"], 200);
    assert_eq!(target.rejected(nacos::limits::JSON_NODES).await, 1);
    let metadata = message("ServerCheckRequest", "{}", &"x".repeat(100_000));
    let call = client.begin(UNARY, metadata, true).await;
    soon("it is refused", async { while target.rejected(HEADER_SIZE).await == 0 {} }).await;
    let setup = json!({"labels": {"app_a": "x".repeat(9000)}}).to_string();
    let second = client.begin(STREAM, message("ConnectionSetupRequest", &setup, ""), false).await;
    soon("it is closed", async { while target.rejected(nacos::limits::SETUP_SIZE).await == 0 {} })
        .await;
    drop((call, second, stream, client));
    target.check_and_stop().await;
}

#[tokio::test]
async fn client_that_reads_no_response_is_disconnected() {
    let limits = Limits {
        idle_timeout: SHORT,
        answer_timeout: SHORT,
        close_timeout: SHORT,
        ..Limits::default()
    };
    let target = Target::with_limits(limits).await;
    target.publish("big", &"a".repeat(9 << 20)).await;
    let mut socket = connect(target.api).await;
    let ask = format!(
        "GET /nacos/v1/cs/configs?dataId=big&group=g HTTP/1.1\r\nhost: x\r\naccessToken: {}\r\n\r\n",
        target.token
    );
    socket.write_all(ask.as_bytes()).await.expect("sent");
    target.until_connections(1).await;
    target.until_connections(0).await;
    assert!(read_to_end(&mut socket).await.len() < 9 << 20, "it was cut off");
    // Either timeout can close the connection. The idle timeout applies if the rest of the response
    // fits into socket buffers.
    let unread = target.rejected(settings::limits::ANSWER_TIMEOUT).await;
    assert!(unread + target.rejected(settings::limits::IDLE_TIMEOUT).await >= 1);
    target.check_and_stop().await;
}
