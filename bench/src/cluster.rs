//! Starts three servers that form a cluster on loopback, each with its own ports for clients.

use crate::{
    http::Http,
    problem::Problem,
    server::{self, Server, ServerKind, ServerSource},
};
use http::Method;
use std::{
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

pub(crate) const NODES: usize = 3;
const FORM_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum number of attempts to form a cluster. An attempt can fail because an r-nacos node sends
/// its join request only once.
const FORM_TRIES_MAX: u32 = 6;
const FORM_RETRY: Duration = Duration::from_millis(50);
/// Cluster secret of the Trine nodes. A fixed value is enough for these temporary clusters.
const SECRET: &str = "the secret of the load generator's clusters";

/// Returns additional settings for the node with this index.
type ExtraSettings<'a> = &'a dyn Fn(usize) -> Vec<(&'static str, String)>;

/// A running cluster. Dropping it ends its nodes.
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Server>,
    kind: ServerKind,
}

impl ServerSource {
    /// Starts a cluster and waits until it serves and has a leader.
    pub(crate) async fn cluster(&self) -> Result<Cluster, Problem> {
        self.cluster_with(&|_| Vec::new()).await
    }

    pub(crate) async fn cluster_with(&self, extra: ExtraSettings<'_>) -> Result<Cluster, Problem> {
        let Self::Binary { name: _, kind, path } = self else { return Err(Problem::NoCluster) };
        for _ in 1..FORM_TRIES_MAX {
            match Cluster::start(*kind, path, extra).await {
                Err(Problem::NotFormed(_)) => {}
                ended => return ended,
            }
        }
        Cluster::start(*kind, path, extra).await
    }
}

impl Cluster {
    async fn start(
        kind: ServerKind,
        path: &Path,
        extra: ExtraSettings<'_>,
    ) -> Result<Self, Problem> {
        let mut members = Vec::new();
        for _ in 0..NODES {
            members.push(Member::on_reserved_ports());
        }
        let mut nodes = Vec::new();
        for number in 0..NODES {
            let data = server::data_folder()?;
            let secret = data.path().join("secret");
            std::fs::write(&secret, SECRET)
                .map_err(|source| Problem::System { what: "the secret", source })?;
            let mut settings = match kind {
                ServerKind::Trine(_) => trine(&members, number, secret.display().to_string()),
                ServerKind::Etcd => etcd(&members, number),
                ServerKind::RNacos => r_nacos(&members, number),
                ServerKind::Redis => redis(&members, number),
            };
            settings.extend(extra(number));
            let mut node = server::launch(kind, path, data, members[number].api, &settings)?;
            // A node of r-nacos requests to join only once. So each node must be a member before
            // the next one starts.
            if kind == ServerKind::RNacos {
                node.wait_open().await?;
                wait_member(&node, number + 1).await?;
            }
            nodes.push(node);
        }
        let mut cluster = Self { nodes, kind };
        for node in &mut cluster.nodes {
            node.wait_open().await?;
            node.wait_ready().await?;
        }
        cluster.wait_formed().await?;
        Ok(cluster)
    }
}

/// Addresses of a node.
#[derive(Clone, Copy)]
pub(crate) struct Member {
    pub(crate) api: SocketAddr,
    pub(crate) peer: SocketAddr,
}

impl Member {
    pub(crate) fn on_reserved_ports() -> Self {
        Self { api: server::reserve_address(), peer: server::reserve_address() }
    }
}

pub(crate) fn etcd(members: &[Member], number: usize) -> Vec<(&'static str, String)> {
    let all: Vec<_> =
        (0..).zip(members).map(|(at, it)| format!("n{at}=http://{}", it.peer)).collect();
    let Member { api, peer } = members[number];
    vec![
        ("--name", format!("n{number}")),
        ("--initial-cluster", all.join(",")),
        ("--listen-client-urls", format!("http://{api}")),
        ("--advertise-client-urls", format!("http://{api}")),
        ("--listen-peer-urls", format!("http://{peer}")),
        ("--initial-advertise-peer-urls", format!("http://{peer}")),
    ]
}

fn trine(members: &[Member], number: usize, secret: String) -> Vec<(&'static str, String)> {
    let mut settings = vec![
        ("--listen-peer", members[number].peer.to_string()),
        ("--expect", members.len().to_string()),
        ("--cluster-secret-file", secret),
    ];
    settings.extend(members.iter().map(|member| ("--join", member.peer.to_string())));
    settings
}

/// The first member is the primary.
fn redis(members: &[Member], number: usize) -> Vec<(&'static str, String)> {
    if number == 0 {
        return vec![("--repl-diskless-sync-delay", "0".to_owned())];
    }
    let primary = members[0].api;
    vec![("--replicaof", format!("{} {}", primary.ip(), primary.port()))]
}

fn r_nacos(members: &[Member], number: usize) -> Vec<(&'static str, String)> {
    let grpc = |member: &Member| {
        SocketAddr::new(member.api.ip(), member.api.port() + server::GRPC_PORT_OFFSET).to_string()
    };
    let mut settings = vec![
        ("RNACOS_RAFT_NODE_ID", (number + 1).to_string()),
        ("RNACOS_RAFT_NODE_ADDR", grpc(&members[number])),
        ("RNACOS_RAFT_AUTO_INIT", (number == 0).to_string()),
    ];
    if number > 0 {
        settings.push(("RNACOS_RAFT_JOIN_ADDR", grpc(&members[0])));
    }
    settings
}

impl Cluster {
    async fn wait_formed(&self) -> Result<(), Problem> {
        let until = Instant::now() + FORM_TIMEOUT;
        while Instant::now() < until {
            let mut formed = 0;
            for node in &self.nodes {
                formed += usize::from(self.is_formed(node).await);
            }
            if formed == NODES && self.leader().await.is_some() {
                return Ok(());
            }
            tokio::time::sleep(FORM_RETRY).await;
        }
        Err(Problem::NotFormed(FORM_TIMEOUT))
    }

    /// Whether this node serves as one of three members.
    async fn is_formed(&self, node: &Server) -> bool {
        match self.kind {
            ServerKind::Trine(_) | ServerKind::Etcd => {
                get_page(node.api, "/readyz").await.is_some()
            }
            // `WAITAOF` waits for the replicas.
            ServerKind::Redis => true,
            ServerKind::RNacos => get_page(node.api, "/nacos/v1/raft/metrics")
                .await
                .is_some_and(|metrics| knows_members(&metrics, NODES)),
        }
    }

    /// Index in `nodes` of the leader.
    pub(crate) async fn leader(&self) -> Option<usize> {
        for (number, node) in self.nodes.iter().enumerate().filter(|(_, node)| node.is_alive()) {
            let (path, mark) = match self.kind {
                ServerKind::Trine(_) => ("/metrics", "trine_raft_is_leader 1"),
                ServerKind::Etcd => ("/metrics", "etcd_server_is_leader 1"),
                ServerKind::Redis => return Some(0),
                ServerKind::RNacos => ("/nacos/v1/raft/metrics", "\"state\":\"Leader\""),
            };
            if get_page(node.api, path).await.is_some_and(|page| page.contains(mark)) {
                return Some(number);
            }
        }
        None
    }

    /// Index of the current leader. A missing leader is an error, because the cluster had one when
    /// it formed.
    pub(crate) async fn expect_leader(&self) -> Result<usize, Problem> {
        self.leader().await.ok_or(Problem::NotFormed(Duration::ZERO))
    }

    pub(crate) fn processes(&self) -> Vec<u32> {
        self.nodes.iter().filter(|node| node.is_alive()).map(|node| node.pid).collect()
    }
}

/// Waits until this node of r-nacos lists `members` members and a leader.
async fn wait_member(node: &Server, members: usize) -> Result<(), Problem> {
    let until = Instant::now() + FORM_TIMEOUT;
    while Instant::now() < until {
        if let Some(metrics) = get_page(node.api, "/nacos/v1/raft/metrics").await
            && knows_members(&metrics, members)
        {
            return Ok(());
        }
        tokio::time::sleep(FORM_RETRY).await;
    }
    Err(Problem::NotFormed(FORM_TIMEOUT))
}

/// Whether the metrics of r-nacos list `members` members and a leader.
fn knows_members(metrics: &str, members: usize) -> bool {
    let listed = metrics.split_once("\"members\":[").and_then(|(_, rest)| rest.split_once(']'));
    let count = listed.map_or(0, |(listed, _)| listed.split(',').count());
    count == members && !metrics.contains("\"current_leader\":null")
}

pub(crate) async fn get_page(api: SocketAddr, path: &str) -> Option<String> {
    let mut client = Http::open(api).await.ok()?;
    let reply = client.call(Method::GET, path, String::new()).await.ok()?;
    String::from_utf8(reply.to_vec()).ok()
}
