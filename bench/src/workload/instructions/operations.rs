//! Instructions of all threads outside of the kernel, for each operation.

use super::recorded::{Count, Options, row};
use crate::{
    callgrind::Callgrind,
    grpc::Grpc,
    http::Http,
    problem::{Problem, WrongReply},
    resp::Pipeline,
    row::Row,
    server::{ServerKind, ServerSource},
    workload::{
        cache::{
            scripts,
            store::{Persistence, Store},
            strings,
        },
        config,
        naming::Framework,
        register,
    },
};

/// Timers add instructions when the machine is slow. The cheapest round has the fewest of them.
const ROUNDS: u64 = 10;
/// Number of requests in a round. A round must be much shorter than the 5 s between two writes of
/// the warm-start snapshot, because one of those adds a tenth to a count.
const REQUESTS: u64 = 150;
const CONTENT_BYTES: usize = 512;
/// Number of cache commands in a request.
const PIPELINE_DEPTH: u64 = 16;

pub(crate) async fn run(source: &ServerSource, options: &Options) -> Result<Vec<Row>, Problem> {
    let (mut counts, registrations) = of_nacos_requests(&Callgrind::new(source, false)?).await?;
    if matches!(source, ServerSource::Binary { kind: ServerKind::Trine(_), .. }) {
        counts.extend(of_cache_commands(&Callgrind::new(source, false)?).await?);
    }
    let mut rows = options.rows(&counts)?;
    // These counts differ by more than 5 % between runs, so they have no record.
    rows.extend(registrations.iter().map(row));
    Ok(rows)
}

/// The counts of configs, and those of registrations.
async fn of_nacos_requests(counter: &Callgrind) -> Result<(Vec<Count>, Vec<Count>), Problem> {
    let server = counter.source.server().await?;
    let pid = server.pid;
    let content = |number| config::content_of(number, CONTENT_BYTES);
    let (mut counts, mut registrations) = (Vec::new(), Vec::new());

    let grpc = &mut Grpc::open(server.grpc, None).await?;
    let write = async |key: u64| config::publish_grpc(grpc, &key.to_string(), &content(key)).await;
    counts.push(("config write, gRPC", per_request(counter, pid, write).await?));
    let read = async |key: u64| config::read_grpc(grpc, &key.to_string(), &content(key)).await;
    counts.push(("config read, gRPC", per_request(counter, pid, read).await?));
    let spring = async |number| register::over_grpc(grpc, Framework::Spring, number).await;
    registrations.push(("Spring registration, gRPC", per_request(counter, pid, spring).await?));
    let first = ROUNDS * REQUESTS;
    let dubbo = async |number| register::over_grpc(grpc, Framework::Dubbo, first + number).await;
    registrations.push(("Dubbo registration, gRPC", per_request(counter, pid, dubbo).await?));

    let http = &mut Http::open(server.api).await?;
    let read = async |key: u64| config::read_http(http, &key.to_string(), &content(key)).await;
    counts.push(("config read, HTTP", per_request(counter, pid, read).await?));
    // These come last, because they expire without heartbeats.
    let spring = async |number| register::over_http(http, 2 * first + number).await;
    registrations.push(("Spring registration, HTTP", per_request(counter, pid, spring).await?));
    Ok((counts, registrations))
}

async fn of_cache_commands(counter: &Callgrind) -> Result<Vec<Count>, Problem> {
    let store = Store::start(&counter.source, Persistence::EverySecond).await?;
    scripts::load(&store).await?;
    let mut client = store.connect().await?;
    let mut count = async |command: fn(&mut Pipeline, u64)| {
        let request = async |number| {
            let mut pipeline = Pipeline::default();
            for index in 0..PIPELINE_DEPTH {
                command(&mut pipeline, number * PIPELINE_DEPTH + index);
            }
            client.send(&pipeline).await
        };
        per_request(counter, store.pid(), request).await.map(|count| count / PIPELINE_DEPTH)
    };
    Ok(vec![
        ("cache SET", count(strings::set).await?),
        ("cache GET", count(strings::get).await?),
        ("cache script", count(scripts::limit_rate).await?),
    ])
}

/// Mean instructions of a request in the cheapest round. Each request gets a new number.
async fn per_request(
    counter: &Callgrind,
    pid: u32,
    mut request: impl AsyncFnMut(u64) -> Result<(), WrongReply>,
) -> Result<u64, Problem> {
    let mut least = u64::MAX;
    for round in 0..ROUNDS {
        let work = async {
            for index in 0..REQUESTS {
                request(round * REQUESTS + index).await?;
            }
            Ok(())
        };
        least = least.min(counter.count(&[pid], work).await?.iter().sum());
    }
    if least == 0 {
        return Err(Problem::NotCounted);
    }
    Ok(least / REQUESTS)
}
