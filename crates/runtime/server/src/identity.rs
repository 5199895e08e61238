//! Calls to identity providers: an LDAP directory and an OIDC provider.
//!
//! Only logins depend on a provider. So a node starts without them, and existing sessions do not
//! need them.

mod https;
mod id_token;
mod ldap;
mod oauth;
mod oidc;
mod ring_verifier;
mod warnings;

use crate::{StartError, clock::Clock, phase::Phase, spawn::spawn_in, waker};
use access::Provider;
use edge::{IdentityError, IdentityReply, IdentityRequest};
use host::Host;
use ldap::Directory;
use oidc::OidcClient;
use settings::identity::IdentitySettings;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{sync::watch, task::JoinSet};
use tracing::Instrument;
use warnings::Warnings;

/// Time for all network calls of one request. It is shorter than the timeouts of the CLI and the
/// console.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between two probes of a provider.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

/// Reason why a request has failed.
#[derive(Debug, PartialEq, Eq)]
enum Failure {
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
pub(crate) struct Providers {
    ldap: Option<Directory>,
    oidc: Option<OidcClient>,
}

impl Providers {
    /// Reads the trusted certificates.
    pub(crate) fn load(settings: &IdentitySettings) -> Result<Self, StartError> {
        let ldap = settings.ldap.clone().map(Directory::new).transpose();
        let oidc = settings.oidc.clone().map(OidcClient::new).transpose();
        Ok(Self {
            ldap: ldap.map_err(StartError::ProviderTls)?,
            oidc: oidc.map_err(StartError::ProviderTls)?,
        })
    }

    pub(crate) fn configured(&self) -> Vec<Provider> {
        let ldap = self.ldap.as_ref().map(|_| Provider::Ldap);
        ldap.into_iter().chain(self.oidc.as_ref().map(|_| Provider::Oidc)).collect()
    }

    /// Answers the requests of the host, each in a task of its own. The host limits their number.
    pub(crate) async fn run(
        self: Arc<Self>,
        host: Arc<Host>,
        clock: Clock,
        mut phase: watch::Receiver<Phase>,
    ) {
        let (requested, waker) = waker::notify_one();
        host.identity_requests.signal.listen(waker);
        let mut probes = JoinSet::new();
        for provider in self.configured() {
            let probe = Arc::clone(&self).monitor(provider, Arc::clone(&host));
            spawn_in(&mut probes, probe.in_current_span());
        }
        let mut tasks = JoinSet::new();
        let mut calls = BTreeMap::new();
        let mut warnings = Warnings::default();
        loop {
            for (call, request) in host.identity_requests.take() {
                let provider = request.provider().label();
                let task = spawn_in(
                    &mut tasks,
                    Arc::clone(&self).answer_in_time(request).in_current_span(),
                );
                calls.insert(task.id(), (call, provider));
            }
            let ended = tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                Some(ended) = tasks.join_next_with_id() => ended,
                () = requested.notified() => continue,
            };
            // A library may panic on a malformed response. The client must get an answer
            // nevertheless.
            let (task, answer) = ended
                .unwrap_or_else(|error| (error.id(), Err(Failure::Provider(error.to_string()))));
            let (call, provider) = calls.remove(&task).expect("each task has a call");
            let answer = answer.map_err(|failure| warnings.report(provider, failure));
            host.identity_answered(clock.now(), call, answer);
        }
    }

    /// Probes a provider for the metrics. Failed logins would be a poor signal: there may be no
    /// login for hours, and anonymous clients can provoke errors.
    async fn monitor(self: Arc<Self>, provider: Provider, host: Arc<Host>) {
        loop {
            let result = match provider {
                Provider::Ldap => Box::pin(self.ldap().probe()).await,
                Provider::Oidc => in_time(Box::pin(self.oidc().probe())).await,
            };
            host.views.record_probe(provider, result.is_ok());
            if let Err(Failure::Provider(error)) = result {
                tracing::warn!(provider = provider.label(), error, "identity provider unavailable");
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }

    fn ldap(&self) -> &Directory {
        self.ldap.as_ref().expect("only configured providers are asked")
    }

    fn oidc(&self) -> &OidcClient {
        self.oidc.as_ref().expect("only configured providers are asked")
    }

    async fn answer_in_time(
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
