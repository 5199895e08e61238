//! The first start of a cluster that must not be empty: `--import`, or settings that name a Nacos
//! database.
//!
//! Up to two nodes run in memory before the real one starts:
//!
//! 1. A *surveying* node has the real addresses. It finds out whether to join or to import
//!    (`membership::Finding`), and answers health probes meanwhile. It serves no client.
//! 2. A *staging* node has a private port on loopback, and receives the content of the file.
//!
//! Neither touches the data directory. The only write is the restore of the staging node's state,
//! which is atomic.

use super::{INVALID_SETTINGS, NOT_STARTED, fail, fail_halted, fail_start, systemd};
use cli::{Import, ImportError, ImportedState};
use membership::{EMPTY_CLUSTER_REFUSAL, Finding, InitialData};
use server::{BoundServer, CacheSettings, ImportSettings, RunningServer, Settings};
use std::process::ExitCode;
use storage::{Location, MemoryDisk};

const SETTING_REMAINS: &str = "--import is ignored, because this node has a used data directory or joins a cluster: \
    remove the setting";

/// The disk on which a node starts.
pub(super) struct PreparedDisk {
    pub(super) location: Location,
    /// Password of the first administrator, if an import has generated one.
    pub(super) password: Option<String>,
}

/// An import that has passed all checks.
struct Staged<'a> {
    source: &'a ImportSettings,
    state: ImportedState,
    generated_password: Option<String>,
}

/// Prepares the disk of `trine server`. If the cluster needs data, waits until this node has
/// imported it or can join.
pub(super) async fn prepare(settings: &Settings) -> Result<PreparedDisk, ExitCode> {
    let location = location(settings);
    if needs_survey(settings, &location) {
        // The surveyor opens no port of the cache. A start that fails after the import never shows
        // the generated password.
        Box::pin(server::bind(settings.clone()))
            .await
            .map(drop)
            .map_err(|error| fail_start(&error))?;
        let surveyor = Box::pin(start_surveyor(settings)).await?;
        let staged = Box::pin(survey(&surveyor, settings)).await;
        surveyor.kill().await;
        if let Some(staged) = staged? {
            let password = staged.write(settings, &location)?;
            return Ok(PreparedDisk { location, password });
        }
    }
    if settings.cluster.import.is_some() {
        tracing::warn!("{SETTING_REMAINS}");
    }
    Ok(PreparedDisk { location, password: None })
}

/// Imports into the first node of `trine dev`, which the others then join. It needs no survey,
/// because it has all disks. Returns a generated password.
pub(super) async fn prepare_dev(nodes: &mut [BoundServer]) -> Result<Option<String>, ExitCode> {
    let Some(source) = nodes[0].settings.cluster.import.clone() else { return Ok(None) };
    // A cluster in memory needs the setting at every start, so it must not warn about it.
    for node in nodes.iter_mut().filter(|node| node.settings.data.is_none()) {
        node.settings.cluster.founding.data = InitialData::Missing;
    }
    if nodes.iter().any(|node| node.disk.is_used()) || !nodes_are_whole_cluster(nodes) {
        tracing::warn!("{SETTING_REMAINS}");
        return Ok(None);
    }
    let BoundServer { settings, disk, .. } = &nodes[0];
    Box::pin(stage(settings, &source)).await?.write(settings, disk)
}

/// A single node of `trine dev` can join nodes of other processes.
fn nodes_are_whole_cluster(nodes: &[BoundServer]) -> bool {
    nodes.len() > 1 || nodes[0].settings.cluster.join.is_empty()
}

/// For `--check`: reads the file if a start may import it. Returns a warning.
pub(super) fn check(settings: &Settings) -> Result<Option<&'static str>, ExitCode> {
    let is_first_start = needs_survey(settings, &location(settings));
    match &settings.cluster.import {
        Some(source) if is_first_start => read(source).map(|_| None),
        Some(_) => Ok(Some(SETTING_REMAINS)),
        None => Ok(is_first_start.then_some(EMPTY_CLUSTER_REFUSAL)),
    }
}

fn location(settings: &Settings) -> Location {
    let in_memory = || Location::Memory(MemoryDisk::default());
    settings.data.clone().map_or_else(in_memory, Location::Directory)
}

