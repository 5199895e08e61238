//! Checks of the files that the settings name, for `trine server --check` and for the log.

use crate::{
    CacheCluster, Settings, StartError, TlsError,
    http::nacos_console::NacosConsole,
    machine::{memory_limit, open_files},
    net::{
        own_address::{self, StoreAddress, advertised_host, api_host},
        resolver::Resolver,
    },
    peer::Tls,
    resp::disk_space,
    tls::{Identity, acceptor::ClientTls},
    webhooks::Receivers,
};
use identity::Providers;
use rustls::{client::verify_server_name, pki_types::ServerName, server::ParsedCertificate};
use std::{
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};
use store::PreferredEndpoint;

/// Loads the files as a start would, but opens no listener and no data directory. Returns warnings.
///
/// # Errors
/// If one of the files would keep the server from starting.
pub async fn check(settings: &Settings) -> Result<Vec<String>, StartError> {
    let mut certificates = Vec::new();
    if let Some(files) = &settings.tls {
        certificates.push(ClientTls::new(files.clone()).map_err(StartError::ClientTls)?.files());
    }
    if let Some(files) = &settings.cluster.certificates {
        certificates.extend(Tls::with_certificates(files).map_err(StartError::PeerTls)?.files());
    }
    if let Some(directory) = &settings.nacos_console {
        NacosConsole::load(directory)?;
    }
    Providers::load(&settings.identity).map_err(StartError::ProviderTls)?;
    Receivers::load(&settings.webhooks)?;
    let mut warnings = uncovered_addresses(settings).await?;
    warnings.extend(marked_secrets(settings));
    warnings.extend(own_address::exposure(settings));
    warnings.extend(open_files::shortage(&settings.limits));
    warnings.extend(disk_space::shortage(settings));
    warnings.extend(memory_limit::shortage(settings));
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    for expired in certificates
        .iter()
        .filter(|files| u128::from(files.certificate().end_ms) <= now.as_millis())
    {
        warnings.push(format!("the certificate in {} has expired: replace it", expired.setting()));
    }
    Ok(warnings)
}

/// A cluster secret keeps its byte order mark. Dropping it would cut this node off from nodes of
/// earlier releases, and from its backups.
fn marked_secrets(settings: &Settings) -> impl Iterator<Item = String> {
    let secrets = [
        ("cluster-secret-file", &settings.cluster.secret),
        ("next-cluster-secret-file", &settings.cluster.next_secret),
    ];
    let is_marked = |secret: &membership::Secret| files::has_byte_order_mark(secret.expose());
    let marked = secrets.into_iter().filter(move |(_, it)| it.as_ref().is_some_and(is_marked));
    marked.map(|(setting, _)| {
        format!(
            "{setting} starts with a byte order mark, which is a part of the secret: all nodes need it, or none"
        )
    })
}

/// Warns of advertised addresses that the certificates lack. Invalid files are reported by the code
/// that loads them.
pub(crate) async fn log_uncovered_addresses(settings: Settings) {
    for problem in uncovered_addresses(&settings).await.unwrap_or_default() {
        tracing::warn!(problem, "TLS certificate does not cover an advertised address");
    }
}

async fn uncovered_addresses(settings: &Settings) -> Result<Vec<String>, StartError> {
    let mut warnings = Vec::new();
    if settings.tls.is_none() && settings.cluster.certificates.is_none() {
        return Ok(warnings);
    }
    let host = advertised_host(settings, settings.listen.peer, &Resolver::default()).await?;
    if let Some(files) = &settings.tls {
        for address in client_addresses(settings, &host).await {
            let warning = address.check(&files.certificate, &files.key);
            warnings.extend(warning.map_err(StartError::ClientTls)?);
        }
    }
    if let Some(files) = &settings.cluster.certificates {
        let address = Advertised { host, users: "other nodes", settings: "`advertise`" };
        let warning = address.check(&files.certificate, &files.key);
        warnings.extend(warning.map_err(StartError::PeerTls)?);
    }
    Ok(warnings)
}

/// An address that others learn from the node, and then expect in its certificate.
struct Advertised {
    host: String,
    /// Programs that connect to it.
    users: &'static str,
    /// Settings that change it.
    settings: &'static str,
}

impl Advertised {
    /// Returns a warning unless the certificate is valid for this address.
    fn check(&self, certificate: &Path, key: &Path) -> Result<Option<String>, TlsError> {
        let Self { host, users, settings } = self;
        let identity = Identity::read(certificate, key)?;
        let parsed = ParsedCertificate::try_from(&identity.chain[0])?;
        let name = ServerName::try_from(host.as_str());
        if name.is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()) {
            return Ok(None);
        }
        Ok(Some(format!(
            "{} does not cover {host}, so {users} will reject it: add this address to the certificate, or set {settings}",
            certificate.display()
        )))
    }
}

async fn client_addresses(settings: &Settings, host: &str) -> Vec<Advertised> {
    let mut addresses = Vec::new();
    // No client is sent to the detected address of a lone node.
    let is_advertised = settings.cluster.is_configured() || settings.cluster.advertise.is_some();
    if is_advertised && let Some(listen) = settings.listen.api {
        addresses.push(Advertised {
            host: api_host(settings, listen.ip(), host),
            users: "commands such as `trine backup restore-keys`",
            settings: "`advertise`",
        });
    }
    if let Some(host) = redirect_host(settings, host).await {
        addresses.push(Advertised {
            host,
            users: "redirected Redis clients",
            settings: "`endpoint = \"hostname\"` and `announce_hostname` in [cache]",
        });
    }
    addresses
}

/// Host to which Redis clients are redirected for the stores of this node, if there are redirects.
async fn redirect_host(settings: &Settings, host: &str) -> Option<String> {
    let cache = &settings.cache;
    let has_redirects = cache.has_map() || cache.cluster == CacheCluster::Manual;
    let listen = cache.listen.filter(|_| has_redirects)?;
    match cache.bus.endpoint {
        PreferredEndpoint::Ip => {
            let mut address = StoreAddress::new(settings, listen.ip(), host, Resolver::default());
            Some(address.refresh(None).await?.to_string())
        }
        PreferredEndpoint::Hostname => {
            Some(cache.bus.announced_hostname.clone()).filter(|name| !name.is_empty())
        }
        PreferredEndpoint::Unknown => None,
    }
}
