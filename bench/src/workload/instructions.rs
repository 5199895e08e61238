//! Instructions of whole operations, and of the longest step of a node.

pub(crate) mod operations;
pub(crate) mod recorded;
mod registry;

use super::{burst, config, listen, naming, push};
use crate::{
    callgrind::Callgrind,
    grpc::Grpc,
    http::{Http, form},
    problem::{Problem, WrongReply},
    row::Row,
    server::{Server, ServerSource},
};
use http::Method;
use std::time::{Duration, Instant};

/// Time within which a change reaches the warm-start snapshot.
const SETTLE: Duration = Duration::from_secs(7);
const PUSH_TIMEOUT: Duration = Duration::from_secs(120);
const PUBLISH_TRIES_MAX: u32 = 3;
/// The largest config in a cluster. Valgrind is so slow that a larger one would run into the
/// timeouts between the nodes.
const REPLICATED_BYTES_MAX: usize = 500_000;
/// Number of instances or listeners with which steps are counted.
const LARGE: usize = 10_000;
/// Number of subscribers. It exceeds the work budget, so more would not make a push step longer.
const SUBSCRIBERS: usize = 1_000;
/// Number of clients that bring `LARGE` instances and as many listeners at the same moment.
const CONCURRENT: usize = 40;
/// Instructions that a step should not exceed by much.
const STEP_AIM: u64 = 10_000_000;
/// Instructions of a step above which the run fails.
const STEP_MAX: u64 = 5 * STEP_AIM;

/// Reports the longest steps with large services, configs and audiences, and compares them with the
/// aim.
pub(crate) async fn of_steps(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let concurrent = of_concurrent_steps(source).await?;
    let counter = &Callgrind::new(source, true)?;
    let source = &counter.source;
    let row = |size, what, steps: Vec<u64>| longest(counter, &format!("{size} {what}"), &steps);
    let mut rows = vec![
        row(LARGE, "instances", service(counter, LARGE as u16, 0).await?)?,
        row(SUBSCRIBERS, "subscribers", service(counter, 10, SUBSCRIBERS).await?)?,
        // One batch less, because the Nacos API rejects a list of 10 000 publishers.
        row(LARGE - 100, "queried instances", registry::queries(counter, LARGE - 100).await?)?,
        row(LARGE, "checked instances", registry::checker(counter, LARGE).await?)?,
        row(LARGE, "guarded instances", rollout(counter, LARGE).await?)?,
        row(1_000_000, "bytes of a gray version", gray(counter, 1_000_000).await?)?,
    ];
    let steps = content(counter, &[source.server().await?], config::LARGEST_BYTES).await?;
    rows.push(row(config::LARGEST_BYTES, "bytes of a config", steps)?);
    let steps = content(counter, &source.cluster().await?.nodes, REPLICATED_BYTES_MAX).await?;
    rows.push(row(REPLICATED_BYTES_MAX, "bytes of a config, three nodes", steps)?);
    // Under Valgrind, the connections of 10 000 listeners time out.
    rows.push(row(SUBSCRIBERS, "listeners", listeners(counter, SUBSCRIBERS).await?)?);
    rows.extend(concurrent);
    Ok(rows)
}

/// Reports the longest steps while many clients register, listen and disconnect at once.
pub(crate) async fn of_concurrent_steps(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let counter = &Callgrind::new(source, true)?;
    let server = counter.source.server().await?;
    let clients = Grpc::open_many(server.grpc, CONCURRENT).await?;
    let each = LARGE / CONCURRENT;
    let row = |what, steps: Vec<u64>| {
        longest(counter, &format!("{CONCURRENT} clients that {what} at once"), &steps)
    };
    let steps = counter.count(&[server.pid], burst::register(&clients, each as u16)).await?;
    let mut rows = vec![row("register", steps)?];
    let steps = counter.count(&[server.pid], burst::listen(&clients, each)).await?;
    rows.push(row("listen", steps)?);
    let leave = async move {
        drop(clients);
        tokio::time::sleep(SETTLE * 4).await;
        Ok(())
    };
    rows.push(row("disconnect", counter.count(&[server.pid], leave).await?)?);
    Ok(rows)
}

fn longest(counter: &Callgrind, what: &str, steps: &[u64]) -> Result<Row, Problem> {
    let longest = steps.iter().copied().max().unwrap_or(0);
    eprintln!("  {what}: {longest}, {} % of the aim", longest * 100 / STEP_AIM);
    if longest > STEP_AIM {
        eprintln!("  see callgrind_annotate --inclusive=yes {}", counter.keep_longest()?.display());
    }
    let mut row = Row::of(&format!("longest step with {what}"), longest as f64, "instructions");
    if !(1..=STEP_MAX).contains(&longest) {
        row.check(Err(WrongReply(format!("expected 1 to {STEP_MAX} instructions"))));
    }
    Ok(row)
}

