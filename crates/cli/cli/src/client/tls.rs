//! Certificates and private key for connections over https.

use crate::problem::Failure;
use clap::Args;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use tls::{ClientIdentity, TlsClient};

/// Files for connections over https. `trine login` stores their paths with the token.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TlsOptions {
    /// Trust server certificates signed by this CA, in PEM; default: the file given to
    /// `trine login`, or the system's CAs
    #[arg(long, global = true, env = "TRINE_CA_FILE", value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ca_file: Option<PathBuf>,
    /// Authenticate to the server with this certificate, in PEM
    #[arg(long, global = true, env = "TRINE_CLIENT_CERT", value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) client_cert: Option<PathBuf>,
    /// Read the private key of --client-cert from this file, in PEM
    #[arg(long, global = true, env = "TRINE_CLIENT_KEY", value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) client_key: Option<PathBuf>,
}

impl TlsOptions {
    /// Fills in the options that were not given from `stored`, the files that `trine login` has
    /// saved. Certificate and key are always taken as a pair.
    pub(super) fn or(self, stored: Self) -> Self {
        let has_identity = self.client_cert.is_some() || self.client_key.is_some();
        let identity = if has_identity { &self } else { &stored };
        Self {
            client_cert: identity.client_cert.clone(),
            client_key: identity.client_key.clone(),
            ca_file: self.ca_file.or(stored.ca_file),
        }
    }

    /// The same files with absolute paths, because later commands may run in another directory.
    pub(super) fn absolute(self) -> Self {
        let absolute = |path: PathBuf| std::path::absolute(&path).unwrap_or(path);
        Self {
            ca_file: self.ca_file.map(absolute),
            client_cert: self.client_cert.map(absolute),
            client_key: self.client_key.map(absolute),
        }
    }

    /// Reads the files again, because a command such as `backup create --follow` outlives
    /// certificates and their CA. `first` stands in while the files are being replaced.
    pub(super) fn renewed(&self, first: &TlsClient) -> TlsClient {
        if *self == Self::default() {
            return first.clone();
        }
        self.client().unwrap_or_else(|_| first.clone())
    }

    pub(super) fn client(&self) -> Result<TlsClient, Failure> {
        let identity = match (&self.client_cert, &self.client_key) {
            (None, None) => None,
            (Some(certificate), Some(key)) => {
                Some(ClientIdentity { certificate: certificate.clone(), key: key.clone() })
            }
            _ => return Err(unusable("--client-cert and --client-key belong together")),
        };
        TlsClient::new(self.ca_file.as_deref(), identity.as_ref())
            .map_err(|error| unusable(&error.to_string()))
    }
}

fn unusable(why: &str) -> Failure {
    Failure::usage(
        "the files for https cannot be used",
        why,
        "correct --ca-file, --client-cert and --client-key",
    )
}
