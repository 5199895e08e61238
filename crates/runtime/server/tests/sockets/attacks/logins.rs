//! Attempts to guess passwords.

use super::{
    raw_client::{Response, ask, ask_with, connect, read_response, request},
    setup::{PASSWORD, Target},
};
use std::net::SocketAddr;
use tokio::{
    io::AsyncWriteExt,
    net::{TcpSocket, TcpStream},
};

const LOGIN: &str = "/nacos/v1/auth/login";

const DEFAULTS: &[(&str, &str)] = &[
    ("nacos", "nacos"),
    ("nacos", "Nacos"),
    ("nacos", "nacos123"),
    ("nacos", "123456"),
    ("nacos", ""),
    ("admin", "admin"),
    ("admin", "123456"),
    ("admin", "nacos"),
    ("admin", "password"),
    ("root", "root"),
    ("root", "123456"),
    ("test", "test"),
    ("guest", "guest"),
    ("user", "user"),
    ("dev", "dev"),
    ("trine", "trine"),
    ("default", "default"),
    ("", ""),
    ("serverIdentity", "security"),
    ("nacos", "SecretKey012345678901234567890123456789012345678901234567890123456789"),
];

/// Connects from 127.0.0.`last`, so that the limits per address do not affect other clients.
pub(super) async fn from(last: u8, address: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(SocketAddr::from(([127, 0, 0, last], 0))).expect("an address of this machine");
    socket.connect(address).await.expect("the port is open")
}

pub(super) async fn log_in(socket: &mut TcpStream, user: &str, password: &str) -> Response {
    let body = format!("username={user}&password={password}");
    let request = request("POST", LOGIN, "", &body);
    socket.write_all(request.as_bytes()).await.expect("sent");
    read_response(socket).await.expect("an answer")
}

#[tokio::test]
async fn default_passwords_are_refused_and_throttled() {
    let target = Target::start().await;
    let mut throttled = 0;
    for (user, password) in DEFAULTS {
        let body = format!("username={user}&password={password}");
        let reply = ask(target.api, "POST", LOGIN, &body).await;
        assert_eq!(reply.status, 403, "{user}/{password}");
        throttled += usize::from(reply.text().starts_with("too many failed logins"));
    }
    for path in ["/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"] {
        let reply = ask(target.api, "POST", path, "username=admin&password=admin").await;
        assert_eq!(reply.status, 403);
    }
    assert!(throttled > 0, "further guesses are delayed");
    assert!(target.rejected(access::limits::LOGIN_FAILURES).await >= 1);
    target.check_and_stop().await;
}

/// Several programs share one address, and one of them uses an old password.
#[tokio::test]
async fn old_password_locks_out_nobody_else() {
    let mut target = Target::start().await;
    let right = PASSWORD.replace(' ', "+");
    for _ in 0..30 {
        let reply = ask(target.api, "POST", LOGIN, "username=nacos&password=old").await;
        assert_eq!((reply.status, reply.text().as_str()), (403, "user not found!"));
    }
    let body = format!("username=nacos&password={right}");
    for path in [LOGIN, "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"] {
        assert_eq!(ask(target.api, "POST", path, &body).await.status, 200, "{path}");
    }
    let list = format!("/nacos/v1/ns/service/list?pageNo=1&pageSize=1&{body}");
    assert_eq!(ask(target.api, "GET", &list, "").await.status, 200);
    let json = format!("{{\"username\":\"nacos\",\"password\":\"{PASSWORD}\"}}");
    assert_eq!(ask(target.api, "POST", "/v1/login", &json).await.status, 200);
    // A new password invalidates the old one immediately.
    let change = "username=nacos&newPassword=another-password";
    assert_eq!(target.normal("PUT", "/nacos/v1/auth/users", change).await.status, 200);
    assert_eq!(ask(target.api, "POST", LOGIN, &body).await.status, 403);
    target.token = target.log_in("another-password").await;
    target.check_and_stop().await;
}

/// The test acts as a trusted proxy. Only the last address in `X-Forwarded-For` counts, because the
/// client may have sent the others.
#[tokio::test]
async fn clients_behind_proxy_have_separate_login_limits() {
    let trusted = vec!["127.0.0.0/8".parse().expect("a network")];
    let proxies = server::Proxies { trusted, ..server::Proxies::default() };
    let settings = server::Settings {
        proxies,
        ..server::Settings::in_memory(PASSWORD, server::Limits::default())
    };
    let target = Target::with_settings(settings).await;
    let log_in = async |client: &str, password: &str| {
        let header = format!("X-Forwarded-For: {client}\r\nForwarded: for=10.9.9.9\r\n");
        let body = format!("username=nacos&password={password}");
        ask_with(target.api, "POST", LOGIN, &header, &body).await.text()
    };
    for number in 0..5 {
        let client = format!("10.1.1.{number}, 10.0.0.1");
        assert_eq!(log_in(&client, &format!("wrong{number}")).await, "user not found!");
    }
    assert!(log_in("10.0.0.1", "more").await.starts_with("too many failed logins"));
    assert_eq!(log_in("10.0.0.2", "more").await, "user not found!");
    let reply = ask_with(target.api, "GET", "/metrics", "X-Forwarded-For: 127.0.0.1\r\n", "").await;
    assert_eq!(reply.status, 401, "a forwarded request has no rights of loopback");
    assert_eq!(ask(target.api, "GET", "/metrics", "").await.status, 200);
    target.check_and_stop().await;
}

