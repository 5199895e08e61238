//! Tests of a granted lock against a socket with prepared replies.

use super::{Lease, run_and_release};
use crate::{client::Client, problem::Failure};
use api_types::Grant;
use std::{ffi::OsString, process::ExitCode, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpListener,
    runtime,
    sync::mpsc,
    time::{Instant, sleep},
};

/// Status and body.
type Reply = (u16, &'static str);

const RENEWED: Reply = (200, r#"{"key":"job","token":7,"ttl_ms":30000}"#);
const RELEASED: Reply = (200, r#"{"changed":true}"#);
const NOT_HELD: Reply = (
    409,
    r#"{"type":"","title":"","status":409,"code":"not-held","what":"","where":"","why":"","next":""}"#,
);
const FAILED: Reply = (500, "");

const TTL: Duration = Duration::from_secs(30);
/// Delay of each reply. A faster one could arrive before a timer that has expired fires.
const LATENCY: Duration = Duration::from_millis(10);
/// Exit code of the command.
const CODE: u8 = 42;

/// Answers one request with each reply, and passes on its method.
async fn serve(listener: TcpListener, replies: Vec<Reply>, methods: mpsc::Sender<String>) {
    for (status, body) in replies {
        let mut stream = BufReader::new(listener.accept().await.expect("a client").0);
        let mut method = Vec::new();
        stream.read_until(b' ', &mut method).await.expect("a request");
        methods.try_send(String::from_utf8_lossy(&method).trim().to_owned()).expect("room");
        let reply = format!("HTTP/1.1 {status} \r\ncontent-length: {}\r\n\r\n{body}", body.len());
        sleep(LATENCY).await;
        // The client may have given up.
        let _ = stream.write_all(reply.as_bytes()).await;
        // Closing with unread bytes would reset the connection.
        tokio::spawn(async move { tokio::io::copy(&mut stream, &mut tokio::io::sink()).await });
    }
}

/// Runs a command with a lock that was granted after `wait`. Also returns the requests' methods.
fn run_after(
    wait: Duration,
    ttl: Duration,
    replies: &[Reply],
) -> (Result<ExitCode, Failure>, Vec<String>) {
    let runtime = runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let (sender, mut methods) = mpsc::channel(replies.len());
    let result = runtime.block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let client = Client::without_login(&[listener.local_addr().expect("bound")], 0);
        tokio::spawn(serve(listener, replies.to_vec(), sender));
        let grant = Grant { key: "job".into(), token: 7, ttl_ms: super::millis(ttl) };
        let command = ["sh", "-c", &format!("exit {CODE}")].map(OsString::from);
        run_and_release(&client, Lease::new(&grant, Instant::now() - wait), &command).await
    });
    (result, std::iter::from_fn(|| methods.try_recv().ok()).collect())
}

#[test]
fn prompt_grant_needs_no_renewal() {
    let (result, methods) = run_after(Duration::ZERO, TTL, &[RELEASED]);
    assert_eq!(result.expect("the command runs"), ExitCode::from(CODE));
    assert_eq!(methods, ["DELETE"]);
}

#[test]
fn late_grant_is_renewed_and_runs_the_command() {
    for wait in [11, 27, 200].map(Duration::from_secs) {
        let (result, methods) = run_after(wait, TTL, &[RENEWED, RELEASED]);
        assert_eq!(result.expect("the command runs"), ExitCode::from(CODE));
        assert_eq!(methods, ["POST", "DELETE"]);
    }
}

#[test]
fn late_grant_that_is_lost_runs_no_command() {
    let (result, methods) = run_after(TTL, TTL, &[NOT_HELD, RELEASED]);
    let failure = result.expect_err("the lock is lost");
    assert!(failure.to_string().contains("before the command started"), "{failure}");
    assert_eq!(methods, ["POST"]);
}

/// A renewal without a reply may have succeeded.
#[test]
fn late_grant_is_released_if_all_renewals_fail() {
    let (result, methods) = run_after(TTL, Duration::from_millis(200), &[FAILED; 20]);
    assert_eq!(result.expect_err("no renewal succeeds").code(), "lock-lost");
    assert_eq!(methods.last().expect("a request"), "DELETE");
}
