//! `trine dev`, `trine server` and `trine lab serve`: commands that serve until a stop signal.

mod banner;
mod check;
mod dev;
mod import;
mod lab;
mod logs;
mod progress;
mod rejoin;
mod systemd;

pub use dev::FaultControl;
pub use lab::{LabServe, lab};

use crate::platform::Signals;
use host::HaltKind;
use membership::{EMPTY_CLUSTER_REFUSAL, InitialData};
use rejoin::JoinEpoch;
use server::{
    Auth, CacheCluster, Flags, Listen, ListenerKind, LogLevel, Settings, SettingsSource, StartError,
};
use std::{
    collections::BTreeMap,
    convert::Infallible,
    io::ErrorKind,
    path::PathBuf,
    process::ExitCode,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tracing::{Instrument, Level};

/// Exit code: the server stopped after a signal, and has completed the requests of its clients.
const STOPPED: u8 = 0;
/// Exit code: a second stop signal ended the server without waiting for clients.
const INTERRUPTED: i32 = 130;
/// Exit code: the server cannot start, or cannot continue. A restart without a change does not
/// help.
const NOT_STARTED: u8 = 1;
const INVALID_SETTINGS: u8 = 2;
/// Exit code: the node stopped because of an internal error or a disk failure. A restart may help.
const INTERNAL_ERROR: u8 = 70;
/// Exit code: a port is in use, or the machine does not have its address yet. A later start may
/// succeed.
const ADDRESS_UNAVAILABLE: u8 = 75;

/// Pause between two attempts to start on a full disk.
const FULL_DISK_PAUSE: Duration = Duration::from_secs(3);

/// Whether the start message, errors and the log are JSON.
static IS_JSON: AtomicBool = AtomicBool::new(false);

/// Honours `-o json`.
pub fn use_json() {
    IS_JSON.store(true, Ordering::Relaxed);
}

/// Arguments of `trine dev`. The help shows the defaults of this command instead of those of
/// `trine server`.
#[derive(Debug, clap::Args)]
#[command(
    mut_arg("data", |arg| arg.help("Store all data in this directory [default: keep it in memory]")),
    mut_arg("listen_api", |arg| arg.help(
        "Serve HTTP and gRPC clients on this loopback address [default: 127.0.0.1:8848]"
    )),
    mut_arg("listen_peer", |arg| arg.help(
        "Accept other nodes on this loopback address [default: 127.0.0.1:7848]"
    )),
    mut_arg("listen_redis", |arg| arg.help(
        "Serve Redis clients on this loopback address [default: 127.0.0.1:6379]"
    )),
    mut_arg("cache_cluster", |arg| arg.help(
        "Run a cache for Redis clients; with manual, the nodes form a Redis Cluster [default: single, with a replica if there are at least 3 nodes]"
    )),
    mut_arg("auth", |arg| arg.help("Require a login from clients [default: off]")),
    mut_arg("log_level", |arg| arg.help(
        "Write log lines of this level and above [default: warn]"
    ))
)]
pub struct Dev {
    /// Number of nodes; several form a cluster in this process, with ports 10 apart
    #[arg(long, value_name = "N", default_value_t = dev::FAILOVER_NODES_MIN, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Fill the cluster with a small shop: services with live instances, configs, cache keys and a
    /// lock
    #[arg(long, conflicts_with_all = ["data", "import"])]
    demo: bool,
    #[command(flatten)]
    flags: Flags,
}

/// Arguments of `trine server`.
#[derive(Debug, clap::Args)]
pub struct Server {
    /// File with settings in TOML, or application.properties of Nacos
    #[arg(short = 'f', long = "file", value_name = "FILE", env = "TRINE_FILE")]
    file: Option<PathBuf>,
    /// Validate the settings, secrets, certificates and access to the data directory, and exit;
    /// opens no listener and writes nothing
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    flags: Flags,
}