/// A node that can only join needs no survey, which would also use up its join token.
fn needs_survey(settings: &Settings, disk: &Location) -> bool {
    let cluster = &settings.cluster;
    let can_found = cluster.join.is_empty() || cluster.expect.is_some();
    cluster.founding.data != InitialData::Empty && can_found && !disk.is_used()
}

async fn start_surveyor(settings: &Settings) -> Result<RunningServer, ExitCode> {
    let mut settings = settings.clone();
    settings.data = None;
    settings.cache = CacheSettings::default();
    settings.cluster.founding.is_survey = true;
    Box::pin(server::start(settings)).await.map_err(|error| fail_start(&error))
}

/// Returns the import if this node must write it, or `None` if it must join.
async fn survey<'a>(
    surveyor: &RunningServer,
    settings: &'a Settings,
) -> Result<Option<Staged<'a>>, ExitCode> {
    if !settings.cluster.join.is_empty() {
        // `systemctl start` must return, so that the operator can start the other nodes.
        systemd::Startup::begin().finish();
    }
    let Some(source) = &settings.cluster.import else {
        tracing::warn!(reason = EMPTY_CLUSTER_REFUSAL, "waiting for a cluster to join");
        return finding(surveyor).await.map(|_| None);
    };
    tracing::info!("asking all nodes in `join` whether a cluster exists");
    if finding(surveyor).await? == Finding::Join {
        return Ok(None);
    }
    let staged = Box::pin(stage(settings, source)).await?;
    // Staging takes time, in which another node may have been restored.
    Ok((finding(surveyor).await? == Finding::Import).then_some(staged))
}

async fn finding(surveyor: &RunningServer) -> Result<Finding, ExitCode> {
    tokio::select! {
        biased;
        halt = surveyor.halted() => Err(fail_halted(&halt)),
        finding = surveyor.finding() => Ok(finding),
    }
}

fn read(source: &ImportSettings) -> Result<Import, ExitCode> {
    Import::read(&source.file, &source.options)
        .map_err(|error| fail_import(INVALID_SETTINGS, source, &error))
}

async fn stage<'a>(
    settings: &Settings,
    source: &'a ImportSettings,
) -> Result<Staged<'a>, ExitCode> {
    tracing::info!(file = %source.file.display(), "importing");
    let mut import = read(source)?;
    for omission in import.omissions() {
        tracing::warn!(omission, "not imported");
    }
    if settings.admin_password.is_some() && import.has_admin_password() {
        tracing::warn!(
            "the user nacos gets the password of --admin-password-file, not that of the dump"
        );
        import.omit_admin_password();
    }
    let is_generated = settings.admin_password.is_none() && !import.has_admin_password();
    let password = settings.admin_password.clone().map_or_else(server::new_password, Ok);
    let password = password.map_err(|error| fail_start(&error))?;
    let mut staging = Settings::in_memory(&password, settings.limits.clone());
    staging.listen.grpc = None;
    staging.cluster.name = Some("import".into());
    let node = Box::pin(server::start(staging)).await.map_err(|error| fail_start(&error))?;
    tokio::select! {
        biased;
        halt = node.halted() => return Err(fail_halted(&halt)),
        () = node.readiness_probe_passed() => {}
    }
    let api = node.api.expect("its settings open the API");
    let loaded = Box::pin(import.load(api, &password)).await;
    node.kill().await;
    let state = loaded.map_err(|error| fail_import(INVALID_SETTINGS, source, &error))?;
    Ok(Staged { source, state, generated_password: is_generated.then_some(password) })
}

impl Staged<'_> {
    /// Returns the generated password.
    fn write(self, settings: &Settings, disk: &Location) -> Result<Option<String>, ExitCode> {
        let written = self.state.write(disk.clone(), settings.cluster.engine.unwrap_or_default());
        let configs = written.map_err(|error| fail_import(NOT_STARTED, self.source, &error))?;
        tracing::info!(file = %self.source.file.display(), configs, "import complete");
        Ok(self.generated_password)
    }
}

fn fail_import(code: u8, source: &ImportSettings, error: &ImportError) -> ExitCode {
    let what = format!("{} was not imported", source.file.display());
    fail(code, &what, &format!("{}\n  next      {}", error.why, error.next))
}
