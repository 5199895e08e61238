//! Starts three servers that form a cluster on loopback, or on a shaped network.

use crate::{
    http::Http,
    network::{Namespace, Network, PEER_SUBNET},
    problem::Problem,
    server::{self, Server, ServerKind, ServerSource},
    traffic::Traffic,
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
    /// Empty on loopback.
    namespaces: Vec<Namespace>,
}

impl ServerSource {
    /// Starts a cluster and waits until it serves and has a leader.
    pub(crate) async fn cluster(&self) -> Result<Cluster, Problem> {
        self.cluster_on(Network::Loopback).await
    }

    pub(crate) async fn cluster_on(&self, network: Network) -> Result<Cluster, Problem> {
        self.form(network, &|_| Vec::new()).await
    }

    pub(crate) async fn cluster_with(&self, extra: ExtraSettings<'_>) -> Result<Cluster, Problem> {
        self.form(Network::Loopback, extra).await
    }

    async fn form(&self, network: Network, extra: ExtraSettings<'_>) -> Result<Cluster, Problem> {
        let Self::Binary { name: _, kind, path } = self else { return Err(Problem::NoCluster) };
        for _ in 1..FORM_TRIES_MAX {
            match Cluster::start(*kind, path, network, extra).await {
                Err(Problem::NotFormed(_)) => {}
                ended => return ended,
            }
        }
        Cluster::start(*kind, path, network, extra).await
    }
}

impl Cluster {
    async fn start(
        kind: ServerKind,
        path: &Path,
        network: Network,
        extra: ExtraSettings<'_>,
    ) -> Result<Self, Problem> {
        let namespaces: Vec<Namespace> = match network {
            Network::Loopback => Vec::new(),
            Network::Shaped => (0..NODES as u8).map(Namespace::create).collect::<Result<_, _>>()?,
        };
        let members: [Member; NODES] = std::array::from_fn(|number| {
            namespaces.get(number).map_or_else(Member::on_reserved_ports, Namespace::member)
        });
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
            let mut node = match namespaces.get(number) {
                Some(namespace) => launch_in(namespace, kind, path, data, settings)?,
                None => server::launch(kind, &[path], data, members[number].api, &settings)?,
            };
            // A node of r-nacos requests to join only once. So each node must be a member before
            // the next one starts.
            if kind == ServerKind::RNacos {
                node.wait_open().await?;
                wait_member(&node, number + 1).await?;
            }
            nodes.push(node);
        }
        let mut cluster = Self { nodes, kind, namespaces };
        for node in &mut cluster.nodes {
            node.wait_open().await?;
            node.wait_ready().await?;
        }
        cluster.wait_formed().await?;
        Ok(cluster)
    }
}

fn launch_in(
    namespace: &Namespace,
    kind: ServerKind,
    path: &Path,
    data: tempfile::TempDir,
    mut settings: Vec<(&str, String)>,
) -> Result<Server, Problem> {
    let member = namespace.member();
    let mut metrics = member.api;
    if let ServerKind::Trine(_) = kind {
        metrics = namespace.metrics_address();
        settings.push(("--listen-metrics", metrics.to_string()));
        settings.push(("--advertise", member.advertised.to_string()));
    }
    let prefix = namespace.command_prefix();
    let program: Vec<&Path> = prefix.split(' ').map(Path::new).chain([path]).collect();
    let mut node = server::launch(kind, &program, data, member.api, &settings)?;
    node.metrics = metrics;
    Ok(node)
}

/// Addresses of a node.
#[derive(Clone, Copy)]
pub(crate) struct Member {
    pub(crate) api: SocketAddr,
    pub(crate) peer: SocketAddr,
    /// The address at which other nodes reach `peer`.
    pub(crate) advertised: SocketAddr,
}

impl Member {
    pub(crate) fn on_reserved_ports() -> Self {
        let peer = server::reserve_address();
        Self { api: server::reserve_address(), peer, advertised: peer }
    }
}

pub(crate) fn etcd(members: &[Member], number: usize) -> Vec<(&'static str, String)> {
    let all: Vec<_> =
        (0..).zip(members).map(|(at, it)| format!("n{at}=http://{}", it.advertised)).collect();
    let Member { api, peer, advertised } = members[number];
    vec![
        ("--name", format!("n{number}")),
        ("--initial-cluster", all.join(",")),
        ("--listen-client-urls", format!("http://{api}")),
        ("--advertise-client-urls", format!("http://{api}")),
        ("--listen-peer-urls", format!("http://{peer}")),
        ("--initial-advertise-peer-urls", format!("http://{advertised}")),
    ]
}

fn trine(members: &[Member], number: usize, secret: String) -> Vec<(&'static str, String)> {
    let mut settings = vec![
        ("--listen-peer", members[number].peer.to_string()),
        ("--expect", members.len().to_string()),
        ("--cluster-secret-file", secret),
    ];
    settings.extend(members.iter().map(|member| ("--join", member.advertised.to_string())));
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
            ServerKind::Trine(_) => get_page(node.api, "/readyz").await.is_some(),
            ServerKind::Etcd => get_page(node.api, "/health").await.is_some(),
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
                // The help line of every node also contains the name, followed by "1".
                ServerKind::Trine(_) => ("/metrics", "\ntrine_raft_is_leader 1"),
                ServerKind::Etcd => ("/metrics", "\netcd_server_is_leader 1"),
                ServerKind::Redis => return Some(0),
                ServerKind::RNacos => ("/nacos/v1/raft/metrics", "\"state\":\"Leader\""),
            };
            if get_page(node.metrics, path).await.is_some_and(|page| page.contains(mark)) {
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

    /// The sum of a metric over all nodes; `None` if this server or release does not have it.
    pub(crate) async fn metric(&self, name: &str) -> Result<Option<f64>, Problem> {
        let mut values = Vec::new();
        for node in &self.nodes {
            let mut client = Http::open(node.metrics).await?;
            let page = client.call(Method::GET, "/metrics", String::new()).await?;
            let value =
                |line: &str| line.strip_prefix(name)?.strip_prefix(' ')?.parse::<f64>().ok();
            values.push(String::from_utf8_lossy(&page).lines().find_map(value));
        }
        Ok(values.into_iter().sum())
    }

    /// What the nodes have sent to each other over their open connections.
    pub(crate) fn traffic(&self) -> Result<Traffic, Problem> {
        if self.namespaces.is_empty() {
            Traffic::between(&self.processes())
        } else {
            Traffic::received_from(PEER_SUBNET)
        }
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
