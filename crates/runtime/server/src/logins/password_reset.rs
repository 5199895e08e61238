//! Carries out password resets that `trine user reset` has left in the data directory.

use crate::{machine::clock::Clock, tasks::phase::Phase};
use host::{Host, PasswordReset};
use std::{
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

/// Interval at which a node checks for the reset file. Until the reset is applied, each check
/// proposes it again.
const INTERVAL: Duration = Duration::from_secs(2);

/// Carries out resets until the node has stopped.
pub(crate) async fn run(
    data: PathBuf,
    host: Arc<Host>,
    clock: Clock,
    mut phase: watch::Receiver<Phase>,
) {
    let path = data.join(PasswordReset::FILE);
    let mut last_problem = None;
    loop {
        let problem =
            if host.lifecycle.is_ready() { carry_out(&path, &host, clock).err() } else { None };
        if problem != last_problem
            && let Some(error) = &problem
        {
            tracing::error!(file = %path.display(), error, "password not reset: remove the file, or correct it");
        }
        last_problem = problem;
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = tokio::time::sleep(INTERVAL) => {}
        }
    }
}

fn carry_out(path: &Path, host: &Host, clock: Clock) -> Result<(), String> {
    let content = match files::read_unlinked(path) {
        Ok(content) => content,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error.to_string()),
    };
    let reset = PasswordReset::decode(&content)?;
    if host.reset_administrator(clock.now(), &reset) {
        fs::remove_file(path).map_err(|error| error.to_string())?;
        tracing::warn!(user = %reset.user, "administrator password reset from the data directory");
    }
    Ok(())
}