/// An instance is registered, pushed, lost with its connection, and the service is written to the
/// warm-start snapshot.
async fn service(counter: &Callgrind, hosts: u16, subscribers: usize) -> Result<Vec<u64>, Problem> {
    let server = counter.source.server().await?;
    let (_owners, mut clients) = (naming::fill(server.grpc, "pushed", hosts).await?, Vec::new());
    for _ in 0..subscribers {
        clients.push(push::subscribe(server.grpc).await?);
    }
    let mut client = Grpc::open(server.grpc, None).await?;
    let work = async {
        naming::register(&mut client, "pushed", ("10.0.0.2", 8_080), 7).await?;
        for (_, events) in &mut clients {
            push::wait_for_push(events, 7, Instant::now() + PUSH_TIMEOUT).await?;
        }
        drop(client);
        tokio::time::sleep(SETTLE).await;
        Ok(())
    };
    counter.count(&[server.pid], work).await
}

/// A config is inspected and published, and all its listeners are notified.
async fn listeners(counter: &Callgrind, count: usize) -> Result<Vec<u64>, Problem> {
    let (server, mut listeners) = (counter.source.server().await?, Vec::new());
    config::publish_http(&mut Http::open(server.api).await?, "listened", "first").await?;
    for _ in 0..count {
        listeners.push(listen::listen(&server).await?);
    }
    let work = async {
        let http = &mut Http::open(server.api).await?;
        config::inspect(http, "listened").await?;
        config::publish_http(http, "listened", "a").await?;
        // A read would time out behind so many pushes under Valgrind.
        for listener in &mut listeners {
            listen::await_notification(listener, PUSH_TIMEOUT).await?;
        }
        Ok(())
    };
    counter.count(&[server.pid], work).await
}

/// A content is rolled out to one listener for every 20 instances, while a guard watches a service.
async fn rollout(counter: &Callgrind, hosts: usize) -> Result<Vec<u64>, Problem> {
    let (server, mut listeners) = (counter.source.server().await?, Vec::new());
    let _owners = naming::fill(server.grpc, "guarded", hosts as u16).await?;
    config::publish_http(&mut Http::open(server.api).await?, "listened", "a").await?;
    for _ in 0..hosts / 20 {
        listeners.push(listen::listen(&server).await?);
    }
    tokio::time::sleep(SETTLE).await;
    let plan =
        r#"{"content":"b","steps":[50,100],"interval_ms":2000,"guard":{"service":"guarded"}}"#;
    let (path, json) = ("/v1/configs/listened/rollout", [("content-type", "application/json")]);
    let work = async {
        let (mut http, until) = (Http::open(server.api).await?, Instant::now() + PUSH_TIMEOUT);
        http.call_within(PUSH_TIMEOUT, Method::POST, path, plan.into(), &json).await?;
        loop {
            tokio::time::sleep(SETTLE).await;
            let state = http.call(Method::GET, path, String::new()).await?;
            if String::from_utf8_lossy(&state).contains(r#""published""#) {
                return Ok(());
            }
            if Instant::now() > until {
                return Err(WrongReply::expected("a published rollout", &state));
            }
        }
    };
    counter.count(&[server.pid], work).await
}

/// The same gray version is published twice.
async fn gray(counter: &Callgrind, bytes: usize) -> Result<Vec<u64>, Problem> {
    let (server, content) = (counter.source.server().await?, config::plain(1, bytes));
    let body = form(&[
        ("dataId", "gray"),
        ("group", "DEFAULT_GROUP"),
        ("tag", "t"),
        ("content", &content),
    ]);
    let work = async {
        for _ in 0..2 {
            Http::open(server.api)
                .await?
                .call(Method::POST, "/nacos/v1/cs/configs", body.clone())
                .await?;
        }
        Ok(())
    };
    counter.count(&[server.pid], work).await
}

/// A config is published three times, at the nodes in turn. The last time, it is unchanged. Then it
/// is inspected.
async fn content(counter: &Callgrind, nodes: &[Server], bytes: usize) -> Result<Vec<u64>, Problem> {
    let work = async {
        for (node, number) in nodes.iter().cycle().zip([1, 2, 2]) {
            let content = config::plain(number, bytes);
            publish_large(node, &content).await?;
            for node in nodes {
                config::wait_until_readable(node.api, "large", &content).await?;
            }
        }
        config::inspect(&mut Http::open(nodes[0].api).await?, "large").await
    };
    counter.count(&Vec::from_iter(nodes.iter().map(|node| node.pid)), work).await
}

/// Under Valgrind, a write can take longer than the node waits for its outcome, or meet an
/// election. So only the last try must succeed.
async fn publish_large(node: &Server, content: &str) -> Result<(), WrongReply> {
    let publish =
        async || config::publish_http(&mut Http::open(node.api).await?, "large", content).await;
    for _ in 1..PUBLISH_TRIES_MAX {
        if publish().await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(SETTLE * 2).await;
    }
    publish().await
}
