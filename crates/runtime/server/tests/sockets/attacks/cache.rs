//! Attacks on the port of the cache, and its logins.

use super::{
    raw_client::{connect, read_to_end},
    setup::{PASSWORD, SHORT, Target, soon},
};
use server::{CacheCluster, CacheSettings, Limits, Settings};
use std::net::SocketAddr;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

pub(crate) fn settings() -> Settings {
    let listen = Some(SocketAddr::from(([127, 0, 0, 1], 0)));
    let cache = CacheSettings { cluster: CacheCluster::Single, listen, ..Default::default() };
    Settings { cache, ..Settings::in_memory(PASSWORD, Limits::default()) }
}

/// Sends a command as a line and returns its reply, which must be a line.
pub(crate) async fn ask(socket: &mut TcpStream, command: &str) -> String {
    socket.write_all(format!("{command}\r\n").as_bytes()).await.expect("sent");
    let mut reply = Vec::new();
    while !reply.ends_with(b"\r\n") {
        reply.push(soon(command, socket.read_u8()).await.expect("a reply"));
    }
    String::from_utf8_lossy(&reply).trim_end().to_owned()
}

pub(crate) async fn log_in(target: &Target) -> TcpStream {
    let mut socket = connect(target.running.redis().expect("open")).await;
    assert_eq!(ask(&mut socket, &format!("auth nacos \"{PASSWORD}\"")).await, "+OK");
    socket
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redis_clients_log_in_with_accounts_of_the_cluster() {
    let target = Target::with_settings(settings()).await;
    let mut socket = connect(target.running.redis().expect("open")).await;
    assert_eq!(ask(&mut socket, "get a").await, "-NOAUTH Authentication required.");
    let wrong = "-WRONGPASS invalid username-password pair or user is disabled.";
    assert_eq!(ask(&mut socket, "auth nacos nonsense").await, wrong);
    assert_eq!(ask(&mut socket, "auth nonsense").await, wrong);
    // `set` is pipelined after `auth`, and must wait for the result of the login.
    let login = format!("auth nacos \"{PASSWORD}\"\r\nset a 1");
    assert_eq!(ask(&mut socket, &login).await, "+OK");
    assert_eq!(ask(&mut socket, "").await, "+OK");

    let user = "username=reader&password=a+long+password";
    target.normal("POST", "/nacos/v1/auth/users", user).await;
    target.normal("POST", "/nacos/v1/auth/roles", "role=cache&username=reader").await;
    let mut reader = connect(target.running.redis().expect("open")).await;
    assert_eq!(ask(&mut reader, "auth reader \"a long password\"").await, "+OK");
    let denied = "-NOPERM User reader has no permissions to run the 'get' command";
    assert_eq!(ask(&mut reader, "get a").await, denied);
    let permission = "role=cache&resource=cache/a*&action=r";
    target.normal("POST", "/nacos/v1/auth/permissions", permission).await;
    // The store learns of the new permission a moment later.
    soon("the permission", async { while ask(&mut reader, "get a").await == denied {} }).await;
    assert_eq!(ask(&mut reader, "").await, "1");
    assert_eq!(
        ask(&mut reader, "set a 2").await,
        "-NOPERM No permissions to access keys such as 'a'"
    );
    for command in
        ["flushall", "keys *", "script flush", "config set maxmemory 1", "client kill id 1"]
    {
        let reply = ask(&mut reader, command).await;
        assert!(reply.starts_with("-NOPERM User reader has no permissions"), "{command}: {reply}");
    }
    assert_eq!(
        ask(&mut reader, "get b").await,
        "-NOPERM No permissions to access keys such as 'b'"
    );
    target.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_redis_requests_end_only_their_connection() {
    let target = Target::with_settings(settings()).await;
    let address = target.running.redis().expect("open");
    let anonymous: [(&[u8], &str); 5] = [
        (b"*2147483647\r\n", "-ERR Protocol error: invalid multibulk length"),
        (b"*11\r\n", "-ERR Protocol error: unauthenticated multibulk length"),
        (b"*1\r\n$16385\r\n", "-ERR Protocol error: unauthenticated bulk length"),
        (b"*1\r\n$-2\r\n", "-ERR Protocol error: invalid bulk length"),
        (b"*1\r\n:1\r\n", "-ERR Protocol error: expected '$', got ':'"),
    ];
    for (request, expected) in anonymous {
        let mut socket = connect(address).await;
        socket.write_all(request).await.expect("sent");
        let reply = read_to_end(&mut socket).await;
        assert_eq!(String::from_utf8_lossy(&reply).trim_end(), expected);
    }
    let mut user = log_in(&target).await;
    user.write_all(b"*1\r\n$536870913\r\n").await.expect("sent");
    let reply = read_to_end(&mut user).await;
    assert_eq!(reply, b"-ERR Protocol error: invalid bulk length\r\n");
    assert_eq!(ask(&mut log_in(&target).await, "ping").await, "+PONG");
    target.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn surplus_redis_clients_get_an_error() {
    let limits = Limits { connections_max: 5, ..Limits::default() };
    let target = Target::with_settings(Settings { limits, ..settings() }).await;
    let address = target.running.redis().expect("open");
    let mut open = Vec::new();
    // The connection that set up the test may still count toward the limit for a moment, so refused
    // attempts are repeated.
    while open.len() < 4 {
        let mut socket = connect(address).await;
        let mut reply = [0; 7];
        let asked = socket.write_all(b"get a\r\n").await.is_ok();
        if asked
            && soon("a reply", socket.read_exact(&mut reply)).await.is_ok()
            && &reply == b"-NOAUTH"
        {
            open.push(socket);
        }
    }
    let reply = read_to_end(&mut connect(address).await).await;
    assert_eq!(reply, b"-ERR max number of clients reached\r\n");
    drop(open);
    target.running.stop().await;
}

/// Connects with a small receive buffer, and sends commands whose replies it never reads.
async fn send_unread(target: &Target, commands: &str) -> TcpStream {
    let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(16 * 1024).expect("a small buffer");
    let mut socket = socket.connect(target.running.redis().expect("open")).await.expect("open");
    assert_eq!(ask(&mut socket, &format!("auth nacos \"{PASSWORD}\"")).await, "+OK");
    socket.write_all(commands.as_bytes()).await.expect("sent");
    soon("a reply", socket.peek(&mut [0])).await.expect("a reply");
    socket
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redis_clients_that_read_nothing_are_disconnected() {
    let limits =
        Limits { all_streams_bytes_max: 40 << 20, close_timeout: SHORT, ..Limits::default() };
    let target = Target::with_settings(Settings { limits, ..settings() }).await;
    let mut user = log_in(&target).await;
    assert_eq!(ask(&mut user, "setrange k 1048575 x").await, ":1048576");
    let unread = async || super::slow_readers::unread_bytes(&target).await;
    let large = format!("mget{}\r\n", " k".repeat(19));

    let mut closing = send_unread(&target, &large).await;
    closing.shutdown().await.expect("its side is closed");
    soon("the close has a deadline", async { while unread().await > 0 {} }).await;
    assert_eq!(target.rejected(host::limits::PUSH_BYTES_ALL).await, 0);

    let _slow = [send_unread(&target, &large).await, send_unread(&target, &large).await];
    let closed = async { while target.rejected(host::limits::PUSH_BYTES_ALL).await == 0 {} };
    soon("a slow client makes room", closed).await;
    assert_eq!(ask(&mut user, "ping").await, "+PONG");
    target.running.stop().await;
}

/// Waits until a series of `/metrics` has reached a value.
async fn await_metric(target: &Target, series: &str, least: f64) {
    let read = async || {
        let page = target.normal("GET", "/metrics", "").await.text();
        let value = page.lines().find_map(|line| line.strip_prefix(series)).expect(series);
        value.trim().parse::<f64>().expect("a number")
    };
    soon(series, async { while read().await < least {} }).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_show_cache_limits_and_a_busy_store() {
    let limits = Limits { all_streams_bytes_max: 40 << 20, ..Limits::default() };
    let target = Target::with_settings(Settings { limits, ..settings() }).await;
    let mut user = log_in(&target).await;
    let reply = ask(&mut user, "eval \"local function f() f() end f()\" 0").await;
    assert!(reply.contains("stack overflow"), "{reply}");
    await_metric(&target, "trine_rejected_total{limit=\"script_memory\"}", 1.0).await;

    assert_eq!(ask(&mut user, "setrange k 1048575 x").await, ":1048576");
    let reply = ask(&mut user, &format!("mget{}", " k".repeat(21))).await;
    assert!(reply.contains("push_size_all"), "{reply}");
    await_metric(&target, "trine_rejected_total{limit=\"output\"}", 1.0).await;

    user.write_all(b"eval \"while true do end\" 0\r\n").await.expect("sent");
    await_metric(&target, "trine_cache_busy_seconds{store=\"1\",cache=\"default\"}", 0.3).await;
    target.running.stop().await;
}
