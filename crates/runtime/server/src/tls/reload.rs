//! TLS configurations that are reloaded when their files change.
//!
//! The files are polled, because file system notifications would miss changes. Kubernetes and
//! cert-manager replace a symbolic link to the directory, and network file systems send no
//! notifications.

use super::{TlsError, Validity};
use crate::{machine::clock::Clock, tasks::phase::Phase};
use edge::{Certificate, CertificateUse};
use host::Host;
use sha2::{Digest, Sha256};
use std::{
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime, UNIX_EPOCH},
};
use tokio::sync::watch;

/// Interval between two checks of the files. Changed files are loaded when two consecutive checks
/// find the same contents.
const INTERVAL: Duration = Duration::from_secs(5);

const DAY_S: u64 = 86_400;

type FilesDigest = [u8; 32];

/// A TLS configuration of type `T`, loaded from a certificate, its key, and other PEM files.
pub(crate) struct TlsFiles<T> {
    used_by: CertificateUse,
    setting: &'static str,
    paths: Vec<PathBuf>,
    load: Box<LoadFn<T>>,
    state: Mutex<State<T>>,
}

type LoadFn<T> = dyn Fn() -> Result<(T, Validity), TlsError> + Send + Sync;

struct State<T> {
    config: T,
    validity: Validity,
    /// Digest of the files from which `config` was loaded.
    loaded: FilesDigest,
    /// Digest of the files at the last attempt to load them, successful or not.
    tried: FilesDigest,
    /// Digest of the files at the last check, if it differed from `tried`. The files are loaded if
    /// the next check finds it again.
    changed: Option<FilesDigest>,
    /// Days until the certificate expires, as reported in the last log line. Prevents more than one
    /// such line per day.
    logged_days: Option<u64>,
}

/// Interface of [`TlsFiles`] that does not depend on the type parameter `T`.
pub(crate) trait Reload: Send + Sync {
    fn used_by(&self) -> &'static str;
    /// Name of the setting that holds the path of the certificate, as written in the settings file.
    fn setting(&self) -> &'static str;
    fn certificate(&self) -> Certificate;
    /// Loads the files if they have changed. Returns whether there is a new configuration.
    ///
    /// # Errors
    /// If the files are invalid. The previous configuration remains.
    fn reload(&self) -> Result<bool, TlsError>;
    /// Loads changed files once two consecutive calls find the same contents. The delay is needed
    /// because the files may be replaced one after the other.
    ///
    /// # Errors
    /// As for `reload`. Further calls return no error until the files change again.
    fn follow(&self) -> Result<bool, TlsError>;
    /// Logs once a day if the certificate expires soon, and once when it has expired.
    fn log_end(&self, now: Duration);
}

impl<T: Clone> TlsFiles<T> {
    /// # Errors
    /// If the files are invalid.
    pub(crate) fn new(
        (used_by, setting): (CertificateUse, &'static str),
        paths: Vec<PathBuf>,
        load: impl Fn() -> Result<(T, Validity), TlsError> + Send + Sync + 'static,
    ) -> Result<Self, TlsError> {
        let files = digest(&paths);
        let (config, validity) = load()?;
        let (loaded, tried) = (files, files);
        let state = State { config, validity, loaded, tried, changed: None, logged_days: None };
        Ok(Self { used_by, setting, paths, load: Box::new(load), state: Mutex::new(state) })
    }

    pub(crate) fn config(&self) -> T {
        self.state().config.clone()
    }
}

impl<T> TlsFiles<T> {
    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn try_load(&self, files: FilesDigest) -> Result<bool, TlsError> {
        let loaded = (self.load)();
        let mut state = self.state();
        state.tried = files;
        state.changed = None;
        (state.config, state.validity) = loaded?;
        state.loaded = files;
        state.logged_days = None;
        Ok(true)
    }
}

impl<T: Send> Reload for TlsFiles<T> {
    fn used_by(&self) -> &'static str {
        self.used_by.name()
    }

    fn setting(&self) -> &'static str {
        self.setting
    }

    fn certificate(&self) -> Certificate {
        let validity = self.state().validity;
        Certificate {
            used_by: self.used_by,
            renewal_ms: validity.renewal().as_millis() as u64,
            end_ms: validity.end.as_millis() as u64,
        }
    }

    fn reload(&self) -> Result<bool, TlsError> {
        let files = digest(&self.paths);
        if self.state().loaded == files {
            return Ok(false);
        }
        self.try_load(files)
    }

    fn follow(&self) -> Result<bool, TlsError> {
        let files = digest(&self.paths);
        let is_stable = {
            let mut state = self.state();
            let changed = (files != state.tried).then_some(files);
            std::mem::replace(&mut state.changed, changed) == changed && changed.is_some()
        };
        if is_stable { self.try_load(files) } else { Ok(false) }
    }

    fn log_end(&self, now: Duration) {
        let mut state = self.state();
        if !state.validity.needs_renewal(now) {
            return;
        }
        let remaining = state.validity.end.saturating_sub(now);
        let days = remaining.as_secs().div_ceil(DAY_S);
        if state.logged_days.replace(days) == Some(days) {
            return;
        }
        let (used_by, certificate) = (self.used_by(), self.paths[0].display());
        if remaining.is_zero() {
            tracing::error!(used_by, %certificate, "TLS certificate expired: replace the file");
        } else {
            tracing::warn!(used_by, %certificate, days, "TLS certificate expires soon: replace the file");
        }
    }
}

fn log_change(files: &dyn Reload) {
    let used_by = files.used_by();
    match files.follow() {
        Ok(true) => tracing::info!(used_by, "TLS certificate replaced"),
        Ok(false) => {}
        Err(error) => {
            tracing::error!(used_by, %error, "new TLS files are invalid: the previous ones remain in use");
        }
    }
}

/// Tells the node when its certificates expire.
pub(crate) fn report(host: &Host, clock: Clock, files: &[Arc<dyn Reload>]) {
    if !files.is_empty() {
        host.set_certificates(clock.now(), files.iter().map(|it| it.certificate()).collect());
    }
}

/// Reloads changed files and logs expiring certificates, until the node has stopped.
pub(crate) async fn run(
    host: Arc<Host>,
    clock: Clock,
    files: Arc<[Arc<dyn Reload>]>,
    mut phase: watch::Receiver<Phase>,
) {
    loop {
        let (all, span) = (files.clone(), tracing::Span::current());
        let check = move || {
            let _entered = span.enter();
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            for files in &*all {
                log_change(&**files);
                files.log_end(now);
            }
        };
        // Runs on a blocking thread, because the files may be on a network file system that hangs.
        let _ = tokio::task::spawn_blocking(check).await;
        report(&host, clock, &files);
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = tokio::time::sleep(INTERVAL) => {}
        }
    }
}

/// Digest of the contents of the files. An unreadable file is not an error here: it is hashed as
/// missing.
fn digest(paths: &[PathBuf]) -> FilesDigest {
    let mut digest = Sha256::new();
    for path in paths {
        let content = files::read(path).ok();
        digest.update([u8::from(content.is_some())]);
        digest.update(Sha256::digest(content.unwrap_or_default()));
    }
    digest.finalize().into()
}
