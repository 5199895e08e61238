//! Compares operations that can grow with the data to their cheap counterparts. A ratio of two CPU
//! times hardly depends on the machine, so each has a fixed limit.

use super::{
    cache::store::{Persistence, Store},
    heavy, naming,
    routes::installation::{self, Installation, RESTRICTED_USER},
    soak::client::{ADMIN, Session},
};
use crate::{
    grpc::Grpc,
    http::{Http, REPLY_TIMEOUT},
    problem::{Problem, WrongReply},
    process,
    resp::bulk_string,
    row::{Row, megabytes, millis},
    server::{Server, ServerSource},
    tcp,
};
use bytes::Bytes;
use http::Method;
use std::time::{Duration, Instant};
use tokio::{net::UdpSocket, time::timeout};

const SCALE: usize = 10;
/// The cost of a read is the median of this many calls.
const CALLS: usize = 9;
const DNS_QUERIES: u32 = 1_000;
const CLUSTER_INSTANCES: u16 = 5_000;
const VALUE_BYTES: usize = 100_000_000;
const COMPARISON: &str = "/v1/config-comparison?from=staging&to=public&fold=true";

pub(crate) async fn run(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let mut rows = one_node(&Installation::create(source, SCALE).await?).await?;
    rows.extend(instances_in_a_cluster(source).await?);
    rows.push(large_value(source).await?);
    Ok(rows)
}

/// Returns the cost, its reference, and their ratio, which must not exceed `limit`.
fn compare(name: &str, [cost, reference]: [Duration; 2], limit: f64) -> [Row; 3] {
    [
        Row::of(name, millis(cost), "ms CPU"),
        Row::of(&format!("{name}: reference"), millis(reference), "ms CPU"),
        at_most(&format!("{name}: ratio"), cost.div_duration_f64(reference), limit, "×"),
    ]
}

fn at_most(name: &str, value: f64, limit: f64, unit: &'static str) -> Row {
    let mut row = Row::of(name, value, unit);
    if value > limit {
        row.check(Err(WrongReply(format!("above the limit of {limit} {unit}"))));
    }
    row
}

/// The CPU time of these servers during `work`.
async fn cost<T>(
    pids: &[u32],
    work: impl Future<Output = Result<T, WrongReply>>,
) -> Result<Duration, Problem> {
    let before = process::settled_cpu(pids).await?;
    work.await?;
    Ok(process::settled_cpu(pids).await?.saturating_sub(before))
}

async fn median_cost<T>(
    pids: &[u32],
    mut work: impl AsyncFnMut() -> Result<T, WrongReply>,
) -> Result<Duration, Problem> {
    let mut times = Vec::new();
    for _ in 0..CALLS {
        times.push(cost(pids, work()).await?);
    }
    times.sort_unstable();
    Ok(times[CALLS / 2])
}

/// A `GET` whose response must contain `text`.
async fn get(server: &Server, token: &str, path: &str, text: &str) -> Result<Bytes, WrongReply> {
    let (mut http, bearer) = (Http::open(server.api).await?, format!("Bearer {token}"));
    let headers = [("authorization", &*bearer)];
    let reply = http.call_within(REPLY_TIMEOUT, Method::GET, path, String::new(), &headers).await?;
    if !String::from_utf8_lossy(&reply).contains(text) {
        return Err(WrongReply::expected(text, &reply));
    }
    Ok(reply)
}

async fn one_node(installation: &Installation) -> Result<Vec<Row>, Problem> {
    let Installation { server, token: admin, .. } = installation;
    let pids = [server.pid];
    let read = async |token: &str, path: &str, text: &str| {
        median_cost(&pids, async || get(server, token, path, text).await).await
    };
    let mut rows = discovery(server, admin).await?.to_vec();

    let restricted = Session::open(server.api, 0, RESTRICTED_USER).await?;
    let page = async |token| read(token, "/v1/services", "service-1").await;
    let costs = [page(restricted.token()).await?, page(admin).await?];
    rows.extend(compare("services with 990 permissions", costs, 2.0));

    let first = cost(&pids, get(server, admin, COMPARISON, "app-0.yaml")).await?;
    let further = read(admin, &format!("{COMPARISON}&offset=100"), "app-").await?;
    rows.extend(compare("further page of a comparison", [further, first], 0.1));

    let with_clients = read(admin, "/v1/services/service-0/instances", "connection").await?;
    let plain = read(admin, "/v1/services/service-0", "10.0.0.1").await?;
    rows.extend(compare("instances with clients", [with_clients, plain], 2.0));

    let costs = [dns(installation, "service-0").await?, dns(installation, "service-1").await?];
    rows.extend(compare("1 000 DNS answers among 5 000 instances", costs, 3.0));

    let small = import(server, admin, "small", 250).await? * 16;
    let large = import(server, admin, "large", 4_000).await?;
    rows.extend(compare("import of 4 000 configs", [large, small], 2.0));
    Ok(rows)
}

