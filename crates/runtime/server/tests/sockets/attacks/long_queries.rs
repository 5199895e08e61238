//! Requests with all parameters in the query string, as the Python SDK 1.x sends them.

use super::{
    raw_client::{ask_with, connect, read_response, request},
    setup::{SHORT, Target, soon},
};
use server::Limits;
use std::time::Duration;
use tokio::io::AsyncWriteExt;

fn publish(data_id: &str, content: &str) -> String {
    format!("/nacos/v1/cs/configs?group=g&dataId={data_id}&content={content}")
}

#[tokio::test]
async fn long_query_of_a_publish_is_stored() {
    let target = Target::start().await;
    let content = "%E5%80%BC+".repeat(10 << 10);
    let stored = "\u{503c} ".repeat(10 << 10);
    let token = format!("accessToken: {}\r\n", target.token);
    for address in target.addresses() {
        // All requests use one connection, to check that a long query does not affect pipelined or
        // later ones.
        let mut socket = connect(address).await;
        for data_id in ["a", "b"] {
            let long = request("POST", &publish(data_id, &content), &token, "");
            let short = request("GET", "/nacos/v1/console/health/liveness", "", "");
            socket.write_all(format!("{long}{short}{long}").as_bytes()).await.expect("sent");
            for expected in ["true", "OK", "true"] {
                let reply = soon("an answer", read_response(&mut socket)).await.expect("an answer");
                assert_eq!((reply.status, reply.text()), (200, expected.to_owned()));
            }
            let reply = target.config(data_id).await;
            assert_eq!((reply.status, reply.text()), (200, stored.clone()));
        }
        // Bodies without a content type, with a form, and with another type.
        let bare = format!(
            "POST {} HTTP/1.1\r\nhost: x\r\n{token}content-length: 0\r\n\r\n",
            publish("c", &content)
        );
        socket.write_all(bare.as_bytes()).await.expect("sent");
        assert_eq!(
            soon("an answer", read_response(&mut socket)).await.expect("one").text(),
            "true"
        );
        let query = format!("/nacos/v1/cs/configs?content={content}");
        let reply = ask_with(address, "POST", &query, &token, "group=g&dataId=d").await;
        assert_eq!((reply.status, reply.text()), (200, "true".to_owned()));
        let json = format!("{token}content-type: application/json\r\n");
        let head = request("POST", &query, &json, "{}").replacen(
            "content-type: application/x-www-form-urlencoded\r\n",
            "",
            1,
        );
        socket.write_all(head.as_bytes()).await.expect("sent");
        assert_eq!(soon("an answer", read_response(&mut socket)).await.expect("one").status, 414);
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn long_query_has_the_limits_of_a_body() {
    let limits = Limits { config_body_bytes_max: 200 << 10, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let token = format!("accessToken: {}\r\n", target.token);
    let long = |length: usize| publish("x", &"x".repeat(length));
    for address in target.addresses() {
        for (line, body, expected) in [
            (long(150 << 10), String::new(), 200),
            (long(150 << 10), format!("a={}", "a".repeat(60 << 10)), 413),
            (long(201 << 10), String::new(), 413),
            (long(2 << 20), String::new(), 413),
            (long(150 << 10).replace("/nacos", ""), String::new(), 431),
        ] {
            let reply = ask_with(address, "POST", &line, &token, &body).await;
            assert_eq!(reply.status, expected, "{} and {}", line.len(), body.len());
        }
    }
    assert_eq!(target.config("x").await.text().len(), 150 << 10);
    assert_eq!(target.rejected(nacos::limits::CONFIG_BODY).await, 6);
    target.check_and_stop().await;
}

/// hyper has a fixed limit for the request line. Queries below and above this limit must work with
/// any `header_bytes_max`.
#[tokio::test]
async fn long_query_is_stored_at_any_header_limit() {
    for header_bytes_max in [8 << 10, 1 << 20] {
        let target = Target::with_limits(Limits { header_bytes_max, ..Limits::default() }).await;
        let token = format!("accessToken: {}\r\n", target.token);
        for length in [7 << 10, 9 << 10, 65_000, 65_500, 66_000, 100 << 10] {
            let line = publish("x", &"x".repeat(length));
            let reply = ask_with(target.api, "POST", &line, &token, "").await;
            assert_eq!(reply.status, 200, "{length} with {header_bytes_max}");
            assert_eq!(target.config("x").await.text().len(), length);
        }
        target.check_normal_client().await;
    }
}

#[tokio::test]
async fn slow_long_query_gets_408() {
    let target = Target::with_limits(Limits { body_timeout: SHORT, ..Limits::default() }).await;
    let mut socket = connect(target.api).await;
    let line = format!("POST {}", publish("x", &"x".repeat(70 << 10)));
    socket.write_all(line.as_bytes()).await.expect("sent");
    let trickle = async {
        let mut byte = [0];
        while tokio::time::timeout(Duration::from_millis(20), socket.peek(&mut byte)).await.is_err()
        {
            socket.write_all(b"x").await.expect("read on until the answer is there");
        }
    };
    soon("an answer", trickle).await;
    assert_eq!(read_response(&mut socket).await.expect("an answer").status, 408);
    drop(socket);
    assert_eq!(target.config("x").await.status, 404);
    target.check_and_stop().await;
}
