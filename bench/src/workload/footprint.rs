//! The anonymous memory of a connection, an instance and a config listener.

use super::{config, naming};
use crate::{
    grpc::Grpc,
    problem::{Problem, WrongReply},
    process,
    row::Row,
    server::{Server, ServerSource},
};
use std::time::Duration;
use tokio::time::sleep;

/// Number of connections whose own memory is measured.
const CONNECTIONS: u32 = 2_000;
/// Number of connections that own the instances or listeners.
const OWNERS: u32 = 200;
const KEYS_EACH: u32 = 1_000;
const INSTANCES_EACH: u16 = 500;
/// Time for the server to return free memory.
const SETTLE: Duration = Duration::from_secs(5);

pub(crate) async fn run(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::from(connections(&source.server().await?).await?);
    rows.extend(instances(&source.server().await?).await?);
    rows.extend(listeners(&source.server().await?).await?);
    Ok(rows)
}

/// Each connection reads a config and a list. It then keeps reading, which fills its buffers and
/// header tables.
async fn connections(server: &Server) -> Result<[Row; 2], Problem> {
    let content = config::content(0);
    let mut owner = Grpc::open(server.grpc, None).await?;
    naming::register_hosts(&mut owner, "used", naming::HOSTS).await?;
    config::publish_grpc(&mut owner, "used", &content).await?;
    sleep(SETTLE).await;
    let mut clients = Vec::new();
    let connect = async {
        for _ in 0..CONNECTIONS {
            let mut client = Grpc::open(server.grpc, None).await?;
            config::read_grpc(&mut client, "used", &content).await?;
            naming::query(&mut client, "used", naming::HOSTS).await?;
            clients.push(client);
        }
        Ok(())
    };
    let new = growth(server, "used gRPC connection", CONNECTIONS, connect).await?;
    let keep_reading = async {
        for _ in 0..60 {
            for client in &mut clients {
                config::read_grpc(client, "used", &content).await?;
            }
            sleep(Duration::from_secs(1)).await;
        }
        Ok(())
    };
    let item = "gRPC connection, added by a minute of use";
    Ok([new, growth(server, item, CONNECTIONS, keep_reading).await?])
}

async fn instances(server: &Server) -> Result<[Row; 2], Problem> {
    let mut clients = Grpc::open_many(server.grpc, OWNERS as usize).await?;
    let count = OWNERS * u32::from(INSTANCES_EACH);
    // The first instances also fill the journal, which then stops growing.
    register_batches(&mut clients, "first").await?;
    sleep(SETTLE).await;
    let batches = register_batches(&mut clients, "second");
    let in_batches = growth(server, "instance, in batches", count, batches).await?;
    let singles = async {
        for (number, client) in (0..).zip(&mut clients) {
            let ip = naming::ip(number);
            for service in 0..INSTANCES_EACH {
                naming::register(client, &format!("single-{service}"), (&ip, 8_080), 1).await?;
            }
        }
        Ok(())
    };
    Ok([in_batches, growth(server, "instance, one by one", count, singles).await?])
}

async fn register_batches(clients: &mut [Grpc], prefix: &str) -> Result<(), WrongReply> {
    for (number, client) in clients.iter_mut().enumerate() {
        naming::register_hosts(client, &format!("{prefix}-{number}"), INSTANCES_EACH).await?;
    }
    Ok(())
}

/// Listeners of configs that all clients share, and of those of a single client.
async fn listeners(server: &Server) -> Result<Vec<Row>, Problem> {
    let mut clients = Grpc::open_many(server.grpc, OWNERS as usize).await?;
    let mut rows = Vec::new();
    for (kind, stride) in [("shared", 0), ("own", KEYS_EACH)] {
        let listen = async {
            for (number, client) in (0..).zip(&mut clients) {
                let keys = (0..KEYS_EACH).map(|key| format!("{kind}-{}", number * stride + key));
                config::listen(client, keys).await?;
            }
            Ok(())
        };
        let item = format!("listener, {kind} configs");
        rows.push(growth(server, &item, OWNERS * KEYS_EACH, listen).await?);
    }
    Ok(rows)
}

/// The memory of each of the `count` items that `create` adds.
async fn growth(
    server: &Server,
    item: &str,
    count: u32,
    create: impl Future<Output = Result<(), WrongReply>>,
) -> Result<Row, Problem> {
    let before = process::memory(server.pid)?;
    create.await?;
    sleep(SETTLE).await;
    let after = process::memory(server.pid)?;
    let grown = after.anonymous_bytes.saturating_sub(before.anonymous_bytes);
    let row = Row::of(&format!("memory per {item}"), grown as f64 / f64::from(count), "B");
    Ok(Row { memory: Some(after), ..row })
}
