//! Settings of a server. Most can be given as a flag, an environment variable, or a key of the settings file.
//! `bus_port`, `bus_allow`, `endpoint` and the `announce_*` keys of `[cache]` exist only in the file.
//!
//! The names follow one pattern: the key `cache.max_memory` has the flag `--cache-max-memory` and the variable
//! `TRINE_CACHE_MAX_MEMORY`. The exception is `--token-file`: its variable is `TRINE_JOIN_TOKEN_FILE`, because CLI commands read
//! their login token from `TRINE_TOKEN_FILE`.
//! Flags override variables, which override the file, which overrides the defaults. Unknown keys in the file are errors.

pub(crate) mod bus;
pub(crate) mod cache;
pub(crate) mod cluster;
mod dns;
mod file;
mod flags;
pub(crate) mod limit_table;
pub(crate) mod limits;
pub(crate) mod live;
mod nacos;
pub(crate) mod stores;

use self::{
    cache::{CacheMemory, CacheSettings},
    cluster::PEER_PORT,
    file::{File, FileTls, read_file},
};
use crate::{ClusterSettings, Limits, Origin, Plaintext, Proxies, TlsSettings};
use base::Network;
pub use flags::{Auth, Flags, LogFormat, LogLevel};
use std::{
    collections::BTreeMap,
    net::{SocketAddr, ToSocketAddrs},
    path::{Path, PathBuf},
    time::Duration,
};

/// Offset from the API port to the gRPC port. SDKs compute the gRPC port this way.
const GRPC_PORT_OFFSET: u16 = 1000;
/// Default timeout for a stop. Container platforms kill a process after 30 s.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// Minimum length of a metrics token. Shorter ones could be guessed.
const METRICS_TOKEN_BYTES_MIN: usize = 16;
/// Highest allowed value of `min_password_length`. bcrypt ignores everything after the first 72 bytes of a password.
const PASSWORD_CHARS_MIN_MAX: usize = 72;

