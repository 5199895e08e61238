//! The calls on operating systems that have no systemd.

use std::time::Duration;

pub(super) fn is_running() -> bool {
    false
}

pub(super) fn extend_timeout(_: Duration) {}

pub(super) fn notify_started() {}

pub(super) fn is_stderr_the_journal() -> bool {
    false
}
