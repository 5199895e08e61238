//! The server under load: a running one, or one that is started for a workload and stopped
//! afterwards.

use crate::{
    cluster::{self, Member},
    grpc::Grpc,
    problem::Problem,
    resp::Resp,
};
use base::Engine;
use std::{
    env, io,
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};
use testkit::process::{Process, trine_command, wait_for};
use tokio::net::TcpStream;

/// Offset from the API port to the gRPC port. SDKs compute the gRPC port this way.
pub(crate) const GRPC_PORT_OFFSET: u16 = 1000;
const READY_TIMEOUT: Duration = Duration::from_secs(30);
const READY_RETRY: Duration = Duration::from_millis(20);
const OPEN_RETRY: Duration = Duration::from_micros(200);
const LOG_NAME: &str = "server";

/// Kind of server, which decides how it is started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerKind {
    /// Trine with this consensus engine, or with its default.
    Trine(Option<Engine>),
    RNacos,
    Etcd,
    /// Redis or Valkey.
    Redis,
}

/// Origin of the servers: a running process, or a binary.
#[derive(Clone, Debug)]
pub(crate) enum ServerSource {
    Running { api: SocketAddr, pid: u32 },
    Binary { name: &'static str, kind: ServerKind, path: PathBuf },
}

impl ServerSource {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Running { .. } => "running",
            Self::Binary { name, .. } => name,
        }
    }

    /// Returns a server that is ready.
    pub(crate) async fn server(&self) -> Result<Server, Problem> {
        match self {
            Self::Running { api, pid } => {
                let server = Server::at(ServerKind::Trine(None), *api, *pid, None);
                server.wait_ready().await?;
                Ok(server)
            }
            Self::Binary { name: _, kind, path } => {
                let data = data_folder()?;
                let mut server = start(*kind, path, data)?;
                server.wait_open().await?;
                server.wait_ready().await?;
                Ok(server)
            }
        }
    }
}

/// Server under load.
pub(crate) struct Server {
    pub(crate) kind: ServerKind,
    pub(crate) api: SocketAddr,
    pub(crate) grpc: SocketAddr,
    pub(crate) metrics: SocketAddr,
    pub(crate) pid: u32,
    process: Option<ChildProcess>,
}

/// A process started by this program, with its files. Dropping it ends the process.
struct ChildProcess {
    child: Process,
    command: Command,
    data: tempfile::TempDir,
    is_killed: bool,
}

impl Drop for ChildProcess {
    /// A binary with instrumentation writes its profile when it exits, but not if it is killed.
    fn drop(&mut self) {
        if env::var_os("LLVM_PROFILE_FILE").is_some() && matches!(self.child.0.try_wait(), Ok(None))
        {
            self.child.signal("TERM");
            wait_for("the server exits, and writes its profile", || self.child.exit_code());
        }
    }
}

pub(crate) fn data_folder() -> Result<tempfile::TempDir, Problem> {
    tempfile::tempdir().map_err(|source| Problem::System { what: "the data folder", source })
}

/// Starts a server on free ports, without waiting until they are open.
pub(crate) fn start(
    kind: ServerKind,
    path: &Path,
    data: tempfile::TempDir,
) -> Result<Server, Problem> {
    let member = Member::on_reserved_ports();
    let settings = match kind {
        ServerKind::Etcd => cluster::etcd(&[member], 0),
        ServerKind::Trine(_) | ServerKind::RNacos | ServerKind::Redis => Vec::new(),
    };
    launch(kind, &[path], data, member.api, &settings)
}

/// Starts a server at this address. `settings` make it a member of a cluster. They are command-line
/// flags for Trine, etcd and Redis, and environment variables for r-nacos. `program` is the
/// binary, or a command that ends with it.
pub(crate) fn launch(
    kind: ServerKind,
    program: &[&Path],
    data: tempfile::TempDir,
    api: SocketAddr,
    settings: &[(&str, String)],
) -> Result<Server, Problem> {
    let mut command = match kind {
        ServerKind::Trine(_) => trine_command(program, &["server"]),
        ServerKind::Etcd | ServerKind::Redis | ServerKind::RNacos => {
            let mut command = Command::new(program[0]);
            command.args(&program[1..]);
            command
        }
    };
    match kind {
        ServerKind::Trine(engine) => {
            command.env("TRINE_AUTH", "off"); // a flag in `settings` overrides it
            command.arg("--listen-api").arg(api.to_string());
            command.arg("--data").arg(data.path().join("data"));
            command.args(engine.iter().flat_map(|engine| ["--consensus", engine.name()]));
            for (flag, value) in settings {
                command.arg(flag).arg(value);
            }
        }
        ServerKind::Etcd => {
            command.arg("--data-dir").arg(data.path().join("data"));
            command.args(settings.iter().map(|(flag, value)| format!("{flag}={value}")));
        }
        ServerKind::Redis => {
            command.args(["--bind", "127.0.0.1", "--port"]).arg(api.port().to_string());
            command.arg("--dir").arg(data.path());
            command.args(["--save", "", "--appendonly", "yes", "--appendfsync", "always"]);
            for (flag, words) in settings {
                command.arg(flag).args(words.split(' '));
            }
        }
        ServerKind::RNacos => {
            // By default, it writes a line for each request. Trine does not.
            command.env("RUST_LOG", "warn");
            command.env("RNACOS_HTTP_PORT", api.port().to_string());
            command.env("RNACOS_GRPC_PORT", (api.port() + GRPC_PORT_OFFSET).to_string());
            command.env("RNACOS_HTTP_CONSOLE_PORT", "0");
            command.env("RNACOS_DATA_DIR", data.path().join("data"));
            command.env("RNACOS_CONFIG_DB_DIR", data.path().join("data"));
            command.envs(settings.iter().map(|(name, value)| (name, value)));
        }
    }
    let child = Process::spawn_server(command.stdin(Stdio::null()), data.path(), LOG_NAME)
        .map_err(|source| Problem::Start { path: program[0].to_owned(), source })?;
    let pid = child.0.id();
    Ok(Server::at(kind, api, pid, Some(ChildProcess { child, command, data, is_killed: false })))
}

