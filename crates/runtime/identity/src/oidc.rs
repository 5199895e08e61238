//! An OIDC client: the authorization code flow and the device flow (RFC 8628), both with PKCE (RFC
//! 7636).
//!
//! The node stores nothing about a login in progress, so a load balancer may send each step to
//! another node. The browser tab keeps a random secret instead. `state`, `nonce` and the PKCE
//! verifier are hashes of it. An attacker who reads the redirects cannot compute the secret, and
//! one who sends a victim to the console with a foreign code cannot match the victim's. In the
//! device flow, the secret travels as a part of the client's device code.
//!
//! Metadata and keys are fetched for each login, so the provider can rotate its keys at any time.

use crate::{
    Failure, https,
    id_token::{self, Claims, Expected, KeySet},
    oauth::{OauthError, OauthRequest, SecretIn},
    warnings,
};
use access::{ExternalUser, GroupRole, Provider};
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use edge::{CodeLogin, DeviceLogin, DeviceState, Password};
use serde::{Deserialize, de::DeserializeOwned};
use settings::identity::OidcSettings;
use sha2::{Digest, Sha256};
use tls::{TlsClient, TlsError};

const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// Separates the provider's device code from the secret of the login.
const SECRET_MARK: &str = "~pkce~";
/// Seconds between polls if the provider names no interval (RFC 8628, section 3.2).
const POLL_INTERVAL_S: u32 = 5;

pub(super) struct OidcClient {
    settings: OidcSettings,
    tls: TlsClient,
}

/// The provider's discovery document.
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    device_authorization_endpoint: Option<String>,
}

#[derive(Deserialize)]
struct Tokens {
    id_token: String,
    access_token: String,
}

#[derive(Deserialize)]
struct DeviceAuthorization {
    device_code: String,
    user_code: String,
    verification_uri: String,
    verification_uri_complete: Option<String>,
    expires_in: u32,
    interval: Option<u32>,
}

impl OidcClient {
    pub(super) fn new(settings: OidcSettings) -> Result<Self, TlsError> {
        let tls = TlsClient::new(settings.authority.as_deref(), None)?;
        Ok(Self { settings, tls })
    }

    /// Checks that the provider serves its metadata and its keys.
    pub(super) async fn probe(&self) -> Result<(), Failure> {
        let metadata = self.discover().await?;
        self.get::<KeySet>(&metadata.jwks_uri, None).await.map(drop)
    }

