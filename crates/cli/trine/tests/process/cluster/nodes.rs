//! Real processes that form a cluster.

use super::status::is_current;
use std::{
    fs,
    io::{self, BufRead, BufReader},
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{
        atomic::{AtomicU8, Ordering},
        mpsc::{Receiver, RecvTimeoutError, channel},
    },
    thread,
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// Maximum time for any expected event. A working node needs much less.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// Path of the `trine` binary under test.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_trine");
const API_PORT: u16 = 8848;
const PEER_PORT: u16 = 7848;

#[derive(Clone, Debug)]
pub struct NodeAddress {
    /// IP address, used by this node alone, so that all nodes can have the default ports.
    pub ip: Ipv4Addr,
    /// Network namespace of the node. `None` if the node runs in the same one as the test.
    pub netns: Option<String>,
}

/// Cluster flags that a node gets at its start.
enum ClusterFlags<'a> {
    /// Same settings as at the first start.
    All,
    /// No settings. The node uses what it has stored, or starts alone.
    None,
    JoinToken(&'a [String]),
}

/// Runs a command to its end. Returns exit code, standard output and standard error.
pub fn trine(command: &[&str]) -> (Option<i32>, String, String) {
    let done = Command::new(PROGRAM)
        .args(command)
        .stdin(Stdio::null())
        .output()
        .expect("the binary is built");
    let text = |bytes| String::from_utf8(bytes).expect("plain text");
    (done.status.code(), text(done.stdout), text(done.stderr))
}

/// One node: a data directory, and the process that uses it.
pub struct Node {
    pub address: NodeAddress,
    pub data: PathBuf,
    /// Binary for the next start of this node. Upgrade tests change it.
    pub program: PathBuf,
    /// Flags with the join token. Empty if the node has joined without a token.
    token_flags: Vec<String>,
    process: Option<Process>,
}

struct Process {
    child: Child,
    /// Receives a message when the node is ready. Disconnected when the process has ended.
    ready: Receiver<()>,
}

/// All nodes, and their common directory.
pub struct Cluster {
    pub nodes: Vec<Node>,
    /// Number of nodes that form the cluster. They are the first ones in `nodes`.
    founders: usize,
    directory: TempDir,
}

/// Loopback addresses that no other test uses, derived from the process id and the number of calls.
fn loopback_addresses(len: usize) -> Vec<NodeAddress> {
    static CALLS: AtomicU8 = AtomicU8::new(1);
    let call = CALLS.fetch_add(1, Ordering::Relaxed);
    let [.., high, low] = std::process::id().to_be_bytes();
    let address = |k: usize| {
        let last = u8::try_from(k + 1).expect("few nodes") + call * 8;
        NodeAddress { ip: Ipv4Addr::new(127, 64 | (high & 63), low, last), netns: None }
    };
    (0..len).map(address).collect()
}

impl Cluster {
    /// Creates nodes on loopback addresses, without starting them.
    pub fn on_loopback(len: usize) -> Self {
        Self::new(loopback_addresses(len))
    }

    /// Creates nodes without starting them.
    pub fn new(addresses: Vec<NodeAddress>) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join("secret"), "a secret of this test, long enough")
            .expect("a file");
        let node = |(k, address)| Node {
            address,
            data: directory.path().join(format!("node-{k}")),
            program: PROGRAM.into(),
            token_flags: Vec::new(),
            process: None,
        };
        let nodes: Vec<Node> = addresses.into_iter().enumerate().map(node).collect();
        Self { founders: nodes.len(), nodes, directory }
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
        let token_flags = self.nodes[k].token_flags.clone();
        let cluster_flags = if token_flags.is_empty() {
            ClusterFlags::All
        } else {
            ClusterFlags::JoinToken(&token_flags)
        };
        self.spawn(k, data, &cluster_flags);
    }

    /// Restarts a node without any cluster settings.
    pub fn start_bare(&mut self, k: usize) {
        let data = self.nodes[k].data.clone();
        self.spawn(k, &data, &ClusterFlags::None);
    }

    fn spawn(&mut self, k: usize, data: &Path, cluster_flags: &ClusterFlags<'_>) {
        let ip = self.nodes[k].address.ip;
        let mut command = vec![self.nodes[k].program.display().to_string(), "server".to_owned()];
        let mut flag = |name: &str, value: String| command.extend([name.to_owned(), value]);
        flag("--data", data.display().to_string());
        flag("--auth", "off".to_owned());
        flag("--listen-api", format!("{ip}:{API_PORT}"));
        flag("--listen-peer", format!("{ip}:{PEER_PORT}"));
        match cluster_flags {
            ClusterFlags::All => {
                let secret = self.directory.path().join("secret");
                flag("--expect", self.founders.to_string());
                flag("--cluster-secret-file", secret.display().to_string());
                for node in &self.nodes[..self.founders] {
                    flag("--join", format!("{}:{PEER_PORT}", node.address.ip));
                }
            }
            ClusterFlags::None => {}
            ClusterFlags::JoinToken(flags) => command.extend_from_slice(flags),
        }
        if let Some(netns) = &self.nodes[k].address.netns {
            command.splice(0..0, ["ip", "netns", "exec", netns].map(str::to_owned));
        }
        let log = fs::File::options().create(true).append(true).open(self.log(k)).expect("a log");
        let mut child = Command::new(&command[0])
            .args(&command[1..])
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .expect("the binary is built");
        let lines = BufReader::new(child.stdout.take().expect("piped")).lines();
        let (sender, ready) = channel();
        thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                if line.trim().starts_with("ready") {
                    // The error is ignored, because it only means that the test no longer waits for
                    // this node.
                    let _ = sender.send(());
                }
            }
        });
        let previous = self.nodes[k].process.replace(Process { child, ready });
        assert!(previous.is_none(), "one process per node at a time");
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
        let (code, output, errors) = trine(&["cluster", "join-token", "--server", &server]);
        assert_eq!(code, Some(0), "{errors}");
        // The output contains this command:
        // (umask 077; echo TOKEN > join-token) && trine server --join ADDRESS --token-file join-token
        let after = |word: &str| output.split([' ', ')']).skip_while(move |it| *it != word).nth(1);
        let (token, join) = (after("echo").expect("a token"), after("--join").expect("an address"));
        (token.to_owned(), join.to_owned())
    }

    /// Starts a new node with an empty disk and a join token. Returns its number.
    pub fn start_with_token(&mut self, token: &str, join: &str) -> usize {
        let data = self.directory.path().join(format!("node-{}", self.nodes.len()));
        let file = self.directory.path().join(format!("join-token-{}", self.nodes.len()));
        fs::write(&file, token).expect("a file");
        let k = self.add(data);
        let file = file.to_str().expect("plain text");
        self.nodes[k].token_flags =
            ["--join", join, "--token-file", file].map(str::to_owned).into();
        self.start(k);
        k
    }

    /// Adds a node at a new address without starting it.
    fn add(&mut self, data: PathBuf) -> usize {
        let mut address = self.nodes.last().expect("there are nodes").address.clone();
        let [a, b, c, d] = address.ip.octets();
        address.ip = Ipv4Addr::new(a, b, c, d + 1);
        let program = PROGRAM.into();
        self.nodes.push(Node { address, data, program, token_flags: Vec::new(), process: None });
        self.nodes.len() - 1
    }

    /// Waits until one of these nodes ends by itself. Returns its number, exit code and log.
    pub fn wait_exit(&mut self, nodes: &[usize]) -> (usize, Option<i32>, String) {
        let began = Instant::now();
        loop {
            for k in nodes.iter().copied() {
                let process = self.nodes[k].process.as_mut().expect("it was started");
                let ended = process.ready.recv_timeout(Duration::from_millis(100));
                if ended == Err(RecvTimeoutError::Disconnected) {
                    let code = process.child.wait().expect("it ran").code();
                    self.nodes[k].process = None;
                    return (k, code, fs::read_to_string(self.log(k)).unwrap_or_default());
                }
            }
            assert!(began.elapsed() < PATIENCE, "they run on");
        }
    }

    /// Waits until a node serves linearizable reads, or ends by itself. Returns the log of a node that has ended.
    pub fn wait_serves_or_ends(&mut self, k: usize) -> Option<String> {
        let began = Instant::now();
        while !is_current(self.api(k)) {
            let process = self.nodes[k].process.as_mut().expect("it was started");
            if process.child.try_wait().expect("it can be asked").is_some() {
                self.nodes[k].process = None;
                return Some(fs::read_to_string(self.log(k)).unwrap_or_default());
            }
            assert!(began.elapsed() < PATIENCE, "node {k} neither serves nor ends");
        }
        None
    }

    pub fn wait_ready(&self, k: usize) {
        let process = self.nodes[k].process.as_ref().expect("it was started");
        if process.ready.recv_timeout(PATIENCE).is_err() {
            let log = fs::read_to_string(self.log(k)).unwrap_or_default();
            let tail: Vec<&str> = log.lines().rev().take(30).collect();
            panic!("node {k} is not ready; the end of its log:\n{tail:#?}");
        }
    }

    pub fn wait_all_ready(&self) {
        for k in 0..self.nodes.len() {
            self.wait_ready(k);
        }
    }

    pub fn kill(&mut self, k: usize) {
        if let Some(mut process) = self.nodes[k].process.take() {
            process.child.kill().expect("it runs");
            process.child.wait().expect("it ran");
        }
    }

    /// Stops a node with SIGTERM and waits for its end.
    pub fn terminate(&mut self, k: usize) {
        self.signal(k, "TERM");
        let mut process = self.nodes[k].process.take().expect("it runs");
        let status = process.child.wait().expect("it ran");
        assert!(status.success(), "it did not stop cleanly: {status}");
    }

    pub fn signal(&self, k: usize, name: &str) {
        let process = self.nodes[k].process.as_ref().expect("it runs");
        let done = Command::new("kill")
            .args([&format!("-{name}"), &process.child.id().to_string()])
            .status()
            .expect("kill is there");
        assert!(done.success(), "kill -{name}: {done}");
        if name == "STOP" {
            wait_stopped(process.child.id());
        }
    }

    pub fn api(&self, k: usize) -> SocketAddr {
        SocketAddr::new(self.nodes[k].address.ip.into(), API_PORT)
    }

    pub fn apis(&self) -> Vec<SocketAddr> {
        (0..self.nodes.len()).map(|k| self.api(k)).collect()
    }

    pub fn log(&self, k: usize) -> PathBuf {
        self.directory.path().join(format!("node-{k}.log"))
    }

    pub fn directory(&self) -> &Path {
        self.directory.path()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for k in 0..self.nodes.len() {
            self.kill(k);
        }
        if thread::panicking() {
            for k in 0..self.nodes.len() {
                let log = fs::read_to_string(self.log(k)).unwrap_or_default();
                let tail: Vec<&str> = log.lines().rev().take(20).collect();
                eprintln!("node {k}, the end of its log, newest first:\n{}", tail.join("\n"));
            }
        }
    }
}

/// Waits until all threads of a process are stopped. `kill` returns while some may still run.
fn wait_stopped(process: u32) {
    let began = Instant::now();
    let is_stopped = |task: io::Result<fs::DirEntry>| {
        let stat = fs::read_to_string(task.expect("a thread").path().join("stat"));
        // In `stat`, the thread's state follows its name in parentheses. `T` means stopped.
        stat.is_ok_and(|stat| stat.rsplit(") ").next().is_some_and(|rest| rest.starts_with('T')))
    };
    while !fs::read_dir(format!("/proc/{process}/task")).expect("a process").all(is_stopped) {
        assert!(began.elapsed() < PATIENCE, "it does not stop");
        thread::yield_now();
    }
}
