//! A real Redis server as a child process, and a minimal client for it.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

/// A process that ends with the test.
pub struct Server {
    process: Child,
    pub port: u16,
    pub bus_port: u16,
    folder: TempDir,
}

impl Server {
    /// Starts a server without a cluster.
    pub fn start() -> Self {
        Self::start_in(tempfile::tempdir().unwrap())
    }

    /// Starts a server with a nodes file.
    pub fn start_with(nodes_file: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("nodes.conf"), nodes_file).unwrap();
        Self::start_in(folder)
    }

    /// Starts the program in `REDIS_SERVER`, or `redis-server`.
    fn start_in(folder: TempDir) -> Self {
        let program = std::env::var_os("REDIS_SERVER").unwrap_or_else(|| "redis-server".into());
        let port = testkit::reserve_port();
        let bus_port = testkit::reserve_port();
        let process = Command::new(program)
            .args(["--bind", "127.0.0.1", "--save", "", "--cluster-enabled", "yes"])
            .args(["--cluster-node-timeout", "2000"])
            .args(["--port", &port.to_string(), "--cluster-port", &bus_port.to_string()])
            .arg("--dir")
            .arg(folder.path())
            .stdout(Stdio::null())
            .spawn()
            .expect("this test needs Redis: install redis-server, or set REDIS_SERVER");
        Self { process, port, bus_port, folder }
    }

    /// Runs a command. Returns an empty text while the server starts.
    pub fn run(&self, command: &str) -> String {
        let address = SocketAddr::from(([127, 0, 0, 1], self.port));
        let Ok(mut stream) = TcpStream::connect(address) else { return String::new() };
        stream.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
        stream.write_all(format!("{command}\r\n").as_bytes()).unwrap();
        let mut reader = BufReader::new(stream);
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        let Some(length) = line.strip_prefix('$') else { return line.trim_end().to_owned() };
        let mut text = vec![0; length.trim_end().parse().unwrap()];
        reader.read_exact(&mut text).unwrap();
        String::from_utf8(text).unwrap()
    }

    /// Subscribes to a channel. Reading from the connection does not block.
    pub fn subscribe(&self, channel: &str) -> TcpStream {
        let mut stream = TcpStream::connect(SocketAddr::from(([127, 0, 0, 1], self.port))).unwrap();
        stream.write_all(format!("SUBSCRIBE {channel}\r\n").as_bytes()).unwrap();
        stream.set_nonblocking(true).unwrap();
        stream
    }

    /// Nodes file that the server has written.
    pub fn nodes_file(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("nodes.conf")).unwrap()
    }

    pub fn kill(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The error is ignored, because the test may have killed the process already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
