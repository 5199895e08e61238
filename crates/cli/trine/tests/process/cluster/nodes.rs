//! Real processes that form a cluster.

use crate::harness::{Home, PROGRAM, Server, engine, wait_for};
use base::Engine;
use std::{
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::atomic::{AtomicU32, Ordering},
};

const API_PORT: u16 = 8848;
const PEER_PORT: u16 = 7848;

#[derive(Clone, Debug)]
pub struct NodeAddress {
    /// IP address, used by this node alone, so that all nodes can have the default ports.
    pub ip: Ipv4Addr,
    /// Network namespace of the node. `None` if the node runs in the same one as the test.
    pub netns: Option<String>,
}

/// One node: a data directory, and the process that uses it.
pub struct Node {
    pub address: NodeAddress,
    pub data: PathBuf,
    /// Binary for the next start of this node. Upgrade tests change it.
    pub program: PathBuf,
    /// Setting `consensus` for the next start of this node.
    pub engine: Option<Engine>,
    /// Flags with the join token. Empty if the node has joined without a token.
    token_flags: String,
    server: Option<Server>,
}

/// All nodes, and their common directory.
pub struct Cluster {
    pub nodes: Vec<Node>,
    /// Number of nodes that form the cluster. They are the first ones in `nodes`.
    founders: usize,
    /// Flags for the cache of each node; `None` if they have none.
    cache_flags: Option<&'static str>,
    auth_flags: &'static str,
    pub home: Home,
}

/// Loopback addresses that no other test uses, derived from the process id and the number of calls.
fn loopback_addresses(len: usize) -> Vec<NodeAddress> {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    let call = CALLS.fetch_add(1, Ordering::Relaxed);
    assert!(call < 128 && len < 8, "an address has 7 bits for the cluster, and 3 for the node");
    let base =
        Ipv4Addr::new(127, 64, 0, 1).to_bits() + (std::process::id() % 4096 * 128 + call) * 8;
    let address = |k: usize| NodeAddress { ip: (base + k as u32).into(), netns: None };
    (0..len).map(address).collect()
}

impl Cluster {
    /// Creates nodes on loopback addresses, without starting them.
    pub fn on_loopback(len: usize) -> Self {
        Self::new(loopback_addresses(len))
    }

    /// Creates nodes without starting them.
    pub fn new(addresses: Vec<NodeAddress>) -> Self {
        let home = Home::new();
        home.write("secret", "a secret of this test, long enough");
        let node = |(k, address)| Node {
            address,
            data: home.path(&format!("node-{k}")),
            program: PROGRAM.into(),
            engine: Some(engine()),
            token_flags: String::new(),
            server: None,
        };
        let nodes: Vec<Node> = addresses.into_iter().enumerate().map(node).collect();
        Self { founders: nodes.len(), nodes, cache_flags: None, auth_flags: "--auth off", home }
    }

    /// Gives all nodes this engine, whichever one the other tests use.
    pub fn with_engine(mut self, engine: Engine) -> Self {
        self.nodes.iter_mut().for_each(|node| node.engine = Some(engine));
        self
    }

    /// Gives all nodes a cache with these flags. Its mode is `auto` unless they name one. `{ip}`
    /// stands for the node's address.
    pub fn with_cache(mut self, flags: &'static str) -> Self {
        self.cache_flags = Some(flags);
        self
    }

    /// Requires logins, and gives the administrator this password.
    pub fn with_login(mut self, password: &str) -> Self {
        self.home.write("password", password);
        self.auth_flags = "--admin-password-file password";
        self
    }

    /// Starts all nodes and waits until they are ready.
    pub fn started(mut self) -> Self {
        for k in 0..self.nodes.len() {
            self.start(k);
        }
        self.wait_all_ready();
        self
    }

    /// Starts a node, always with the same flags. The first start forms the cluster, each later one
    /// is a rejoin.
    pub fn start(&mut self, k: usize) {
        let data = self.nodes[k].data.clone();
        self.start_from(k, &data);
    }

    /// Starts a node on another data directory.
    pub fn start_from(&mut self, k: usize, data: &Path) {
        let mut flags = self.nodes[k].token_flags.clone();
        if flags.is_empty() {
            flags = format!("--expect {} --cluster-secret-file secret", self.founders);
            for node in &self.nodes[..self.founders] {
                flags += &format!(" --join {}:{PEER_PORT}", node.address.ip);
            }
        }
        self.spawn(k, data, &flags);
    }

    /// Restarts a node without any cluster settings but its engine.
    pub fn start_bare(&mut self, k: usize) {
        self.start_with(k, "");
    }

    /// Restarts a node with only these cluster settings.
    pub fn start_with(&mut self, k: usize, cluster_flags: &str) {
        let data = self.nodes[k].data.clone();
        self.spawn(k, &data, cluster_flags);
    }