/// Runs nodes on loopback, for evaluation.
pub fn dev(dev: Dev) -> ExitCode {
    if dev.flags.data.is_some()
        && let Err(error) = files::check_data_directory_support()
    {
        return fail_unsupported("--data is not available on this system", &error);
    }
    server::raise_open_files_limit();
    let flags = without_login_token(dev.flags);
    // Without an explicit `--listen-redis` the cache is optional, so that `trine dev` also starts
    // when a local Redis already uses the default port.
    let cache_is_optional = flags.listen_redis.is_none();
    let flags = dev::with_defaults(flags, dev.nodes);
    if let Err(advice) = dev::check_consistency(&flags, dev.nodes) {
        return fail(INVALID_SETTINGS, "the settings are invalid", advice);
    }
    let mut settings = match Settings::resolve(flags, None) {
        Ok(settings) => settings,
        Err(error) => {
            return fail(INVALID_SETTINGS, "the settings are invalid", &error.to_string());
        }
    };
    settings.cache.is_optional = cache_is_optional;
    settings.proxies.reject_forwarded = settings.auth == Auth::Off;
    if !is_loopback(&settings) {
        let why = "`trine dev` needs no login, so it listens on loopback only";
        return fail(INVALID_SETTINGS, why, "use `trine server` to accept other machines");
    }
    if dev.demo && (settings.auth != Auth::Off || settings.listen.api.is_none()) {
        let why = "the applications of --demo use the API without a login: leave out --auth, and keep --listen-api open";
        return fail(INVALID_SETTINGS, "the settings are invalid", why);
    }
    let nodes = match dev::node_settings(&settings, dev.nodes) {
        Ok(nodes) => nodes,
        Err(why) => return fail(INVALID_SETTINGS, "the settings are invalid", &why),
    };
    let _ = logs::start(settings.log_format, settings.log_level.unwrap_or(LogLevel::Warn));
    warn_of_variables(&server::misspelled_variables(environment().keys()));
    run(dev::serve(nodes, dev.demo))
}

pub fn server(server: Server) -> ExitCode {
    if let Err(error) = files::check_data_directory_support() {
        return fail_unsupported("`trine server` does not run on this system", &error);
    }
    server::raise_open_files_limit();
    let flags = without_login_token(server.flags);
    let variables = environment();
    let resolved = Settings::resolve_with_nacos(flags.clone(), server.file.as_deref(), &variables);
    let (settings, unused) = match resolved {
        Ok(resolved) => resolved,
        Err(error) => {
            return fail(INVALID_SETTINGS, "the settings are invalid", &error.to_string());
        }
    };
    let misspelled = server::misspelled_variables(variables.keys());
    let paths = server.file.as_deref().zip(settings.data.as_deref());
    let sandbox = paths.and_then(|(file, data)| systemd::sandbox_warning(file, data));
    if server.check {
        return run(check::run(&settings, &unused, misspelled.into_iter().chain(sandbox)));
    }
    let default_level = LogLevel::Info;
    let set_level = logs::start(settings.log_format, settings.log_level.unwrap_or(default_level));
    let set_log_level = Arc::new(move |level: Option<LogLevel>| {
        set_level(level.unwrap_or(default_level));
    });
    warn_of_variables(&misspelled);
    if !unused.is_empty() {
        tracing::info!(names = unused.join(" "), "settings of Nacos without effect");
    }
    let source = SettingsSource { flags, file: server.file, variables, set_log_level };
    run(serve(settings, source))
}

fn environment() -> BTreeMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect()
}

fn warn_of_variables(problems: &[String]) {
    for problem in problems {
        tracing::warn!(problem, "unknown setting");
    }
}

/// Drops `--token-file` if its value comes from `TRINE_TOKEN_FILE`. That variable names the login
/// token of the client commands. clap also applies it to the server commands, where `--token-file`
/// must name a join token.
fn without_login_token(mut flags: Flags) -> Flags {
    let login_token = std::env::var_os("TRINE_TOKEN_FILE").map(PathBuf::from);
    flags.token_file = flags.token_file.filter(|path| Some(path) != login_token.as_ref());
    flags
}

fn run(server: impl Future<Output = ExitCode>) -> ExitCode {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(server::cores_used()).enable_all();
    let runtime = crate::allocator::set_up()
        .and_then(|()| logs::start_writer())
        .and_then(|()| builder.build());
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => {
            return fail(NOT_STARTED, "the server's threads cannot be started", &error.to_string());
        }
    };
    let result = runtime.block_on(server);
    // Dropping the runtime would wait for threads that have missed `stop_timeout`.
    runtime.shutdown_background();
    logs::flush();
    result
}

