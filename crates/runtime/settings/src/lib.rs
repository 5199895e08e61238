//! Settings of a server. `table.rs` and `limit_table.rs` define them, one row each. The other
//! modules check their values.
//!
//! Flags override environment variables, which override the file, which overrides the defaults.
//! Unknown keys in the file are errors.
#![forbid(unsafe_code)]
#![allow(clippy::disallowed_methods)] // this crate reads the environment

mod bus;
mod cache;
pub mod cluster;
mod dns;
mod file;
pub mod identity;
mod limit_table;
pub mod limits;
pub mod live;
mod nacos;
mod origin;
mod platform;
mod preservation;
pub mod proxies;
mod row;
mod shards;
pub mod stores;
mod table;
mod tls;
mod variables;
pub mod webhooks;
mod zone;

pub use self::{
    bus::BusSettings,
    cache::{CacheCluster, CacheMemory, CachePersist, CacheSettings},
    cluster::{Advertise, ClusterSettings, ImportSettings},
    identity::IdentitySettings,
    limit_table::LimitFlags,
    limits::Limits,
    origin::Origin,
    platform::open_files_limit,
    proxies::{ForwardedHeader, Proxies},
    shards::{CacheAcks, CacheBalance, ShardSettings},
    table::Flags,
    tls::{PeerCertificates, Plaintext, TlsSettings},
    variables::misspelled_variables,
};
use edge::Login;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    net::{SocketAddr, ToSocketAddrs},
    path::{Path, PathBuf},
    str::FromStr,
    time::Duration,
};

/// Offset from the API port to the gRPC port. SDKs compute the gRPC port this way.
const GRPC_PORT_OFFSET: u16 = 1000;

/// Minimum length of a metrics token. Shorter ones could be guessed.
const METRICS_TOKEN_BYTES_MIN: usize = 16;
/// Highest allowed value of `min_password_length`. bcrypt ignores everything after the first 72
/// bytes of a password.
const PASSWORD_CHARS_MIN_MAX: usize = 72;

/// Whether clients need a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Auth {
    /// Every request needs a token or a password.
    On,
    /// Every client can do everything.
    Off,
    /// Like `on`, but clients without a login can use services, configs and locks.
    /// `trine user anonymous` lists them.
    Warn,
}

impl Auth {
    /// The same choice, as the edges know it.
    pub fn login(self) -> Login {
        match self {
            Self::On => Login::Required,
            Self::Off => Login::Open,
            Self::Warn => Login::Warn,
        }
    }
}

/// Format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// `pretty` on a terminal, `json` otherwise.
    #[default]
    Auto,
    /// One JSON object per line.
    Json,
    /// One readable line per event.
    Pretty,
}

/// Minimum severity of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogLevel {
    /// Failures that need an operator.
    Error,
    /// Problems that somebody should look at.
    Warn,
    /// Events for a timeline, such as a new leader.
    Info,
    /// Details of connections.
    Debug,
    /// Everything.
    Trace,
}

/// Listen addresses of a server. `None` means closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listen {
    /// HTTP, and gRPC on the same port.
    pub api: Option<SocketAddr>,
    /// gRPC for SDKs. If it equals `api` and has port 0, the server chooses two free ports at the
    /// distance that SDKs expect.
    pub grpc: Option<SocketAddr>,
    /// Listener for other nodes. Without cluster settings or a cluster secret, the port is open
    /// only for a while after the start, to detect a cluster that expects a member at this address.
    pub peer: Option<SocketAddr>,
    /// Listener that serves only metrics.
    pub metrics: Option<SocketAddr>,
    /// Listener that serves only the Nacos 3 console, without the context path `/nacos`.
    pub console: Option<SocketAddr>,
    /// DNS, by UDP and TCP.
    pub dns: Option<SocketAddr>,
}

impl Listen {
    fn resolve(flags: &Flags) -> Result<Self, SettingsError> {
        let api = address("listen-api", &flags.listen_api())?;
        Ok(Self {
            api,
            grpc: match &flags.listen_grpc {
                Some(text) => address("listen-grpc", text)?,
                None => default_grpc_address(api)?,
            },
            peer: address("listen-peer", &flags.listen_peer())?,
            metrics: address("listen-metrics", &flags.listen_metrics())?,
            console: address("listen-console", &flags.listen_console())?,
            dns: dns::listen_address(flags)?,
        })
    }
}

