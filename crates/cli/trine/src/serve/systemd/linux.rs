//! The calls on Linux.

use std::{
    io,
    os::{
        linux::net::SocketAddrExt,
        unix::{
            ffi::OsStrExt,
            net::{SocketAddr, UnixDatagram},
        },
    },
    path::Path,
    time::Duration,
};

/// The test that `sd_booted(3)` documents.
pub(super) fn is_running() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

pub(super) fn extend_timeout(time: Duration) {
    // `notify_started` reports a socket that does not work.
    let _ = notify(&format!("EXTEND_TIMEOUT_USEC={}\n", time.as_micros()));
}

pub(super) fn notify_started() {
    if let Err(error) = notify("READY=1\n") {
        tracing::warn!(%error, "systemd was not notified of the start: check NOTIFY_SOCKET");
    }
}

/// The protocol of `sd_notify(3)`. The crate `sd-notify` cannot reach an abstract socket.
fn notify(message: &str) -> io::Result<()> {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return Ok(()) };
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(&socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address)?;
    Ok(())
}

/// The variable alone proves nothing, because a process inherits it even if its output is
/// redirected.
#[expect(clippy::disallowed_methods, reason = "systemd describes the stream in this variable")]
pub(super) fn is_stderr_the_journal() -> bool {
    let Ok(journal) = std::env::var("JOURNAL_STREAM") else { return false };
    rustix::fs::fstat(io::stderr())
        .is_ok_and(|stderr| journal == format!("{}:{}", stderr.st_dev, stderr.st_ino))
}