/// Listen addresses of a server. `None` means closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listen {
    /// HTTP, and gRPC on the same port.
    pub api: Option<SocketAddr>,
    /// gRPC for SDKs. If it equals `api` and has port 0, the server chooses two free ports at the distance that SDKs expect.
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
    fn resolve(flags: &Flags, file: &File) -> Result<Self, SettingsError> {
        let api = either(&flags.listen_api, &file.listen.api);
        let api = address("listen-api", api.as_deref().unwrap_or("0.0.0.0:8848"))?;
        let grpc = match either(&flags.listen_grpc, &file.listen.grpc) {
            Some(text) => address("listen-grpc", &text)?,
            None => default_grpc_address(api)?,
        };
        let peer = either(&flags.listen_peer, &file.listen.peer);
        let peer = address("listen-peer", &peer.unwrap_or_else(|| format!("0.0.0.0:{PEER_PORT}")))?;
        let metrics = either(&flags.listen_metrics, &file.listen.metrics).unwrap_or_default();
        let metrics = address("listen-metrics", &metrics)?;
        let console = either(&flags.listen_console, &file.listen.console).unwrap_or_default();
        let console = address("listen-console", &console)?;
        Ok(Self { api, grpc, peer, metrics, console, dns: dns::listen_address(flags, file)? })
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
    /// Settings for the connection to other nodes.
    pub cluster: ClusterSettings,
    /// TLS for clients; `None` to accept only connections without TLS.
    pub tls: Option<TlsSettings>,
    /// Clients that can connect without TLS. Has no effect if `tls` is `None`.
    pub tls_plaintext: Plaintext,
    /// Whether clients need a login.
    pub auth: Auth,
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
    /// Maximum time from the stop signal to the end of the process.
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
    /// A Nacos setting (an environment variable or a key of `application.properties`) has an invalid or refused value.
    #[error("{name}: {problem}")]
    Nacos {
        /// Name of the variable or key.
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
    /// Combines the flags and the settings file, and checks the result. Flags and their environment variables override the file.
    /// The file overrides the defaults.
    ///
    /// # Errors
    /// Returns the first error, with the name of the setting.
    pub fn resolve(flags: Flags, file: Option<&Path>) -> Result<Self, SettingsError> {
        let file = file.map_or_else(|| Ok(File::default()), read_file)?;
        let (listen, zone) = (Listen::resolve(&flags, &file)?, dns::zone(&flags, &file.dns)?);
        let memory = flags.memory.or(file.memory).unwrap_or(false);
        let input = cluster_input(&flags, &file);
        let (tls, tls_plaintext) = tls_settings(&flags, &file.tls)?;
        let data = flags.data.clone().or(file.data).unwrap_or_else(|| PathBuf::from("trine-data"));
        let data = (!memory).then_some(data);
        let is_restart = data.as_deref().is_some_and(is_used);
        let cluster = cluster::resolve(input, is_restart)?;
        let redis = flags.listen_redis.as_deref().or(file.listen.redis.as_deref());
        let cache = CacheSettings::resolve(&flags, &file.cache, redis, data.as_deref(), &cluster)?;
        let cache_memory = CacheMemory::resolve(&flags, &file.cache, cache.stores)?;
        let cache_scripts = cache::resolve_scripts(&flags, &file.cache)?;
        let password_file = flags.admin_password_file.or(file.admin_password_file);
        let password_chars_min = flags.min_password_length.or(file.min_password_length);
        let password_chars_min = check_password_chars(password_chars_min)?;
        if listen.peer.is_none() && cluster.is_configured() {
            let problem = "other nodes must be able to connect: set an address, or remove --join, --token and the secret";
            return Err(SettingsError::Value { name: "listen-peer", problem: problem.to_owned() });
        }
        let proxies = Proxies {
            trusted: networks(flags.trusted_proxies, file.trusted_proxies)?,
            header: flags.forwarded_header.or(file.forwarded_header).unwrap_or_default(),
            reject_forwarded: false,
        };
        let token_file = flags.metrics_token_file.or(file.metrics_token_file);
        Ok(Self {
            data,
            listen,
            dns: zone,
            cache,
            cache_memory,
            cache_scripts,
            cluster,
            tls,
            tls_plaintext,
            auth: flags.auth.or(file.auth).unwrap_or(Auth::On),
            allowed_origins: read_origins(flags.allowed_origins, file.allowed_origins)?,
            nacos_console: flags.nacos_console.or(file.nacos_console),
            admin_password: password_file
                .map(|path| read_password(&path, password_chars_min))
                .transpose()?,
            metrics_token: token_file.map(|path| read_token(&path)).transpose()?,
            proxies,
            limits: Limits {
                password_chars_min,
                ..limit_table::resolve(flags.limits, file.limits)?
            },
            stop_timeout: read_stop_timeout(flags.stop_timeout.or(file.stop_timeout))?,
            log_format: flags.log_format.or(file.log.format).unwrap_or_default(),
            log_level: flags.log_level.or(file.log.level),
        })
    }

    /// Like `resolve`, but also reads Nacos settings from `variables`, and from `file` if its name ends with `.properties`.
    /// Also returns the names of the Nacos settings that have no effect in Trine.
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

    /// Settings for tests and trials: everything in memory, free ports of the loopback interface, and this password for
    /// the first administrator.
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
            cluster: ClusterSettings::default(),
            tls: None,
            tls_plaintext: Plaintext::Allow,
            auth: Auth::On,
            allowed_origins: Vec::new(),
            nacos_console: None,
            admin_password: Some(admin_password.to_owned()),
            metrics_token: None,
            proxies: Proxies::default(),
            limits,
            stop_timeout: STOP_TIMEOUT,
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

fn networks(flags: Vec<String>, file: Option<Vec<String>>) -> Result<Vec<Network>, SettingsError> {
    let given = if flags.is_empty() { file.unwrap_or_default() } else { flags };
    let invalid = |problem| SettingsError::Value { name: "trusted-proxies", problem };
    given.iter().map(|text| text.parse().map_err(invalid)).collect()
}

fn read_origins(flags: Vec<String>, file: Vec<String>) -> Result<Vec<Origin>, SettingsError> {
    let given = if flags.is_empty() { file } else { flags };
    let invalid = |problem| SettingsError::Value { name: "allowed-origins", problem };
    given.iter().map(|text| text.parse().map_err(invalid)).collect()
}

fn read_stop_timeout(given: Option<String>) -> Result<Duration, SettingsError> {
    let timeout = given.map_or(Ok(STOP_TIMEOUT), |text| limit_table::parse_time(&text));
    timeout.map_err(|problem| SettingsError::Value { name: "stop-timeout", problem })
}

fn check_password_chars(given: Option<usize>) -> Result<usize, SettingsError> {
    let chars = given.unwrap_or(access::PASSWORD_CHARS_MIN);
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

/// The value of the flag if it is set, otherwise the value from the file.
fn either<T: Clone>(flag: &Option<T>, file: &Option<T>) -> Option<T> {
    flag.clone().or_else(|| file.clone())
}

fn tls_settings(
    flags: &Flags,
    file: &FileTls,
) -> Result<(Option<TlsSettings>, Plaintext), SettingsError> {
    let invalid =
        |name, problem: &str| Err(SettingsError::Value { name, problem: problem.to_owned() });
    let client_authority = either(&flags.tls_client_ca, &file.client_ca);
    let plaintext = either(&flags.tls_plaintext, &file.plaintext);
    match (either(&flags.tls_cert, &file.cert), either(&flags.tls_key, &file.key)) {
        (Some(certificate), Some(key)) => {
            // If client certificates are required, remote clients must use TLS by default. Otherwise they could skip the check.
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

fn cluster_input(flags: &Flags, file: &File) -> cluster::ClusterInput {
    let join = if flags.join.is_empty() {
        file.join.clone().unwrap_or_default()
    } else {
        flags.join.clone()
    };
    cluster::ClusterInput {
        name: either(&flags.name, &file.name),
        advertise: either(&flags.advertise, &file.advertise),
        join,
        expect: either(&flags.expect, &file.expect),
        secret_file: either(&flags.cluster_secret_file, &file.cluster_secret_file),
        secret: flags.cluster_secret.clone(),
        token: either(&flags.token, &file.token),
        token_file: either(&flags.token_file, &file.token_file),
        certificate: either(&flags.peer_tls_cert, &file.peer_tls_cert),
        key: either(&flags.peer_tls_key, &file.peer_tls_key),
        authority: either(&flags.peer_tls_ca, &file.peer_tls_ca),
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
            join: vec!["a:1".to_owned()],
            token: Some("trine-0000000000000abc-".to_owned() + &"07".repeat(32)),
            listen_peer: Some(String::new()),
            ..Flags::default()
        };
        assert!(error(closed).starts_with("--listen-peer: other nodes must be able"));
        let proxies = Flags { trusted_proxies: vec!["10.0.0.0/40".to_owned()], ..Flags::default() };
        assert!(error(proxies).starts_with("--trusted-proxies: `10.0.0.0/40` is not a network"));
        let port = Flags { listen_api: Some("127.0.0.1:65000".to_owned()), ..Flags::default() };
        assert!(error(port).contains("over 65535"));
    }
}
