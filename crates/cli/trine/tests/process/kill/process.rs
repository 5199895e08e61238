//! A server without a login.

use std::{
    collections::BTreeMap,
    io::{BufRead, BufReader},
    net::SocketAddr,
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

/// Maximum time for any expected event.
pub const PATIENCE: Duration = Duration::from_secs(60);

pub struct Process {
    child: Child,
    /// Addresses by protocol, as the banner shows them.
    addresses: BTreeMap<String, SocketAddr>,
}

impl Process {
    /// Starts a server with further options, and waits until it is ready.
    pub fn start(data: &Path, options: &[&str]) -> Self {
        let mut child = Command::new(env!("CARGO_BIN_EXE_trine"))
            .args(["server", "--listen-api", "127.0.0.1:0", "--auth", "off", "--data"])
            .arg(data)
            .args(options)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary is built");
        let lines = BufReader::new(child.stdout.take().expect("piped")).lines();
        let mut addresses = BTreeMap::new();
        for line in lines.map_while(Result::ok) {
            let mut words = line.split_whitespace();
            let (name, address) = (words.next(), words.next().and_then(|word| word.parse().ok()));
            addresses.extend(name.map(str::to_owned).zip(address));
            if name == Some("ready") {
                break;
            }
        }
        Self { child, addresses }
    }

    pub fn address(&self, protocol: &str) -> SocketAddr {
        self.addresses[protocol]
    }

    pub fn kill(mut self) {
        self.child.kill().expect("it runs");
        self.child.wait().expect("it ran");
    }
}
