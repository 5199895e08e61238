//! Requests in which the node authenticates itself to the provider as an OAuth client (RFC 6749).

use crate::{Failure, https};
use base64::{Engine, engine::general_purpose::STANDARD};
use http::StatusCode;
use serde::{Deserialize, de::DeserializeOwned};
use settings::identity::OidcSettings;
use tls::TlsClient;
use url::form_urlencoded;

/// Parameters whose values must not reach the log.
const SECRET_PARAMETERS: [&str; 3] = ["code", "device_code", "code_verifier"];

/// A way to send the client secret (section 2.3.1).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SecretIn {
    /// `client_secret_basic`.
    Header,
    /// `client_secret_post`.
    Form,
}

/// Error response (section 5.2).
#[derive(Deserialize)]
pub(super) struct OauthError {
    pub(super) error: String,
    error_description: Option<String>,
}

impl OauthError {
    /// The failure for an error that the user cannot have caused.
    pub(super) fn into_misconfiguration(self) -> Failure {
        Failure::Provider(format!("it answers {}: check the client's settings", self.text()))
    }

    fn text(&self) -> String {
        match &self.error_description {
            Some(description) => format!("{} ({description})", self.error),
            None => self.error.clone(),
        }
    }
}

impl From<OauthError> for Failure {
    fn from(response: OauthError) -> Self {
        let text = response.text();
        match response.error.as_str() {
            "access_denied" => Self::invalid_because("the login was denied at the provider", text),
            "invalid_grant" | "expired_token" => Self::invalid_because(
                "the provider has rejected the code as wrong, used or expired",
                text,
            ),
            _ => response.into_misconfiguration(),
        }
    }
}

pub(super) struct OauthRequest<'a> {
    pub(super) settings: &'a OidcSettings,
    pub(super) tls: &'a TlsClient,
    pub(super) url: &'a str,
    pub(super) parameters: &'a [(&'a str, &'a str)],
}

impl OauthRequest<'_> {
    /// Sends the secret in the other way if the provider rejects the first. Its metadata does not
    /// say which one is registered for this client, and a request must not use both.
    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        first: SecretIn,
    ) -> Result<Result<T, OauthError>, Failure> {
        let mut response = self.post(first).await?;
        let first_error = self.error_of(&response);
        let rejects_client = match &first_error {
            Some(it) => ["invalid_client", "unauthorized_client", "invalid_request"]
                .contains(&it.error.as_str()),
            None => response.status == StatusCode::UNAUTHORIZED,
        };
        if rejects_client && self.settings.client_secret.is_some() {
            let second = if first == SecretIn::Header { SecretIn::Form } else { SecretIn::Header };
            response = self.post(second).await?;
        }
        match self.error_of(&response) {
            // The second way may be the wrong one, and its error would hide the real cause.
            Some(error) if error.error == "invalid_client" => Ok(Err(first_error.unwrap_or(error))),
            Some(error) => Ok(Err(error)),
            None => response.json().map(Ok),
        }
    }

    async fn post(&self, secret_in: SecretIn) -> Result<https::Response, Failure> {
        let id = self.settings.client_id.as_str();
        let mut parameters = self.parameters.to_vec();
        let mut header = None;
        match (self.secret(), secret_in) {
            (None, _) => parameters.push(("client_id", id)),
            (Some(secret), SecretIn::Form) => {
                parameters.extend([("client_id", id), ("client_secret", secret)])
            }
            (Some(secret), SecretIn::Header) => header = Some(basic_credentials(id, secret)),
        }
        let form =
            form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish();
        https::send(self.tls, self.url, header, Some(form)).await
    }

    fn secret(&self) -> Option<&str> {
        self.settings.client_secret.as_ref().map(|secret| secret.0.as_str())
    }

    /// The error in a response, without the secrets that its description may quote.
    fn error_of(&self, response: &https::Response) -> Option<OauthError> {
        let mut error: OauthError = serde_json::from_slice(&response.body)
            .ok()
            .filter(|_| !response.status.is_success())?;
        let sent = self.parameters.iter().filter(|(name, _)| SECRET_PARAMETERS.contains(name));
        for secret in self.secret().into_iter().chain(sent.map(|(_, value)| *value)) {
            error.error_description = error.error_description.map(|it| it.replace(secret, "…"));
        }
        Some(error)
    }
}

fn basic_credentials(id: &str, secret: &str) -> String {
    let encode = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
    format!("Basic {}", STANDARD.encode(format!("{}:{}", encode(id), encode(secret))))
}
