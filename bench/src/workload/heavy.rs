//! Floods the leader with the heaviest requests of each kind, at ten times the data of a usual
//! installation. There must be no election, and a config read must not wait behind that work.
//!
//! The wait is measured in the CPU time that all threads of the leader use during the read. Unlike
//! the elapsed time, that hardly depends on the other programs of the machine.

use super::{
    burst, config, naming,
    soak::client::{ADMIN, PASSWORD, PASSWORD_HASH, Session},
};
use crate::{
    cluster::Cluster,
    grpc::Grpc,
    http::{Http, form},
    problem::{Problem, WrongReply},
    process,
    row::{Row, millis},
    server::{self, ServerSource},
    tcp,
};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use std::{
    net::SocketAddr,
    sync::mpsc::{Receiver, TryRecvError, channel},
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::sleep};

const CLIENTS: usize = 16;
/// A single publish is short, so it takes this many clients to delay the heartbeats.
const PUBLISHERS: usize = 256;
const AIM: Duration = Duration::from_millis(50);
/// The last client of a flood waits for all others.
const REPLY_TIMEOUT: Duration = Duration::from_secs(300);
const PROBE_PAUSE: Duration = Duration::from_millis(5);

const SERVICES: u64 = 5_000;
const LARGE_SERVICE_HOSTS: u16 = 5_000;
const CONFIGS_PER_NAMESPACE: u64 = 10_000;
const CONFIGS_PER_PUBLISH: u64 = 250;
const USERS: usize = 2_000;
const PERMISSIONS: u64 = 990;
const PUBLISHED_BYTES: usize = 100_000;
/// The user with all those permissions, each for one service.
const RESTRICTED: &str = "user-0";

/// Description, user, path, and a text that the response must contain.
const READS: [(&str, &str, &str, &str); 14] = [
    ("services of a restricted user", RESTRICTED, "/v1/services?limit=1000", "service-989"),
    ("instances of a service", ADMIN, "/v1/services/large/instances", "10.0.0.1"),
    ("instance search", ADMIN, "/v1/instance-search?text=SPRING", "10.0.0.1"),
    ("configs", ADMIN, "/v1/configs?sort=changed&limit=1000", "config-9999."),
    ("config search", ADMIN, "/v1/config-search?text=.setting", "config-1."),
    ("comparison", ADMIN, "/v1/config-comparison?from=public&to=team&fold=true", "config-1."),
    ("export", ADMIN, "/v1/config-archive?contains=config-1", "config-1999."),
    ("users", ADMIN, "/v1/users?limit=1000", "user-1"),
    ("warnings", ADMIN, "/v1/warnings", "items"),
    ("metrics", ADMIN, "/metrics", "trine_raft_term"),
    ("Prometheus discovery", ADMIN, "/nacos/prometheus", "service-4999"),
    (
        "Nacos catalog",
        ADMIN,
        "/nacos/v1/ns/catalog/services?withInstances=true&pageNo=1&pageSize=10000",
        "service-4999",
    ),
    (
        "Nacos config search",
        ADMIN,
        "/nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=10000",
        "config-1.",
    ),
    (
        "Nacos users",
        ADMIN,
        "/nacos/v1/auth/users?search=accurate&pageNo=1&pageSize=10000",
        "user-1999",
    ),
];

/// A connection with a login.
struct Client {
    http: Http,
    bearer: String,
}

impl Client {
    async fn open(api: SocketAddr, token: &str) -> Result<Self, WrongReply> {
        Ok(Self { http: Http::open(api).await?, bearer: format!("Bearer {token}") })
    }

    async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: String,
    ) -> Result<Bytes, WrongReply> {
        let headers = [("authorization", self.bearer.as_str())];
        self.http.call_within(REPLY_TIMEOUT, method, path, body, &headers).await
    }

    /// Returns whether the response contains the text. Only a merged list that names silent nodes
    /// may lack it, because in a flood the nodes can answer too late.
    async fn expect(
        &mut self,
        (method, path, body): (Method, &str, String),
        text: &str,
    ) -> Result<bool, WrongReply> {
        let reply = self.call(method, path, body).await?;
        let json = String::from_utf8_lossy(&reply);
        let is_found = json.contains(text);
        if is_found || json.contains(r#""silent":[""#) {
            return Ok(is_found);
        }
        Err(WrongReply::expected(text, &reply))
    }
}

