//! Client for Redis, and real servers of Redis. `REDIS_SERVER=/path/to/valkey-server` selects another server.

use super::{Home, Process, wait_until};
use std::{
    io::{BufRead, BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    process::{Command, Stdio},
};

pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub fn open(address: SocketAddr) -> Self {
        Self(BufReader::new(super::connect(address)))
    }

    /// Sends an inline command. `None` if the connection is closed.
    pub fn send(&mut self, command: &str) -> Option<()> {
        self.0.get_mut().write_all(format!("{command}\r\n").as_bytes()).ok()
    }

    /// Reads the next line of the replies. `None` if the connection is closed.
    pub fn receive(&mut self) -> Option<String> {
        let mut line = String::new();
        let length = self.0.read_line(&mut line).ok()?;
        (length > 0).then(|| line.trim_end().to_owned())
    }

    pub fn ask(&mut self, command: &str) -> Option<String> {
        self.send(command)?;
        self.receive()
    }
}

fn server() -> Command {
    Command::new(std::env::var_os("REDIS_SERVER").unwrap_or_else(|| "redis-server".into()))
}

/// Whether a test must be skipped, because the programs of Redis are not installed. Prints a notice then.
pub fn is_missing() -> bool {
    let runs = |mut program: Command| program.arg("--version").output().is_ok();
    let is_missing = !(runs(server()) && runs(Command::new("redis-cli")));
    if is_missing {
        eprintln!("skipped: redis-server and redis-cli are not installed");
    }
    is_missing
}

/// Starts a server of Redis on a free port, and waits until it answers.
pub fn start(home: &Home, options: &str) -> (Process, SocketAddr) {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_ports(1)));
    let process = Process::spawn(
        server()
            .args(["--bind", "127.0.0.1", "--save", "", "--port", &address.port().to_string()])
            .args(options.split_whitespace())
            .current_dir(home.path("."))
            .stdout(Stdio::null()),
    );
    wait_until("Redis listens", || TcpStream::connect(address).is_ok());
    assert_eq!(Connection::open(address).ask("ping").as_deref(), Some("+PONG"));
    (process, address)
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
