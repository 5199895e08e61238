//! HTTP clients that close their side after the request, like `nc`.

use crate::harness::{Home, Server};

fn start() -> Server {
    let line = "server --data data --listen-api 127.0.0.1:0 --listen-grpc= --auth off";
    Server::start(&Home::new(), line)
}

#[track_caller]
fn exchange(server: &Server, verb: &str, target: &str, headers: &str, body: &str) -> String {
    let mut connection = server.connect();
    connection.send(verb, target, headers, body).expect("sent");
    connection.half_close().expect("the server closes the connection")
}

#[test]
fn half_closed_client_gets_replies_to_writes_and_reads() {
    let server = start();
    let config = "/nacos/v1/cs/configs?dataId=app&group=DEFAULT_GROUP";
    for (verb, target, body, end) in [
        ("POST", config, "content=one", "true"),
        ("GET", config, "", "one"),
        ("PUT", "/v1/configs/app", "two", "}"),
        ("GET", config, "", "two"),
        ("DELETE", config, "", "true"),
    ] {
        let response = exchange(&server, verb, target, "", body);
        let is_complete = response.starts_with("HTTP/1.1 200") && response.trim().ends_with(end);
        assert!(is_complete, "{verb} {target}: {response}");
    }
}

#[test]
fn half_closed_client_gets_all_pipelined_replies() {
    let server = start();
    let mut connection = server.connect();
    for number in 0..20 {
        connection.send("PUT", &format!("/v1/configs/app{number}"), "", "a").expect("sent");
    }
    let responses = connection.half_close().expect("the server closes the connection");
    assert_eq!(responses.matches("HTTP/1.1 20").count(), 20, "{responses}");
}

#[test]
fn half_closed_client_gets_a_whole_download() {
    let backup = exchange(&start(), "GET", "/v1/backup", "", "");
    let last_chunk = "\r\n0\r\n\r\n";
    assert!(backup.starts_with("HTTP/1.1 200") && backup.ends_with(last_chunk), "{backup}");
}

#[test]
fn half_close_ends_long_polls_streams_and_lock_waits() {
    let server = start();
    let (listener, timeout) = ("/nacos/v1/cs/configs/listener", "long-pulling-timeout: 120000\r\n");
    let listened = "Listening-Configs=app%02DEFAULT_GROUP%02%01";
    assert_eq!(exchange(&server, "POST", listener, timeout, listened), "");

    let events = exchange(&server, "GET", "/v1/events?topics=status", "", "");
    assert!(events.contains("text/event-stream"), "{events}");

    assert_eq!(server.request("PUT", "/v1/locks/job", r#"{"owner": "a"}"#).status, 200);
    let waiting = r#"{"owner": "b", "wait_ms": 60000}"#;
    assert_eq!(exchange(&server, "PUT", "/v1/locks/job", "", waiting), "");
}
