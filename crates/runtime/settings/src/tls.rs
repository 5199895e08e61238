//! Settings of TLS, for clients and between nodes.

use serde::Deserialize;
use std::{net::IpAddr, path::PathBuf};

/// Settings of TLS for clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsSettings {
    /// PEM file with the certificate of this node and all intermediate certificates.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
    /// PEM file with the authority of the client certificates. `None` if clients need no
    /// certificate.
    pub client_authority: Option<PathBuf>,
}

/// Clients that can connect without TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Plaintext {
    /// All clients.
    Allow,
    /// Clients on this machine, except on the port of --listen-redis-primary.
    Local,
    /// No clients, except for health probes and on the port of --listen-metrics.
    Refuse,
}

impl Plaintext {
    /// Whether this client may connect without TLS.
    pub fn accepts(self, client: IpAddr) -> bool {
        match self {
            Self::Allow => true,
            Self::Local => client.to_canonical().is_loopback(),
            Self::Refuse => false,
        }
    }
}

/// Certificate files for connections between nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCertificates {
    /// PEM file with the certificate of this node and all intermediate certificates.
    pub certificate: PathBuf,
    /// PEM file with the private key of this node.
    pub key: PathBuf,
    /// PEM file with the trusted authority.
    pub authority: PathBuf,
}
