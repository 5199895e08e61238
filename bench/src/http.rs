//! One HTTP/1.1 connection with keep-alive, for one request at a time.

use crate::{problem::WrongReply, tcp};
use bytes::Bytes;
use http::{Method, Request, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use std::{net::SocketAddr, time::Duration};

/// Maximum time for any reply, except for a waiting long poll.
pub(crate) const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Http {
    sender: SendRequest<Full<Bytes>>,
    host: String,
}

impl Http {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self, WrongReply> {
        let stream = tcp::connect(address).await?;
        let (sender, connection) = http1::handshake(TokioIo::new(stream))
            .await
            .map_err(|error| WrongReply(format!("connecting to {address}: {error}")))?;
        tokio::spawn(connection);
        Ok(Self { sender, host: address.to_string() })
    }

    /// Sends a request with a form as its body. Returns the body of a reply with status 200.
    pub(crate) async fn call(
        &mut self,
        method: Method,
        path: &str,
        form: String,
    ) -> Result<Bytes, WrongReply> {
        self.call_within(REPLY_TIMEOUT, method, path, form, &[]).await
    }

    pub(crate) async fn call_within(
        &mut self,
        limit: Duration,
        method: Method,
        path: &str,
        form: String,
        headers: &[(&'static str, &str)],
    ) -> Result<Bytes, WrongReply> {
        match self.send(limit, method, path, form.into(), headers).await? {
            (StatusCode::OK, body) => Ok(body),
            (status, body) => {
                Err(WrongReply::expected("200", format!("{status} {body:?}").as_bytes()))
            }
        }
    }

    /// Returns a reply with any status.
    pub(crate) async fn send(
        &mut self,
        limit: Duration,
        method: Method,
        path: &str,
        body: Bytes,
        headers: &[(&'static str, &str)],
    ) -> Result<(StatusCode, Bytes), WrongReply> {
        let mut request = Request::builder().method(method).uri(path).header("host", &self.host);
        if !body.is_empty() && !headers.iter().any(|(name, _)| *name == header::CONTENT_TYPE) {
            request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request
            .body(Full::new(body))
            .map_err(|error| WrongReply(format!("{path}: {error}")))?;
        match tokio::time::timeout(limit, self.exchange(request)).await {
            Ok(reply) => reply.map_err(|error| WrongReply(format!("{path}: {error}"))),
            Err(_) => Err(WrongReply(format!("{path}: no answer within {limit:?}"))),
        }
    }

    async fn exchange(
        &mut self,
        request: Request<Full<Bytes>>,
    ) -> Result<(StatusCode, Bytes), hyper::Error> {
        self.sender.ready().await?;
        let response = self.sender.send_request(request).await?;
        let status = response.status();
        Ok((status, response.into_body().collect().await?.to_bytes()))
    }
}

/// Encodes a form or query string.
pub(crate) fn form(pairs: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}
