//! A store of Trine or a server of Redis, and its commands.

use super::node::{Node, server};
use std::{
    io::Write,
    net::{Ipv4Addr, TcpListener},
    process::{Child, Command, Stdio},
};
use tempfile::TempDir;

/// A store. If it has its own process, that process is killed at the end of the test.
pub struct Store {
    node: Option<Node>,
    redis: Option<Child>,
    port: u16,
    data: Option<TempDir>,
}

fn redis_server() -> Command {
    let program = std::env::var_os("REDIS_SERVER").unwrap_or_else(|| "redis-server".into());
    Command::new(program)
}

/// Whether the programs of Redis are installed.
pub fn has_redis() -> bool {
    let runs = |mut program: Command| program.arg("--version").output().is_ok();
    runs(redis_server()) && runs(Command::new("redis-cli"))
}

/// Runs `redis-cli`. Returns whether it has succeeded, and its output.
pub fn run(arguments: &[&str]) -> (bool, String) {
    let output = Command::new("redis-cli").args(arguments).output().expect("it is installed");
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).trim().to_owned())
}

impl Store {
    /// Starts a store of Trine.
    pub fn trine() -> Self {
        let data = tempfile::tempdir().expect("a directory");
        let port = free_ports(1);
        let node = Some(Node::start(&mut server(data.path(), port)));
        Self { node, redis: None, port, data: Some(data) }
    }

    /// Starts a server of Redis.
    pub fn redis() -> Self {
        let data = tempfile::tempdir().expect("a directory");
        let port = free_ports(1);
        let process = redis_server()
            .args(["--bind", "127.0.0.1", "--save", "", "--cluster-enabled", "yes"])
            .args(["--cluster-node-timeout", "2000", "--port", &port.to_string()])
            .arg("--dir")
            .arg(data.path())
            .stdout(Stdio::null())
            .spawn()
            .expect("it is installed");
        let store = Self { node: None, redis: Some(process), port, data: Some(data) };
        super::wait("Redis answers", || store.ask(&["ping"]) == "PONG");
        store
    }

    /// A store of a node that the caller has started.
    pub fn at(port: u16) -> Self {
        Self { node: None, redis: None, port, data: None }
    }

    pub fn kill(&mut self) {
        self.node = None;
        if let Some(mut redis) = self.redis.take() {
            let _ = redis.kill();
            let _ = redis.wait();
        }
    }

    /// Kills the process, and starts it again with the same port and data.
    pub fn restart(&mut self) {
        self.kill();
        let data = self.data.as_ref().expect("the store has a process of its own");
        self.node = Some(Node::start(&mut server(data.path(), self.port)));
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Runs a command and returns its reply.
    pub fn ask(&self, command: &[&str]) -> String {
        run(&[&["-p", &self.port.to_string()], command].concat()).1
    }

    /// Runs commands, one in each line, on the stores that own their keys. Returns the lines of the replies.
    pub fn ask_all(&self, commands: &str) -> Vec<String> {
        let mut client = Command::new("redis-cli")
            .args(["-c", "-p", &self.port.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("it is installed");
        let mut input = client.stdin.take().expect("piped");
        let commands = commands.to_owned();
        let writer = std::thread::spawn(move || input.write_all(commands.as_bytes()));
        let output = client.wait_with_output().expect("it ends");
        writer.join().expect("a thread").expect("it reads all commands");
        String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Finds the first of `count` successive free ports whose bus ports are free, too. All these ports are below the
/// ephemeral range, so no outgoing connection takes them before the store starts.
pub fn free_ports(count: u16) -> u16 {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?.local_addr().ok();
    let distances = (0..count).chain(10_000..10_000 + count);
    let is_free =
        |port: u16| distances.clone().all(|it| port.checked_add(it).and_then(bind).is_some());
    let mut ports = std::iter::from_fn(|| bind(0)).map(|address| 10_000 + address.port() % 9_000);
    ports.find(|port| is_free(*port)).expect("a free port")
}
