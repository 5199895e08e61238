//! The routes under `/v1/lab/`: where they exist, and who may use them.

mod cache;
mod demo;
mod faults;
mod stories;

use crate::harness::{Home, Server, http::Connection};
use std::net::SocketAddr;

const DEV: &str =
    "dev --listen-api 127.0.0.1:0 --listen-peer 127.0.0.1:0 --listen-redis 127.0.0.1:0";

/// Starts a `trine dev` whose lab has its usual port, one below that of n1, so that commands find
/// it while n1 is down. The system chooses the port of n1, and another test may have the one below.
fn start_dev(options: &str) -> Server {
    let mut attempts = (0..20).map(|_| Server::start(&Home::new(), &format!("{DEV} {options}")));
    let has_usual_port =
        |dev: &Server| dev.address("lab").port() + 1 == dev.addresses("nacos")[0].port();
    attempts.find(has_usual_port).expect("some port has a free one below it")
}

/// Status and body of the response.
fn send(to: SocketAddr, verb: &str, target: &str, headers: &str, body: &str) -> (u16, String) {
    let answer = Connection::open(to).request(verb, target, headers, body).expect("an answer");
    (answer.status, answer.body)
}

/// Checks the protection that every port with these routes has.
fn check_protection(port: SocketAddr) {
    let (status, body) = send(port, "POST", "/v1/lab/nothing", "", "");
    assert!(status == 404 && body.contains("the lab has no route POST /v1/lab/nothing"), "{body}");
    for (headers, target, expected) in [
        ("origin: http://evil.example\r\n", "/v1/lab/nothing", 403),
        // The client's `Host` is `t`, so this is a page after DNS rebinding.
        ("origin: http://t\r\n", "/v1/lab/nothing", 403),
        ("x-forwarded-for: 10.0.0.1\r\n", "/v1/lab/nothing", 403),
        ("", "/v1/lab/nothing?seed=1", 400),
    ] {
        assert_eq!(send(port, "POST", target, headers, "").0, expected, "{headers} {target}");
    }
}

#[test]
fn lab_serve_has_console_and_routes_but_no_node() {
    let lab = Server::start(&Home::new(), "lab serve --listen 127.0.0.1:0");
    let port = lab.address("lab");
    assert!(send(port, "GET", "/", "", "").1.starts_with("<!doctype html>"));
    assert_eq!(send(port, "GET", "/v1/status", "", "").0, 404);
    check_protection(port);
    lab.stop();
}

#[test]
fn lab_serve_refuses_other_machines() {
    let (code, _, errors) = Home::new().run("lab serve --listen 0.0.0.0:0");
    assert!(code == 2 && errors.contains("loopback only"), "{errors}");
}

#[test]
fn dev_protects_lab_like_the_rest_of_the_api() {
    let dev = Server::start(&Home::new(), &format!("{DEV} --limits-request-body 1KiB"));
    for port in [dev.address("nacos"), dev.address("lab")] {
        check_protection(port);
        let (status, body) = send(port, "POST", "/v1/lab/nothing", "", &"x".repeat(1_025));
        assert!(status == 413 && body.contains(r#""code":"too-large""#), "{body}");
    }
}

#[test]
fn lab_with_logins_admits_only_administrators() {
    let dev = Server::start(&Home::new(), &format!("{DEV} --nodes 1 --auth on"));
    dev.log_in();
    assert_eq!(dev.run_with("user put reader", "a long password\n").0, 0);
    let bearer = |user: &str, password: &str| {
        let login = serde_json::json!({ "username": user, "password": password });
        let token = dev.request("POST", "/v1/login", &login.to_string()).body;
        let token: serde_json::Value = serde_json::from_str(&token).expect("JSON");
        format!("authorization: Bearer {}\r\n", token["token"].as_str().expect("a token"))
    };
    for (headers, expected) in [
        (String::new(), 401),
        ("authorization: Bearer a.b.c\r\n".to_owned(), 401),
        (bearer("reader", "a long password"), 403),
        (bearer("nacos", dev.password()), 200),
    ] {
        for port in [dev.address("nacos"), dev.address("lab")] {
            assert_eq!(send(port, "GET", "/v1/lab/faults", &headers, "").0, expected, "{headers}");
        }
    }
}

/// The answers are those for any unknown path, and not those of the lab.
#[test]
fn server_has_no_route_of_the_lab() {
    let line = "server --memory --auth off --listen-api 127.0.0.1:0 --listen-peer=";
    let server = Server::start(&Home::new(), line);
    for port in [server.address("nacos"), server.address("grpc")] {
        for verb in ["GET", "POST"] {
            let unknown = send(port, verb, "/v1/unknown/path", "", "");
            assert_eq!(unknown.0, 404);
            for route in ["lab/faults", "lab/stories", "lab/runs", "lab/comparisons"] {
                let (status, body) = send(port, verb, &format!("/v1/{route}"), "", "");
                assert_eq!((status, body.replace(route, "unknown/path")), unknown);
            }
        }
    }
    assert!(server.fails(3, "lab kill n1").contains("only `trine dev` has faults"));
}

#[test]
fn fresh_dev_has_a_short_banner_and_no_warning() {
    let dev = start_dev("");
    let banner = dev.printed();
    let labels: Vec<_> = banner.lines().filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(labels, ["trine", "console", "lab", "nacos", "redis", "login", "ready"]);
    for node in dev.addresses("nacos") {
        assert_eq!(send(node, "GET", "/readyz", "", "").0, 200);
    }
    let has_no_warning = || dev.json("cluster warnings")["items"] == serde_json::json!([]);
    crate::harness::wait_until("there is no warning", has_no_warning);
}
