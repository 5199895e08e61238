//! Linux and macOS.

use mio::event::Event;
use rustix::{
    process::{Resource, Rlimit, geteuid, getrlimit, setrlimit},
    system::uname,
    time::{ClockId, clock_gettime},
};
use std::{io, os::unix::fs::MetadataExt, path::Path, time::Duration};

/// One end of a connection within this process.
pub(crate) type LocalStream = std::os::unix::net::UnixStream;
/// A [`LocalStream`] of a store's thread.
pub(crate) type PolledLocalStream = mio::net::UnixStream;
/// A [`LocalStream`] of a task.
pub(crate) type AsyncLocalStream = tokio::net::UnixStream;

/// Whether new input causes an event after a read that did not fill its buffer. That saves a system
/// call per request.
pub(crate) const SHORT_READ_RESUMES_EVENTS: bool = true;

/// A monotonic clock that also counts while the machine is suspended. Otherwise a store would wake
/// up with a valid lease, long after another one has taken its slots. On macOS, the plain monotonic
/// clock does so.
#[cfg(target_os = "linux")]
const MONOTONIC: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const MONOTONIC: ClockId = ClockId::Monotonic;

/// Soft limits to try, in this order. macOS reports no hard limit, but may reject more than its
/// `OPEN_MAX` of 10 240.
const SOFT_LIMITS: [u64; 3] = [1 << 20, 65_536, 10_240];

/// Opens a connection that no other process can take part in.
pub(crate) fn local_pair() -> io::Result<(LocalStream, LocalStream)> {
    LocalStream::pair()
}

/// Whether to read from a socket after this event. A needless read is harmless here.
pub(crate) fn may_have_input(_event: &Event) -> bool {
    true
}

/// Time since an arbitrary start, including suspensions of the machine.
pub(crate) fn monotonic_nanos() -> u64 {
    let time = clock_gettime(MONOTONIC);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

/// CPU time of the calling thread.
pub(crate) fn thread_cpu() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// Raises the soft limit of open files towards the hard limit. Call it before the settings are
/// resolved, because the default connection limit follows from it.
pub fn raise_open_files_limit() {
    let Rlimit { current: Some(current), maximum } = getrlimit(Resource::Nofile) else { return };
    for wanted in SOFT_LIMITS {
        let wanted = wanted.min(maximum.unwrap_or(u64::MAX));
        if wanted <= current {
            return;
        }
        if setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum }).is_ok() {
            return;
        }
    }
}

/// Name, release and architecture of the operating system.
pub(crate) fn system_name() -> String {
    let system = uname();
    [system.sysname(), system.release(), system.machine()].map(|it| it.to_string_lossy()).join(" ")
}

/// ID of the user who runs this process.
pub(crate) fn user() -> Option<u32> {
    Some(geteuid().as_raw())
}

/// ID of the user who owns a path.
pub(crate) fn owner(path: &Path) -> Option<u32> {
    Some(path.metadata().ok()?.uid())
}

/// Permission bits of a path.
pub(crate) fn mode(path: &Path) -> Option<u32> {
    Some(path.metadata().ok()?.mode() & 0o7777)
}

/// Identifies the file system of a path.
pub(crate) fn volume_id(path: &Path) -> Option<u64> {
    Some(path.metadata().ok()?.dev())
}

/// Capacity and available space of the file system of a path.
pub(crate) fn volume_bytes(path: &Path) -> Option<(u64, u64)> {
    let statistics = rustix::fs::statvfs(path).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(statistics.f_frsize);
    Some((bytes(statistics.f_blocks), bytes(statistics.f_bavail)))
}