impl Server {
    fn at(kind: ServerKind, api: SocketAddr, pid: u32, process: Option<ChildProcess>) -> Self {
        let grpc = SocketAddr::new(api.ip(), api.port().saturating_add(GRPC_PORT_OFFSET));
        let has_one_port = matches!(kind, ServerKind::Etcd | ServerKind::Redis);
        Self { kind, api, grpc: if has_one_port { api } else { grpc }, metrics: api, pid, process }
    }

    /// Stops the process in order.
    pub(crate) async fn stop(&mut self) -> Result<(), Problem> {
        let failed = |source| Problem::System { what: "the stop", source };
        let process = self.process.as_mut().ok_or(Problem::NoCluster)?;
        process.child.signal("TERM");
        while process.child.0.try_wait().map_err(failed)?.is_none() {
            tokio::time::sleep(READY_RETRY).await;
        }
        Ok(())
    }

    /// Starts a stopped process with its data. Does not wait until it is ready.
    pub(crate) fn start_again(&mut self) -> Result<(), Problem> {
        let process = self.process.as_mut().ok_or(Problem::NoCluster)?;
        process.child = Process::spawn_server(&mut process.command, process.data.path(), LOG_NAME)
            .map_err(|source| Problem::System { what: "the restart", source })?;
        self.pid = process.child.0.id();
        Ok(())
    }

    async fn accepts_client(&self) -> bool {
        match self.kind {
            ServerKind::Trine(_) | ServerKind::RNacos => Grpc::open(self.grpc, None).await.is_ok(),
            ServerKind::Etcd => cluster::get_page(self.api, "/health").await.is_some(),
            ServerKind::Redis => match Resp::open(self.api).await {
                Ok(mut client) => client.call(&[&["PING"]], "+PONG\r\n").await.is_ok(),
                Err(_) => false,
            },
        }
    }

    /// Kills a process started by this program, without an orderly stop. Returns the time of the
    /// signal.
    ///
    /// Neither waits for its end nor deletes its files, because that can take longer than the
    /// failover that is measured.
    pub(crate) fn kill(&mut self) -> Result<Instant, Problem> {
        let process = self.process.as_mut().ok_or(Problem::NoCluster)?;
        let at = Instant::now();
        process.child.0.kill().map_err(|source| Problem::System { what: "the kill", source })?;
        process.is_killed = true;
        Ok(at)
    }

    /// Disk space of the server's data, in bytes. `None` unless this program has started the
    /// server.
    pub(crate) fn disk_bytes(&self) -> Result<Option<u64>, Problem> {
        let bytes = self.process.as_ref().map(|it| allocated_bytes(&it.data.path().join("data")));
        bytes.transpose().map_err(|source| Problem::System { what: "the data folder", source })
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.is_killed)
    }

    /// Waits until both ports accept connections.
    pub(crate) async fn wait_open(&mut self) -> Result<(), Problem> {
        let until = Instant::now() + READY_TIMEOUT;
        for address in [self.api, self.grpc] {
            while TcpStream::connect(address).await.is_err() {
                if let Some(process) = &mut self.process
                    && let Ok(Some(status)) = process.child.0.try_wait()
                {
                    return Err(Problem::Ended(status));
                }
                if Instant::now() > until {
                    return Err(Problem::NotReady { address, waited: READY_TIMEOUT });
                }
                tokio::time::sleep(OPEN_RETRY).await;
            }
        }
        Ok(())
    }

    /// Waits until the server accepts a client.
    pub(crate) async fn wait_ready(&self) -> Result<(), Problem> {
        let until = Instant::now() + READY_TIMEOUT;
        while !self.accepts_client().await {
            if Instant::now() > until {
                return Err(Problem::NotReady { address: self.grpc, waited: READY_TIMEOUT });
            }
            tokio::time::sleep(READY_RETRY).await;
        }
        Ok(())
    }
}

/// Disk space of all files below a folder, without their holes.
fn allocated_bytes(folder: &Path) -> io::Result<u64> {
    const BLOCK_BYTES: u64 = 512;
    let mut bytes = 0;
    for entry in folder.read_dir()? {
        let entry = entry?;
        bytes += match entry.metadata() {
            Ok(metadata) if metadata.is_dir() => allocated_bytes(&entry.path())?,
            Ok(metadata) => metadata.blocks() * BLOCK_BYTES,
            // The server has just replaced the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
            Err(error) => return Err(error),
        };
    }
    Ok(bytes)
}

/// Reserves a loopback address and its gRPC port.
pub(crate) fn reserve_address() -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, testkit::reserve_ports(&[0, GRPC_PORT_OFFSET])))
}
