//! Durable writes to many keys over gRPC: configs, or values of etcd. Afterwards all are read back.

use super::config::{self, PUBLISHERS};
use crate::{
    cluster::{Cluster, NODES},
    etcd,
    grpc::{Channel, Grpc},
    load,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
    server::{Server, ServerKind},
};
use std::{cell::RefCell, collections::BTreeMap, net::SocketAddr, rc::Rc, time::Duration};

/// Number of clients, and size of a content.
const CASES: [(usize, usize); 4] = [(1, 512), (PUBLISHERS, 512), (8, 32_000), (1, 1_000_000)];
/// Total size of the keys of a case.
const KEYS_BYTES: usize = 8_000_000;

pub(super) enum Writer {
    Nacos(Grpc),
    Etcd(Channel),
}

impl Writer {
    pub(super) async fn open(kind: ServerKind, grpc: SocketAddr) -> Result<Self, WrongReply> {
        Ok(match kind {
            ServerKind::Etcd => Self::Etcd(Channel::open(grpc).await?),
            _ => Self::Nacos(Grpc::open(grpc, None).await?),
        })
    }

    pub(super) async fn write(&mut self, key: &str, content: &str) -> Result<(), WrongReply> {
        match self {
            Self::Nacos(client) => config::publish_grpc(client, key, content).await,
            Self::Etcd(channel) => etcd::put(channel, key, content).await,
        }
    }

    pub(super) async fn verify(&mut self, key: &str, content: &str) -> Result<(), WrongReply> {
        match self {
            Self::Nacos(client) => config::read_grpc(client, key, content).await,
            Self::Etcd(channel) => etcd::verify(channel, key, content).await,
        }
    }
}

pub(crate) async fn one_node(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for case in CASES {
        rows.extend(measure("one node", std::slice::from_ref(server), 0, case, length).await?);
    }
    Ok(rows)
}

pub(crate) async fn three_nodes(cluster: &Cluster, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for case in CASES {
        let leader = cluster.expect_leader().await?;
        rows.extend(measure("three nodes", &cluster.nodes, leader, case, length).await?);
    }
    let follower = (cluster.expect_leader().await? + 1) % NODES;
    rows.extend(
        measure("three nodes, at a follower", &cluster.nodes, follower, CASES[1], length).await?,
    );
    Ok(rows)
}

async fn measure(
    place: &str,
    nodes: &[Server],
    number: usize,
    (clients, bytes): (usize, usize),
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let row = Written::run(nodes, number, (clients, bytes), length).await?.verify().await?;
    let name = format!("write of {bytes} B, {place}, {clients} in flight");
    if clients == 1 {
        return Ok(vec![row.with_measure(&name, Measure::P50)]);
    }
    let tail = Row { p99: row.p99, ..Row::default() }.with_name(&format!("{name}: p99"));
    Ok(vec![row.with_measure(&name, Measure::Rate), tail])
}

/// Writes that have not been read back yet.
pub(super) struct Written<'a> {
    row: Row,
    newest: BTreeMap<String, String>,
    /// The node after the one that has taken the writes.
    reader: &'a Server,
}

impl<'a> Written<'a> {
    /// Writes at the node with this number.
    pub(super) async fn run(
        nodes: &'a [Server],
        number: usize,
        (clients, bytes): (usize, usize),
        length: Duration,
    ) -> Result<Self, Problem> {
        let mut workers = Vec::new();
        for worker in 0..clients {
            workers.push((worker, Writer::open(nodes[number].kind, nodes[number].grpc).await?));
        }
        let written = Rc::new(RefCell::new(BTreeMap::new()));
        let (newest, lines) = (written.clone(), config::content_of(0, bytes - 10));
        let operation = async move |(worker, writer): &mut (usize, Writer), count| {
            let own = count as usize % (KEYS_BYTES / bytes / clients);
            let key = format!("{number}-{clients}-{bytes}-{worker}-{own}");
            let content = format!("{count:010}{lines}");
            writer.write(&key, &content).await?;
            newest.borrow_mut().insert(key, content);
            Ok(())
        };
        let processes: Vec<u32> = nodes.iter().map(|node| node.pid).collect();
        let row = load::closed_loop_on(&processes, length, workers, operation).await?;
        Ok(Self { row, newest: written.take(), reader: &nodes[(number + 1) % nodes.len()] })
    }

    pub(super) async fn verify(self) -> Result<Row, Problem> {
        let Self { mut row, newest, reader } = self;
        let mut client = Writer::open(reader.kind, reader.grpc).await?;
        for (key, content) in newest {
            if row.wrong == 0 && client.verify(&key, &content).await.is_err() {
                row.check(config::wait_until_readable(reader.api, &key, &content).await);
            }
        }
        Ok(row)
    }
}
