//! What a node tells systemd and its journal. Without systemd, nothing here has an effect.
//!
//! A node counts as started once its ports are open and its data is loaded. It must not wait for a
//! quorum, because a tool that starts the nodes one after another would never reach the second one.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod other;

#[cfg(target_os = "linux")]
use linux as platform;
#[cfg(not(target_os = "linux"))]
use other as platform;

use std::{path::Path, sync::LazyLock, time::Duration};
use tokio::task::JoinHandle;
use tracing::Level;

/// Time that a loading node asks for, each [`EXTENSION_INTERVAL`].
const EXTENSION: Duration = Duration::from_secs(20);
const EXTENSION_INTERVAL: Duration = Duration::from_secs(2);
/// After this time, a node stops asking, so that a start on a hung disk fails in the end.
const LOAD_TIME_MAX: Duration = Duration::from_secs(3_600);

/// The settings file of `deploy/trine.service`.
const SETTINGS_FILE: &str = "/etc/trine/trine.toml";
/// Directories that the sandbox of that unit hides, replaces or makes read-only.
const SANDBOXED: [&str; 9] =
    ["/boot", "/efi", "/etc", "/home", "/root", "/run/user", "/tmp", "/usr", "/var/tmp"];

/// A start in progress. It keeps extending systemd's timeout until it is finished or dropped.
pub(super) struct Startup(JoinHandle<()>);

impl Startup {
    pub(super) fn begin() -> Self {
        // A task of its own, because writing an import blocks the caller's thread.
        Self(tokio::spawn(async {
            for _ in 0..LOAD_TIME_MAX.as_secs() / EXTENSION_INTERVAL.as_secs() {
                platform::extend_timeout(EXTENSION);
                tokio::time::sleep(EXTENSION_INTERVAL).await;
            }
        }))
    }

    /// Lets `systemctl start` succeed.
    pub(super) fn finish(self) {
        drop(self);
        platform::notify_started();
    }
}

impl Drop for Startup {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The prefix from which the journal takes the priority of a line. Empty unless standard error is
/// the journal.
pub(super) fn priority_prefix(level: Level) -> &'static str {
    static IS_JOURNAL: LazyLock<bool> = LazyLock::new(platform::is_stderr_the_journal);
    match level {
        _ if !*IS_JOURNAL => "",
        Level::ERROR => "<3>",
        Level::WARN => "<4>",
        Level::INFO => "<6>",
        _ => "<7>",
    }
}

/// A warning if these are the settings of the service, and its sandbox does not let it keep data in
/// that directory.
pub(super) fn sandbox_warning(file: &Path, data: &Path) -> Option<String> {
    if file != Path::new(SETTINGS_FILE) || !platform::is_running() {
        return None;
    }
    let data = data.canonicalize().unwrap_or_else(|_| data.to_owned());
    let directory = SANDBOXED.into_iter().find(|directory| data.starts_with(directory))?;
    Some(format!(
        "the sandbox of trine.service lets it keep no data below {directory}: set `data` to a directory such as \
         /srv/trine, or relax the sandbox with `systemctl edit trine`"
    ))
}
