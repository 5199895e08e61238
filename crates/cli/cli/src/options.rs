//! Options that several commands have in common.

use crate::{
    client::{self, Server, TlsOptions},
    output::Format,
    problem::Failure,
};
use clap::Args;
use std::{path::PathBuf, time::Duration};

/// Options of all commands for a running server.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Server connection")]
pub struct GlobalOptions {
    /// Address of the server, with http:// or https://; the default port is 8848. Several nodes of
    /// one cluster, separated by commas, are tried in this order; default: those of the last
    /// `trine login`, or http://127.0.0.1:8848
    #[arg(long, global = true, env = "TRINE_SERVER", value_delimiter = ',', value_name = "URL")]
    pub(crate) server: Vec<Server>,
    /// File with a login token; default: the token stored by `trine login`
    #[arg(long, global = true, env = "TRINE_TOKEN_FILE", value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) tls: TlsOptions,
    /// Output format: a table, or JSON for programs
    #[arg(short, long, global = true, value_enum, default_value = "table")]
    pub(crate) output: Format,
    /// Maximum time to wait for a reply
    #[arg(
        long,
        global = true,
        default_value = "10s",
        value_parser = duration,
        value_name = "DURATION"
    )]
    pub(crate) timeout: Duration,
}

impl GlobalOptions {
    /// The given servers, or else those of the last login, or else the local one. Never empty.
    pub(crate) fn servers(&self) -> Result<Vec<Server>, Failure> {
        if !self.server.is_empty() {
            return Ok(self.server.clone());
        }
        let remembered = client::remembered_servers()?;
        Ok(if remembered.is_empty() { vec![Server::default()] } else { remembered })
    }

    /// The same options, for a command that ignores the servers of the last login.
    pub(crate) fn with_local_default(&self) -> Self {
        let mut options = self.clone();
        if options.server.is_empty() {
            options.server.push(Server::default());
        }
        options
    }

    /// Whether all output must be JSON.
    #[must_use]
    pub fn is_json(&self) -> bool {
        self.output == Format::Json
    }
}

/// Option for the required consistency of a read.
#[derive(Args, Clone, Debug)]
pub(crate) struct ConsistencyOption {
    /// Fail unless the data has this level: stale, bounded(500ms), session, linearizable or
    /// auto(2s,50ms); ephemeral instances have only stale
    #[arg(short, long, value_name = "LEVEL")]
    consistency: Option<String>,
}

impl ConsistencyOption {
    /// The given level. There is no default, because a node that is cut off refuses reads that name
    /// a level.
    pub(crate) fn level(&self) -> Option<&str> {
        self.consistency.as_deref()
    }
}

/// Option for the choice of a cache.
#[derive(Args, Clone, Debug)]
pub(crate) struct CacheOption {
    /// Name of the cache; default: the only one, or else the one named default
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) cache: Option<String>,
}

/// Option for a past time.
#[derive(Args, Clone, Debug)]
pub(crate) struct PastOption {
    /// Show the state at this time, such as 2026-11-21T03:44:55Z; default: now
    #[arg(long, value_name = "TIME")]
    pub(crate) at: Option<String>,
}

/// Option for the namespace of services, configs and instances.
#[derive(Args, Clone, Debug)]
pub(crate) struct NamespaceOption {
    /// Id of the namespace
    #[arg(short, long, env = "TRINE_NAMESPACE", default_value = "public", value_name = "ID")]
    pub(crate) namespace: String,
}

/// Options for the namespace and group of a service or config.
#[derive(Args, Clone, Debug)]
pub(crate) struct ScopeOptions {
    #[command(flatten)]
    pub(crate) namespace: NamespaceOption,
    /// Group of the service or config
    #[arg(short, long, default_value = "DEFAULT_GROUP")]
    pub(crate) group: String,
}

impl ScopeOptions {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        vec![("namespace", self.namespace.namespace.clone()), ("group", self.group.clone())]
    }
}

/// Options for a part of a list.
#[derive(Args, Clone, Debug)]
pub(crate) struct ListOptions {
    /// Show only this group
    #[arg(short, long)]
    pub(crate) group: Option<String>,
    /// Show only names that contain this text
    #[arg(long, value_name = "TEXT")]
    pub(crate) contains: Option<String>,
    /// Number of entries to skip
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    pub(crate) offset: usize,
    /// Maximum number of entries, up to 1000
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    pub(crate) limit: usize,
}

impl ListOptions {
    pub(crate) fn query(&self, namespace: &NamespaceOption) -> Vec<(&'static str, String)> {
        self.query_within(("namespace", namespace.namespace.clone()))
    }

    fn query_within(&self, scope: (&'static str, String)) -> Vec<(&'static str, String)> {
        let mut query =
            vec![scope, ("offset", self.offset.to_string()), ("limit", self.limit.to_string())];
        query.extend(self.group.clone().map(|group| ("group", group)));
        query.extend(self.contains.clone().map(|text| ("contains", text)));
        query
    }
}

/// Options for a list of one namespace, or of all.
#[derive(Args, Clone, Debug)]
pub(crate) struct NamespacedListOptions {
    #[command(flatten)]
    namespace: NamespaceOption,
    /// Show the entries of all namespaces
    #[arg(short = 'A', long)]
    pub(crate) all_namespaces: bool,
    #[command(flatten)]
    page: ListOptions,
}

impl NamespacedListOptions {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        if self.all_namespaces {
            self.page.query_within(("all_namespaces", true.to_string()))
        } else {
            self.page.query(&self.namespace)
        }
    }
}

/// Options for a page of a list whose entries are large.
#[derive(Args, Clone, Debug)]
pub(crate) struct ShortPageOptions {
    /// Number of entries to skip
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    offset: usize,
    /// Maximum number of entries, up to 100
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

impl ShortPageOptions {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        vec![("offset", self.offset.to_string()), ("limit", self.limit.to_string())]
    }
}

/// Options for a page of a list without groups.
#[derive(Args, Clone, Debug)]
pub(crate) struct PageOptions {
    /// Show only names that contain this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// Number of entries to skip
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    offset: usize,
    /// Maximum number of entries, up to 1000
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

impl PageOptions {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        let mut query =
            vec![("offset", self.offset.to_string()), ("limit", self.limit.to_string())];
        query.extend(self.contains.clone().map(|text| ("contains", text)));
        query
    }
}

/// Parses `500ms`, `10s`, `2m`, `1h` or `30d`.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    match base::parse_duration(text) {
        Some(Duration::ZERO) => Err("it must be greater than 0".to_owned()),
        Some(duration) => Ok(duration),
        None => Err("it needs a number and a unit, e.g. 500ms, 10s or 2m".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_without_unit_is_rejected() {
        assert_eq!(duration("500ms"), Ok(Duration::from_millis(500)));
        assert_eq!(duration("2m"), Ok(Duration::from_secs(120)));
        assert_eq!(duration("1d"), Ok(Duration::from_secs(86_400)));
        for wrong in ["", "10", "s", "0s", "-1s", "10 s", "99999999999999999999s", "1w"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }
}
