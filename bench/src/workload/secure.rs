//! Three nodes as in production: with logins, TLS, and a cache in `auto` mode on disk. At the end,
//! one node restarts, and has missed so much that it needs a snapshot.

use super::{
    CONNECTIONS, config,
    naming::{self, HOSTS},
    soak::client::{ADMIN, PASSWORD, Session},
};
use crate::{
    cluster::{self, Cluster, NODES},
    grpc::Grpc,
    load,
    problem::{Problem, WrongReply},
    resp::{Expected, Pipeline, Resp},
    row::Row,
    server::ServerSource,
    tcp,
};
use http::Method;
use std::{
    fs, io,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::{Duration, Instant},
};
use tls::TlsClient;
use tokio::net::TcpListener;

/// More than the default of `log_size`.
const MISSED_MEGABYTES: u64 = 80;
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const WAIT_RETRY: Duration = Duration::from_millis(50);
const BUS_PORT_OFFSET: u16 = 10_000;
const HOST: &str = "127.0.0.1";

pub(crate) async fn run(source: &ServerSource, length: Duration) -> Result<Vec<Row>, Problem> {
    let files = Files::create().map_err(|source| Problem::System { what: "the keys", source })?;
    let reserve = |_| (Ipv4Addr::LOCALHOST, testkit::reserve_ports(&[0, BUS_PORT_OFFSET])).into();
    let stores: Vec<SocketAddr> = (0..NODES).map(reserve).collect();
    let mut cluster = source.cluster_with(&|number| files.flags(stores[number])).await?;
    let api = files.tunnel(cluster.nodes[0].api).await?;
    let grpc = files.tunnel(cluster.nodes[0].grpc).await?;
    let token = Session::open(api, 0, ADMIN).await?.token().to_owned();
    let mut client = Grpc::with_login(tcp::connect(grpc).await?, &token).await?;

    let mut rows = measure_nacos(&cluster, api, &mut client, length).await?;
    let primary = find_primary(&files, &stores).await?;
    rows.push(measure_cache(&cluster, primary, length).await?);
    save_all_types(primary).await?;
    rows.push(restart(&mut cluster, &mut client).await?);
    Ok(rows)
}

/// The password, and a self-signed certificate.
struct Files(tempfile::TempDir);

impl Files {
    fn create() -> io::Result<Self> {
        let files = Self(tempfile::tempdir()?);
        let own =
            rcgen::generate_simple_self_signed([HOST.to_owned()]).map_err(io::Error::other)?;
        fs::write(files.path("certificate"), own.cert.pem())?;
        fs::write(files.path("key"), own.signing_key.serialize_pem())?;
        fs::write(files.path("password"), PASSWORD)?;
        Ok(files)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn flags(&self, store: SocketAddr) -> Vec<(&'static str, String)> {
        let path = |name| self.path(name).display().to_string();
        vec![
            ("--auth", "on".into()),
            ("--admin-password-file", path("password")),
            ("--tls-cert", path("certificate")),
            ("--tls-key", path("key")),
            ("--cache-cluster", "auto".into()),
            ("--cache-stores", "1".into()),
            ("--cache-replicas", (NODES - 1).to_string()),
            ("--listen-redis", store.to_string()),
        ]
    }

    /// Returns an address whose connections are forwarded to `target` with TLS, so that the clients
    /// need not know TLS.
    async fn tunnel(&self, target: SocketAddr) -> Result<SocketAddr, Problem> {
        let failed = |source| Problem::System { what: "the TLS tunnel", source };
        let tls = TlsClient::new(Some(&self.path("certificate")), None)
            .map_err(|error| failed(io::Error::other(error)))?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let tls = tls.clone();
                // After an error, the client sees a closed connection.
                tokio::spawn(async move {
                    client.set_nodelay(true)?;
                    let socket = tcp::connect(target).await.map_err(io::Error::other)?;
                    let mut server = tls.connect(socket, HOST).await?;
                    tokio::io::copy_bidirectional(&mut client, &mut server).await
                });
            }
        });
        Ok(address)
    }
}

async fn measure_nacos(
    cluster: &Cluster,
    api: SocketAddr,
    client: &mut Grpc,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    naming::register_hosts(client, "queried", HOSTS).await?;
    config::publish_grpc(client, "read", &config::content(0)).await?;
    let (nodes, clients) = (cluster.processes(), vec![client.clone(); CONNECTIONS]);
    let mut sessions = Vec::new();
    for _ in 0..CONNECTIONS {
        sessions.push(Session::open(api, 0, ADMIN).await?);
    }

    let query = async |client: &mut Grpc, _| naming::query(client, "queried", HOSTS).await;
    let publish = async |client: &mut Grpc, number: u64| {
        config::publish_grpc(client, &(number % 100).to_string(), &config::content(number)).await
    };
    let read = async |session: &mut Session, _| {
        let path = "/nacos/v1/cs/configs?dataId=read&group=DEFAULT_GROUP";
        let reply = session.call(Method::GET, path, None).await?;
        let is_right = reply == config::content(0);
        if is_right { Ok(()) } else { Err(WrongReply::expected("the content", &reply)) }
    };
    let name = |what| format!("{what}, with login and TLS");
    Ok(vec![
        load::closed_loop_on(&nodes, length, clients.clone(), query)
            .await?
            .with_name(&name("gRPC query")),
        load::closed_loop_on(&nodes, length, clients, publish)
            .await?
            .with_name(&name("gRPC publish")),
        load::closed_loop_on(&nodes, length, sessions, read).await?.with_name(&name("HTTP read")),
    ])
}

