//! Heads of HTTP/1.1 requests: slow, endless, or too large.

use super::{
    raw_client::{ask_with, connect, read_response, read_to_end, request},
    setup::{SHORT, Target, soon},
};
use server::Limits;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;

#[tokio::test]
async fn endless_request_head_is_cut_off() {
    let target = Target::with_limits(Limits { head_timeout: SHORT, ..Limits::default() }).await;
    for address in target.addresses() {
        let begun = Instant::now();
        let mut socket = connect(address).await;
        socket.write_all(b"GET / HTTP/1.1\r\nx: ").await.expect("sent");
        let trickle = async {
            while socket.write_all(b"a").await.is_ok() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        soon("the connection ends", trickle).await;
        assert!(begun.elapsed() >= SHORT, "not before its time");
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn idle_connection_is_closed() {
    let limits = Limits { head_timeout: SHORT, idle_timeout: SHORT, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut socket = connect(target.api).await;
    let ask = request("GET", "/nacos/v1/console/health/liveness", "", "");
    socket.write_all(ask.as_bytes()).await.expect("sent");
    assert_eq!(read_response(&mut socket).await.expect("an answer").status, 200);
    assert_eq!(read_to_end(&mut socket).await, b"");
    target.check_and_stop().await;
}

/// Proxies and connection pools reuse connections long after the last request.
#[tokio::test]
async fn kept_connection_outlives_head_timeout() {
    let target = Target::with_limits(Limits { head_timeout: SHORT, ..Limits::default() }).await;
    let mut socket = connect(target.api).await;
    let ask = request("GET", "/nacos/v1/console/health/liveness", "", "");
    for _ in 0..2 {
        socket.write_all(ask.as_bytes()).await.expect("sent");
        assert_eq!(read_response(&mut socket).await.expect("an answer").status, 200);
        tokio::time::sleep(2 * SHORT).await;
    }
    drop(socket);
    target.check_and_stop().await;
}

#[tokio::test]
async fn oversized_request_head_gets_431_or_414() {
    let target = Target::start().await;
    let path = "/nacos/v1/console/health/liveness";
    let cases = [
        (path.to_owned(), format!("x: {}\r\n", "a".repeat(70_000)), &[431][..]),
        (path.to_owned(), "x: a\r\n".repeat(20_000), &[431]),
        (path.to_owned(), format!("{}: x\r\n", "a".repeat(70_000)), &[431, 400]),
        (format!("{path}?a=b"), format!("x: {}\r\n", "a".repeat(70_000)), &[431]),
        (format!("/livez?{}", "a".repeat(70_000)), String::new(), &[414, 431]),
        (format!("{path}{}", "a".repeat(70_000)), String::new(), &[414, 431]),
        (format!("{path}?{}", "a".repeat(70_000)), String::new(), &[200]),
        (format!("{path}?{}", "a".repeat(60_000)), String::new(), &[200]),
    ];
    for address in target.addresses() {
        for (line, headers, expected) in &cases {
            let reply = ask_with(address, "GET", line, headers, "").await;
            assert!(expected.contains(&reply.status), "{} for {:.50}", reply.status, headers);
        }
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn thousand_pipelined_requests_are_answered() {
    let target = Target::start().await;
    let mut socket = connect(target.api).await;
    let ask = request("GET", "/nacos/v1/console/health/liveness", "", "");
    let (mut reader, mut writer) = socket.split();
    let many = ask.repeat(1000);
    let sending = writer.write_all(many.as_bytes());
    let reading = async {
        let mut bytes = Vec::new();
        let mut piece = vec![0; 64 * 1024];
        while bytes.windows(12).filter(|window| window == b"HTTP/1.1 200").count() < 1000 {
            let length = tokio::io::AsyncReadExt::read(&mut reader, &mut piece).await;
            match length.expect("open") {
                0 => panic!("closed after {} bytes", bytes.len()),
                length => bytes.extend_from_slice(&piece[..length]),
            }
        }
    };
    let (sent, ()) = soon("all answers", async { tokio::join!(sending, reading) }).await;
    sent.expect("sent");
    drop(socket);
    target.check_and_stop().await;
}
