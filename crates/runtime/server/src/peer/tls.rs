//! TLS 1.3 between nodes, with temporary keys or with configured certificates.
//!
//! Without certificates, the acceptor sends a raw public key (RFC 7250) instead of a self-signed
//! certificate. So there are no names that could be trusted by mistake, and no X.509 to parse. TLS
//! then only protects against eavesdropping. The proofs, which are bound to the TLS connection,
//! authenticate the nodes.

use super::{
    PeerError,
    proof::{BINDING_BYTES, Binding},
};
use crate::tls::{
    Identity, TlsError, Validity, read_roots,
    reload::{Reload, TlsFiles},
};
use rustls::{
    ClientConfig, DigitallySignedStruct, ServerConfig, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{WebPkiSupportedAlgorithms, ring, verify_tls13_signature_with_raw_key},
    pki_types::{
        CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer,
        UnixTime,
    },
    server::{AlwaysResolvesServerRawPublicKeys, NoServerSessionStorage, WebPkiClientVerifier},
    sign::CertifiedKey,
    version::TLS13,
};
use settings::PeerCertificates;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// ALPN protocol of both sides. Clients of other protocols are rejected.
const PROTOCOL: &[u8] = b"trine-peer/2";
/// Label of the keying material that TLS exports for the proofs.
const EXPORT_LABEL: &[u8] = b"EXPORTER-trine-peer-proof";
/// PKCS #8 header of an Ed25519 private key. The 32 bytes of the key follow it.
const PKCS8_ED25519: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];
/// Size of the random seed of a key.
pub(super) const SEED_BYTES: usize = 32;

/// TLS configuration for all connections of a node, in both directions.
#[derive(Clone)]
pub(crate) enum Tls {
    /// With a temporary key.
    Key(Configs),
    /// With certificates, which both sides verify.
    Certificates(Arc<TlsFiles<Configs>>),
}

/// The rustls configurations for incoming and outgoing connections.
#[derive(Clone)]
pub(crate) struct Configs {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
}

impl Tls {
    /// Creates a configuration with a new key from this seed.
    ///
    /// # Errors
    /// If the TLS library rejects the key, which would be a bug.
    pub(crate) fn with_new_key(seed: [u8; SEED_BYTES]) -> Result<Self, TlsError> {
        let provider = Arc::new(ring::default_provider());
        let pkcs8 = [&PKCS8_ED25519[..], &seed].concat();
        let pkcs8 = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(pkcs8));
        let signer = provider.key_provider.load_private_key(pkcs8)?;
        let public_key = signer.public_key().expect("ring provides the public part of its keys");
        let certificate = CertificateDer::from(public_key.to_vec());
        let certificate = Arc::new(CertifiedKey::new(vec![certificate], signer));
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(certificate)));
        let verifier = Arc::new(AnyKeyVerifier(provider.signature_verification_algorithms));
        let client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(verifier)
            .with_no_client_auth();
        Ok(Self::Key(Configs::new(server, client, false)))
    }

    /// Creates a configuration for mutual TLS: both sides present and verify certificates.
    ///
    /// # Errors
    /// If one of the files is invalid.
    pub(crate) fn with_certificates(files: &PeerCertificates) -> Result<Self, TlsError> {
        let files = files.clone();
        let paths = vec![files.certificate.clone(), files.key.clone(), files.authority.clone()];
        let files =
            TlsFiles::new((edge::CertificateUse::Nodes, "peer_tls_cert"), paths, move || {
                Configs::load(&files)
            })?;
        Ok(Self::Certificates(Arc::new(files)))
    }

    /// Certificate files that are reloaded when they change. `None` with a temporary key.
    pub(crate) fn files(&self) -> Option<Arc<dyn Reload>> {
        match self {
            Self::Key(_) => None,
            Self::Certificates(files) => Some(files.clone()),
        }
    }

    fn configs(&self) -> Configs {
        match self {
            Self::Key(configs) => configs.clone(),
            Self::Certificates(files) => files.config(),
        }
    }

    /// Whether both sides verify certificates.
    pub(super) fn is_certified(&self) -> bool {
        matches!(self, Self::Certificates(_))
    }

    pub(super) async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        socket: S,
    ) -> Result<(TlsStream<S>, Binding), PeerError> {
        let stream = self.configs().acceptor.accept(socket).await.map_err(PeerError::Tls)?;
        let connection = stream.get_ref().1;
        let exported = connection.export_keying_material([0; BINDING_BYTES], EXPORT_LABEL, None);
        let has_protocol = connection.alpn_protocol().is_some();
        bind(stream.into(), exported, has_protocol)
    }

    /// Connects as the TLS client. If certificates are used, `host` must match the certificate of
    /// the other side.
    pub(super) async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        socket: S,
        host: &str,
    ) -> Result<(TlsStream<S>, Binding), PeerError> {
        let name = if self.is_certified() { host } else { "peer" };
        let name = ServerName::try_from(name.to_owned()).map_err(|_| {
            PeerError::Tls(std::io::Error::other("the host is neither a name nor an IP address"))
        })?;
        let stream =
            self.configs().connector.connect(name, socket).await.map_err(PeerError::Tls)?;
        let connection = stream.get_ref().1;
        let exported = connection.export_keying_material([0; BINDING_BYTES], EXPORT_LABEL, None);
        let has_protocol = connection.alpn_protocol().is_some();
        bind(stream.into(), exported, has_protocol)
    }
}

impl Configs {
    fn load(files: &PeerCertificates) -> Result<(Self, Validity), TlsError> {
        let provider = Arc::new(ring::default_provider());
        let roots = Arc::new(read_roots(&files.authority)?);
        let Identity { chain, key } = Identity::read(&files.certificate, &files.key)?;
        let validity = Validity::of(&chain[0]).map_err(TlsError::of_file(&files.certificate))?;
        let clients = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone())
            .build()
            .map_err(TlsError::of_file(&files.authority))?;
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(clients)
            .with_single_cert(chain.clone(), key.clone_key())?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)?;
        Ok((Self::new(server, client, true), validity))
    }

    fn new(mut server: ServerConfig, mut client: ClientConfig, is_certified: bool) -> Self {
        server.alpn_protocols = vec![PROTOCOL.to_vec()];
        client.alpn_protocols = vec![PROTOCOL.to_vec()];
        // Session resumption is disabled. Links live long, so it saves little, and its stored
        // secrets could be stolen.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        client.resumption = Resumption::disabled();
        client.enable_sni = is_certified;
        let (acceptor, connector) = (Arc::new(server).into(), Arc::new(client).into());
        Self { acceptor, connector }
    }
}

fn bind<S>(
    stream: TlsStream<S>,
    exported: Result<[u8; BINDING_BYTES], rustls::Error>,
    has_protocol: bool,
) -> Result<(TlsStream<S>, Binding), PeerError> {
    if !has_protocol {
        return Err(PeerError::InvalidHello);
    }
    let exported = exported.map_err(|error| PeerError::Tls(std::io::Error::other(error)))?;
    Ok((stream, Binding(exported)))
}

/// Accepts any public key, because the proofs authenticate the node. TLS still verifies that the
/// other side has the private key.
#[derive(Debug)]
struct AnyKeyVerifier(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyKeyVerifier {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("only TLS 1.3 is supported".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let key = SubjectPublicKeyInfoDer::from(key.as_ref());
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
