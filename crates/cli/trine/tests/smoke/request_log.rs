//! The `debug` line of each request.

use crate::harness::{Home, Server, connect, wait_for};
use serde_json::{Value, json};
use std::{io::Write, net::TcpStream};

const SECRET: &str = "Secret-of-this-test";
const TRACEPARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

/// Starts a server with this log level. Also returns a token of its administrator.
fn start(level: &str) -> (Server, String) {
    let home = Home::new();
    home.write("password", SECRET);
    let listeners = "--listen-api 127.0.0.1:0 --listen-grpc=";
    let options = format!("--name n1 --admin-password-file password --log-level {level}");
    let server = Server::start(&home, &format!("server --memory {listeners} {options}"));
    let login = format!("/nacos/v1/auth/login?username=nacos&password={SECRET}");
    let login: Value = serde_json::from_str(&server.request("POST", &login, "").body).unwrap();
    (server, login["accessToken"].as_str().expect("a token").to_owned())
}

/// Waits for a line with these fields. A field that is `null` must be absent.
#[track_caller]
fn wait_line(server: &Server, fields: &Value) {
    let has_fields = |line: &Value| {
        fields.as_object().expect("fields").iter().all(|(name, value)| line[name] == *value)
    };
    let line = wait_for(&format!("{fields} is logged"), || {
        server.log().lines().filter_map(|line| serde_json::from_str(line).ok()).find(has_fields)
    });
    assert_eq!([&line["level"], &line["node"], &line["client"]], ["debug", "n1", "127.0.0.1"]);
    assert!(line["duration_ms"].is_number(), "{line}");
}

#[test]
fn http_request_is_logged_without_secrets() {
    let (server, token) = start("debug");
    let send = |method, target: &str, headers: &str, body: &str| {
        server.connect().request(method, target, headers, body).expect("an answer");
    };
    let configs = format!("/nacos/v1/cs/configs?dataId=a&group=g&accessToken={token}");
    let ids = format!("x-request-id: a\"b\r\ntraceparent: {TRACEPARENT}\r\n");
    send("POST", &configs, &ids, &format!("content={SECRET}"));
    let bearer = format!("authorization: Bearer {token}\r\n");
    send("DELETE", &format!("/v1/tokens/{SECRET}?unknown=1"), &bearer, "");
    let invalid_ids = format!("x-request-id: \u{9b}2J\r\ntraceparent: {}\r\n", "a".repeat(129));
    send("GET", &format!("/{SECRET}"), &invalid_ids, "");
    send("GET", &format!("/nacos/prometheus/namespaceId/{SECRET}"), "", "");
    for fields in [
        json!({"msg": "request answered", "protocol": "http", "method": "POST", "user": "nacos",
            "route": "/nacos/v1/cs/configs", "status": 200, "request_id": "a\"b",
            "traceparent": TRACEPARENT}),
        json!({"route": "/v1/tokens/{}", "user": "nacos", "status": 400}),
        json!({"route": "other", "status": 404, "request_id": null, "traceparent": null}),
        json!({"route": "/nacos/prometheus/namespaceId/{key}", "user": null, "status": 403}),
    ] {
        wait_line(&server, &fields);
    }
    let log = server.log();
    let mut requests = log.lines().filter(|line| line.contains("request answered"));
    assert!(requests.all(|line| !line.contains(SECRET) && !line.contains(&token)), "{log}");
}

#[test]
fn abandoned_request_is_logged_without_status() {
    let (server, token) = start("debug");
    let route = "/nacos/v1/cs/configs/listener";
    let (target, timeout) =
        (format!("{route}?accessToken={token}"), "long-pulling-timeout: 30000\r\n");
    let mut poll = server.connect();
    poll.send("POST", &target, timeout, "Listening-Configs=a%02g%02%01").expect("it is sent");
    wait_for("the poll waits", || (server.metric("trine_config_listeners") == [1.0]).then_some(()));
    drop(poll);
    wait_line(&server, &json!({"msg": "request abandoned", "route": route, "status": null}));
}

