//! HTTP long polls for one config: memory and CPU while they wait, then a reply to all.

use crate::{
    http::{Http, form},
    load::Counters,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
    server::Server,
};
use http::Method;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

const POLLS: usize = 10_000;
/// File descriptors that client and server need for other purposes.
const FILES_SPARE: usize = 100;
const LISTEN_PATH: &str = "/nacos/v1/cs/configs/listener";
const HEADERS: &[(&str, &str)] = &[("Long-Pulling-Timeout", "60000")];
/// Client timeout for a poll. It is longer than the `Long-Pulling-Timeout` in `HEADERS`.
const POLL_TIMEOUT: Duration = Duration::from_secs(70);
/// Pause before the measurement, so that all polls have reached the server.
const SETTLE: Duration = Duration::from_secs(2);

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let polls = polls(server)?;
    let mut waiting = JoinSet::new();
    for _ in 0..polls {
        let mut client = Http::open(server.api).await?;
        waiting.spawn_local(async move {
            let reply = poll(&mut client, "polled").await;
            (Instant::now(), reply)
        });
    }
    tokio::time::sleep(SETTLE).await;
    let early = waiting.try_join_next().is_some();
    let cpu = process::cpu(server.pid)?;
    tokio::time::sleep(length).await;
    let spent = process::cpu(server.pid)?.saturating_sub(cpu);
    let mut held = Row {
        workload: format!("{polls} long polls that wait"),
        measure: Measure::Memory,
        operations: polls as u64,
        cpu_percent: Some(100.0 * spent.as_secs_f64() / length.as_secs_f64()),
        memory: Some(process::memory(server.pid)?),
        ..Row::default()
    };
    if early {
        held.wrong += 1;
        held.first_wrong = Some(WrongReply::new("a poll was answered though nothing had changed"));
    }
    let answered = reply(server, waiting).await?;
    Ok(vec![held, answered])
}

/// Waits until a config is created.
pub(super) async fn poll(client: &mut Http, key: &str) -> Result<bytes::Bytes, WrongReply> {
    let body = form(&[("Listening-Configs", &format!("{key}\u{2}DEFAULT_GROUP\u{2}\u{1}"))]);
    client.call_within(POLL_TIMEOUT, Method::POST, LISTEN_PATH, body, HEADERS).await
}

async fn reply(
    server: &Server,
    waiting: JoinSet<(Instant, Result<bytes::Bytes, WrongReply>)>,
) -> Result<Row, Problem> {
    let mut publisher = Http::open(server.api).await?;
    let (cpu, began) = (process::cpu(server.pid)?, Instant::now());
    super::config::publish_http(&mut publisher, "polled", "x").await?;
    let counters = Counters::default();
    for (at, reply) in waiting.join_all().await {
        counters.count(reply.and_then(|body| {
            if body.starts_with(b"polled%02DEFAULT_GROUP%01") {
                Ok(at.saturating_duration_since(began))
            } else {
                Err(WrongReply::expected("the changed key", &body))
            }
        }));
    }
    let mut row = counters.row(began.elapsed(), process::cpu(server.pid)?.saturating_sub(cpu));
    row.workload = format!("{} long polls answered", row.operations);
    Ok(row)
}

/// Number of polls to open: `POLLS`, or fewer if the client or the server may not open enough
/// files.
fn polls(server: &Server) -> Result<usize, Problem> {
    let own = process::files_max(std::process::id())?;
    let files = own.min(process::files_max(server.pid)?);
    let polls = POLLS.min(files.saturating_sub(FILES_SPARE));
    if polls < POLLS {
        eprintln!(
            "only {polls} long polls: {files} files may be open; raise it with `ulimit -n {}`",
            POLLS + FILES_SPARE
        );
    }
    Ok(polls)
}
