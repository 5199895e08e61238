//! The nodes and options of a cluster, as recorded in `cluster.json`.

use super::{NOT_WRITTEN, conflict, directory};
use crate::problem::Failure;
use rustls::pki_types::DnsName;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv6Addr},
    path::Path,
};

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub(super) nodes: Vec<Node>,
    pub(super) install_dir: String,
    pub(super) data: String,
    pub(super) cache: Cache,
    pub(super) tls: Option<TlsPlan>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(super) enum Cache {
    /// No cache.
    Off,
    /// One primary with a replica, which any Redis client reaches on port 6380 of every node.
    Single,
    /// Shards with a replica each, for Redis Cluster clients.
    Auto,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TlsPlan {
    /// Common name of the CA.
    pub(super) ca_name: String,
    pub(super) ca_expires_unix_s: u64,
    /// Names and addresses that every certificate covers in addition to those of its node.
    pub(super) names: BTreeSet<String>,
    /// Validity of a node certificate.
    pub(super) days: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) name: String,
    /// DNS name or IP address, without brackets.
    pub(super) host: String,
}

impl Node {
    /// Parses `HOST` or `NAME=HOST`. A node that has only an IP address is named after its
    /// `number`.
    fn parse(text: &str, number: usize) -> Result<Self, String> {
        let named = text.split_once('=');
        let host = parse_host(named.map_or(text, |(_, host)| host))?;
        let name = match named {
            Some((name, _)) => name.to_owned(),
            None if host.parse::<IpAddr>().is_ok() => format!("n{number}"),
            None => host.split('.').next().unwrap_or_default().to_owned(),
        };
        membership::check_name(&name)?;
        if directory::is_reserved(&name) {
            return Err(format!("the name {name} is needed for another file"));
        }
        Ok(Self { name, host })
    }

    /// The plan does not know which nodes were removed from the cluster, so their files stay valid.
    fn already_written(&self) -> Failure {
        let Self { name, host } = self;
        let next = "a removed node needs no new files: to add it again, empty its data directory (but keep `cache*`), \
                    and start it with these";
        conflict(format!("the files for {host} are already in the subdirectory {name}"), next)
    }

    pub(super) fn has_dns_name(&self) -> bool {
        self.host.parse::<IpAddr>().is_err()
    }

    pub(super) fn url(&self, scheme: &str) -> String {
        let host = &self.host;
        if host.parse::<Ipv6Addr>().is_ok() {
            format!("{scheme}://[{host}]")
        } else {
            format!("{scheme}://{host}")
        }
    }
}

/// Returns the canonical spelling of a DNS name or an IP address.
pub(super) fn parse_host(text: &str) -> Result<String, String> {
    match text.parse::<IpAddr>() {
        Ok(ip) if ip.is_unspecified() => Err("nobody can connect to this address".to_owned()),
        Ok(ip) => Ok(ip.to_string()),
        Err(_) if DnsName::try_from(text).is_ok() => {
            Ok(text.trim_end_matches('.').to_ascii_lowercase())
        }
        Err(_) => Err("a host is a DNS name or an IP address, without a port".to_owned()),
    }
}

impl Plan {
    /// Adds the nodes of the command line, and returns them.
    pub(super) fn add_nodes(&mut self, texts: &[String]) -> Result<Vec<Node>, Failure> {
        let known = self.nodes.len();
        for text in texts {
            let node = Node::parse(text, self.nodes.len() + 1).map_err(|why| {
                Failure::usage(NOT_WRITTEN, format!("`{text}`: {why}"), "write HOST or NAME=HOST")
            })?;
            if let Some(earlier) = self.nodes[..known].iter().find(|it| it.host == node.host) {
                return Err(earlier.already_written());
            }
            let clashes = |other: &&Node| other.name == node.name || other.host == node.host;
            if let Some(Node { name, host }) = self.nodes.iter().find(clashes) {
                let why = format!("`{text}` has the name or the host of the node {name}={host}");
                return Err(conflict(why, "give each node its own, as NAME=HOST"));
            }
            self.nodes.push(node);
        }
        let is_mixed =
            self.nodes.iter().any(Node::has_dns_name) && !self.nodes.iter().all(Node::has_dns_name);
        if is_mixed && self.tls.is_some() && self.cache != Cache::Off {
            let why = "Redis redirects use one kind of address for all nodes, and the certificates must cover it";
            return Err(Failure::usage(
                NOT_WRITTEN,
                why,
                "use only DNS names, or only IP addresses",
            ));
        }
        Ok(self.nodes[known..].to_vec())
    }

    /// Finds a node by its name or host.
    pub(super) fn node(&self, text: &str) -> Result<&Node, Failure> {
        self.nodes.iter().find(|node| node.name == text || node.host == text).ok_or_else(|| {
            let names: Vec<_> = self.nodes.iter().map(|node| node.name.as_str()).collect();
            let next = format!("choose from {}", names.join(", "));
            Failure::usage(NOT_WRITTEN, format!("the cluster has no node {text}"), next)
        })
    }

    /// Path of a file on the nodes.
    pub(super) fn installed(&self, file: &str) -> String {
        // The nodes run on Linux, even if this command runs on Windows.
        Path::new(&self.install_dir)
            .join(file)
            .display()
            .to_string()
            .replace(std::path::MAIN_SEPARATOR, "/")
    }
}