pub(crate) async fn run(
    source: &ServerSource,
    length: Duration,
    only: &[String],
) -> Result<Vec<Row>, Problem> {
    let cluster = cluster_with_logins(source).await?;
    let leader = &cluster.nodes[cluster.expect_leader().await?];
    let admin = log_in(leader.api, ADMIN).await?;
    add_configs(leader.api, &admin).await?;
    add_users(leader.api, &admin).await?;
    let _providers = add_instances(leader.grpc, &admin).await?;

    let floods = Floods { cluster: &cluster, admin: &admin, length, only };
    let mut rows = Vec::new();
    for (name, user, path, text) in READS {
        let read = async move |client: &mut Client, _| {
            client.expect((Method::GET, path, String::new()), text).await
        };
        rows.extend(floods.observe(name, CLIENTS, &log_in(leader.api, user).await?, read).await?);
    }
    let publish = async |client: &mut Client, number: u64| {
        let path = format!("/v1/configs/flood-{}.yaml", number % CLIENTS as u64);
        client.expect((Method::PUT, &path, yaml(number, PUBLISHED_BYTES)), "revision").await
    };
    rows.extend(floods.observe("publishes of 100 kB", CLIENTS, &admin, publish).await?);
    let publish = async |client: &mut Client, number: u64| {
        let data_id = format!("flood-{}", number % PUBLISHERS as u64);
        let content = yaml(number, PUBLISHED_BYTES);
        let body = form(&[("dataId", &data_id), ("group", "DEFAULT_GROUP"), ("content", &content)]);
        client.expect((Method::POST, "/nacos/v1/cs/configs", body), "true").await
    };
    rows.extend(floods.observe("Nacos publishes of 100 kB", PUBLISHERS, &admin, publish).await?);
    Ok(rows)
}

/// The nodes read the password only when they start.
pub(super) async fn cluster_with_logins(source: &ServerSource) -> Result<Cluster, Problem> {
    let folder = server::data_folder()?;
    let password = folder.path().join("password");
    std::fs::write(&password, PASSWORD)
        .map_err(|source| Problem::System { what: "the password", source })?;
    let flags = |_| {
        vec![("--auth", "on".into()), ("--admin-password-file", password.display().to_string())]
    };
    source.cluster_with(&flags).await
}

struct Floods<'a> {
    cluster: &'a Cluster,
    admin: &'a str,
    length: Duration,
    /// Patterns of the floods to run; empty for all.
    only: &'a [String],
}

impl Floods<'_> {
    /// Lets `count` clients repeat a request, each time with another number. At least one request
    /// must return `true`.
    async fn observe(
        &self,
        name: &str,
        count: usize,
        token: &str,
        request: impl AsyncFn(&mut Client, u64) -> Result<bool, WrongReply> + Copy + 'static,
    ) -> Result<Vec<Row>, Problem> {
        if !super::routes::is_selected(name, self.only) {
            return Ok(Vec::new());
        }
        let leader = &self.cluster.nodes[self.cluster.expect_leader().await?];
        let (api, pid) = (leader.api, leader.pid);
        let term_before = burst::term(self.cluster).await?;
        // On a thread of its own, so that the large responses do not delay it.
        let (runtime, admin) = (crate::runtime()?, self.admin.to_owned());
        let (running, stop) = channel();
        let prober = std::thread::spawn(move || runtime.block_on(probe(api, pid, &admin, stop)));
        let mut connected = Vec::new();
        for _ in 0..count {
            connected.push(Client::open(api, token).await?);
        }
        let end = Instant::now() + self.length;
        let mut clients = JoinSet::new();
        for (first, mut client) in (0_u64..).zip(connected) {
            clients.spawn_local(async move {
                let mut is_found = false;
                for number in (first..).step_by(count).take_while(|_| Instant::now() < end) {
                    is_found |= request(&mut client, number).await?;
                }
                Ok::<_, WrongReply>(is_found)
            });
        }
        let results = clients.join_all().await;
        drop(running);
        let longest = prober.join().expect("it does not panic")?;

        let mut wait = Row::of(&format!("{name}: wait of a read"), millis(longest), "ms CPU");
        let mut is_found = false;
        for result in results {
            wait.check(result.map(|found| is_found |= found));
        }
        if !is_found {
            wait.check(Err(WrongReply::new("no response contained the expected text")));
        }
        if longest >= AIM {
            wait.check(Err(WrongReply::new(format!("not below the aim of {AIM:?}"))));
        }
        Ok(vec![wait, burst::elections(self.cluster, name, term_before).await?])
    }
}