/// Checked settings of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Data directory; `None` to keep everything in memory.
    pub data: Option<PathBuf>,
    /// Listen addresses.
    pub listen: Listen,
    /// DNS zone in which the DNS server lists the services.
    pub dns: ::dns::Zone,
    /// Settings of the cache.
    pub cache: CacheSettings,
    /// Memory limit and eviction policy of the cache.
    pub cache_memory: CacheMemory,
    /// Whether clients of the cache may run scripts, and for how long.
    pub cache_scripts: store::ScriptSettings,
    /// Networks whose clients use the cache without a login.
    pub cache_anonymous_from: Vec<base::Network>,
    /// Networks whose connections to the primary endpoint begin with a PROXY header.
    pub cache_proxy_protocol_from: Vec<base::Network>,
    /// Settings for the connection to other nodes.
    pub cluster: ClusterSettings,
    /// TLS for clients; `None` to accept only connections without TLS.
    pub tls: Option<TlsSettings>,
    /// Clients that can connect without TLS. Has no effect if `tls` is `None`.
    pub tls_plaintext: Plaintext,
    /// Whether clients need a login.
    pub auth: Auth,
    /// LDAP and OIDC.
    pub identity: Box<IdentitySettings>,
    /// Receivers of announcements.
    pub webhooks: Vec<webhooks::WebhookSettings>,
    /// Origins of web pages that can use this server, in addition to its own.
    pub allowed_origins: Vec<Origin>,
    /// Directory with the files of an official console of Nacos.
    pub nacos_console: Option<PathBuf>,
    /// Password of the first administrator; generated if `None`.
    pub admin_password: Option<String>,
    /// Token for reading the metrics from other machines.
    pub metrics_token: Option<String>,
    /// Trusted reverse proxies.
    pub proxies: Proxies,
    /// Limits on the resources that clients can use.
    pub limits: Limits,
    /// Silence of the leader after which an election begins.
    pub election_timeout: Duration,
    /// Time after the stop signal in which the node is unready, but serves as before.
    pub shutdown_delay: Duration,
    /// See [`naming::Settings::hold_time`].
    pub hold_time: Duration,
    /// See [`naming::Settings::silence_limit`].
    pub silence_limit: Duration,
    /// Maximum time from the end of `shutdown_delay` to the end of the process.
    pub stop_timeout: Duration,
    /// Format of log lines.
    pub log_format: LogFormat,
    /// Minimum severity of log lines; `None` for the default of the command.
    pub log_level: Option<LogLevel>,
}

/// Reason to reject settings. Nothing was started.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// The file is invalid.
    #[error("settings file {}: {problem}{suggestion}", path.display())]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Description of the error, with line and column.
        problem: String,
        /// Suggested correction, or empty.
        suggestion: String,
    },
    /// A Nacos setting (an environment variable or a key of `application.properties`) has an
    /// invalid or refused value.
    #[error("{name}: {problem}")]
    Nacos {
        /// Name of the variable or key.
        name: String,
        /// Description of the error, with a solution.
        problem: String,
    },
    /// The section of a webhook is invalid.
    #[error("[webhooks.{name}]: {problem}")]
    Webhook {
        /// Name of the webhook.
        name: String,
        /// Description of the error, with a solution.
        problem: String,
    },
    /// The value of a setting is invalid.
    #[error("--{name}: {problem}")]
    Value {
        /// Name of the flag.
        name: &'static str,
        /// Description of the error, with a solution.
        problem: String,
    },
}

