//! An HTTP/1 client: `cli` uses it for Trine, `migrate` for Nacos, and `server` for OIDC providers.
//!
//! Timeouts and retries are left to the caller, which knows whether a request may be repeated.
#![forbid(unsafe_code)]

use bytes::Bytes;
use http::{Request, Response, uri::Authority};
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use std::io;
use tls::TlsClient;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};

pub use hyper::body::Incoming;

/// Why there is no complete reply.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The connection could not be opened or has broken, or the reply is malformed or too large.
    #[error("{0}")]
    Transport(String),
    /// The TLS handshake has failed, for example because of a certificate.
    #[error("{0}")]
    Tls(String),
}

impl Error {
    fn transport(error: impl ToString) -> Self {
        Self::Transport(error.to_string())
    }

    /// With TLS 1.3, a client learns only during its first request that its certificate was
    /// rejected.
    fn of_request(error: hyper::Error) -> Self {
        let mut cause: &(dyn std::error::Error + 'static) = &error;
        while let Some(source) = cause.source() {
            cause = source;
        }
        // The TLS library reports its errors as invalid data.
        let is_tls = |error: &io::Error| error.kind() == io::ErrorKind::InvalidData;
        if cause.downcast_ref().is_some_and(is_tls) {
            Self::Tls(cause.to_string())
        } else {
            Self::transport(error)
        }
    }
}

/// Parses the `HOST` or `HOST:PORT` of a URL into the arguments of [`Connection::open`].
#[must_use]
pub fn parse_authority(text: &str, default_port: u16) -> Option<(String, u16)> {
    let authority: Authority = text.parse().ok()?;
    let host = base::bare_host(authority.host());
    if host.is_empty() || text.contains('@') {
        return None;
    }
    // `Authority` reports an invalid port as a missing one.
    let port = if text == authority.host() { default_port } else { authority.port_u16()? };
    Some((host.to_owned(), port))
}

/// A connection to a server. It carries one request at a time.
#[derive(Debug)]
pub struct Connection(SendRequest<Full<Bytes>>);

impl Connection {
    /// Connects to a host name or an IP address.
    ///
    /// # Errors
    /// If the server is unreachable, or the TLS handshake fails.
    pub async fn open(host: &str, port: u16, tls: Option<&TlsClient>) -> Result<Self, Error> {
        let stream = TcpStream::connect((host, port)).await.map_err(Error::transport)?;
        let Some(tls) = tls else { return Self::over(stream).await };
        let secured = tls.connect(stream, host).await;
        Self::over(secured.map_err(|error| Error::Tls(error.to_string()))?).await
    }

    async fn over(
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    ) -> Result<Self, Error> {
        let (sender, driver) =
            http1::handshake(TokioIo::new(stream)).await.map_err(Error::transport)?;
        // The result of the task is not needed, because the request or the body reports the same
        // errors.
        tokio::spawn(driver);
        Ok(Self(sender))
    }

    /// Sends a request, and waits for the head of the reply. The body stays readable after the
    /// connection is dropped.
    ///
    /// # Errors
    /// If the connection breaks. The server may have carried out the request.
    pub async fn send(&mut self, request: Request<Bytes>) -> Result<Response<Incoming>, Error> {
        self.0.send_request(request.map(Full::new)).await.map_err(Error::of_request)
    }

    /// Waits for the end of the last exchange. Returns whether the connection can carry another
    /// request.
    pub async fn is_reusable(&mut self) -> bool {
        self.0.ready().await.is_ok()
    }
}

/// Reads a whole body.
///
/// # Errors
/// If the connection breaks, or the body is larger than `bytes_max`.
pub async fn read_body(body: Incoming, bytes_max: usize) -> Result<Bytes, Error> {
    let collected = Limited::new(body, bytes_max).collect().await.map_err(Error::transport)?;
    Ok(collected.to_bytes())
}