async fn log_in(store: SocketAddr) -> Result<Resp, WrongReply> {
    let mut client = Resp::open(store).await?;
    client.execute(&format!("AUTH {ADMIN} {PASSWORD}")).await?;
    Ok(client)
}

/// Returns a tunnel to the primary of the only shard, once it has its replicas.
async fn find_primary(files: &Files, stores: &[SocketAddr]) -> Result<SocketAddr, Problem> {
    let mut tunnels = Vec::new();
    for store in stores {
        tunnels.push(files.tunnel(*store).await?);
    }
    let until = Instant::now() + WAIT_TIMEOUT;
    for tunnel in tunnels.into_iter().cycle().take_while(|_| Instant::now() < until) {
        if let Ok(mut client) = log_in(tunnel).await
            && client.execute("SET probe 1").await.is_ok()
            && client.query("WAIT 2 100").await? == ":2\r\n"
        {
            return Ok(tunnel);
        }
        tokio::time::sleep(WAIT_RETRY).await;
    }
    Err(Problem::NotFormed(WAIT_TIMEOUT))
}

async fn measure_cache(
    cluster: &Cluster,
    primary: SocketAddr,
    length: Duration,
) -> Result<Row, Problem> {
    let mut clients = Vec::new();
    for _ in 0..CONNECTIONS {
        clients.push(log_in(primary).await?);
    }
    let set_and_get = async |client: &mut Resp, number: u64| {
        let (mut pipeline, key) = (Pipeline::default(), number % 10_000);
        pipeline.push(&format!("SET {key} {key:0100} EX 600"), Expected::ok());
        pipeline.push(&format!("GET {key}"), Expected::string(format!("{key:0100}")));
        client.send(&pipeline).await
    };
    let row = load::closed_loop_on(&cluster.processes(), length, clients, set_and_get).await?;
    Ok(row.with_name("SET and GET, with login and TLS"))
}

/// Writes small and large values of each type, and has the store write them to a file.
async fn save_all_types(primary: SocketAddr) -> Result<(), WrongReply> {
    let (mut client, mut pipeline) = (log_in(primary).await?, Pipeline::default());
    for number in 0..4_000 {
        let key = if number % 2 == 0 { 0 } else { number / 10 };
        for command in [
            format!("RPUSH list{key} item{number}"),
            format!("HSET hash{key} field{number} value"),
            format!("SADD set{key} member{number}"),
            format!("ZADD zset{key} {number} member{number}"),
        ] {
            pipeline.push(&command, Expected::positive());
        }
        let entry = format!("XADD stream{key} * field {number}");
        pipeline.push(&entry, Expected::StartsWith("$".into()));
    }
    pipeline.push("SAVE", Expected::ok());
    client.send(&pipeline).await
}

/// Restarts the last node, and returns the time until it serves what it has missed.
async fn restart(cluster: &mut Cluster, client: &mut Grpc) -> Result<Row, Problem> {
    let node = &mut cluster.nodes[NODES - 1];
    node.stop().await?;
    for number in 0..MISSED_MEGABYTES {
        let content = config::content_of(number, 1_000_000);
        config::publish_grpc(client, &format!("missed-{number}"), &content).await?;
    }
    let began = Instant::now();
    node.start_again()?;
    while cluster::get_page(node.api, "/readyz").await.is_none() {
        if began.elapsed() > WAIT_TIMEOUT {
            return Err(Problem::NotReady { address: node.api, waited: WAIT_TIMEOUT });
        }
        tokio::time::sleep(WAIT_RETRY).await;
    }
    let last = MISSED_MEGABYTES - 1;
    let path = format!(
        "/nacos/v1/cs/configs?dataId=missed-{last}&group=DEFAULT_GROUP&consistency=linearizable"
    );
    let mut session = Session::open(node.api, 0, ADMIN).await?;
    let read = loop {
        match session.call(Method::GET, &path, None).await {
            Err(_) if began.elapsed() < WAIT_TIMEOUT => tokio::time::sleep(WAIT_RETRY).await,
            read => break read?,
        }
    };
    let name = format!("restart of a node that has missed {MISSED_MEGABYTES} MB");
    let mut row = Row::of(&name, began.elapsed().as_secs_f64(), "s");
    if read != config::content_of(last, 1_000_000) {
        row.check(Err(WrongReply::expected("the content", &read)));
    }
    Ok(row)
}
