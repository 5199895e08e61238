//! Too many connections at the same time.

use super::{
    raw_client::{connect, read_response, read_to_end, request},
    setup::{SHORT, Target, soon},
};
use server::Limits;
use std::time::{Duration, Instant};
use tokio::{io::AsyncWriteExt, net::TcpStream};

/// Caps a number of connections to fit the limit of open files. Each connection needs two file
/// descriptors.
fn count_within_file_limit(wanted: usize) -> usize {
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    files.map_or(wanted, |files| wanted.min((files / 4) as usize))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn half_open_connections_do_not_affect_other_clients() {
    let limits =
        Limits { head_timeout: Duration::from_secs(4), close_timeout: SHORT, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let many = count_within_file_limit(5_000);
    let mut sockets = Vec::new();
    let begun = Instant::now();
    for number in 0..many {
        let mut socket = connect(target.addresses()[number % 2]).await;
        let begin: &[u8] = match number % 4 {
            0 => b"",
            1 => b"POST /nacos/v1/ns/instance HTTP/1.1\r\nhost:",
            2 => b"PRI * HTTP/2",
            _ => b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        };
        socket.write_all(begin).await.expect("sent");
        sockets.push(socket);
    }
    let slowest = async {
        let mut slowest = Duration::ZERO;
        for _ in 0..20 {
            let begun = Instant::now();
            target.check_normal_client().await;
            slowest = slowest.max(begun.elapsed());
        }
        slowest
    };
    let slowest = slowest.await;
    assert!(slowest < Duration::from_secs(2), "{slowest:?}");
    for socket in &mut sockets {
        read_to_end(socket).await;
    }
    assert!(begun.elapsed() >= Duration::from_secs(4), "not before their time");
    drop(sockets);
    target.check_and_stop().await;
}

/// Starts a long poll for a config that does not exist yet.
pub async fn poll(target: &Target, data_id: &str) -> TcpStream {
    let mut socket = connect(target.api).await;
    let headers = format!("accessToken: {}\r\nLong-Pulling-Timeout: 30000\r\n", target.token);
    let body = format!("Listening-Configs={data_id}%02g%02%01");
    let request = request("POST", "/nacos/v1/cs/configs/listener", &headers, &body);
    socket.write_all(request.as_bytes()).await.expect("sent");
    socket
}

/// Number of waiting polls, according to the metrics.
async fn listeners(target: &Target) -> usize {
    let page = target.normal("GET", "/metrics", "").await.text();
    let line = page.lines().find_map(|line| line.strip_prefix("trine_config_listeners "));
    line.expect("it is there").parse().expect("a number")
}

pub async fn until_listeners(target: &Target, wanted: usize) {
    let counted = async {
        while listeners(target).await != wanted {
            tokio::task::yield_now().await;
        }
    };
    soon("the number of listeners", counted).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thousands_of_polls_are_answered_on_change() {
    let target = Target::start().await;
    let many = count_within_file_limit(2_000);
    let mut polls = Vec::new();
    for _ in 0..many {
        polls.push(poll(&target, "watched").await);
    }
    until_listeners(&target, many).await;
    target.publish("watched", "now").await;
    for socket in &mut polls {
        let reply = soon("an answer", read_response(socket)).await.expect("an answer");
        assert_eq!(reply.status, 200);
        assert!(reply.text().starts_with("watched%02g"), "{}", reply.text());
    }
    assert_eq!(listeners(&target).await, 0);
    drop(polls);
    let mut polls = Vec::new();
    for _ in 0..many {
        polls.push(poll(&target, "dropped").await);
    }
    until_listeners(&target, many).await;
    drop(polls);
    until_listeners(&target, 0).await;
    target.check_and_stop().await;
}

#[tokio::test]
async fn surplus_connections_get_503() {
    let limits = Limits { connections_max: 20, close_timeout: SHORT, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut held = Vec::new();
    for number in 0..20 {
        held.push(connect(target.addresses()[number % 2]).await);
    }
    target.until_connections(20).await;
    for address in target.addresses() {
        for _ in 0..2 {
            let answer = read_to_end(&mut connect(address).await).await;
            let answer = String::from_utf8_lossy(&answer).into_owned();
            assert!(answer.starts_with("HTTP/1.1 503 "), "{answer}");
            assert!(answer.ends_with("or use another node"), "{answer}");
        }
    }
    assert_eq!(target.running.connections_open(), 20);
    drop(held);
    target.until_connections(0).await;
    assert!(target.rejected(settings::limits::CONNECTIONS).await >= 4);
    target.check_and_stop().await;
}

#[tokio::test]
async fn probes_and_metrics_work_without_free_connections() {
    let total = Limits { connections_max: 3, ..Limits::default() };
    let per_address = Limits { connections_per_address_max: 3, ..Limits::default() };
    for limits in [total, per_address] {
        let target = Target::with_limits(limits).await;
        let mut held = Vec::new();
        for _ in 0..20 {
            held.push(connect(target.api).await);
        }
        target.until_connections(3).await;
        for path in ["/livez", "/readyz?verbose", "/metrics", "/nacos/actuator/health"] {
            assert_eq!(target.normal("GET", path, "").await.status, 200, "{path}");
        }
        // A probe does not open the door for other requests.
        let mut socket = connect(target.api).await;
        for (path, status) in [("/livez", 200), ("/v1/status", 503)] {
            let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n");
            socket.write_all(request.as_bytes()).await.expect("sent");
            assert_eq!(read_response(&mut socket).await.expect("a reply").status, status);
        }
        drop((held, socket));
        target.until_connections(0).await;
        target.running.stop().await;
    }
}