impl Settings {
    /// Combines the flags and the settings file, and checks the result. Flags and their environment
    /// variables override the file. The file overrides the defaults.
    ///
    /// # Errors
    /// Returns the first error, with the name of the setting.
    pub fn resolve(mut flags: Flags, file: Option<&Path>) -> Result<Self, SettingsError> {
        if let Some(path) = file {
            file::fill(&mut flags, path)?;
        }
        let (listen, zone) = (Listen::resolve(&flags)?, dns::zone(&flags)?);
        let (tls, tls_plaintext) = tls_settings(&flags)?;
        let data = (flags.memory != Some(true)).then(|| flags.data());
        if let (None, Some(unused)) = (&data, &flags.data) {
            stores::check_unused_directory(unused)?;
        }
        let is_restart = data.as_deref().is_some_and(is_used);
        let cluster = cluster::resolve(&flags, is_restart)?;
        let cache = CacheSettings::resolve(&flags, data.as_deref(), &cluster)?;
        let cache_memory = CacheMemory::resolve(&flags, cache.stores)?;
        let cache_scripts = cache::resolve_scripts(&flags)?;
        let password_chars_min = check_password_chars(flags.min_password_length())?;
        if listen.peer.is_none() && cluster.is_configured() {
            let problem = "other nodes must be able to connect: set an address, or remove --join, --token and the secret";
            return Err(SettingsError::Value { name: "listen-peer", problem: problem.to_owned() });
        }
        let proxies = Proxies {
            trusted: parse_all("trusted-proxies", flags.trusted_proxies.iter().flatten())?,
            header: flags.forwarded_header(),
            reject_forwarded: false,
        };
        let (hold_time, silence_limit) = preservation::times(&flags)?;
        Ok(Self {
            data,
            listen,
            dns: zone,
            cache,
            cache_memory,
            cache_scripts,
            cache_anonymous_from: cache::resolve_anonymous_from(&flags)?,
            cache_proxy_protocol_from: cache::resolve_proxy_protocol_from(&flags)?,
            cluster,
            tls,
            tls_plaintext,
            auth: flags.auth(),
            webhooks: webhooks::resolve(&flags.webhooks)?,
            identity: Box::new(IdentitySettings::resolve(&flags)?),
            allowed_origins: parse_all("allowed-origins", flags.allowed_origins.iter().flatten())?,
            nacos_console: flags.nacos_console.clone(),
            admin_password: (flags.admin_password_file.as_deref())
                .map(|path| read_password(path, password_chars_min))
                .transpose()?,
            metrics_token: flags.metrics_token_file.as_deref().map(read_token).transpose()?,
            proxies,
            limits: Limits {
                password_chars_min,
                session_lifetime: session_lifetime(&flags.session_lifetime())?,
                ..limit_table::resolve(&flags.limits)?
            },
            election_timeout: election_timeout(&flags.election_timeout())?,
            hold_time,
            silence_limit,
            shutdown_delay: time("shutdown-delay", &flags.shutdown_delay())?,
            stop_timeout: time("stop-timeout", &flags.stop_timeout())?,
            log_format: flags.log_format(),
            log_level: flags.log_level,
        })
    }

    /// Like `resolve`, but also reads Nacos settings from `variables`, and from `file` if its name
    /// ends with `.properties`. Also returns the names of the Nacos settings that have no effect in
    /// Trine.
    ///
    /// # Errors
    /// Like `resolve`, and if the value of a Nacos setting is invalid or unsafe.
    pub fn resolve_with_nacos(
        mut flags: Flags,
        file: Option<&Path>,
        variables: &BTreeMap<String, String>,
    ) -> Result<(Self, Vec<String>), SettingsError> {
        let is_properties = |path: &&Path| path.extension().is_some_and(|end| end == "properties");
        let properties = file.filter(is_properties);
        let unused = nacos::fill(&mut flags, properties, variables)?;
        Ok((Self::resolve(flags, file.filter(|_| properties.is_none()))?, unused))
    }

    /// Settings for tests and trials: everything in memory, free ports of the loopback interface,
    /// and this password for the first administrator.
    #[must_use]
    pub fn in_memory(admin_password: &str, limits: Limits) -> Self {
        let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
        Self {
            data: None,
            listen: Listen {
                api: Some(loopback),
                grpc: Some(loopback),
                peer: None,
                metrics: None,
                console: None,
                dns: None,
            },
            dns: ::dns::Zone::default(),
            cache: CacheSettings::default(),
            cache_memory: CacheMemory::default(),
            cache_scripts: store::ScriptSettings::default(),
            cache_anonymous_from: Vec::new(),
            cache_proxy_protocol_from: Vec::new(),
            cluster: ClusterSettings::default(),
            tls: None,
            tls_plaintext: Plaintext::Allow,
            auth: Auth::On,
            identity: Box::default(),
            webhooks: Vec::new(),
            allowed_origins: Vec::new(),
            nacos_console: None,
            admin_password: Some(admin_password.to_owned()),
            metrics_token: None,
            proxies: Proxies::default(),
            limits,
            election_timeout: host::ELECTION_TIMEOUT,
            hold_time: naming::Settings::default().hold_time,
            silence_limit: naming::Settings::default().silence_limit,
            shutdown_delay: Duration::ZERO,
            stop_timeout: time("stop-timeout", &Flags::default().stop_timeout()).expect("valid"),
            log_format: LogFormat::default(),
            log_level: None,
        }
    }
}

