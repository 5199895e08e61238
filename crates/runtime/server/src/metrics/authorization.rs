//! Access control for metrics.

use crate::http::connection::HttpConnection;
use access::Denial;
use http::{HeaderMap, header};
use std::{net::IpAddr, sync::Arc};

/// Checks access to the metrics. Local clients need no token. A metrics-only listener is open to
/// all clients, unless a metrics token is configured. All other clients need the metrics token, or
/// the access token of a user who can read the server status.
pub(super) fn check(connection: &HttpConnection, headers: &HeaderMap) -> Result<(), Denial> {
    let is_local =
        is_loopback(connection.remote.ip()) && connection.forwarded_address(headers).is_none();
    if is_local || connection.shared.metrics_access.is_public() {
        return Ok(());
    }
    let bearer = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let Some(token) = bearer.and_then(|value| value.strip_prefix("Bearer ")) else {
        return Err(Denial::NoCredential);
    };
    let is_allowed = connection.shared.metrics_access.accepts(token)
        || connection.shared.host.views.may_scrape(connection.shared.clock.now(), token);
    if is_allowed { Ok(()) } else { Err(Denial::TokenInvalid) }
}

/// Whether the address belongs to this machine. IPv6 sockets report IPv4 clients as
/// `::ffff:127.0.0.1`.
fn is_loopback(address: IpAddr) -> bool {
    address.to_canonical().is_loopback()
}

/// Access rules for the metrics on one listener.
#[derive(Clone)]
pub(crate) struct MetricsAccess {
    token: Option<Arc<str>>,
    /// Whether the listener serves only metrics.
    is_exclusive: bool,
}

impl MetricsAccess {
    pub(crate) fn new(token: Option<String>) -> Self {
        Self { token: token.map(Arc::from), is_exclusive: false }
    }

    /// Rules for a listener that serves only metrics.
    pub(crate) fn exclusive(&self) -> Self {
        Self { is_exclusive: true, ..self.clone() }
    }

    pub(crate) fn is_exclusive(&self) -> bool {
        self.is_exclusive
    }

    /// Whether no token is needed: the listener serves only metrics, and no token is configured.
    fn is_public(&self) -> bool {
        self.is_exclusive && self.token.is_none()
    }

    /// Whether this is the metrics token. The comparison always reads all bytes, so its duration
    /// does not reveal the first wrong one.
    fn accepts(&self, given: &str) -> bool {
        let Some(token) = &self.token else { return false };
        let difference =
            token.bytes().zip(given.bytes()).fold(0, |all, (own, other)| all | (own ^ other));
        token.len() == given.len() && difference == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_is_recognized_in_every_notation() {
        let loopback = |text: &str| is_loopback(text.parse().expect("an address"));
        assert!(["127.0.0.1", "127.8.0.1", "::1", "::ffff:127.0.0.1"].into_iter().all(loopback));
        assert!(!["10.0.0.1", "::ffff:10.0.0.1", "::", "fe80::1"].into_iter().any(loopback));
    }
}
