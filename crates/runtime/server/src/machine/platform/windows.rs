//! Windows. Nodes have no data directory there, so owners, modes and volumes are reported as
//! unknown.

use mio::event::Event;
use std::{
    env, io,
    net::{Ipv4Addr, TcpListener, TcpStream},
    path::Path,
    sync::LazyLock,
    time::{Duration, Instant},
};

pub(crate) type LocalStream = TcpStream;
pub(crate) type PolledLocalStream = mio::net::TcpStream;
pub(crate) type AsyncLocalStream = tokio::net::TcpStream;

/// mio watches a socket again only after an operation has returned `WouldBlock`.
pub(crate) const SHORT_READ_RESUMES_EVENTS: bool = false;

/// `Instant` reads the performance counter, which also counts during standby and hibernation.
static START: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Connects two sockets over loopback. Fails if another process connects first, because a store
/// trusts the other end.
pub(crate) fn local_pair() -> io::Result<(LocalStream, LocalStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, from) = listener.accept()?;
    if from != near.local_addr()? {
        return Err(io::Error::other(format!(
            "another program at {from} connected to a store's private port"
        )));
    }
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    Ok((near, far))
}

/// After each read without input, mio reports the socket as writable again. Reading on that event
/// would loop forever.
pub(crate) fn may_have_input(event: &Event) -> bool {
    event.is_readable() || event.is_read_closed() || event.is_error()
}

pub(crate) fn monotonic_nanos() -> u64 {
    u64::try_from(START.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

/// Elapsed time, as an upper bound. Windows counts CPU time in ticks that are much longer than a
/// store's turn.
pub(crate) fn thread_cpu() -> Duration {
    START.elapsed()
}

/// Does nothing, because Windows has no such limit for sockets.
pub fn raise_open_files_limit() {}

pub(crate) fn system_name() -> String {
    format!("Windows {}", env::consts::ARCH)
}

pub(crate) fn user() -> Option<u32> {
    None
}

pub(crate) fn owner(_path: &Path) -> Option<u32> {
    None
}

pub(crate) fn mode(_path: &Path) -> Option<u32> {
    None
}

pub(crate) fn volume_id(_path: &Path) -> Option<u64> {
    None
}

pub(crate) fn volume_bytes(_path: &Path) -> Option<(u64, u64)> {
    None
}
