//! TLS for clients that connect to this node.

use super::{
    Identity, TlsError, Validity, read_roots,
    reload::{Reload, TlsFiles},
};
use crate::net::accept::FailureLog;
use rustls::{ServerConfig, crypto::ring, server::WebPkiClientVerifier};
use settings::TlsSettings;
use std::{
    io,
    net::IpAddr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio_rustls::TlsAcceptor;

/// TLS for clients, with the current certificate.
pub(crate) struct ClientTls {
    files: Arc<TlsFiles<TlsAcceptor>>,
    failures: AtomicU64,
    failure_log: Mutex<FailureLog>,
}

impl ClientTls {
    /// # Errors
    /// If one of the files is invalid.
    pub(crate) fn new(settings: TlsSettings) -> Result<Self, TlsError> {
        let own = [settings.certificate.clone(), settings.key.clone()];
        let paths = own.into_iter().chain(settings.client_authority.clone()).collect();
        let files = TlsFiles::new((edge::CertificateUse::Clients, "tls.cert"), paths, move || {
            load(&settings)
        })?;
        let (failures, failure_log) = (AtomicU64::new(0), Mutex::default());
        Ok(Self { files: Arc::new(files), failures, failure_log })
    }

    /// The current configuration, for a new connection.
    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        self.files.config()
    }

    pub(crate) fn files(&self) -> Arc<dyn Reload> {
        self.files.clone()
    }

    /// Number of failed handshakes.
    pub(crate) fn failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }

    pub(crate) fn record_failure(&self, client: IpAddr, error: &io::Error) {
        self.failures.fetch_add(1, Ordering::Relaxed);
        let count = self.failure_log.lock().unwrap_or_else(PoisonError::into_inner).record();
        if let Some(count) = count {
            let client = client.to_canonical();
            tracing::warn!(%client, %error, count, "TLS handshake failed");
        }
    }
}

fn load(settings: &TlsSettings) -> Result<(TlsAcceptor, Validity), TlsError> {
    let provider = Arc::new(ring::default_provider());
    let identity = Identity::read(&settings.certificate, &settings.key)?;
    let validity =
        Validity::of(&identity.chain[0]).map_err(TlsError::of_file(&settings.certificate))?;
    let builder = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()?;
    let builder = match &settings.client_authority {
        None => builder.with_no_client_auth(),
        Some(path) => {
            let roots = Arc::new(read_roots(path)?);
            let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider);
            builder.with_client_cert_verifier(verifier.build().map_err(TlsError::of_file(path))?)
        }
    };
    let mut config = builder.with_single_cert(identity.chain, identity.key)?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok((TlsAcceptor::from(Arc::new(config)), validity))
}
