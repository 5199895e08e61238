//! All settings except the limits, one row each. The rows become the fields of [`Flags`].
//!
//! ```text
//! /// Help text
//! name: Type = default, flag "VALUE", shown "text", needs Mode;
//! ```
//!
//! | part | meaning |
//! |---|---|
//! | `name` | `cache_max_memory` is the flag `--cache-max-memory`, the variable `TRINE_CACHE_MAX_MEMORY`, and `max_memory` in `[cache]` |
//! | `= default` | written as in the file. The method `flags.name()` returns the given value, or else this one |
//! | `flag` | name of the value in the help. A setting that exists only in the file has `#[arg(skip)]` instead |
//! | `shown` | description of the default for the help, if it is computed or reads better in words |
//! | `needs` | mode of the cache without which the setting has no effect, and is refused |

use crate::{
    Auth, ForwardedHeader, LogFormat, LogLevel, Plaintext,
    bus::Endpoint,
    cache::{CacheCluster, CachePersist},
    row::settings,
    shards::{CacheAcks, CacheBalance, CacheConsistency},
};
use base::Engine;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use keyspace::EvictionPolicy;
use std::{net::IpAddr, path::PathBuf};

settings! {
    /// Store all data in this directory
    data: PathBuf = "trine-data", flag "DIR", shown "./trine-data";
    /// Keep nothing on disk
    #[arg(num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    memory: bool, flag "MEMORY";
    /// Show this node under this name; it gets a suffix if another node has it
    name: String, flag "NAME", shown "the host name";
    /// Tell clients and other nodes to connect to this address
    advertise: String, flag "HOST[:PORT]", shown "the address of --listen-peer";
    /// Name the site, availability zone or rack of this node; the cache spreads each shard over the zones
    zone: String, flag "NAME";
    /// Move the leader and the primary of a single cache to this zone, once a node there has been healthy for a minute
    preferred_zone: String, flag "NAME";

    /// Serve HTTP and gRPC clients on this address; "" disables it
    listen_api: String = "[::]:8848", flag "ADDR";
    /// Serve gRPC for SDKs on this address; "" disables it
    listen_grpc: String, flag "ADDR", shown "the port of --listen-api + 1000";
    /// Accept other nodes on this address; "" disables it
    listen_peer: String = "[::]:7848", flag "ADDR";
    /// Serve only metrics on this address, without a login unless --metrics-token-file is set
    listen_metrics: String = "", flag "ADDR", shown "disabled";
    /// Serve only the console of Nacos 3 on this address, without /nacos in its paths
    listen_console: String = "", flag "ADDR", shown "disabled";
    /// Answer DNS queries for services on this address, without a login; the port is 5353 unless given
    listen_dns: String = "", flag "ADDR", shown "disabled";

    /// List services in the DNS below this domain
    dns_domain: String = "nacos", flag "DOMAIN";
    /// List the services of this namespace in the DNS
    dns_namespace: String = "public", flag "ID";
    /// Use this group for DNS names that specify none
    dns_group: String = "DEFAULT_GROUP", flag "GROUP";
    /// Let resolvers keep DNS answers for this time
    dns_ttl: String = "5s", flag "TIME";

    /// Serve Redis clients on this address; needs --cache-cluster; "" disables it
    listen_redis: String = "[::]:6379", flag "ADDR";
    /// Relay Redis clients from this address to the cache's primary; needs the mode single with replicas
    listen_redis_primary: String = "", flag "ADDR", shown "disabled";
    /// Run a cache for Redis clients on this node
    cache_cluster: CacheCluster = "off", flag "CACHE_CLUSTER";
    /// Run this many stores, each with a thread and a port; several need the mode auto or manual
    cache_stores: u16, flag "COUNT", shown "1; with auto: 2", needs Cache;
    /// Keep this many replicas of each shard, on other nodes
    cache_replicas: u8, flag "COUNT", shown "1; with single: 0; for a new linearizable cache: 2", needs Cache;
    /// Choose the cache's guarantee; linearizable implies --cache-acks replica, --cache-persist always and noeviction
    cache_consistency: CacheConsistency = "eventual", flag "LEVEL", needs Shards;
    /// Choose who must have a write to the cache before it is acknowledged
    cache_acks: CacheAcks = "primary", flag "WHO", needs Shards;
    /// Choose what the cache evens out by moving slots
    cache_balance: CacheBalance = "load", flag "WHAT", needs Auto;
    /// Form one cache with the nodes that have the same name here
    cache_name: String = "default", flag "NAME", needs Shards;
    /// Check this account when a client logs in as `default`, or sends only a password
    cache_default_user: String = "default", flag "NAME", needs Cache;
    /// Give the places of a node to spare stores after it has been down for this time
    cache_replace_after: String = "10m", flag "TIME", needs Shards;
    /// Suspect another store of a Redis Cluster after this time without an answer
    cache_node_timeout: String = "15s", flag "TIME", needs RedisCluster;
    /// Choose when writes to the cache become durable
    cache_persist: CachePersist, flag "WHEN", shown "everysec; with --memory: never", needs Cache;
    /// Limit the memory for cache keys and values, split equally among the stores
    cache_max_memory: String = "512MiB", flag "SIZE", needs Cache;
    /// Evict keys by this policy when the cache is full
    #[arg(value_parser = PossibleValuesParser::new(EvictionPolicy::names()))]
    cache_eviction: String = "noeviction", flag "POLICY", needs Cache;
    /// Reject writes to cache keys whose names are longer than this
    cache_max_key_size: String = "64KiB", flag "SIZE", needs Cache;
    /// Publish these events of keys, as notify-keyspace-events does in Redis; for example Ex
    cache_events: String, flag "LETTERS", needs Cache;
    /// Make the cache a replica of this server, as REPLICAOF does
    cache_replica_of: String, flag "HOST:PORT", needs Standalone;
    /// Describe the mode single as a cluster of one store, for clients that know only Redis Cluster
    cache_answer_as_cluster: bool = false, flag "BOOL", needs Standalone;
    /// Let clients of the cache run Lua scripts
    cache_scripts: bool = true, flag "BOOL", needs Cache;
    /// End a script or transaction of the cache after this time, without a rollback; 0 means never
    cache_script_time_limit: String, flag "TIME", shown "10s; after a write: 5m", needs Cache;
    /// Let clients of this network use all cache keys, channels and scripts without a login; can be repeated
    #[arg(value_delimiter = ',')]
    cache_anonymous_from: Vec<String>, flag "CIDR", needs Cache;
    /// Require the PROXY protocol from load balancers in this network, at --listen-redis-primary; can be repeated
    #[arg(value_delimiter = ',')]
    cache_proxy_protocol_from: Vec<String>, flag "CIDR", needs Cache;
    /// Log in to the primary of the cache as this user, if the cache is a replica
    cache_primary_user: String = "default", flag "NAME", needs Cache;
    /// Read the password for the primary of the cache from this file
    cache_primary_password_file: PathBuf, flag "FILE", needs Cache;

    /// Set at each start what CONFIG SET can change, as lines of redis.conf such as "slowlog-max-len 512"
    #[arg(skip)]
    cache_config: Vec<String>, needs Cache;
    /// Accept other stores of a Redis Cluster on this port, instead of the client port + 10000
    cache_bus_port: u16, flag "PORT", needs RedisCluster;
    /// Exchange messages of the cluster bus only with this network; can be repeated
    #[arg(value_delimiter = ',')]
    cache_bus_allow: Vec<String> = ["127.0.0.0/8", "::1"], flag "CIDR", shown "127.0.0.0/8,::1", needs RedisCluster;
    /// Announce this IP address to other stores and to clients
    cache_announce_ip: IpAddr, flag "IP", needs Shards;
    /// Announce this host name to clients
    cache_announce_hostname: String, flag "HOST", needs Shards;
    /// Announce this client port instead of that of the listener
    cache_announce_port: u16, flag "PORT", needs Shards;
    /// Announce this bus port instead of that of the listener
    cache_announce_bus_port: u16, flag "PORT", needs RedisCluster;
    /// Name other stores in redirects by this kind of address
    cache_endpoint: Endpoint = "ip", flag "KIND", needs Shards;

    /// Join the cluster of the node at this address; can be repeated
    #[arg(value_delimiter = ',')]
    join: Vec<String>, flag "ADDR";
    /// Join with a token from `trine cluster join-token`; --token-file hides it from local users
    token: String, flag "TOKEN";
    // The usual name, `TRINE_TOKEN_FILE`, is the login token of the client commands.
    /// Read the join token from this file
    #[arg(env = "TRINE_JOIN_TOKEN_FILE")]
    token_file: PathBuf, flag "FILE";
    /// Form a new cluster of this many nodes
    expect: u32, flag "N";
    /// Load this MySQL dump or .zip export of Nacos into a new cluster, before it serves clients
    import: PathBuf, flag "FILE";
    /// Read the file of --import with these options: --utc-offset, --database, --dump-version, or --namespace for an export
    #[arg(allow_hyphen_values = true)]
    import_options: String, flag "OPTIONS";
    /// Let a removed node join again as a new one if this number is higher than when it was last a member
    join_epoch: u64, flag "N";
    /// Replicate the log with this protocol; it is fixed when the cluster forms
    #[arg(value_parser = PossibleValuesParser::new(Engine::ALL.map(Engine::name)).try_map(|name| name.parse::<Engine>()))]
    consensus: Engine, flag "ENGINE", shown "that of the data directory, or raft";
    /// Elect a new leader after the leader has been silent for this time; use the same value on all nodes
    election_timeout: String = "1s", flag "TIME";
    /// Refuse nodes with another label, such as a copy of this cluster; the label is not stored
    cluster_label: String, flag "LABEL";
    /// Read the shared cluster secret from this file; it must have at least 32 bytes
    cluster_secret_file: PathBuf, flag "FILE";
    /// Also accept the cluster secret in this file, during a rotation
    next_cluster_secret_file: PathBuf, flag "FILE";
    /// Authenticate to other nodes with this certificate, in PEM
    peer_tls_cert: PathBuf, flag "FILE";
    /// Read the private key of the certificate from this file, in PEM
    peer_tls_key: PathBuf, flag "FILE";
    /// Trust nodes with a certificate of this authority, in PEM. This authority must sign no other certificates
    peer_tls_ca: PathBuf, flag "FILE";

    /// Offer TLS to clients with this certificate, in PEM. Changes of the file take effect without a restart
    tls_cert: PathBuf, flag "FILE";
    /// Read the private key of the certificate from this file, in PEM
    tls_key: PathBuf, flag "FILE";
    /// Require a certificate of this authority from clients, in PEM
    tls_client_ca: PathBuf, flag "FILE";
    /// Accept clients without TLS
    tls_plaintext: Plaintext, flag "TLS_PLAINTEXT", shown "allow; with --tls-client-ca: local";

    /// Require a login from clients
    auth: Auth = "on", flag "AUTH";
    /// Allow web pages of this origin, as SCHEME://HOST:PORT; can be repeated
    #[arg(value_delimiter = ',')]
    allowed_origins: Vec<String>, flag "ORIGIN";
    /// Serve the official console of Nacos 2 or 3 from the files in this directory, under /nacos/
    nacos_console: PathBuf, flag "DIR";
    /// Read the password of the first administrator from this file
    admin_password_file: PathBuf, flag "FILE";
    /// Allow other machines to read /metrics with the token in this file
    metrics_token_file: PathBuf, flag "FILE";
    /// Trust client addresses from proxies in this network, such as 10.0.0.0/8; can be repeated
    #[arg(value_delimiter = ',')]
    trusted_proxies: Vec<String>, flag "CIDR";
    /// Read the client address from this header of the proxies
    #[arg(ignore_case = true)]
    forwarded_header: ForwardedHeader = "X-Forwarded-For", flag "FORWARDED_HEADER";
    /// Require at least this many characters in new passwords
    min_password_length: usize = 8, flag "N";
    /// Let login tokens expire after this time, at most 5h
    session_lifetime: String = "5h", flag "TIME";

    /// Check the passwords of non-local users with these servers, separated by spaces; ldap:// uses StartTLS
    ldap_url: String, flag "URL";
    /// Trust this authority for the directory instead of the system's, in PEM
    ldap_ca: PathBuf, flag "FILE";
    /// Search the directory with this account instead of anonymously
    ldap_bind_dn: String, flag "DN";
    /// Read the password of --ldap-bind-dn from this file
    ldap_bind_password_file: PathBuf, flag "FILE";
    /// Search for users and groups below this entry
    ldap_base_dn: String, flag "DN";
    /// Find a user with this filter
    ldap_user_filter: String = "(uid={user})", flag "FILTER";
    /// Find a user's groups with this filter
    ldap_group_filter: String = "(member={dn})", flag "FILTER";
    /// Give a role to the members of the group with this DN; can be repeated
    #[arg(value_delimiter = ';')]
    ldap_roles: Vec<String>, flag "ROLE=GROUP";

    /// Offer single sign-on with the OIDC provider that has this issuer
    oidc_issuer: String, flag "URL";
    /// Trust this authority for the provider instead of the system's, in PEM
    oidc_ca: PathBuf, flag "FILE";
    /// Use this client ID at the provider
    oidc_client_id: String, flag "ID";
    /// Read the client secret from this file; omit it for a public client
    oidc_client_secret_file: PathBuf, flag "FILE";
    /// Let the provider send browsers back to the console at this address
    oidc_redirect_url: String, flag "URL";
    /// Request these scopes, separated by spaces
    oidc_scopes: String = "openid profile", flag "SCOPES";
    /// Read the user name from this claim
    oidc_name_claim: String = "preferred_username", flag "CLAIM";
    /// Read the user's groups from this claim
    oidc_groups_claim: String = "groups", flag "CLAIM";
    /// Give a role to the members of a group; can be repeated
    #[arg(value_delimiter = ';')]
    oidc_roles: Vec<String>, flag "ROLE=GROUP";

    /// While another node is silent, keep instances listed for this time; 0s turns self-preservation off
    preserve_hold_time: String = "3m", flag "TIME";
    /// Treat a node as dead after it has been silent for this time; until then, its instances are a fallback
    preserve_silence_limit: String = "1h", flag "TIME";

    /// After a stop signal, fail /readyz but keep serving for this time; the stop timeout begins afterwards
    shutdown_delay: String = "0s", flag "TIME";
    // Container platforms kill a process after 30 s.
    /// Stop within this time, even if clients are still connected
    stop_timeout: String = "20s", flag "DURATION";
    /// Write log lines in this format
    log_format: LogFormat = "auto", flag "LOG_FORMAT";
    /// Write log lines of this level and above
    log_level: LogLevel, flag "LOG_LEVEL", shown "info";
}
