//! TLS for connections to other servers, as a client.

use crate::{Identity, TlsError, read_roots};
use rustls::{ClientConfig, RootCertStore, crypto::ring, pki_types::ServerName};
use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

/// Certificate with which a client authenticates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientIdentity {
    /// PEM file with the certificate and all intermediate certificates.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
}

/// TLS configuration for outgoing connections.
#[derive(Clone)]
pub struct TlsClient(TlsConnector);

impl TlsClient {
    /// Creates a client that trusts the certificate authorities in the PEM file `authority`.
    /// Without that file, it trusts those of the operating system.
    ///
    /// # Errors
    /// If one of the files is invalid.
    pub fn new(
        authority: Option<&Path>,
        identity: Option<&ClientIdentity>,
    ) -> Result<Self, TlsError> {
        let roots = authority.map_or_else(|| Ok(system_roots()), read_roots)?;
        let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let config = match identity {
            None => builder.with_no_client_auth(),
            Some(files) => {
                let Identity { chain, key } = Identity::read(&files.certificate, &files.key)?;
                builder.with_client_auth_cert(chain, key)?
            }
        };
        Ok(Self(TlsConnector::from(Arc::new(config))))
    }

    /// The configuration, for a library that performs the handshake itself.
    #[must_use]
    pub fn config(&self) -> Arc<ClientConfig> {
        Arc::clone(self.0.config())
    }

    /// Performs the handshake. The certificate of the server must be valid for `host`, a name or an
    /// IP address.
    ///
    /// # Errors
    /// If the certificate of the server is not trusted, the server does not accept the certificate
    /// of this client, or the connection is lost.
    pub async fn connect(&self, socket: TcpStream, host: &str) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        self.0.connect(name, socket).await
    }
}

/// Root certificates of the operating system. Unreadable certificates are skipped. If none remains,
/// no server is trusted.
fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
}
