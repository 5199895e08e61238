//! Time from a config change until 500 listeners have been notified and have read it.

use super::config;
use crate::{
    grpc::{Event, Grpc},
    http::{Http, REPLY_TIMEOUT},
    load::Counters,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
    server::Server,
};
use std::{
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{
    sync::mpsc::{self, Receiver},
    task::JoinSet,
};

const LISTENERS: usize = 500;
/// Time in which all long polls reach the server.
const POLLS_ARRIVE: Duration = Duration::from_millis(100);
/// Maximum number of queued notifications of one listener.
const EVENTS_LEN_MAX: usize = 16;

pub(super) struct Listener {
    client: Grpc,
    events: Receiver<Event>,
}

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut publisher = Grpc::open(server.grpc, None).await?;
    let mut listeners = Vec::new();
    for _ in 0..LISTENERS {
        listeners.push(listen(server).await?);
    }
    let counters = Counters::default();
    let until = Instant::now() + length;
    let (cpu, began) = (process::cpu(server.pid)?, Instant::now());
    for number in 0.. {
        if Instant::now() > until {
            break;
        }
        let content: Rc<str> = config::content(number).into();
        let publishing = Instant::now();
        let mut fetching = JoinSet::new();
        for mut listener in listeners {
            let content = content.clone();
            fetching.spawn_local(async move {
                let fetched = fetch(&mut listener, &content).await;
                (listener, fetched)
            });
        }
        config::publish_grpc(&mut publisher, "listened", &content).await?;
        listeners = Vec::new();
        for (listener, fetched) in fetching.join_all().await {
            counters.count(fetched.map(|at| at.saturating_duration_since(publishing)));
            listeners.push(listener);
        }
    }
    let mut row = counters.row(began.elapsed(), process::cpu(server.pid)?.saturating_sub(cpu));
    row.memory = Some(process::memory(server.pid)?);
    let name = format!("config change fetched by {LISTENERS} listeners");
    Ok(vec![row.with_measure(&name, Measure::P99), long_polls(server, length).await?])
}

/// The same with long polls. Each round creates another config.
async fn long_polls(server: &Server, length: Duration) -> Result<Row, Problem> {
    let (mut publisher, mut clients) = (Http::open(server.api).await?, Vec::new());
    for _ in 0..LISTENERS {
        clients.push(Http::open(server.api).await?);
    }
    let (counters, began, cpu) = (Counters::default(), Instant::now(), process::cpu(server.pid)?);
    for number in (0..).take_while(|_| began.elapsed() < length) {
        let (key, content) = (format!("polled-{number}"), config::content(number));
        let mut polls = JoinSet::new();
        for mut client in clients.drain(..) {
            let (key, content) = (key.clone(), content.clone());
            polls.spawn_local(async move {
                let polled = super::long_polls::poll(&mut client, &key).await;
                let read = config::read_http(&mut client, &key, &content).await;
                (client, polled.and(read).map(|()| Instant::now()))
            });
        }
        tokio::time::sleep(POLLS_ARRIVE).await;
        let publishing = Instant::now();
        config::publish_http(&mut publisher, &key, &content).await?;
        for (client, fetched) in polls.join_all().await {
            counters.count(fetched.map(|at| at - publishing));
            clients.push(client);
        }
    }
    let row = counters.row(began.elapsed(), process::cpu(server.pid)? - cpu);
    Ok(row.with_measure(&format!("config change fetched by {LISTENERS} long polls"), Measure::P99))
}

pub(super) async fn listen(server: &Server) -> Result<Listener, WrongReply> {
    let (sender, events) = mpsc::channel(EVENTS_LEN_MAX);
    let mut client = Grpc::open(server.grpc, Some(sender)).await?;
    config::listen(&mut client, ["listened".to_owned()]).await?;
    Ok(Listener { client, events })
}

/// Waits for the notification and reads the config. Returns the time at which the content arrived.
pub(super) async fn fetch(listener: &mut Listener, content: &str) -> Result<Instant, WrongReply> {
    await_notification(listener, REPLY_TIMEOUT).await?;
    config::read_grpc(&mut listener.client, "listened", content).await?;
    Ok(Instant::now())
}

pub(super) async fn await_notification(
    listener: &mut Listener,
    limit: Duration,
) -> Result<(), WrongReply> {
    loop {
        let event = match tokio::time::timeout(limit, listener.events.recv()).await {
            Ok(Some(event)) => event,
            Ok(None) => return Err(WrongReply::new("a listener's stream ended")),
            Err(_) => return Err(WrongReply(format!("no notification within {limit:?}"))),
        };
        if event.kind() == "ConfigChangeNotifyRequest" {
            return Ok(());
        }
    }
}
