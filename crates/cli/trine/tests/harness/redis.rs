//! Client for Redis, and real servers of Redis. `REDIS_SERVER=/path/to/valkey-server` selects
//! another server.

use super::{Home, Process, wait_until};
use std::{
    io::{BufRead, BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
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
    let program = std::env::var_os("REDIS_SERVER").unwrap_or_else(|| "redis-server".into());
    let version = Command::new(&program).arg("--version").output();
    version.expect("this test needs Redis: install redis-server, or set REDIS_SERVER");
    Command::new(program)
}

/// Starts a server of Redis on a free port, and waits until it answers.
pub fn start(home: &Home, options: &str) -> (Process, SocketAddr) {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, reserve_ports(1)));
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

/// Reserves `count` successive ports and their bus ports, and returns the first.
pub fn reserve_ports(count: u16) -> u16 {
    let offsets: Vec<u16> = (0..count).chain(10_000..10_000 + count).collect();
    testkit::reserve_ports(&offsets)
}
