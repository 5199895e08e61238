//! Reports the size of the disk to `Host`. A volume can grow while the node runs.

use crate::{clock::Clock, phase::Phase};
use host::Host;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

const INTERVAL: Duration = Duration::from_secs(60);

/// Reports until the node stops.
pub(crate) async fn run(
    host: Arc<Host>,
    clock: Clock,
    data: PathBuf,
    mut phase: watch::Receiver<Phase>,
) {
    let report = async {
        loop {
            let data = data.clone();
            // The call can hang with the disk.
            if let Ok(Some(bytes)) = tokio::task::spawn_blocking(move || capacity(&data)).await {
                host.set_disk_capacity(clock.now(), bytes);
            }
            tokio::time::sleep(INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        () = Phase::Stopped.reached(&mut phase) => {}
        () = report => {}
    }
}

/// Size of the file system in bytes. `None` if it reports none.
fn capacity(directory: &Path) -> Option<u64> {
    let statistics = rustix::fs::statvfs(directory).ok()?;
    Some(statistics.f_blocks.saturating_mul(statistics.f_frsize)).filter(|bytes| *bytes > 0)
}
