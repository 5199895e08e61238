//! The calls on Linux.

use sd_notify::NotifyState;
use std::{io, time::Duration};

pub(super) fn is_running() -> bool {
    sd_notify::booted().unwrap_or(false)
}

pub(super) fn extend_timeout(time: Duration) {
    let micros = u32::try_from(time.as_micros()).unwrap_or(u32::MAX);
    // `notify_started` reports a socket that does not work.
    let _ = sd_notify::notify(&[NotifyState::ExtendTimeoutUsec(micros)]);
}

pub(super) fn notify_started() {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready]) {
        tracing::warn!(%error, "systemd was not notified of the start: check NOTIFY_SOCKET");
    }
}

/// The variable alone proves nothing, because a process inherits it even if its output is
/// redirected.
#[expect(clippy::disallowed_methods, reason = "systemd describes the stream in this variable")]
pub(super) fn is_stderr_the_journal() -> bool {
    let Ok(journal) = std::env::var("JOURNAL_STREAM") else { return false };
    rustix::fs::fstat(io::stderr())
        .is_ok_and(|stderr| journal == format!("{}:{}", stderr.st_dev, stderr.st_ino))
}
