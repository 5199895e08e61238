//! Registrations of new instances.

use super::{
    naming::{self, Framework},
    push,
};
use crate::{
    grpc::Grpc,
    http::{Http, form},
    load,
    problem::{Problem, WrongReply},
    row::Row,
    server::{Server, ServerSource},
};
use http::Method;
use std::{cell::Cell, rc::Rc, time::Duration};

/// Each application registers itself in one service after the other.
pub(super) const APPLICATIONS: u64 = 500;
const SERVICES: u64 = 2_000;

fn service(number: u64) -> String {
    format!("service-{}", (number / APPLICATIONS + number % APPLICATIONS * 4) % SERVICES)
}

pub(crate) async fn run(source: &ServerSource, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for (framework, in_flight) in
        [(Framework::Spring, 1), (Framework::Spring, 8), (Framework::Dubbo, 8)]
    {
        let server = source.server().await?;
        let mut clients = Vec::new();
        for _ in 0..APPLICATIONS {
            clients.push(Grpc::open(server.grpc, None).await?);
        }
        let clients = Rc::new(clients);
        let operation = async move |clients: &mut Rc<Vec<Grpc>>, number| {
            over_grpc(&mut clients[(number % APPLICATIONS) as usize].clone(), framework, number)
                .await
        };
        let row = measure(&server, length, vec![clients.clone(); in_flight], operation).await?;
        rows.push(
            row.with_name(&format!("new instance of {framework:?}, gRPC, {in_flight} in flight")),
        );
    }
    rows.extend(run_http(&source.server().await?, length).await?);
    Ok(rows)
}

pub(crate) async fn run_http(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let row =
        measure(server, length, super::list_http::connections(server).await?, over_http).await?;
    Ok(vec![row.with_name("new instance of Spring, HTTP, 8 in flight")])
}

pub(super) async fn over_grpc(
    client: &mut Grpc,
    framework: Framework,
    number: u64,
) -> Result<(), WrongReply> {
    let (service, ip) = (service(number), naming::ip(number % APPLICATIONS));
    let instance = naming::instance((&ip, 8_080), 1, &framework.metadata(&service, number));
    naming::change(client, &service, "registerInstance", &instance).await
}

pub(super) async fn over_http(client: &mut Http, number: u64) -> Result<(), WrongReply> {
    let reply = client.call(Method::POST, "/nacos/v1/ns/instance", body(number)).await?;
    if reply == "ok" { Ok(()) } else { Err(WrongReply::expected("ok", &reply)) }
}

/// Form body for the registration with this sequence number.
pub(crate) fn body(number: u64) -> String {
    form(&[
        ("serviceName", &format!("DEFAULT_GROUP@@{}", service(number))),
        ("namespaceId", "public"),
        ("ip", &naming::ip(number % APPLICATIONS)),
        ("port", "8081"),
        ("ephemeral", "true"),
        ("metadata", &Framework::Spring.metadata("", number)),
    ])
}

/// Also checks that each registration has added an instance.
async fn measure<W: 'static>(
    server: &Server,
    length: Duration,
    workers: Vec<W>,
    register: impl AsyncFn(&mut W, u64) -> Result<(), WrongReply> + 'static,
) -> Result<Row, Problem> {
    let sent = Rc::new(Cell::new(0));
    let counter = sent.clone();
    // In a longer time, the instances of HTTP would need beats.
    let length = length.min(Duration::from_secs(5));
    let operation = async move |worker: &mut W, number| {
        counter.set(number + 1);
        register(worker, number).await
    };
    let mut row = load::closed_loop(server, length, workers, operation).await?;
    let services = (0..SERVICES).map(|number| service(number * APPLICATIONS));
    row.check(naming::verify_count(server.api, services, sent.get()).await);
    Ok(row)
}

/// New instances join and leave one service. Subscribers receive its whole list, so their cost
/// grows with it.
pub(crate) async fn in_large_service(
    source: &ServerSource,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for (hosts, subscribers) in [(10, 0), (20_000, 0), (10, 3), (1_000, 3), (20_000, 3)] {
        let server = source.server().await?;
        let mut clients = naming::fill(server.grpc, "pushed", hosts).await?;
        for _ in 0..subscribers {
            let (client, mut events) = push::subscribe(server.grpc).await?;
            tokio::spawn(async move { while events.recv().await.is_some() {} });
            clients.push(client);
        }
        let operation = async |client: &mut Grpc, number| {
            let (ip, metadata) = (naming::ip(number), Framework::Spring.metadata("", number));
            let instance = naming::instance((&ip, 8_080), 1, &metadata);
            naming::change(client, "pushed", "registerInstance", &instance).await?;
            naming::change(client, "pushed", "deregisterInstance", &instance).await
        };
        let client = Grpc::open(server.grpc, None).await?;
        let mut row = load::closed_loop(&server, length, vec![client.clone()], operation).await?;
        row.check(naming::verify_count(server.api, ["pushed".into()], hosts.into()).await);
        rows.push(
            row.with_name(&format!(
                "join and leave a service of {hosts}, {subscribers} subscribers"
            )),
        );
    }
    Ok(rows)
}
