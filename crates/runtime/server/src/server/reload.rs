//! Reload of settings and certificates, at SIGHUP and for `POST /v1/reload`.

use super::{check::log_uncovered_addresses, shutdown::drain_in_batches};
use crate::{
    Auth, Flags, LogLevel, Settings,
    http::connection::SharedState,
    machine::clock::Clock,
    resp::StoreSettings,
    tasks::{phase::Phase, spawn::spawn, waker},
    tls::reload::Reload,
};
use base::Rng;
use edge::Reloaded;
use host::Host;
use settings::live;
use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};
use tokio::sync::{Notify, watch};
use tracing::Instrument;

/// After some reloads, all clients are asked to reconnect. These requests are spread over at most
/// this time, or less if there are few clients.
const RECONNECT_MAX: Duration = Duration::from_secs(10);

/// Source of the settings, to read them again.
#[derive(Clone)]
pub struct SettingsSource {
    /// Flags and environment variables of the process.
    pub flags: Flags,
    /// The settings file.
    pub file: Option<PathBuf>,
    /// Environment variables of the process. Settings that are given under their Nacos names are
    /// read from here.
    pub variables: BTreeMap<String, String>,
    /// Changes the level of the log.
    pub set_log_level: Arc<dyn Fn(Option<LogLevel>) + Send + Sync>,
}

pub(super) struct Reloader {
    pub(super) host: Arc<Host>,
    pub(super) clock: Clock,
    pub(super) rng: Rng,
    /// `None` if only the certificates can change.
    pub(super) source: Option<SettingsSource>,
    /// Settings in effect.
    pub(super) settings: Settings,
    /// State for new connections.
    pub(super) shared: watch::Sender<SharedState>,
    pub(super) store_settings: watch::Sender<StoreSettings>,
    pub(super) certificates: Arc<[Arc<dyn Reload>]>,
}

impl Reloader {
    /// Reloads at each request until the node begins to stop.
    pub(super) async fn run(mut self, hangup: Arc<Notify>, mut phase: watch::Receiver<Phase>) {
        let (requested, waker) = waker::notify_one();
        self.host.reloads.signal.listen(waker);
        loop {
            // A task of its own, so that a slow DNS server delays no reload.
            spawn(log_uncovered_addresses(self.settings.clone()).in_current_span());
            tokio::select! {
                biased;
                () = Phase::Draining.reached(&mut phase) => return,
                () = hangup.notified() => {}
                () = requested.notified() => {}
            }
            let result = self.reload();
            match &result {
                Ok(Reloaded { applied, need_restart }) => {
                    tracing::info!(?applied, ?need_restart, "settings reloaded");
                }
                Err(error) => {
                    tracing::error!(
                        error,
                        "settings not reloaded: the previous ones remain in use"
                    );
                }
            }
            let needs_reconnect = result.as_ref().is_ok_and(live::needs_reconnect);
            self.host.reloaded(self.clock.now(), &result.map_err(Into::into));
            if needs_reconnect {
                let (clients, rng) = (self.host.connections.transports(), &mut self.rng);
                tokio::select! {
                    biased;
                    () = Phase::Draining.reached(&mut phase) => return,
                    () = drain_in_batches(&self.host, self.clock, rng, clients, RECONNECT_MAX) => {}
                }
            }
        }
    }

    /// Reads settings and certificates again. Changes nothing if the settings are invalid.
    fn reload(&mut self) -> Result<Reloaded, String> {
        let source = self.source.as_ref();
        let read = |source: &SettingsSource| {
            let (flags, file) = (source.flags.clone(), source.file.as_deref());
            Settings::resolve_with_nacos(flags, file, &source.variables)
        };
        let new = source.map(read).transpose().map_err(|error| error.to_string())?;
        let new = new.map(|(settings, _)| settings);
        let mut replaced = Vec::new();
        for files in &*self.certificates {
            if files.reload().map_err(|error| error.to_string())? {
                replaced.push(files.setting());
            }
        }
        let mut reloaded = match &new {
            None => Reloaded::default(),
            Some(new) => live::apply(new, &mut self.settings),
        };
        if let Some(source) = source.filter(|_| reloaded.applied.contains(&"log.level")) {
            (source.set_log_level)(self.settings.log_level);
        }
        if reloaded.applied.contains(&"cache.max_memory") {
            crate::log::log_memory_shortage(&self.settings);
        }
        self.host.views.set_auth(self.settings.auth == Auth::On);
        self.host.views.set_cache_anonymous_from(&self.settings.cache_anonymous_from);
        let new = StoreSettings::of(&self.settings);
        self.store_settings
            .send_if_modified(|current| std::mem::replace(current, new.clone()) != new);
        self.shared.send_modify(|shared| *shared = shared.clone().with_settings(&self.settings));
        reloaded.applied.extend(replaced);
        Ok(reloaded)
    }
}