/// Starts a node. Also returns its join epoch if the node may join again, should it turn out to be
/// removed.
///
/// If the disk has no room for the start, waits for free space or a stop signal. The ports are
/// closed meanwhile, so that clients turn to other nodes.
async fn start(
    settings: &Settings,
    source: SettingsSource,
    disk: storage::Location,
    signals: &mut Signals,
) -> Result<(server::RunningServer, Option<JoinEpoch>), ExitCode> {
    let epoch = JoinEpoch::of(settings);
    let has_risen = epoch.as_ref().map_or(Ok(false), JoinEpoch::prepare).map_err(|error| {
        fail(NOT_STARTED, "the data directory cannot be used", &error.to_string())
    })?;
    loop {
        let mut bound = server::bind(settings.clone()).await.map_err(|error| fail_start(&error))?;
        bound.source = Some(source.clone());
        bound.disk = disk.clone();
        match progress::log_during("verifying the data", Box::pin(bound.start())).await {
            Ok(running) => return Ok((running, epoch.filter(|_| has_risen))),
            Err(StartError::Host(host::StartError::Disk(error @ storage::Error::Full { .. }))) => {
                tracing::error!(%error, "the start waits for disk space");
            }
            Err(error) => return Err(fail_start(&error)),
        }
        if tokio::time::timeout(FULL_DISK_PAUSE, signals.stop(|| {})).await.is_ok() {
            return Err(ExitCode::from(STOPPED));
        }
    }
}

/// Runs a node.
async fn serve(settings: Settings, source: SettingsSource) -> ExitCode {
    #[expect(clippy::disallowed_methods, reason = "the banner shows the duration of the start")]
    let started = std::time::Instant::now();
    // Handle signals before the ports open, so that an early signal does not kill the process
    // during the start.
    let mut signals = match Signals::listen() {
        Ok(signals) => signals,
        Err(error) => {
            return fail(NOT_STARTED, "signal handlers cannot be installed", &error.to_string());
        }
    };
    let startup = systemd::Startup::begin();
    let disk = tokio::select! {
        biased;
        prepared = Box::pin(import::prepare(&settings)) => match prepared {
            Ok(disk) => disk,
            Err(code) => return code,
        },
        () = signals.stop(|| {}) => return ExitCode::from(STOPPED),
    };
    let starting = Box::pin(start(&settings, source, disk.location, &mut signals));
    let (running, rejoin) = match starting.await {
        Ok(started) => started,
        Err(code) => return code,
    };
    let span = running.span().clone();
    // Waits for readiness without a timeout, and concurrently with the signals below, because the
    // first node of a cluster becomes ready only when enough other nodes have started.
    let show_banner = async {
        running.ready().await;
        tokio::join!(running.cache_decided(), running.named());
        if running.is_ready() {
            banner::server(&settings, &running, disk.password);
            running.readiness_probe_passed().await;
            banner::server_ready(started.elapsed());
        }
    };
    let notify_systemd = async {
        progress::log_during("loading the data", running.loaded()).await;
        startup.finish();
    };
    let report_start = async {
        tokio::join!(notify_systemd, show_banner);
        std::future::pending::<Infallible>().await
    };
    tokio::select! {
        biased;
        never = report_start => match never {},
        (halt, rejoin) = halted(&running, rejoin) => match rejoin {
            Some(epoch) => {
                let error = epoch.restart_as_new_node();
                fail(NOT_STARTED, "the removed node cannot join again", &error.to_string())
            }
            None => fail_halted(&halt),
        },
        () = signals.stop(|| running.reload()).instrument(span.clone()) => tokio::select! {
            biased;
            () = running.stop() => ExitCode::from(STOPPED),
            () = signals.stop(|| {}).instrument(span) => exit_at_once(),
        }
    }
}

/// Waits until the node halts. Also returns `rejoin` if the node was removed before it could catch
/// up as a member.
async fn halted(
    running: &server::RunningServer,
    rejoin: Option<JoinEpoch>,
) -> (host::Halt, Option<JoinEpoch>) {
    if let Some(epoch) = rejoin {
        tokio::select! {
            biased;
            halt = running.halted() => {
                let rejoin = (halt.kind == HaltKind::Removed).then_some(epoch);
                return (halt, rejoin);
            }
            () = running.membership_confirmed() => {}
        }
        if let Err(error) = tokio::task::block_in_place(|| epoch.record()) {
            tracing::warn!(%error, "the join epoch cannot be recorded: after a removal, this node may join again");
        }
    }
    (running.halted().await, None)
}

/// Exits immediately. Acknowledged writes are durable; everything else is as after a power loss.
fn exit_at_once() -> ! {
    tracing::warn!("second stop signal received, exiting without waiting for clients");
    logs::flush();
    std::process::exit(INTERRUPTED)
}

/// The exit code of a failed start, which tells supervisors whether to try again.
fn exit_code(error: &StartError) -> u8 {
    match error {
        StartError::Listen { source, .. }
            if matches!(source.kind(), ErrorKind::AddrInUse | ErrorKind::AddrNotAvailable) =>
        {
            ADDRESS_UNAVAILABLE
        }
        StartError::NoAddress => ADDRESS_UNAVAILABLE,
        _ => NOT_STARTED,
    }
}

