//! Reports the size and the free space of the disk to `Host`. A volume can grow while the node
//! runs.

use super::clock::Clock;
use crate::tasks::phase::Phase;
use host::Host;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

const INTERVAL: Duration = Duration::from_secs(5);
/// The interval below [`SCARCE_BYTES`] of free space, which writes could use up within
/// [`INTERVAL`].
const INTERVAL_SCARCE: Duration = Duration::from_millis(100);
const SCARCE_BYTES: u64 = 2 << 30;

pub(crate) struct Space {
    pub(crate) capacity_bytes: u64,
    pub(crate) available_bytes: u64,
}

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
            let mut interval = INTERVAL;
            // The call can hang with the disk.
            if let Ok(Some(space)) = tokio::task::spawn_blocking(move || measure(&data)).await {
                host.set_disk_capacity(clock.now(), space.capacity_bytes);
                host.set_disk_available(clock.now(), space.available_bytes);
                if space.available_bytes < SCARCE_BYTES {
                    interval = INTERVAL_SCARCE;
                }
            }
            tokio::time::sleep(interval).await;
        }
    };
    tokio::select! {
        biased;
        () = Phase::Stopped.reached(&mut phase) => {}
        () = report => {}
    }
}

/// `None` if the file system reports no size.
pub(crate) fn measure(directory: &Path) -> Option<Space> {
    let (capacity_bytes, available_bytes) = super::platform::volume_bytes(directory)?;
    (capacity_bytes > 0).then_some(Space { capacity_bytes, available_bytes })
}
