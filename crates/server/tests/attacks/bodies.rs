//! Bodies of HTTP/1.1 requests: too large or too slow. Also responses that the client does not read.

use crate::{
    raw_client::{connect, read_reply, read_to_end},
    setup::{SHORT, Target, soon},
};
use server::Limits;
use std::time::Duration;
use tokio::{io::AsyncWriteExt, net::TcpStream};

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
        reply = soon("an answer", read_reply(&mut reader)) => reply.expect("an answer").status,
        () = sending => read_reply(&mut reader).await.expect("an answer, even if late").status,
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
        assert_eq!(read_reply(&mut socket).await.expect("an answer").status, 413);
        // The client sends `Expect: 100-continue`, and gets 413 instead of `100 Continue`.
        let mut socket = connect(address).await;
        let asked = head(&target, &format!("content-length: {OVER}\r\nexpect: 100-continue\r\n"));
        socket.write_all(asked.as_bytes()).await.expect("sent");
        assert_eq!(read_reply(&mut socket).await.expect("an answer").status, 413);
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
        assert_eq!(read_reply(&mut socket).await.expect("an answer").status, 408);
    }
    assert_eq!(target.config("big").await.status, 404);
    assert!(target.rejected(server::limits::BODY_TIMEOUT).await >= 2);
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
    let reply = soon("an answer", read_reply(&mut socket)).await.expect("an answer");
    assert_eq!(reply.status, 200);
    drop(socket);
    target.check_and_stop().await;
}

#[tokio::test]
async fn bodies_over_total_budget_get_503() {
    let budget = nacos::CONFIG_BODY_BYTES_MAX;
    let target = Target::with_limits(Limits { body_bytes_max: budget, ..Limits::default() }).await;
    let most = budget / 4 * 3;
    let announced = head(&target, &format!("content-length: {}\r\n", most + 1));
    let mut first = connect(target.api).await;
    first.write_all(announced.as_bytes()).await.expect("sent");
    // When this write ends, the server has counted the whole body, except for data that is still in socket buffers.
    first.write_all(&vec![b'a'; most]).await.expect("sent");
    let mut second = connect(target.api).await;
    second.write_all(announced.as_bytes()).await.expect("sent");
    assert_eq!(answer_while_sending(second, vec![b'a'; 1 << 16]).await, 503);
    drop(first);
    assert!(target.rejected(server::limits::BODIES).await >= 1);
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
    // Either timeout can close the connection. The idle timeout applies if the rest of the response fits into socket buffers.
    let unread = target.rejected(server::limits::ANSWER_TIMEOUT).await;
    assert!(unread + target.rejected(server::limits::IDLE_TIMEOUT).await >= 1);
    target.check_and_stop().await;
}