/// Default address for gRPC, derived from the API address.
fn default_grpc_address(api: Option<SocketAddr>) -> Result<Option<SocketAddr>, SettingsError> {
    let Some(api) = api.filter(|api| api.port() != 0) else { return Ok(api) };
    match api.port().checked_add(GRPC_PORT_OFFSET) {
        Some(port) => Ok(Some(SocketAddr::new(api.ip(), port))),
        None => Err(SettingsError::Value {
            name: "listen-api",
            problem: format!(
                "port {} + 1000 for gRPC is over 65535: choose a lower port",
                api.port()
            ),
        }),
    }
}

fn address(name: &'static str, text: &str) -> Result<Option<SocketAddr>, SettingsError> {
    if text.is_empty() {
        return Ok(None);
    }
    let resolved = text.to_socket_addrs().ok().and_then(|mut found| found.next());
    resolved.map(Some).ok_or_else(|| SettingsError::Value {
        name,
        problem: format!("`{text}` is not an address: write HOST:PORT, or \"\" to disable it"),
    })
}

/// Parses the values of a setting that can be repeated.
fn parse_all<T: FromStr<Err = String>>(
    name: &'static str,
    texts: impl IntoIterator<Item = impl AsRef<str>>,
) -> Result<Vec<T>, SettingsError> {
    let invalid = |problem| SettingsError::Value { name, problem };
    texts.into_iter().map(|text| text.as_ref().parse().map_err(invalid)).collect()
}

fn time(name: &'static str, text: &str) -> Result<Duration, SettingsError> {
    limit_table::parse_time(text).map_err(|problem| SettingsError::Value { name, problem })
}

/// The shortest timeout spans five heartbeats. With the longest, an election still begins before a
/// starting node concludes that quorum is lost.
fn election_timeout(text: &str) -> Result<Duration, SettingsError> {
    let name = "election-timeout";
    let timeout = time(name, text)?;
    if (Duration::from_millis(500)..=Duration::from_secs(5)).contains(&timeout) {
        return Ok(timeout);
    }
    Err(SettingsError::Value {
        name,
        problem: format!("{text} is out of range: choose 500ms to 5s"),
    })
}

/// Nodes refuse tokens that live longer than the default, and a retired token key must outlive
/// them.
fn session_lifetime(text: &str) -> Result<Duration, SettingsError> {
    let name = "session-lifetime";
    let lifetime = time(name, text)?;
    if (Duration::from_secs(60)..=access::TOKEN_TTL).contains(&lifetime) {
        return Ok(lifetime);
    }
    Err(SettingsError::Value { name, problem: format!("{text} is out of range: choose 1m to 5h") })
}

fn check_password_chars(chars: usize) -> Result<usize, SettingsError> {
    if (1..=PASSWORD_CHARS_MIN_MAX).contains(&chars) {
        return Ok(chars);
    }
    let problem = format!("{chars} is out of range: choose 1 to {PASSWORD_CHARS_MIN_MAX}");
    Err(SettingsError::Value { name: "min-password-length", problem })
}

fn read_password(path: &Path, chars_min: usize) -> Result<String, SettingsError> {
    let invalid = |problem| SettingsError::Value { name: "admin-password-file", problem };
    let text =
        files::read_to_string(path).map_err(|e| invalid(format!("{}: {e}", path.display())))?;
    let password = text.trim_end_matches(['\r', '\n']);
    access::check_new_password(password, chars_min)
        .map_err(|problem| invalid(format!("{}: {problem}", path.display())))?;
    Ok(password.to_owned())
}

/// Reads the metrics token. It must be long enough to resist guessing, and may only contain
/// characters that are valid in an HTTP header.
fn read_token(path: &Path) -> Result<String, SettingsError> {
    let invalid = |problem| SettingsError::Value { name: "metrics-token-file", problem };
    let text =
        files::read_to_string(path).map_err(|e| invalid(format!("{}: {e}", path.display())))?;
    let token = text.trim();
    if token.len() < METRICS_TOKEN_BYTES_MIN || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(invalid(format!(
            "{}: a token needs at least {METRICS_TOKEN_BYTES_MIN} letters, digits and signs, without \
             spaces: `openssl rand -hex 32` creates one",
            path.display()
        )));
    }
    Ok(token.to_owned())
}

