//! A store of Trine or a server of Redis, and its commands.

use crate::harness::{Home, Process, Server, redis};
use std::{
    io::Write,
    process::{Command, Stdio},
};

/// A store. If it has its own process, that process is killed at the end of the test.
pub struct Store {
    port: u16,
    process: Option<Process>,
    home: Option<Home>,
}

/// Arguments that start a node whose first store has this port.
pub fn server_line(port: u16, options: &str) -> String {
    format!(
        "server --auth off --data data --listen-api 127.0.0.1:0 \
         --listen-redis 127.0.0.1:{port} --cache-cluster manual --cache-node-timeout 2s \
         --cache-persist always {options}"
    )
}

/// Runs `redis-cli`. Returns whether it has succeeded, and its output.
pub fn run(arguments: &[&str]) -> (bool, String) {
    let output =
        Command::new("redis-cli").args(arguments).output().expect("this test needs redis-cli");
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).trim().to_owned())
}

impl Store {
    /// Starts a store of Trine.
    pub fn trine() -> Self {
        let mut store =
            Self { port: redis::reserve_ports(1), process: None, home: Some(Home::new()) };
        store.restart();
        store
    }

    /// Starts a server of Redis.
    pub fn redis() -> Self {
        let home = Home::new();
        let (process, address) =
            redis::start(&home, "--cluster-enabled yes --cluster-node-timeout 2000");
        Self { port: address.port(), process: Some(process), home: Some(home) }
    }

    /// A store of a node that the caller has started.
    pub fn at(port: u16) -> Self {
        Self { port, process: None, home: None }
    }

    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Kills the process, and starts Trine with the same port and data.
    pub fn restart(&mut self) {
        self.kill();
        let home = self.home.as_ref().expect("the store has a process of its own");
        self.process = Some(Server::start(home, &server_line(self.port, "")).process);
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Runs a command and returns its reply.
    pub fn ask(&self, command: &[&str]) -> String {
        run(&[&["-p", &self.port.to_string()], command].concat()).1
    }

    /// Runs commands, one in each line, on the stores that own their keys. Returns the lines of the
    /// replies.
    pub fn ask_all(&self, commands: &str) -> Vec<String> {
        let mut client = Command::new("redis-cli")
            .args(["-c", "-p", &self.port.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("this test needs redis-cli");
        let mut input = client.stdin.take().expect("piped");
        let commands = commands.to_owned();
        let writer = std::thread::spawn(move || input.write_all(commands.as_bytes()));
        let output = client.wait_with_output().expect("it ends");
        writer.join().expect("a thread").expect("it reads all commands");
        String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
    }
}