/// Reads a config until the sender of `stop` is dropped. Returns the longest wait. The read is
/// linearizable, so it also waits for a round of heartbeats.
async fn probe(
    api: SocketAddr,
    pid: u32,
    token: &str,
    stop: Receiver<()>,
) -> Result<Duration, Problem> {
    let path = "/nacos/v1/cs/configs?dataId=config-0.yaml&group=DEFAULT_GROUP";
    let mut client = Client::open(api, token).await?;
    let mut longest = Duration::ZERO;
    while stop.try_recv() == Err(TryRecvError::Empty) {
        let before = process::cpu(pid)?;
        client.expect((Method::GET, path, String::new()), "revision").await?;
        longest = longest.max(process::cpu(pid)? - before);
        sleep(PROBE_PAUSE).await;
    }
    Ok(longest)
}

pub(super) async fn log_in(api: SocketAddr, user: &str) -> Result<String, WrongReply> {
    Ok(Session::open(api, 0, user).await?.token().to_owned())
}

/// A valid content of about this size, which is unique for each number.
fn yaml(number: u64, bytes: usize) -> String {
    let content = config::content_of(number, bytes);
    let (whole_lines, _) = content.rsplit_once(';').expect("it has several lines");
    whole_lines.replace(';', "\n").replace('=', ": ")
}

/// Fills two namespaces with configs that have equal names and different contents.
async fn add_configs(api: SocketAddr, token: &str) -> Result<(), WrongReply> {
    let mut client = Client::open(api, token).await?;
    for (offset, namespace) in [(0, "public"), (CONFIGS_PER_NAMESPACE, "team")] {
        let change = |number: u64| {
            let data_id = format!("config-{number}.yaml");
            json!({"namespace": namespace, "data_id": data_id, "content": yaml(offset + number, 1_000)})
        };
        for batch in 0..CONFIGS_PER_NAMESPACE / CONFIGS_PER_PUBLISH {
            let first = batch * CONFIGS_PER_PUBLISH;
            let changes: Value = (first..first + CONFIGS_PER_PUBLISH).map(change).collect();
            client
                .call(Method::POST, "/v1/configs?allow_invalid=true", changes.to_string())
                .await?;
        }
    }
    Ok(())
}

async fn add_users(api: SocketAddr, token: &str) -> Result<(), WrongReply> {
    let mut client = Client::open(api, token).await?;
    let user = json!({"password_hash": PASSWORD_HASH}).to_string();
    for number in 0..USERS {
        client.call(Method::PUT, &format!("/v1/users/user-{number}"), user.clone()).await?;
    }
    client.call(Method::PUT, &format!("/v1/roles/many/users/{RESTRICTED}"), String::new()).await?;
    for number in 0..PERMISSIONS {
        let resource = format!("public:DEFAULT_GROUP:naming/service-{number}");
        let query = form(&[("resource", &resource), ("action", "r")]);
        client
            .call(Method::PUT, &format!("/v1/roles/many/permissions?{query}"), String::new())
            .await?;
    }
    Ok(())
}

/// The instances exist as long as the returned connections.
async fn add_instances(grpc: SocketAddr, token: &str) -> Result<Vec<Grpc>, WrongReply> {
    const SERVICES_PER_PROVIDER: u64 = 100;
    let connect = async || Grpc::with_login(tcp::connect(grpc).await?, token).await;
    let mut providers = vec![connect().await?];
    naming::register_hosts(&mut providers[0], "large", LARGE_SERVICE_HOSTS).await?;
    for first in (0..SERVICES).step_by(SERVICES_PER_PROVIDER as usize) {
        let mut provider = connect().await?;
        for number in first..first + SERVICES_PER_PROVIDER {
            let service = format!("service-{number}");
            naming::register_hosts(&mut provider, &service, naming::HOSTS).await?;
        }
        providers.push(provider);
    }
    Ok(providers)
}
