//! Time from a changed instance until all subscribers have received it.

use super::naming::{self, HOSTS, ServiceInfo};
use crate::{
    grpc::{Event, Grpc},
    http::REPLY_TIMEOUT,
    load::Counters,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
    server::Server,
};
use serde::Deserialize;
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};
use tokio::sync::mpsc::{self, Receiver};

/// Maximum number of changes. Change number n sets the weight to n, and Nacos accepts no weight
/// above this value.
pub(super) const CHANGES_MAX: u64 = 10_000;
/// Maximum number of queued pushes of one subscriber.
const EVENTS_LEN_MAX: usize = 16;

/// JSON of a push.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PushMessage {
    service_info: ServiceInfo,
}

pub(crate) async fn run(
    server: &Server,
    length: Duration,
    subscribers_count: usize,
) -> Result<Vec<Row>, Problem> {
    let mut owner = Grpc::open(server.grpc, None).await?;
    naming::register_hosts(&mut owner, "pushed", HOSTS).await?;
    let mut subscribers = Vec::new();
    for _ in 0..subscribers_count {
        subscribers.push(subscribe(server.grpc).await?);
    }
    let mut publisher = Grpc::open(server.grpc, None).await?;
    let counters = Counters::default();
    let until = Instant::now() + length;
    let (cpu, began) = (process::cpu(server.pid)?, Instant::now());
    // Each round changes the weight of one instance instead of adding an instance, because some
    // servers accept only one instance per client.
    for weight in 1..=CHANGES_MAX {
        if Instant::now() > until {
            break;
        }
        let registering = Instant::now();
        naming::register(&mut publisher, "pushed", ("10.0.0.2", 80), weight).await?;
        for (_, events) in &mut subscribers {
            let arrived = wait_for_push(events, weight, registering + REPLY_TIMEOUT).await;
            counters.count(arrived.map(|at| at.saturating_duration_since(registering)));
        }
    }
    let mut row = counters.row(began.elapsed(), process::cpu(server.pid)?.saturating_sub(cpu));
    row.memory = Some(process::memory(server.pid)?);
    let name = format!("changed instance seen by {subscribers_count} subscribers");
    Ok(vec![row.with_measure(&name, Measure::P99)])
}

pub(super) async fn subscribe(address: SocketAddr) -> Result<(Grpc, Receiver<Event>), WrongReply> {
    let (sender, events) = mpsc::channel(EVENTS_LEN_MAX);
    let mut client = Grpc::open(address, Some(sender)).await?;
    let json = r#"{"namespace":"public","serviceName":"pushed","groupName":"DEFAULT_GROUP","subscribe":true,"clusters":"","requestId":"1"}"#;
    client.ask("SubscribeServiceRequest", json, "SubscribeServiceResponse").await?;
    Ok((client, events))
}

/// Waits for the push in which the changed instance has this weight, and checks that it also lists
/// the other hosts. Returns its arrival time.
pub(super) async fn wait_for_push(
    events: &mut Receiver<Event>,
    weight: u64,
    until: Instant,
) -> Result<Instant, WrongReply> {
    loop {
        let event = match tokio::time::timeout_at(until.into(), events.recv()).await {
            Ok(Some(event)) => event,
            Ok(None) => return Err(WrongReply::new("a subscriber's stream ended")),
            Err(_) => return Err(WrongReply(format!("no push within {REPLY_TIMEOUT:?}"))),
        };
        if event.kind() != "NotifySubscriberRequest" {
            continue;
        }
        let hosts = event.read::<PushMessage>()?.service_info.hosts;
        if hosts.iter().any(|host| host.weight == weight as f64 && host.ip == "10.0.0.2") {
            let (all, expected) = (hosts.len(), usize::from(HOSTS) + 1);
            return if all == expected {
                Ok(event.at)
            } else {
                Err(WrongReply(format!("a push of {all} hosts instead of {expected}")))
            };
        }
    }
}