    fn spawn(&mut self, k: usize, data: &Path, cluster_flags: &str) {
        let node = &mut self.nodes[k];
        assert!(node.server.is_none(), "one process per node at a time");
        let NodeAddress { ip, netns } = &node.address;
        let mut program =
            netns.as_ref().map_or(Vec::new(), |netns| vec!["ip", "netns", "exec", netns]);
        program.push(node.program.to_str().expect("plain text"));
        let cache = |flags: &str| {
            if flags == "--cache-cluster off" {
                return format!("--name node{k}");
            }
            let mode = if flags.contains("--cache-cluster") { "" } else { "--cache-cluster auto" };
            let flags = flags.replace("{ip}", &ip.to_string());
            // On a busy machine, a script that fills a large key can reach any time limit.
            let scripts = "--cache-script-time-limit 0";
            format!("{mode} --name node{k} --listen-redis {ip}:0 {scripts} {flags}")
        };
        let cache = self.cache_flags.map(cache).unwrap_or_default();
        let auth = self.auth_flags;
        let line = format!(
            "server {auth} --listen-api {ip}:{API_PORT} --listen-peer {ip}:{PEER_PORT} {cluster_flags} {cache}"
        );
        let mut command = self.home.command_through(&program, &line);
        match node.engine {
            Some(engine) => command.env("TRINE_CONSENSUS", engine.name()),
            None => command.env_remove("TRINE_CONSENSUS"),
        };
        command.arg("--data").arg(data);
        node.server = Some(Server::spawn(&self.home, &format!("node-{k}"), command));
    }

    fn server(&mut self, k: usize) -> &mut Server {
        self.nodes[k].server.as_mut().expect("it was started")
    }

    /// Starts another process on a copy of a data directory, at a new address. Returns its number.
    pub fn start_duplicate(&mut self, copy: &Path) -> usize {
        let duplicate = self.add(copy.to_owned());
        self.start(duplicate);
        duplicate
    }

    /// Creates a join token at a node. Returns the token and the address to join.
    pub fn create_token(&self, by: usize) -> (String, String) {
        let server = format!("http://{}", self.api(by));
        let (code, output, errors) =
            self.home.run(&format!("cluster join-token --server {server}"));
        assert_eq!(code, 0, "{errors}");
        // The output contains this command: (umask 077; echo TOKEN > join-token) && trine server
        // --join ADDRESS --token-file join-token
        let after = |word: &str| output.split([' ', ')']).skip_while(move |it| *it != word).nth(1);
        let (token, join) = (after("echo").expect("a token"), after("--join").expect("an address"));
        (token.to_owned(), join.to_owned())
    }

    /// Starts a new node with an empty disk and a join token. Returns its number.
    pub fn start_with_token(&mut self, token: &str, join: &str) -> usize {
        let k = self.add(self.home.path(&format!("node-{}", self.nodes.len())));
        self.home.write(&format!("join-token-{k}"), token);
        self.nodes[k].token_flags = format!("--join {join} --token-file join-token-{k}");
        self.start(k);
        k
    }

    /// Adds a node at a new address without starting it. It has the engine of the last node.
    fn add(&mut self, data: PathBuf) -> usize {
        let last = self.nodes.last().expect("there are nodes");
        let (mut address, engine) = (last.address.clone(), last.engine);
        let [a, b, c, d] = address.ip.octets();
        address.ip = Ipv4Addr::new(a, b, c, d + 1);
        let program = PROGRAM.into();
        self.nodes.push(Node {
            address,
            data,
            program,
            engine,
            token_flags: String::new(),
            server: None,
        });
        self.nodes.len() - 1
    }

    /// Waits until one of these nodes ends by itself. Returns its number, exit code and log.
    pub fn wait_exit(&mut self, nodes: &[usize]) -> (usize, i32, String) {
        wait_for("a node ends", || nodes.iter().find_map(|k| self.ended(*k)))
    }

    /// Number, exit code and log of a node, if it has ended.
    fn ended(&mut self, k: usize) -> Option<(usize, i32, String)> {
        let code = self.server(k).process.exit_code()?;
        self.kill(k);
        Some((k, code, self.log(k)))
    }

    pub fn wait_ready(&mut self, k: usize) {
        self.server(k).wait_ready();
    }

    pub fn wait_all_ready(&mut self) {
        for k in 0..self.nodes.len() {
            self.wait_ready(k);
        }
    }

    pub fn kill(&mut self, k: usize) {
        self.nodes[k].server = None;
    }

    /// Stops a node with SIGTERM and waits for its end.
    pub fn terminate(&mut self, k: usize) {
        self.nodes[k].server.take().expect("it runs").stop();
    }

    pub fn signal(&self, k: usize, name: &str) {
        self.nodes[k].server.as_ref().expect("it runs").process.signal(name);
    }

    pub fn api(&self, k: usize) -> SocketAddr {
        SocketAddr::new(self.nodes[k].address.ip.into(), API_PORT)
    }

    /// The addresses of the stores of all running nodes. Each start chooses new ports.
    pub fn stores(&self) -> Vec<SocketAddr> {
        let servers = self.nodes.iter().filter_map(|node| node.server.as_ref());
        servers.flat_map(|server| server.addresses("redis")).collect()
    }

    pub fn apis(&self) -> Vec<SocketAddr> {
        (0..self.nodes.len()).map(|k| self.api(k)).collect()
    }

    pub fn banner(&self, k: usize) -> String {
        std::fs::read_to_string(self.home.path(&format!("node-{k}.out"))).expect("it was started")
    }

    pub fn log(&self, k: usize) -> String {
        self.home.log(&format!("node-{k}"))
    }
}