/// Whether the data directory contains data. The directory's existence proves nothing, because a
/// mounted volume exists before the first start. `lost+found` is ignored, because a new ext4 volume
/// contains it.
fn is_used(directory: &Path) -> bool {
    let has_data = |entry: std::io::Result<std::fs::DirEntry>| {
        entry.is_ok_and(|entry| entry.file_name() != "lost+found")
    };
    std::fs::read_dir(directory).is_ok_and(|mut entries| entries.any(has_data))
}

fn tls_settings(flags: &Flags) -> Result<(Option<TlsSettings>, Plaintext), SettingsError> {
    let invalid =
        |name, problem: &str| Err(SettingsError::Value { name, problem: problem.to_owned() });
    let (client_authority, plaintext) = (flags.tls_client_ca.clone(), flags.tls_plaintext);
    match (flags.tls_cert.clone(), flags.tls_key.clone()) {
        (Some(certificate), Some(key)) => {
            // If client certificates are required, remote clients must use TLS by default.
            // Otherwise they could skip the check.
            let default =
                if client_authority.is_some() { Plaintext::Local } else { Plaintext::Allow };
            let tls = TlsSettings { certificate, key, client_authority };
            Ok((Some(tls), plaintext.unwrap_or(default)))
        }
        (Some(_), None) => invalid("tls-key", "add the private key of --tls-cert"),
        (None, Some(_)) => invalid("tls-cert", "add the certificate of --tls-key"),
        (None, None) if client_authority.is_some() => {
            invalid("tls-client-ca", "it needs TLS: add --tls-cert and --tls-key")
        }
        (None, None) if plaintext.is_some_and(|plaintext| plaintext != Plaintext::Allow) => {
            invalid("tls-plaintext", "it needs TLS: add --tls-cert and --tls-key")
        }
        (None, None) => Ok((None, Plaintext::Allow)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_override_defaults() {
        let flags = Flags { listen_api: Some("127.0.0.1:9000".to_owned()), ..Flags::default() };
        let settings = Settings::resolve(flags, None).expect("valid");
        assert_eq!(settings.listen.grpc.map(|a| a.port()), Some(10_000));
        assert_eq!(settings.data.as_deref(), Some(Path::new("trine-data")));
        assert_eq!(settings.auth, Auth::On);
    }

    /// Other crates have defaults of their own, for their tests and for the simulator.
    #[test]
    fn defaults_of_table_match_those_of_other_crates() {
        let flags = Flags { cache_cluster: Some(CacheCluster::Manual), ..Flags::default() };
        let settings = Settings::resolve(flags, None).expect("all defaults are valid");
        assert_eq!(settings.dns, ::dns::Zone::default());
        assert_eq!(settings.cache_scripts, store::ScriptSettings::default());
        assert_eq!(settings.limits.password_chars_min, access::PASSWORD_CHARS_MIN);
        assert_eq!(Flags::default().cache_primary_user(), store::DEFAULT_USER);
        assert_eq!(settings.listen.peer.map(|peer| peer.port()), Some(cluster::PEER_PORT));
    }

    /// A row with neither `flag` nor `#[arg(skip)]` would become a positional argument.
    #[test]
    fn settings_are_never_positional() {
        let command = <Flags as clap::Args>::augment_args(clap::Command::new("server"));
        assert_eq!(command.get_positionals().next(), None);
    }

    #[test]
    fn new_volume_with_lost_found_is_not_used() {
        let volume = tempfile::tempdir().expect("a directory");
        std::fs::create_dir(volume.path().join("lost+found")).expect("a directory");
        assert!(!is_used(volume.path()));
        std::fs::create_dir(volume.path().join("log")).expect("a directory");
        assert!(is_used(volume.path()));
    }

    #[test]
    fn invalid_settings_are_explained() {
        let error = |flags| Settings::resolve(flags, None).expect_err("refused").to_string();
        let closed = Flags {
            join: Some(vec!["a:1".to_owned()]),
            token: Some("trine-0000000000000abc-".to_owned() + &"07".repeat(32)),
            listen_peer: Some(String::new()),
            ..Flags::default()
        };
        assert!(error(closed).starts_with("--listen-peer: other nodes must be able"));
        let proxies =
            Flags { trusted_proxies: Some(vec!["10.0.0.0/40".to_owned()]), ..Flags::default() };
        assert!(error(proxies).starts_with("--trusted-proxies: `10.0.0.0/40` is not a network"));
        let port = Flags { listen_api: Some("127.0.0.1:65000".to_owned()), ..Flags::default() };
        assert!(error(port).contains("over 65535"));
    }
}
