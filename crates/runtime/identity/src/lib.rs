//! Calls to identity providers: an LDAP directory and an OIDC provider.
//!
//! Only logins depend on a provider. So a node starts without them, and existing sessions do not
//! need them.
#![forbid(unsafe_code)]
#![allow(clippy::disallowed_methods)] // logins need the real time and real randomness

mod https;
mod id_token;
mod ldap;
mod oauth;
mod oidc;
mod ring_verifier;
mod warnings;

use access::Provider;
use edge::{IdentityError, IdentityReply, IdentityRequest};
use ldap::Directory;
use oidc::OidcClient;
use settings::IdentitySettings;
use std::{sync::Arc, time::Duration};
use tls::TlsError;
pub use warnings::Warnings;

/// Time for all network calls of one request. It is shorter than the timeouts of the CLI and the
/// console.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reason why a request has failed.
#[derive(Debug, PartialEq, Eq)]
pub enum Failure {
    /// The client is told this.
    Login(IdentityError),
    /// Like `Login`, with a cause that only the log gets.
    Explained(IdentityError, String),
    /// The provider is unreachable or misconfigured. Only the log gets this text.
    Provider(String),
}

impl Failure {
    fn invalid(why: &'static str) -> Self {
        Self::Login(IdentityError::Invalid(why))
    }

    fn invalid_because(why: &'static str, cause: String) -> Self {
        Self::Explained(IdentityError::Invalid(why), cause)
    }
}

/// The configured providers.
pub struct Providers {
    ldap: Option<Directory>,
    oidc: Option<OidcClient>,
}

impl Providers {
    /// Reads the trusted certificates.
    ///
    /// # Errors
    /// If they cannot be read.
    pub fn load(settings: &IdentitySettings) -> Result<Self, TlsError> {
        let ldap = settings.ldap.clone().map(Directory::new).transpose();
        let oidc = settings.oidc.clone().map(OidcClient::new).transpose();
        Ok(Self { ldap: ldap?, oidc: oidc? })
    }

    /// The kinds of these providers.
    pub fn configured(&self) -> Vec<Provider> {
        let ldap = self.ldap.as_ref().map(|_| Provider::Ldap);
        ldap.into_iter().chain(self.oidc.as_ref().map(|_| Provider::Oidc)).collect()
    }

    /// Checks that a provider answers.
    ///
    /// # Errors
    /// If it is unreachable or misconfigured.
    pub async fn probe(&self, provider: Provider) -> Result<(), Failure> {
        match provider {
            Provider::Ldap => Box::pin(self.ldap().probe()).await,
            Provider::Oidc => in_time(Box::pin(self.oidc().probe())).await,
        }
    }

    fn ldap(&self) -> &Directory {
        self.ldap.as_ref().expect("only configured providers are asked")
    }

    fn oidc(&self) -> &OidcClient {
        self.oidc.as_ref().expect("only configured providers are asked")
    }

    /// Carries out one step of a login.
    ///
    /// # Errors
    /// If the login is refused, or the provider does not answer in time.
    pub async fn answer_in_time(
        self: Arc<Self>,
        request: IdentityRequest,
    ) -> Result<IdentityReply, Failure> {
        in_time(Box::pin(self.answer(request))).await
    }

    async fn answer(&self, request: IdentityRequest) -> Result<IdentityReply, Failure> {
        match request {
            IdentityRequest::Bind { user, password } => {
                self.ldap().authenticate(user, &password.0).await.map(IdentityReply::User)
            }
            IdentityRequest::BeginCode => {
                self.oidc().begin_code().await.map(IdentityReply::CodeLogin)
            }
            IdentityRequest::RedeemCode { secret, state, code } => {
                self.oidc().redeem_code(&secret.0, &state, &code.0).await.map(IdentityReply::User)
            }
            IdentityRequest::BeginDevice => {
                self.oidc().begin_device().await.map(IdentityReply::DeviceLogin)
            }
            IdentityRequest::PollDevice { device_code } => {
                self.oidc().poll_device(&device_code.0).await.map(IdentityReply::DeviceState)
            }
        }
    }
}

async fn in_time<T>(calls: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let result = tokio::time::timeout(TIMEOUT, calls).await;
    result.map_err(|_| Failure::Provider(format!("no answer within {TIMEOUT:?}")))?
}
