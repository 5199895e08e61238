//! HTTP connections to the source. They stay open between requests.

use super::Address;
use bytes::Bytes;
use http::{Method, Request, header};
use http_client::{Connection, read_body};
use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};
use tokio::time::timeout;

/// Maximum size of a reply (256 MiB). It is large because in Nacos 2.x one page of the config list
/// includes the contents of 100 configs.
const REPLY_BYTES_MAX: usize = 256 << 20;
/// Header in which Trine names the node that has answered.
const TRINE_NODE: &str = "x-trine-served-by";
/// Maximum length of a quoted reply in an error.
const QUOTE_CHARS_MAX: usize = 200;

/// Failed request to the source.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// No connection, or it was closed before the reply.
    #[error("{location}: {why}")]
    Unreachable {
        /// Method, path and server.
        location: String,
        /// Error of the operating system or of HTTP.
        why: String,
    },
    /// The reply took too long.
    #[error("{location}: no reply within {after:?}")]
    TimedOut {
        /// Method, path and server.
        location: String,
        /// Time limit.
        after: Duration,
    },
    /// The source denies the request to this user.
    #[error("{location}: {why}")]
    Denied {
        /// Method, path and server.
        location: String,
        /// Reason, as far as known.
        why: String,
    },
    /// The pages of a list have fewer distinct items than the server reports, at every attempt.
    #[error("{location}: the server reports {total} items, but returns only {found} distinct ones")]
    Incomplete {
        /// Method, path and server.
        location: String,
        /// Number of distinct items at the last attempt.
        found: usize,
        /// Number that the server reports.
        total: usize,
    },
    /// The reply is an error, or cannot be parsed.
    #[error("{location}: {why}")]
    Unexpected {
        /// Method, path and server.
        location: String,
        /// Status of the reply.
        status: u16,
        /// The problem, with the start of the reply.
        why: String,
    },
}

/// Response of the source.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) location: String,
    pub(super) status: u16,
    pub(super) body: Bytes,
    /// Node that has answered, if the server is Trine.
    pub(super) trine_node: Option<String>,
}

#[derive(Debug)]
pub(super) struct Connections {
    address: Address,
    timeout: Duration,
    token: Mutex<Option<String>>,
    /// Open connections that no request uses.
    idle: Mutex<Vec<Connection>>,
}

impl Connections {
    pub(super) fn new(address: Address, timeout: Duration) -> Self {
        Self { address, timeout, token: Mutex::new(None), idle: Mutex::new(Vec::new()) }
    }

    pub(super) fn set_token(&self, token: String) {
        *self.token.lock().unwrap_or_else(PoisonError::into_inner) = Some(token);
    }

    pub(super) async fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Response, Error> {
        let target =
            if query.is_empty() { path.to_owned() } else { format!("{path}?{}", encode(query)) };
        self.exchange(Method::GET, &target, path, String::new()).await
    }

    pub(super) async fn post(&self, path: &str, form: &[(&str, &str)]) -> Result<Response, Error> {
        self.exchange(Method::POST, path, path, encode(form)).await
    }

    /// Sends a request. `path` is shown in error messages, which must not contain the parameters of
    /// the request.
    async fn exchange(
        &self,
        method: Method,
        target: &str,
        path: &str,
        form: String,
    ) -> Result<Response, Error> {
        let location = format!("{method} {}{path} at {}", self.address.context, self.address);
        let exchange = async {
            // Tries an idle connection first. If that fails, uses a new connection, because the
            // server may have closed the idle one.
            let idle = self.idle().pop();
            if let Some(connection) = idle
                && let Ok(response) = self.send(connection, &method, target, form.clone()).await
            {
                return Ok(response);
            }
            self.send(self.connect().await?, &method, target, form).await
        };
        match timeout(self.timeout, exchange).await {
            Ok(Ok((status, body, trine_node))) => {
                Ok(Response { location, status, body, trine_node })
            }
            Ok(Err(why)) => Err(Error::Unreachable { location, why }),
            Err(_) => Err(Error::TimedOut { location, after: self.timeout }),
        }
    }

    fn idle(&self) -> std::sync::MutexGuard<'_, Vec<Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn connect(&self) -> Result<Connection, String> {
        let opened = Connection::open(&self.address.host, self.address.port, None).await;
        opened.map_err(|error| error.to_string())
    }

    async fn send(
        &self,
        mut connection: Connection,
        method: &Method,
        target: &str,
        form: String,
    ) -> Result<(u16, Bytes, Option<String>), String> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{target}", self.address.context))
            .header(header::HOST, self.address.authority())
            .header(header::USER_AGENT, concat!("trine-migrate/", env!("CARGO_PKG_VERSION")));
        let token = self.token.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(token) = token {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
            request = request.header("accessToken", token);
        }
        if !form.is_empty() {
            request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        }
        let request = request.body(form.into()).map_err(|error| error.to_string())?;
        let response = connection.send(request).await.map_err(|error| error.to_string())?;
        let status = response.status().as_u16();
        let node = response.headers().get(TRINE_NODE).and_then(|value| value.to_str().ok());
        let node = node.map(str::to_owned);
        let body = read_body(response.into_body(), REPLY_BYTES_MAX).await;
        let body = body.map_err(|error| error.to_string())?;
        if connection.is_reusable().await {
            self.idle().push(connection);
        }
        Ok((status, body, node))
    }
}

fn encode(pairs: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

impl Response {
    /// Fails unless the status is 200.
    pub(super) fn require_success(&self) -> Result<(), Error> {
        match self.status {
            200 => Ok(()),
            401 | 403 => Err(Error::Denied {
                location: self.location.clone(),
                why: format!("the server refuses this to the user: {}", self.quote()),
            }),
            status => Err(self.unexpected(&format!("status {status}"))),
        }
    }

    /// Whether the requested item does not exist, or a compatible server lacks the call. Version 1
    /// reports a missing item with status 500.
    pub(super) fn is_not_found(&self) -> bool {
        let ends = |end: &[u8]| self.body.trim_ascii().ends_with(end);
        self.status == 404 || (self.status == 500 && ends(b"is not found!;"))
    }

    pub(super) fn unexpected(&self, why: &str) -> Error {
        let why = format!("{why}: {}", self.quote());
        Error::Unexpected { location: self.location.clone(), status: self.status, why }
    }

    #[cfg(test)]
    pub(super) fn of(status: u16, body: impl Into<Bytes>) -> Self {
        Self { location: "GET /test".to_owned(), status, body: body.into(), trine_node: None }
    }

    /// Start of the body, for errors.
    fn quote(&self) -> String {
        let text = String::from_utf8_lossy(&self.body[..self.body.len().min(4 * QUOTE_CHARS_MAX)]);
        text.chars().take(QUOTE_CHARS_MAX).collect()
    }
}
