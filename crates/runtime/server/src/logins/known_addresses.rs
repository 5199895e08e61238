//! Keeps the addresses from which users have logged in, so that an attack does not delay them after
//! a restart.
//!
//! The node works without the file. Its loss only makes the limits on logins stricter.

use crate::{machine::clock::Clock, tasks::phase::Phase};
use access::KnownAddresses;
use host::Host;
use std::{
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

const FILE: &str = "known-addresses.json";
/// Time between two writes. A crash loses the new addresses of this period.
const INTERVAL: Duration = Duration::from_secs(5);
/// Time for the last write, which can hang with the disk.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct KnownAddressFile {
    path: PathBuf,
    host: Arc<Host>,
    clock: Clock,
    saved: Arc<KnownAddresses>,
    is_failing: bool,
}

impl KnownAddressFile {
    /// Reads the file in this data directory, and passes its addresses to the host.
    pub(crate) fn restore(data: &Path, host: Arc<Host>, clock: Clock) -> Self {
        let path = data.join(FILE);
        let saved = Arc::new(read(&path).unwrap_or_else(|error| {
            tracing::warn!(file = %path.display(), %error, "cannot read known addresses: each is new until its next login");
            KnownAddresses::default()
        }));
        host.restore_known_addresses(clock.now(), Arc::clone(&saved));
        Self { path, host, clock, saved, is_failing: false }
    }

    /// Saves changes periodically, and when the node stops.
    pub(crate) async fn run(mut self, mut phase: watch::Receiver<Phase>) {
        let mut stop = phase.clone();
        let saves = async {
            while tokio::time::timeout(INTERVAL, Phase::Stopped.reached(&mut phase)).await.is_err()
            {
                self.save().await;
            }
            self.save().await;
        };
        let deadline = async {
            Phase::Stopped.reached(&mut stop).await;
            tokio::time::sleep(STOP_TIMEOUT).await;
        };
        tokio::select! {
            biased;
            () = saves => {}
            () = deadline => {}
        }
    }

    async fn save(&mut self) {
        if self.host.lifecycle.halted().is_some() {
            return;
        }
        let known = self.host.known_addresses(self.clock.now());
        if known == self.saved {
            return;
        }
        let path = self.path.clone();
        let task = tokio::task::spawn_blocking(move || write(&path, &known).map(|()| known));
        let result = task.await.unwrap_or_else(|error| Err(error.into()));
        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        match result {
            Ok(known) => self.saved = known,
            Err(_) if was_failing => {}
            Err(error) => {
                tracing::warn!(file = %self.path.display(), %error, "cannot save known addresses: check the disk");
            }
        }
    }
}

fn read(path: &Path) -> io::Result<KnownAddresses> {
    match files::read_unlinked(path) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes)?),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(KnownAddresses::default()),
        Err(error) => Err(error),
    }
}

fn write(path: &Path, known: &KnownAddresses) -> io::Result<()> {
    let mut file = files::NewFile::create(path)?;
    file.write_all(&serde_json::to_vec(known)?)?;
    file.publish_soon()
}
