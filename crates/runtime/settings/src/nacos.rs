//! Nacos settings: the environment variables of the Nacos container image, the keys of
//! `application.properties`, and the members in `cluster.conf` beside it.
//!
//! The module `names` has a table of all setting names. The matching row parses a value and stores
//! it in `NacosSettings`. `NacosSettings` then sets the fields of `Flags` that are still unset. So
//! Trine's own flags and variables override Nacos settings, and Nacos settings override Trine's
//! settings file.

mod members;
mod names;
mod properties;
#[cfg(test)]
mod tests;

use crate::{Auth, Flags, SettingsError, dns::DNS_PORT, limit_table};
use members::Member;
use membership::Secret;
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
};

/// The peer port is this much below the API port, in Nacos and by default in Trine.
const PEER_PORT_OFFSET: u16 = 1000;
const API_PORT: u16 = 8848;
/// Key of the limit on the length of metadata.
const METADATA_LIMIT: &str = "instance_metadata";

/// Advice for a node that is no member of a cluster, although its files say so.
const STANDALONE: &str = "set nacos.standalone=true for a single node";

/// Values that were read from Nacos settings.
#[derive(Debug, Default)]
struct NacosSettings {
    is_standalone: bool,
    /// Whether Nacos kept its data in an external database.
    has_database: bool,
    members: Vec<Member>,
    /// Whether Nacos requested the members from an address server.
    has_address_server: bool,
    api_port: Option<u16>,
    address: Option<String>,
    auth: Option<Auth>,
    /// Key with which Nacos signs tokens. Trine uses it as the cluster secret, and signs its own
    /// tokens with a different key.
    token_key: Option<String>,
    metadata_length: Option<String>,
    dns: NacosDns,
}

/// Values of the keys `nacos.naming.dns.*`.
#[derive(Debug, Default)]
struct NacosDns {
    is_enabled: bool,
    ip: Option<IpAddr>,
    port: Option<u16>,
    domain: Option<String>,
    namespace: Option<String>,
    group: Option<String>,
    ttl: Option<String>,
}

impl NacosDns {
    fn fill(self, flags: &mut Flags) {
        let ip = self.ip.unwrap_or(Ipv4Addr::LOCALHOST.into());
        let address = SocketAddr::new(ip, self.port.unwrap_or(DNS_PORT));
        flags.listen_dns = flags.listen_dns.take().or(self.is_enabled.then(|| address.to_string()));
        flags.dns_domain = flags.dns_domain.take().or(self.domain);
        flags.dns_namespace = flags.dns_namespace.take().or(self.namespace);
        flags.dns_group = flags.dns_group.take().or(self.group);
        flags.dns_ttl = flags.dns_ttl.take().or(self.ttl);
    }
}

/// Reads environment variables and `application.properties`, and sets the fields of `flags` that
/// are still unset. Returns the names of the given Nacos settings that have no effect in Trine.
///
/// # Errors
/// If the file cannot be read, or a value is invalid or refused.
pub(super) fn fill(
    flags: &mut Flags,
    properties: Option<&Path>,
    variables: &BTreeMap<String, String>,
) -> Result<Vec<String>, SettingsError> {
    let mut settings = NacosSettings::default();
    let mut unused = Vec::new();
    if let Some(path) = properties {
        for (name, value) in properties::read(path, variables)? {
            if !settings.apply(&name, &value)? {
                unused.push(name);
            }
        }
    }
    // Variables are applied after the file, because they override it. Unknown variables belong to
    // other programs: skip them.
    for (name, value) in variables.iter().filter(|(name, _)| names::find(name).is_some()) {
        if is_service_link(name, variables) || !settings.apply(name, value)? {
            unused.push(name.clone());
        }
    }
    settings.fill_cluster(flags, properties)?;
    settings.fill(flags);
    Ok(unused)
}

/// Kubernetes sets `MYSQL_SERVICE_HOST` in every pod whose namespace has a Service named `mysql`.
/// It then also sets `MYSQL_PORT` to a URL.
fn is_service_link(name: &str, variables: &BTreeMap<String, String>) -> bool {
    name == "MYSQL_SERVICE_HOST"
        && variables.get("MYSQL_PORT").is_some_and(|port| port.starts_with("tcp://"))
}