    pub(super) async fn begin_code(&self) -> Result<CodeLogin, Failure> {
        let metadata = self.discover().await?;
        let secret = new_secret()?;
        let mut url = https::parse_url(&metadata.authorization_endpoint)?;
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.settings.client_id)
            .append_pair("redirect_uri", &self.settings.redirect_url)
            .append_pair("scope", &self.settings.scopes)
            .append_pair("state", &derive("state", &secret))
            .append_pair("nonce", &derive("nonce", &secret))
            .append_pair("code_challenge", &sha256(&derive("verifier", &secret)))
            .append_pair("code_challenge_method", "S256");
        Ok(CodeLogin { url: url.into(), secret: Password(secret) })
    }

    pub(super) async fn redeem_code(
        &self,
        secret: &str,
        state: &str,
        code: &str,
    ) -> Result<ExternalUser, Failure> {
        if state != derive("state", secret) {
            return Err(Failure::invalid("the state belongs to another login"));
        }
        let metadata = self.discover().await?;
        let verifier = derive("verifier", secret);
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", self.settings.redirect_url.as_str()),
            ("code_verifier", verifier.as_str()),
        ];
        let tokens: Tokens =
            self.request(&metadata.token_endpoint, &form).send(SecretIn::Header).await??;
        self.user(&metadata, &tokens, Some(&derive("nonce", secret))).await
    }

    pub(super) async fn begin_device(&self) -> Result<DeviceLogin, Failure> {
        let Some(endpoint) = self.discover().await?.device_authorization_endpoint else {
            return Err(Failure::invalid("the provider does not offer the device flow"));
        };
        let secret = new_secret()?;
        let challenge = sha256(&derive("verifier", &secret));
        let form = [
            ("scope", self.settings.scopes.as_str()),
            ("code_challenge", &challenge),
            ("code_challenge_method", "S256"),
        ];
        // The form comes first, because Dex ignores the header here, and fails only later in the
        // browser.
        let device: DeviceAuthorization = self
            .request(&endpoint, &form)
            .send(SecretIn::Form)
            .await?
            .map_err(OauthError::into_misconfiguration)?;
        let page = device.verification_uri_complete.unwrap_or(device.verification_uri);
        Ok(DeviceLogin {
            url: https::parse_url(&page)?.into(),
            user_code: device.user_code,
            device_code: Password(format!("{}{SECRET_MARK}{secret}", device.device_code)),
            interval_s: device.interval.unwrap_or(POLL_INTERVAL_S),
            expires_in_s: device.expires_in,
        })
    }

    pub(super) async fn poll_device(&self, device_code: &str) -> Result<DeviceState, Failure> {
        let metadata = self.discover().await?;
        let Some((code, secret)) = device_code.rsplit_once(SECRET_MARK) else {
            return Err(Failure::invalid("the device code belongs to no login"));
        };
        let verifier = derive("verifier", secret);
        let form =
            [("grant_type", DEVICE_GRANT), ("device_code", code), ("code_verifier", &verifier)];
        match self.request(&metadata.token_endpoint, &form).send::<Tokens>(SecretIn::Header).await?
        {
            Ok(tokens) => self.user(&metadata, &tokens, None).await.map(DeviceState::Approved),
            Err(response) if response.error == "authorization_pending" => Ok(DeviceState::Pending),
            Err(response) if response.error == "slow_down" => Ok(DeviceState::SlowDown),
            Err(response) => Err(response.into()),
        }
    }

    async fn discover(&self) -> Result<Metadata, Failure> {
        let issuer = &self.settings.issuer;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let metadata: Metadata = self.get(&url, None).await?;
        if metadata.issuer != *issuer {
            let named = metadata.issuer;
            return Err(Failure::Provider(format!("its issuer is {named:?}, not {issuer:?}")));
        }
        Ok(metadata)
    }

    /// Verifies the ID token, and returns its user.
    async fn user(
        &self,
        metadata: &Metadata,
        tokens: &Tokens,
        nonce: Option<&str>,
    ) -> Result<ExternalUser, Failure> {
        let OidcSettings { issuer, client_id, name_claim, groups_claim, roles, .. } =
            &self.settings;
        let keys: KeySet = self.get(&metadata.jwks_uri, None).await?;
        let expected = Expected { issuer, client_id, nonce };
        let mut claims =
            id_token::verify(&tokens.id_token, &keys, &expected).map_err(Failure::invalid)?;
        // Many providers keep their ID tokens small, and name the rest only on request.
        if !(claims.has(name_claim) && claims.has(groups_claim))
            && let Some(endpoint) = &metadata.userinfo_endpoint
        {
            let bearer = format!("Bearer {}", tokens.access_token);
            let user_info: Claims = self.get(endpoint, Some(bearer)).await?;
            claims.add(user_info).map_err(Failure::invalid)?;
        }
        let groups = claims.groups(groups_claim);
        let name = claims.user_name(name_claim);
        let user = ExternalUser {
            name: name.map_err(|why| Failure::invalid_because(why, claims.describe(name_claim)))?,
            provider: Provider::Oidc,
            // A subject is unique only within its issuer.
            subject: format!("{issuer} {}", claims.sub).into(),
            roles: GroupRole::roles(roles, Provider::Oidc, &groups),
        };
        if user.roles.is_empty() {
            warnings::no_mapped_group(&user, &groups, &claims.describe(groups_claim));
        }
        Ok(user)
    }

    async fn get<T: DeserializeOwned>(
        &self,
        url: &str,
        authorization: Option<String>,
    ) -> Result<T, Failure> {
        https::send(&self.tls, url, authorization, None).await?.json()
    }

    fn request<'a>(
        &'a self,
        url: &'a str,
        parameters: &'a [(&'a str, &'a str)],
    ) -> OauthRequest<'a> {
        OauthRequest { settings: &self.settings, tls: &self.tls, url, parameters }
    }
}

fn new_secret() -> Result<String, Failure> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(|error| Failure::Provider(error.to_string()))?;
    Ok(URL_SAFE_NO_PAD.encode(seed))
}

/// One of the independent values that follow from the secret of a login.
fn derive(purpose: &str, secret: &str) -> String {
    sha256(&format!("{purpose} {secret}"))
}

fn sha256(text: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(text.as_bytes()))
}
