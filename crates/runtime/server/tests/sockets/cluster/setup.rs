//! Setup of servers that form a cluster, and a client for all of them.

use membership::{Address, JoinToken, Secret};
use server::{Auth, ClusterSettings, Limits, RunningServer, Settings};
use std::{future::Future, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

/// Timeout for events that must happen. It is only reached if something is broken.
pub const PATIENCE: Duration = Duration::from_secs(60);

pub struct Cluster {
    nodes: Vec<Option<RunningServer>>,
    seeds: Vec<Address>,
}

/// Settings with free ports of the loopback interface, without a disk and without a login.
pub fn settings(secret: u8) -> Settings {
    let secret = Secret::new(&[secret; 32]).expect("long enough");
    let mut settings = Settings::in_memory("a password of these tests", Limits::default());
    settings.auth = Auth::Off;
    settings.listen.peer = Some(SocketAddr::from(([127, 0, 0, 1], 0)));
    settings.stop_timeout = Duration::from_secs(5);
    settings.cluster = ClusterSettings { secret: Some(secret), ..ClusterSettings::default() };
    settings
}

impl Cluster {
    /// Starts nodes that bootstrap a cluster together.
    pub async fn start(len: usize) -> Self {
        Self::with_settings(vec![settings(7); len]).await
    }

    pub async fn with_settings(settings: Vec<Settings>) -> Self {
        let bound = server::bind_cluster(settings).await.expect("free ports");
        let seeds = bound[0].settings.cluster.join.clone();
        let mut nodes = Vec::new();
        for node in bound {
            nodes.push(Some(Box::pin(node.start()).await.expect("nothing is missing")));
        }
        let cluster = Self { nodes, seeds };
        for node in cluster.nodes.iter().flatten() {
            soon("the cluster forms", node.ready()).await;
            assert!(node.is_ready());
        }
        cluster
    }

    /// Starts a single node without cluster settings.
    pub async fn alone() -> Self {
        let mut settings = Settings { cluster: ClusterSettings::default(), ..settings(0) };
        // The node opens this port only when it gets a cluster secret.
        settings.listen.peer = Some(SocketAddr::from(([127, 0, 0, 1], testkit::reserve_port())));
        let node = server::start(settings).await.expect("free ports");
        assert_eq!(node.peer, None);
        soon("it founds its cluster", node.ready()).await;
        Self { nodes: vec![Some(node)], seeds: Vec::new() }
    }

    /// Opens a connection to the peer listener without sending anything.
    pub async fn open_peer_connection(&self, node: usize) -> TcpStream {
        let peer = self.nodes[node].as_ref().expect("it runs").peer.expect("open");
        TcpStream::connect(peer).await.expect("it listens")
    }

    /// Creates a join token for one more node.
    pub async fn create_token(&mut self, node: usize) -> JoinToken {
        let (status, text) = self.ask(node, "POST", "/v1/cluster/join-token", "").await;
        assert_eq!(status, 200, "{text}");
        let invitation: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        let line = invitation["join"].as_str().expect("a command line");
        let mut words = line.split(' ').skip_while(|word| *word != "--join");
        let address = words.nth(1).expect("an address");
        self.seeds = vec![Address::new(address).expect("an address")];
        invitation["token"].as_str().expect("a token").parse().expect("a token")
    }

    /// Adds a node with a join token.
    pub async fn join(&mut self, token: &JoinToken) {
        let mut joining = settings(0);
        joining.cluster = ClusterSettings {
            join: self.seeds.clone(),
            token: Some(token.clone()),
            ..ClusterSettings::default()
        };
        let node = server::start(joining).await.expect("free ports");
        soon("it is let in", node.ready()).await;
        self.nodes.push(Some(node));
    }

    /// Starts a node that knows the addresses of the others but has another secret.
    pub async fn start_with_other_secret(&self) -> RunningServer {
        let mut outsider = settings(8);
        outsider.cluster.join = self.seeds.clone();
        outsider.cluster.expect = Some(2);
        server::start(outsider).await.expect("free ports")
    }

    pub async fn publish(&self, node: usize, data_id: &str, content: &str) {
        let form = format!("group=g&dataId={data_id}&content={content}");
        let (status, text) = self.ask(node, "POST", "/nacos/v1/cs/configs", &form).await;
        assert_eq!((status, &text[..]), (200, "true"));
    }

    /// Publishes a config, and retries until it succeeds, which needs a leader.
    pub async fn publish_when_possible(&self, node: usize, data_id: &str, content: &str) {
        let form = format!("group=g&dataId={data_id}&content={content}");
        let published = async {
            while self.ask(node, "POST", "/nacos/v1/cs/configs", &form).await.0 != 200 {
                tokio::task::yield_now().await;
            }
        };
        soon("a write is taken", published).await;
    }

    /// Waits until the node returns this content.
    pub async fn until_config(&self, node: usize, data_id: &str, content: &str) {
        let path = format!("/nacos/v1/cs/configs?group=g&dataId={data_id}");
        self.until_page(node, &path, |text| text == content).await;
    }

    pub async fn register(&self, node: usize, service: &str, ip: &str) {
        let form = format!("serviceName={service}&ip={ip}&port=80");
        let (status, text) = self.ask(node, "POST", "/nacos/v1/ns/instance", &form).await;
        assert_eq!((status, &text[..]), (200, "ok"));
    }

    /// Waits until the node lists these instances, among others.
    pub async fn until_listed(&self, node: usize, service: &str, ips: &[&str]) {
        let path = format!("/nacos/v1/ns/instance/list?serviceName={service}");
        self.until_page(node, &path, |text| ips.iter().all(|ip| text.contains(ip))).await;
    }

    async fn until_page(&self, node: usize, path: &str, fits: impl Fn(&str) -> bool) {
        let shown = async {
            while !fits(&self.page(node, path).await) {
                tokio::task::yield_now().await;
            }
        };
        soon(path, shown).await;
    }

    pub async fn page(&self, node: usize, path: &str) -> String {
        self.ask(node, "GET", path, "").await.1
    }

    /// Sends a POST request that must succeed, and returns the body of the response.
    pub async fn post(&self, node: usize, path: &str, body: &str) -> String {
        let (status, text) = self.ask(node, "POST", path, body).await;
        assert_eq!(status, 200, "{text}");
        text
    }

    /// Address of the cache on a node, if it is open.
    pub fn redis(&self, node: usize) -> Option<SocketAddr> {
        self.nodes[node].as_ref()?.redis()
    }

    /// Address of a node's API port.
    pub fn api(&self, node: usize) -> SocketAddr {
        self.nodes[node].as_ref().expect("it runs").api.expect("open")
    }

    /// Removes the member `name` permanently, through `node`, even if it runs the cache. Retries
    /// until it succeeds, which needs a leader.
    pub async fn remove(&self, node: usize, name: &str) {
        let path = format!("/v1/cluster/members/{name}?force=true");
        let removed = async {
            while self.ask(node, "DELETE", &path, "").await.0 != 200 {
                tokio::task::yield_now().await;
            }
        };
        soon("the member is removed", removed).await;
    }

    pub async fn stop(&mut self, node: usize) {
        self.nodes[node].take().expect("it runs").stop().await;
    }

    pub async fn end(self) {
        let stopping = self.nodes.into_iter().flatten().map(|node| tokio::spawn(node.stop()));
        for stopped in stopping.collect::<Vec<_>>() {
            stopped.await.expect("it stops");
        }
    }

    async fn ask(&self, node: usize, verb: &str, target: &str, body: &str) -> (u16, String) {
        let reply = self.reply(node, verb, target, "", body).await;
        (reply.status, reply.text)
    }

    /// Sends a request and returns the response with its head. `lines` are complete header lines.
    pub async fn reply(
        &self,
        node: usize,
        verb: &str,
        target: &str,
        lines: &str,
        body: &str,
    ) -> Response {
        let mut stream = TcpStream::connect(self.api(node)).await.expect("it listens");
        let request = format!(
            "{verb} {target} HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: {}\r\n\
             content-type: application/x-www-form-urlencoded\r\n{lines}\r\n{body}",
            body.len()
        );
        // Sending fails if the server rejects the request early.
        let sent = stream.write_all(request.as_bytes()).await;
        let mut reply = Vec::new();
        let read = soon("an answer", stream.read_to_end(&mut reply)).await;
        assert!(!reply.is_empty(), "{verb} {target}: {sent:?} {read:?}");
        let reply = String::from_utf8_lossy(&reply);
        let (head, text) = reply.split_once("\r\n\r\n").expect("a head");
        let status = head.split(' ').nth(1).expect("a status").parse().expect("a number");
        Response { status, head: head.to_owned(), text: text.to_owned() }
    }
}

/// An HTTP response.
pub struct Response {
    pub status: u16,
    head: String,
    pub text: String,
}

impl Response {
    /// Value of a header. The name is case-insensitive.
    pub fn header(&self, name: &str) -> Option<&str> {
        let lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.into_iter().find(|(n, _)| n.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }
}

/// Waits for an event that must happen.
pub async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    match tokio::time::timeout(PATIENCE, future).await {
        Ok(value) => value,
        Err(_) => panic!("did not happen: {what}"),
    }
}
