//! A process of Trine with one or more stores.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
};

/// A process that ends with the test.
pub struct Node {
    process: Child,
    /// Listeners by protocol, as the banner shows them.
    addresses: Vec<(String, SocketAddr)>,
}

/// Command that starts a node whose first store has this port.
pub fn server(data: &Path, port: u16) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trine"));
    command
        .args(["server", "--auth", "off", "--listen-api", "127.0.0.1:0"])
        .args(["--listen-peer", "127.0.0.1:0"])
        .args(["--listen-redis", &format!("127.0.0.1:{port}"), "--cache-cluster", "manual"])
        .args(["--cache-node-timeout", "2s", "--cache-persist", "always", "--data"])
        .arg(data);
    command
}

impl Node {
    /// Starts a node, and waits until it is ready.
    pub fn start(server: &mut Command) -> Self {
        let process = server.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
        let mut node =
            Self { process: process.expect("the binary is built"), addresses: Vec::new() };
        let lines = BufReader::new(node.process.stdout.take().expect("piped")).lines();
        for line in lines.map_while(Result::ok) {
            let mut words = line.split_whitespace();
            let (name, address) = (words.next(), words.next().and_then(|word| word.parse().ok()));
            if name == Some("ready") {
                return node;
            }
            node.addresses.extend(name.map(str::to_owned).zip(address));
        }
        panic!("the server has not started");
    }

    pub fn addresses(&self, protocol: &str) -> Vec<SocketAddr> {
        let matching = self.addresses.iter().filter(|(name, _)| name == protocol);
        matching.map(|(_, address)| *address).collect()
    }

    /// Runs a command of `trine`. Returns its output and its messages.
    pub fn run(&self, command: &str) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_trine"))
            .args(command.split(' '))
            .env("TRINE_SERVER", format!("http://{}", self.addresses("nacos")[0]))
            .output()
            .expect("the binary is built");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    /// Values of a metric, one for each store.
    pub fn metric(&self, name: &str) -> Vec<u64> {
        let mut socket = TcpStream::connect(self.addresses("nacos")[0]).expect("it listens");
        socket.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("sent");
        let mut page = String::new();
        socket.read_to_string(&mut page).expect("a page");
        let series =
            page.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix("{store="));
        series.filter_map(|line| line.split_once(' ')?.1.parse().ok()).collect()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