fn invalid(name: &str, problem: String) -> SettingsError {
    SettingsError::Nacos { name: name.to_owned(), problem }
}

fn invalid_file(path: &Path, problem: String) -> SettingsError {
    SettingsError::File { path: path.to_owned(), problem, suggestion: String::new() }
}

impl NacosSettings {
    /// Stores a value. Returns whether the name has an effect.
    fn apply(&mut self, name: &str, value: &str) -> Result<bool, SettingsError> {
        let Some(apply) = names::find(name).and_then(|row| row.apply) else { return Ok(false) };
        let value = value.trim();
        if !value.is_empty() {
            apply(self, value).map_err(|problem| invalid(name, problem))?;
        }
        Ok(true)
    }

    fn fill(self, flags: &mut Flags) {
        flags.auth = flags.auth.or(self.auth);
        flags.has_nacos_database = self.has_database;
        self.dns.fill(flags);
        if let Some(length) = self.metadata_length {
            flags.limits.fill(METADATA_LIMIT, limit_table::Input::Text(length));
        }
        if let Some(port) = self.api_port {
            flags.listen_api.get_or_insert_with(|| format!("[::]:{port}"));
            let peer_port = port.saturating_sub(PEER_PORT_OFFSET);
            flags.listen_peer.get_or_insert_with(|| format!("[::]:{peer_port}"));
        }
        flags.advertise = flags.advertise.take().or(self.address);
    }

    /// Sets the nodes to join, and their secret. A node of a Nacos cluster must never start without
    /// them, because it would found a cluster of its own and report ready.
    fn fill_cluster(
        &self,
        flags: &mut Flags,
        properties: Option<&Path>,
    ) -> Result<(), SettingsError> {
        if self.is_standalone || flags.join.is_some() {
            return Ok(());
        }
        if self.members.len() > 1 {
            return self.join(&self.members, flags);
        }
        let Some(properties) = properties else { return Ok(()) };
        let path = properties.with_file_name(members::FILE_NAME);
        let members = members::read(&path)?;
        if members.is_empty() && self.members.is_empty() && self.has_address_server {
            let problem = format!(
                "Trine does not use an address server: list the nodes in {}, or {STANDALONE}",
                path.display()
            );
            return Err(invalid_file(properties, problem));
        }
        let refused = |why: &str| {
            let problem = format!("its nodes cannot form a cluster: {why}; or {STANDALONE}");
            invalid_file(&path, problem)
        };
        self.join(&members, flags).map_err(|error| refused(&error.to_string()))?;
        let has_secret = flags.cluster_secret.is_some()
            || flags.cluster_secret_file.is_some()
            || flags.peer_tls_cert.is_some();
        if flags.join.is_some() && !has_secret {
            return Err(refused("give all of them the same --cluster-secret-file"));
        }
        Ok(())
    }

    fn join(&self, members: &[Member], flags: &mut Flags) -> Result<(), SettingsError> {
        let addresses = members::peer_addresses(members, self.api_port.unwrap_or(API_PORT));
        if addresses.len() < 2 {
            return Ok(());
        }
        flags.expect = flags.expect.or(u32::try_from(addresses.len()).ok());
        flags.join = Some(addresses);
        if flags.cluster_secret_file.is_none() {
            flags.cluster_secret = self.token_key.as_deref().map(cluster_secret).transpose()?;
        }
        Ok(())
    }
}

/// Prefixes of the example keys in the Nacos manuals. These keys are refused, because anyone could
/// use them to join the cluster.
const PUBLIC_KEYS: [&str; 2] = ["SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkw"];

fn cluster_secret(key: &str) -> Result<Secret, SettingsError> {
    let invalid = |problem| invalid("NACOS_AUTH_TOKEN or token.secret.key", problem);
    if PUBLIC_KEYS.iter().any(|public| key.starts_with(public)) {
        let problem = "this key is public, and would admit everybody to the cluster: create another one with \
                       `openssl rand -base64 32`, the same for all nodes";
        return Err(invalid(problem.to_owned()));
    }
    Secret::new(key.as_bytes()).map_err(invalid)
}