#[test]
fn requests_are_not_logged_at_info() {
    let (server, _) = start("info");
    let home = server.home.clone();
    server.stop();
    assert!(!home.log("server").contains("request answered"));
}

#[test]
fn grpc_request_is_logged_and_measured() {
    let (server, token) = start("debug");
    let headers = [("accessToken", &*token), ("traceparent", TRACEPARENT)];
    let publish = json!({"requestId": "7", "dataId": "a", "group": "g", "content": SECRET});
    let setup = message("ConnectionSetupRequest", &[], &json!({}));
    let mut client = Http2::open(&server);
    client.post("/BiRequestStream/requestBiStream", &setup);
    wait_for("the setup", || (server.metric("trine_grpc_connections") == [1.0]).then_some(()));
    client.post("/Request/request", &message("ConfigPublishRequest", &headers, &publish));
    client.post("/Request/request", &message("A\nB", &[], &json!({"requestId": "\u{2028}"})));
    client.post("/Other/method", &setup);
    for fields in [
        json!({"type": "BiRequestStream", "status": 200}),
        json!({"protocol": "grpc", "type": "ConfigPublishRequest", "user": "nacos", "status": 200,
            "request_id": "7", "traceparent": TRACEPARENT}),
        json!({"type": null, "request_id": null, "status": 302}),
        json!({"type": null, "status": 12}),
    ] {
        wait_line(&server, &fields);
    }
    assert!(!server.log().contains(SECRET) && !server.log().contains(&token));
    for series in [
        r#"trine_grpc_request_duration_seconds_count{type="ConfigPublishRequest"}"#,
        r#"trine_grpc_requests_total{type="other",code="12"}"#,
    ] {
        assert_eq!(server.metric(series), [1.0], "{series}");
    }
}

/// A gRPC message with a `Payload` of Nacos.
fn message(kind: &str, headers: &[(&str, &str)], body: &Value) -> Vec<u8> {
    let mut metadata = field(3, kind.as_bytes());
    for (name, value) in headers {
        metadata
            .extend(field(7, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat()));
    }
    let payload = [field(2, &metadata), field(3, &field(2, body.to_string().as_bytes()))].concat();
    [&[0][..], &(payload.len() as u32).to_be_bytes(), &payload].concat()
}

/// A protobuf field with less than 16 KiB. Its length always takes two bytes.
fn field(number: u8, value: &[u8]) -> Vec<u8> {
    [&[(number << 3) | 2, value.len() as u8 | 0x80, (value.len() >> 7) as u8], value].concat()
}

/// A client that only sends.
struct Http2 {
    socket: TcpStream,
    next_stream: u32,
}

impl Http2 {
    const DATA: u8 = 0;
    const HEADERS: u8 = 1;
    const SETTINGS: u8 = 4;
    const END_HEADERS: u8 = 4;

    fn open(server: &Server) -> Self {
        let mut client = Self { socket: connect(server.address("nacos")), next_stream: 1 };
        client.socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").expect("it is sent");
        client.send(Self::SETTINGS, 0, 0, &[]);
        client
    }

    /// Opens a stream, and leaves it open.
    fn post(&mut self, path: &str, message: &[u8]) {
        let mut head = Vec::new();
        let grpc = ("content-type", "application/grpc");
        for (name, value) in [(":method", "POST"), (":scheme", "http"), (":path", path), grpc] {
            head.extend([0, name.len() as u8].into_iter().chain(name.bytes()));
            head.extend([value.len() as u8].into_iter().chain(value.bytes()));
        }
        self.send(Self::HEADERS, Self::END_HEADERS, self.next_stream, &head);
        self.send(Self::DATA, 0, self.next_stream, message);
        self.next_stream += 2;
    }

    fn send(&mut self, kind: u8, flags: u8, stream: u32, content: &[u8]) {
        let length = (content.len() as u32).to_be_bytes();
        let frame = [&length[1..], &[kind, flags], &stream.to_be_bytes(), content].concat();
        self.socket.write_all(&frame).expect("it is sent");
    }
}
