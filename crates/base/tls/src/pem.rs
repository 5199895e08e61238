//! Certificates and keys in PEM files.

use rustls::{
    RootCertStore,
    pki_types::{
        CertificateDer, PrivateKeyDer,
        pem::{self, PemObject},
    },
};
use std::{
    fmt,
    path::{Path, PathBuf},
};

/// Reason why TLS cannot be configured.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be used.
    #[error("{}: {problem}", path.display())]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Description of the error.
        problem: String,
    },
    /// The TLS library rejects the configuration, for example because key and certificate do not
    /// belong together.
    #[error("{0}")]
    Config(#[from] rustls::Error),
}

impl TlsError {
    /// Returns a function that wraps an error in [`Self::File`] with this path, for use with
    /// `map_err`.
    pub fn of_file<E: fmt::Display>(path: &Path) -> impl Fn(E) -> Self {
        let path = path.to_owned();
        move |error| Self::File { path: path.clone(), problem: error.to_string() }
    }
}

/// Certificate chain and private key with which a server or client authenticates itself.
pub struct Identity {
    /// The certificate, then the intermediate ones.
    pub chain: Vec<CertificateDer<'static>>,
    /// Private key of the certificate.
    pub key: PrivateKeyDer<'static>,
}

impl Identity {
    /// Reads the certificates and the private key from PEM files.
    ///
    /// # Errors
    /// If one of the files is invalid.
    pub fn read(certificate: &Path, key: &Path) -> Result<Self, TlsError> {
        Ok(Self { chain: read_certificates(certificate)?, key: read_private_key(key)? })
    }
}

/// Reads a private key.
///
/// # Errors
/// If the file is invalid, or the key has a passphrase.
pub fn read_private_key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    let text = read_file(path)?;
    let problem = match PrivateKeyDer::from_pem_slice(text.as_bytes()) {
        Ok(key) => return Ok(key),
        // PKCS #8 has this word in its label, and the older formats in the header `Proc-Type`.
        Err(_) if text.contains("ENCRYPTED") => {
            "the private key has a passphrase: remove it with `openssl pkey -in FILE -out NEW_FILE`"
                .to_owned()
        }
        Err(pem::Error::NoItemsFound) => "the file contains no private key in PEM".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(TlsError::of_file(path)(problem))
}

/// Reads the certificates of trusted authorities.
///
/// # Errors
/// If the file is invalid.
pub fn read_roots(path: &Path) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for root in read_certificates(path)? {
        roots.add(root).map_err(TlsError::of_file(path))?;
    }
    Ok(roots)
}

/// The comments around the PEM sections may have any encoding.
fn read_file(path: &Path) -> Result<String, TlsError> {
    files::read(path).map(|bytes| files::decode_lossy(&bytes)).map_err(TlsError::of_file(path))
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let found: Result<Vec<_>, _> =
        CertificateDer::pem_slice_iter(read_file(path)?.as_bytes()).collect();
    let found = found.map_err(TlsError::of_file(path))?;
    if found.is_empty() {
        return Err(TlsError::of_file(path)("the file contains no certificate in PEM"));
    }
    Ok(found)
}
