//! Requests to the endpoints of an OIDC provider. They always use TLS, and never follow redirects.

use crate::Failure;
use bytes::Bytes;
use http::{Method, Request, StatusCode, header};
use http_client::Connection;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use tls::TlsClient;
use url::{Position, Url};

const RESPONSE_BYTES_MAX: usize = 256 << 10;

pub(super) struct Response {
    url: Url,
    pub(super) status: StatusCode,
    pub(super) body: Bytes,
}

impl Response {
    /// The body of a successful response. The error does not quote it, because it may contain
    /// tokens.
    pub(super) fn json<T: DeserializeOwned>(&self) -> Result<T, Failure> {
        if !self.status.is_success() {
            return Err(failure(&self.url, self.status));
        }
        serde_json::from_slice(&self.body)
            .map_err(|_| failure(&self.url, "the response is not JSON with the required fields"))
    }
}

/// Parses a URL that the provider has named. Browsers open some of them, so no other scheme is
/// safe.
pub(super) fn parse_url(text: &str) -> Result<Url, Failure> {
    let url = Url::parse(text).ok().filter(|url| url.scheme() == "https");
    url.ok_or_else(|| Failure::Provider(format!("{text:?} is not an https URL")))
}

/// Sends a `GET`, or a `POST` if there is a form.
pub(super) async fn send(
    tls: &TlsClient,
    url: &str,
    authorization: Option<String>,
    form: Option<String>,
) -> Result<Response, Failure> {
    let url = parse_url(url)?;
    let mut request = Request::builder()
        .uri(&url[Position::BeforePath..Position::AfterQuery])
        .header(header::HOST, &url[Position::BeforeHost..Position::AfterPort])
        .header(header::USER_AGENT, "trine")
        .header(header::ACCEPT, "application/json");
    if let Some(value) = authorization {
        request = request.header(header::AUTHORIZATION, value);
    }
    if form.is_some() {
        request = request
            .method(Method::POST)
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    }
    let request = request
        .body(Bytes::from(form.unwrap_or_default()))
        .map_err(|error| failure(&url, error))?;
    Box::pin(exchange(tls, &url, request)).await.map_err(|error| failure(&url, error))
}

async fn exchange(
    tls: &TlsClient,
    url: &Url,
    request: Request<Bytes>,
) -> Result<Response, http_client::Error> {
    let host = base::bare_host(url.host_str().unwrap_or_default());
    let mut connection = Connection::open(host, url.port().unwrap_or(443), Some(tls)).await?;
    let (head, body) = connection.send(request).await?.into_parts();
    let body = http_client::read_body(body, RESPONSE_BYTES_MAX).await?;
    Ok(Response { url: url.clone(), status: head.status, body })
}

fn failure(url: &Url, error: impl Display) -> Failure {
    Failure::Provider(format!("{url}: {error}"))
}