/// The first call shows the memory, because the allocator keeps it for the next ones.
async fn discovery(server: &Server, token: &str) -> Result<[Row; 2], Problem> {
    let list = async || get(server, token, "/nacos/prometheus", "service-4999").await;
    process::reset_peak_rss(server.pid)?;
    let before = process::peak_rss_bytes(server.pid)?;
    let response = megabytes(list().await?.len() as u64);
    let growth = megabytes(process::peak_rss_bytes(server.pid)? - before);
    Ok([
        Row::of("Prometheus discovery", millis(median_cost(&[server.pid], list).await?), "ms CPU"),
        at_most("Prometheus discovery: memory", growth / response, 2.0, "× response"),
    ])
}

async fn dns(installation: &Installation, service: &str) -> Result<Duration, Problem> {
    const HEAD: &[u8] = b"\0\x01\0\0\0\x01\0\0\0\0\0\0";
    let query = [HEAD, &[service.len() as u8], service.as_bytes(), b"\x05nacos\0\0\x01\0\x01"];
    let query = query.concat();
    let exchange = async {
        let socket = UdpSocket::bind((installation.dns.ip(), 0)).await?;
        let (mut response, mut answers) = ([0; 512], u8::MAX);
        for _ in 0..DNS_QUERIES {
            socket.send_to(&query, installation.dns).await?;
            timeout(REPLY_TIMEOUT, socket.recv(&mut response)).await??;
            answers = answers.min(response[7]);
        }
        Ok::<_, std::io::Error>(answers)
    };
    let checked = async {
        match exchange.await {
            Ok(0) => Err(WrongReply(format!("DNS has no address of {service}"))),
            Ok(_) => Ok(()),
            Err(error) => Err(WrongReply(format!("a DNS query failed: {error}"))),
        }
    };
    cost(&[installation.server.pid], checked).await
}

async fn import(
    server: &Server,
    token: &str,
    group: &str,
    count: usize,
) -> Result<Duration, Problem> {
    let file = |it| (format!("{group}/{it}.yaml").into(), installation::content(group, it).into());
    let archive = archive::pack(&Vec::from_iter((0..count).map(file)));
    let (mut http, bearer) = (Http::open(server.api).await?, format!("Bearer {token}"));
    let headers = [("authorization", &*bearer), ("content-type", "application/zip")];
    let send = async {
        let path = "/v1/config-archive?namespace=scratch";
        let (_, reply) = http.send(REPLY_TIMEOUT, Method::POST, path, archive, &headers).await?;
        let published = format!(r#""published":{count},"#);
        let is_complete = String::from_utf8_lossy(&reply).contains(&published);
        if is_complete { Ok(()) } else { Err(WrongReply::expected(&published, &reply)) }
    };
    cost(&[server.pid], send).await
}

/// Every node takes part in the list with clients, so the reference is a plain list from each.
async fn instances_in_a_cluster(source: &ServerSource) -> Result<[Row; 3], Problem> {
    let cluster = heavy::cluster_with_logins(source).await?;
    let token = &heavy::log_in(cluster.nodes[1].api, ADMIN).await?;
    let pids = cluster.processes();
    let mut provider = Grpc::with_login(tcp::connect(cluster.nodes[1].grpc).await?, token).await?;
    naming::register_hosts(&mut provider, "large", CLUSTER_INSTANCES).await?;
    let last = format!(r#""port":{CLUSTER_INSTANCES},"#);
    let plain = async || {
        for node in &cluster.nodes {
            get(node, token, "/v1/services/large", &last).await?;
        }
        Ok(())
    };
    let until = Instant::now() + REPLY_TIMEOUT;
    while plain().await.is_err() && Instant::now() < until {}
    let merged = async || {
        get(&cluster.nodes[0], token, "/v1/services/large/instances", r#""silent":[]"#).await
    };
    let costs = [median_cost(&pids, merged).await?, median_cost(&pids, plain).await?];
    Ok(compare("instances with clients on three nodes", costs, 2.0))
}

async fn large_value(source: &ServerSource) -> Result<Row, Problem> {
    let store = Store::start(source, Persistence::EverySecond).await?;
    let mut client = store.connect().await?;
    let before = process::memory(store.pid())?.rss_bytes;
    let value = "v".repeat(VALUE_BYTES);
    client.call(&[&["SET", "key", &value]], "+OK\r\n").await?;
    client.call(&[&["GET", "key"]], &bulk_string(&value)).await?;
    let growth = megabytes(process::peak_rss_bytes(store.pid())? - before);
    Ok(at_most("peak memory of SET and GET of 100 MB", growth, 210.0, "MB"))
}
