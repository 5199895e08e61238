//! Errors that end a workload, and wrong replies.

use std::{io, net::SocketAddr, path::PathBuf, time::Duration};

/// Error that ends a workload: what happened, where, and what to do.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    #[error("{} does not start: {source}; is it built (`cargo build --release -p trine`)?", path.display())]
    Start { path: PathBuf, source: io::Error },
    #[error("{what}: {source}")]
    System { what: &'static str, source: io::Error },
    #[error("{address} is not ready after {waited:?}: start the server by hand to see its log")]
    NotReady { address: SocketAddr, waited: Duration },
    #[error("the server has exited ({0}): start it by hand to see its log")]
    Ended(std::process::ExitStatus),
    #[error("process {pid} cannot be read: {source}; is it the running server?")]
    Process { pid: u32, source: io::Error },
    #[error("a running server is not a cluster: use --bin instead of --server")]
    NoCluster,
    #[error("this workload starts its own server: use --bin instead of --server")]
    NoBinary,
    #[error("{} has failed: {reason}; tests/conformance/README.md lists what it needs", path.display())]
    Client { path: PathBuf, reason: String },
    #[error("the recorded counts in {}: {source}; `--record REASON` creates a missing file", path.display())]
    Counts { path: PathBuf, source: io::Error },
    #[error("{flag} would have no effect: add the workload `{workload}`")]
    UnusedFlag { flag: &'static str, workload: &'static str },
    #[error("valgrind has counted no instructions: may `vgdb` attach to processes (ptrace)?")]
    NotCounted,
    #[error("no cluster with a leader after {0:?}: start the servers by hand to see their logs")]
    NotFormed(Duration),
    #[error("the traffic between nodes cannot be read: {0}; is `ss` of iproute2 installed?")]
    Connections(String),
    #[error("`{command}` has failed: {reason}; a shaped network needs util-linux and iproute2")]
    Network { command: String, reason: String },
    #[error("wrong reply during the preparation: {0}")]
    Prepare(#[from] WrongReply),
}

/// A wrong reply. It is counted, and the run fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct WrongReply(pub(crate) String);

impl WrongReply {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Describes the expected reply and the beginning of the actual one.
    pub(crate) fn expected(what: &str, got: &[u8]) -> Self {
        const SHOWN_BYTES_MAX: usize = 200;
        let got = &got[..got.len().min(SHOWN_BYTES_MAX)];
        Self(format!("expected {what}, got {:?}", String::from_utf8_lossy(got)))
    }
}