#[tokio::test]
async fn login_reply_does_not_reveal_unknown_user() {
    let target = Target::start().await;
    let mut texts = Vec::new();
    for user in ["nacos", "nobody"] {
        let mut socket = from(10, target.api).await;
        let reply = log_in(&mut socket, user, "wrong").await;
        assert_eq!(reply.status, 403);
        texts.push(format!("{}{}", constant_headers(&reply.head), reply.text()));
    }
    assert_eq!(texts[0], texts[1]);
    target.check_and_stop().await;
}

/// The audit record of the first failure advances the index, whichever name it had.
fn constant_headers(head: &str) -> String {
    let varies = |line: &str| line.starts_with("date:") || line.starts_with("x-trine-index:");
    head.lines().filter(|line| !varies(line)).collect()
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn login_flood_delays_no_other_address() {
    let target = Target::start().await;
    let mut flood = Vec::new();
    for number in 0..200 {
        let mut socket = from(20, target.api).await;
        let body = format!("username=user{number}&password=wrong");
        let request = request("POST", LOGIN, "", &body);
        socket.write_all(request.as_bytes()).await.expect("sent");
        flood.push(socket);
    }
    // Once the server has processed the last connection, every login is either queued or rejected.
    target.until_connections(200).await;
    let mut socket = connect(target.api).await;
    let reply = log_in(&mut socket, "nacos", &PASSWORD.replace(' ', "+")).await;
    assert_eq!(reply.status, 200, "{}", reply.text());
    let (mut answered, mut refused) = (0, 0);
    for socket in &mut flood {
        let mut status = [0; 12];
        match socket.try_read(&mut status) {
            Ok(_) if status.ends_with(b"503") => refused += 1,
            Ok(_) => answered += 1,
            Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::WouldBlock),
        }
    }
    assert!(refused > 0, "what is too much is refused");
    assert!(answered < 32, "{answered} of 64 had their turn before the other address");
    // Closing the connections drops their queued logins, so a later login does not wait for them.
    drop((flood, socket));
    assert!(target.rejected(host::limits::PASSWORD_CHECKS).await >= 1);
    target.check_and_stop().await;
}

// More logins than `password_checks`, none of them verified before.
#[tokio::test]
async fn equal_logins_of_one_address_share_a_check() {
    let target = Target::start().await;
    let body = "username=nacos&password=wrong";
    let mut sockets = Vec::new();
    for _ in 0..300 {
        sockets.push(connect(target.api).await);
    }
    for socket in &mut sockets {
        socket.write_all(request("POST", LOGIN, "", body).as_bytes()).await.expect("sent");
    }
    for socket in &mut sockets {
        let mut status = [0; 12];
        tokio::io::AsyncReadExt::read_exact(socket, &mut status).await.expect("a response");
        assert!(status.ends_with(b"403"), "{}", status.escape_ascii());
    }
    drop(sockets);
    target.check_and_stop().await;
}

#[tokio::test]
async fn control_characters_never_reach_replies() {
    let target = Target::start().await;
    for user in ["%0d%0aset-cookie:+x=1", "%1b%5b2J", "%00", "a%0aINFO+logged+in", "%e2%80%ae"] {
        let body = format!("username={user}&password=x");
        let reply = ask(target.api, "POST", LOGIN, &body).await;
        assert!(reply.status == 403, "{}", reply.status);
        assert!(!reply.head.contains("set-cookie"), "{}", reply.head);
        assert!(!reply.body.iter().any(|byte| *byte < b' '), "{}", reply.text());
    }
    for path in ["/nacos/%0d%0aset-cookie:x", "/nacos/%1b[2J", "/nacos/<script>alert(1)</script>"] {
        let reply = ask(target.api, "GET", path, "").await;
        assert!(reply.status >= 400 && !reply.head.contains("set-cookie"), "{}", reply.head);
        assert!(!reply.head.contains("text/html"), "{}", reply.head);
        assert!(!reply.body.iter().any(|byte| *byte < b' '), "{}", reply.text());
    }
    target.check_and_stop().await;
}
