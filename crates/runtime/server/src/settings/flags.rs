//! Settings as flags and environment variables.

use super::{
    cache::{CacheCluster, CachePersist},
    limit_table::LimitFlags,
};
use crate::{ForwardedHeader, Plaintext};
use clap::builder::PossibleValuesParser;
use edge::Login;
use keyspace::EvictionPolicy;
use membership::Secret;
use serde::Deserialize;
use std::path::PathBuf;

/// Whether clients need a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Auth {
    /// Every request needs a token or a password.
    On,
    /// Every client can do everything.
    Off,
    /// Like `on`, but clients without a login can use services, configs and locks. `trine user anonymous` lists them.
    Warn,
}

impl Auth {
    pub(crate) fn login(self) -> Login {
        match self {
            Self::On => Login::Required,
            Self::Off => Login::Open,
            Self::Warn => Login::Warn,
        }
    }
}

/// Settings from flags and environment variables. `None` means that a setting is missing.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Flags {
    /// Store all data in this directory [default: ./trine-data]
    #[arg(long, value_name = "DIR", env = "TRINE_DATA")]
    pub data: Option<PathBuf>,
    /// Keep nothing on disk
    #[arg(long, env = "TRINE_MEMORY", num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    pub memory: Option<bool>,
    /// Show this node under this name; it gets a suffix if another node has it [default: the host name]
    #[arg(long, value_name = "NAME", env = "TRINE_NAME")]
    pub name: Option<String>,
    /// Tell clients and other nodes to connect to this address [default: the address of --listen-peer]
    #[arg(long, value_name = "HOST[:PORT]", env = "TRINE_ADVERTISE")]
    pub advertise: Option<String>,
    /// Serve HTTP and gRPC clients on this address; "" disables it [default: 0.0.0.0:8848]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_API")]
    pub listen_api: Option<String>,
    /// Serve gRPC for SDKs on this address; "" disables it [default: the port of --listen-api + 1000]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_GRPC")]
    pub listen_grpc: Option<String>,
    /// Accept other nodes on this address; "" disables it [default: 0.0.0.0:7848]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_PEER")]
    pub listen_peer: Option<String>,
    /// Serve only metrics on this address, without a login unless --metrics-token-file is set [default: disabled]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_METRICS")]
    pub listen_metrics: Option<String>,
    /// Serve only the console of Nacos 3 on this address, without /nacos in its paths [default: disabled]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_CONSOLE")]
    pub listen_console: Option<String>,
    /// Answer DNS queries for services on this address, without a login; the port is 5353 unless given [default: disabled]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_DNS")]
    pub listen_dns: Option<String>,
    /// List services in the DNS below this domain [default: nacos]
    #[arg(long, value_name = "DOMAIN", env = "TRINE_DNS_DOMAIN")]
    pub dns_domain: Option<String>,
    /// List the services of this namespace in the DNS [default: public]
    #[arg(long, value_name = "ID", env = "TRINE_DNS_NAMESPACE")]
    pub dns_namespace: Option<String>,
    /// Use this group for DNS names that specify none [default: DEFAULT_GROUP]
    #[arg(long, value_name = "GROUP", env = "TRINE_DNS_GROUP")]
    pub dns_group: Option<String>,
    /// Let resolvers keep DNS answers for this time [default: 5s]
    #[arg(long, value_name = "TIME", env = "TRINE_DNS_TTL")]
    pub dns_ttl: Option<String>,
    /// Serve Redis clients on this address; needs --cache-cluster; "" disables it [default: 0.0.0.0:6379]
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_REDIS")]
    pub listen_redis: Option<String>,
    /// Run a cache for Redis clients on this node [default: off]
    #[arg(long, value_enum, env = "TRINE_CACHE_CLUSTER")]
    pub cache_cluster: Option<CacheCluster>,
    /// Run this many stores, each with a thread and a port; several need Redis Cluster [default: 1]
    #[arg(long, value_name = "COUNT", env = "TRINE_CACHE_STORES")]
    pub cache_stores: Option<u16>,
    /// Suspect another store of a Redis Cluster after this time without an answer [default: 15s]
    #[arg(long, value_name = "TIME", env = "TRINE_CACHE_NODE_TIMEOUT")]
    pub cache_node_timeout: Option<String>,
    /// Choose when writes to the cache become durable [default: everysec; with --memory: never]
    #[arg(long, value_enum, value_name = "WHEN", env = "TRINE_CACHE_PERSIST")]
    pub cache_persist: Option<CachePersist>,
    /// Limit the memory for cache keys and values, split equally among the stores [default: 512MiB]
    #[arg(long, value_name = "SIZE", env = "TRINE_CACHE_MAX_MEMORY")]
    pub cache_max_memory: Option<String>,
    /// Evict keys by this policy when the cache is full [default: volatile-lru]
    #[arg(long, value_name = "POLICY", env = "TRINE_CACHE_EVICTION",
          value_parser = PossibleValuesParser::new(EvictionPolicy::names()))]
    pub cache_eviction: Option<String>,
    /// Let clients of the cache run Lua scripts [default: true]
    #[arg(long, value_name = "BOOL", env = "TRINE_CACHE_SCRIPTS")]
    pub cache_scripts: Option<bool>,
    /// End a script of the cache with an error after this time; 0 means never [default: 10s]
    #[arg(long, value_name = "TIME", env = "TRINE_CACHE_SCRIPT_TIME_LIMIT")]
    pub cache_script_time_limit: Option<String>,
    /// Log in to the primary of the cache as this user, if the cache is a replica [default: default]
    #[arg(long, value_name = "NAME", env = "TRINE_CACHE_PRIMARY_USER")]
    pub cache_primary_user: Option<String>,
    /// Read the password for the primary of the cache from this file
    #[arg(long, value_name = "FILE", env = "TRINE_CACHE_PRIMARY_PASSWORD_FILE")]
    pub cache_primary_password_file: Option<PathBuf>,
    /// Join the cluster of the node at this address; can be repeated
    #[arg(long, value_name = "ADDR", env = "TRINE_JOIN", value_delimiter = ',')]
    pub join: Vec<String>,
    /// Join with a token from `trine cluster join-token`; --token-file hides it from local users
    #[arg(long, value_name = "TOKEN", env = "TRINE_TOKEN")]
    pub token: Option<String>,
    /// Read the join token from this file
    #[arg(long, value_name = "FILE", env = "TRINE_JOIN_TOKEN_FILE")]
    pub token_file: Option<PathBuf>,
    /// Form a new cluster of this many nodes
    #[arg(long, value_name = "N", env = "TRINE_EXPECT")]
    pub expect: Option<u32>,
    /// Read the shared cluster secret from this file; it must have at least 32 bytes
    #[arg(long, value_name = "FILE", env = "TRINE_CLUSTER_SECRET_FILE")]
    pub cluster_secret_file: Option<PathBuf>,
    /// Cluster secret taken from the token key in the Nacos settings. It has no flag.
    #[arg(skip)]
    pub cluster_secret: Option<Secret>,
    /// Authenticate to other nodes with this certificate, in PEM
    #[arg(long, value_name = "FILE", env = "TRINE_PEER_TLS_CERT")]
    pub peer_tls_cert: Option<PathBuf>,
    /// Read the private key of the certificate from this file, in PEM
    #[arg(long, value_name = "FILE", env = "TRINE_PEER_TLS_KEY")]
    pub peer_tls_key: Option<PathBuf>,
    /// Trust nodes with a certificate of this authority, in PEM. This authority must sign no other certificates
    #[arg(long, value_name = "FILE", env = "TRINE_PEER_TLS_CA")]
    pub peer_tls_ca: Option<PathBuf>,
    /// Offer TLS to clients with this certificate, in PEM. Changes of the file take effect without a restart
    #[arg(long, value_name = "FILE", env = "TRINE_TLS_CERT")]
    pub tls_cert: Option<PathBuf>,
    /// Read the private key of the certificate from this file, in PEM
    #[arg(long, value_name = "FILE", env = "TRINE_TLS_KEY")]
    pub tls_key: Option<PathBuf>,
    /// Require a certificate of this authority from clients, in PEM
    #[arg(long, value_name = "FILE", env = "TRINE_TLS_CLIENT_CA")]
    pub tls_client_ca: Option<PathBuf>,
    /// Accept clients without TLS [default: allow; with --tls-client-ca: local]
    #[arg(long, value_enum, env = "TRINE_TLS_PLAINTEXT")]
    pub tls_plaintext: Option<Plaintext>,
    /// Require a login from clients [default: on]
    #[arg(long, value_enum, env = "TRINE_AUTH")]
    pub auth: Option<Auth>,
    /// Allow web pages of this origin, as SCHEME://HOST:PORT; can be repeated
    #[arg(long, value_name = "ORIGIN", env = "TRINE_ALLOWED_ORIGINS", value_delimiter = ',')]
    pub allowed_origins: Vec<String>,
    /// Serve the official console of Nacos 2 or 3 from the files in this directory, under /nacos/
    #[arg(long, value_name = "DIR", env = "TRINE_NACOS_CONSOLE")]
    pub nacos_console: Option<PathBuf>,
    /// Read the password of the first administrator from this file
    #[arg(long, value_name = "FILE", env = "TRINE_ADMIN_PASSWORD_FILE")]
    pub admin_password_file: Option<PathBuf>,
    /// Allow other machines to read /metrics with the token in this file
    #[arg(long, value_name = "FILE", env = "TRINE_METRICS_TOKEN_FILE")]
    pub metrics_token_file: Option<PathBuf>,
    /// Trust client addresses from proxies in this network, such as 10.0.0.0/8; can be repeated
    #[arg(long, value_name = "CIDR", env = "TRINE_TRUSTED_PROXIES", value_delimiter = ',')]
    pub trusted_proxies: Vec<String>,
    /// Read the client address from this header of the proxies [default: X-Forwarded-For]
    #[arg(long, value_enum, env = "TRINE_FORWARDED_HEADER", ignore_case = true)]
    pub forwarded_header: Option<ForwardedHeader>,
    /// Require at least this many characters in new passwords [default: 8]
    #[arg(long, value_name = "N", env = "TRINE_MIN_PASSWORD_LENGTH")]
    pub min_password_length: Option<usize>,
    /// Stop within this time, even if clients are still connected [default: 20s]
    #[arg(long, value_name = "DURATION", env = "TRINE_STOP_TIMEOUT")]
    pub stop_timeout: Option<String>,
    /// Write log lines in this format [default: auto]
    #[arg(long, value_enum, env = "TRINE_LOG_FORMAT")]
    pub log_format: Option<LogFormat>,
    /// Write log lines of this level and above [default: info]
    #[arg(long, value_enum, env = "TRINE_LOG_LEVEL")]
    pub log_level: Option<LogLevel>,
    /// Limits: see docs/limits.md.
    #[command(flatten)]
    pub limits: LimitFlags,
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