/// Adds advice to the error of a failed start.
fn with_advice(error: &StartError) -> String {
    let advice = match error {
        // Advises `--listen-api` instead of `--listen-grpc`, because SDKs always expect gRPC at the
        // API port + 1000.
        StartError::Listen { kind: ListenerKind::Grpc, .. } => {
            "is another server running? choose another port with --listen-api: the gRPC port is 1000 above it"
        }
        StartError::Listen { kind: ListenerKind::Bus, .. } => {
            "is another server running? choose another port with --listen-redis, or set bus_port in [cache]"
        }
        StartError::Listen { kind, .. } => {
            return format!(
                "{error}\n  next      is another server running? choose another address with --listen-{}",
                kind.name()
            );
        }
        StartError::PeerTls(_) => "check --peer-tls-cert, --peer-tls-key and --peer-tls-ca",
        StartError::ClientTls(_) => "check --tls-cert, --tls-key and --tls-client-ca",
        StartError::ProviderTls(_) => "check --ldap-ca and --oidc-ca",
        StartError::WebhookTls(..) => "check `ca` in the section of this webhook",
        StartError::NacosConsole(_) => "correct the directory, or start without --nacos-console",
        StartError::NoAddress => "bring the network up, or set --advertise",
        StartError::NoPorts => "",
        // The error text already says how to recover, so only add what to do with the damaged
        // directory.
        StartError::Host(host::StartError::Disk(storage::Error::Corrupt { .. })) => {
            "move the damaged directory, and delete it only after the node is ready again"
        }
        StartError::Host(host::StartError::Disk(storage::Error::Outdated)) => {
            "run `trine data upgrade --data DIR`; for a cluster, read docs/operate/upgrade.md first"
        }
        StartError::Host(host::StartError::Cluster(membership::Error::Engine {
            stored,
            configured,
        })) => {
            return format!(
                "{error}\n  next      start with --consensus {stored}. To change the engine, create a backup, and \
                 restore it with `trine backup restore --consensus {configured}`"
            );
        }
        StartError::Host(host::StartError::Cluster(membership::Error::EmptyCluster(data))) => {
            match data {
                InitialData::Import => {
                    "--import needs an empty data directory, and --expect if there is a --join"
                }
                InitialData::Empty | InitialData::Missing => EMPTY_CLUSTER_REFUSAL,
            }
        }
        // The error text has the advice.
        StartError::Host(host::StartError::Cluster(
            membership::Error::Voter | membership::Error::Settings(_),
        )) => return error.to_string(),
        StartError::Host(_) => "check the data directory, or use another one with --data DIR",
        StartError::System { .. } => "check the limits of this process (`ulimit -a`)",
    };
    format!("{error}\n  next      {advice}")
}

fn fail_start(error: &StartError) -> ExitCode {
    fail(exit_code(error), "the server did not start", &with_advice(error))
}

/// Reports why a node has stopped by itself. The exit code tells supervisors whether to restart it.
fn fail_halted(halt: &host::Halt) -> ExitCode {
    if halt.kind == HaltKind::Transient {
        fail(INTERNAL_ERROR, "the node stopped", &halt.reason)
    } else {
        fail(NOT_STARTED, "the node stopped, and a restart does not help", &halt.reason)
    }
}

fn fail_unsupported(what: &str, why: &std::io::Error) -> ExitCode {
    let next = "use `trine dev` without --data, or run Trine on Linux, in WSL 2 or in a container";
    fail(INVALID_SETTINGS, what, &format!("{why}\n  next      {next}"))
}

fn fail(code: u8, what: &str, why: &str) -> ExitCode {
    // The message would block, too, and keep a supervisor from restarting the process.
    if !logs::flush() {
        return ExitCode::from(code);
    }
    if IS_JSON.load(Ordering::Relaxed) {
        let (why, next) = why.split_once("\n  next      ").unwrap_or((why, ""));
        let code = if code == INVALID_SETTINGS { "usage" } else { "server" };
        cli::print_json_error(code, what, why, next);
    } else {
        logs::print(Level::ERROR, &format!("error: {what}\n  because   {why}"));
    }
    ExitCode::from(code)
}

fn is_loopback(settings: &Settings) -> bool {
    let Listen { api, grpc, peer, metrics, console, dns } = settings.listen;
    let redis = settings.cache.listen.filter(|_| settings.cache.cluster != CacheCluster::Off);
    let addresses = [api, grpc, peer, metrics, console, dns, redis, settings.cache.listen_primary];
    addresses.into_iter().flatten().all(|address| address.ip().is_loopback())
}
