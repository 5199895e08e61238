//! Requests whose request line is too long for hyper.
//!
//! Some clients publish a config with the whole content in the query string, but hyper rejects
//! targets above 64 KiB. The hyper connection then ends without having processed the request head.
//! This module reads the query from the socket, and applies the limits for bodies to it. A new
//! hyper connection then serves the request without the query. The query is prepended to the body,
//! because the Nacos API treats query and form as one list of parameters.

use super::{
    connection::HttpConnection,
    plain::body_limit,
    rejection::Rejection,
    request_body::{BodyError, BodyUsage},
    response_body::ResponseBody,
    socket::Socket,
};
use bytes::Bytes;
use http::{HeaderValue, header::CONTENT_TYPE, request::Parts};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Size of one read.
const CHUNK_BYTES: usize = 64 * 1024;
const FORM: &str = "application/x-www-form-urlencoded";

/// A query string that was removed from its request. It counts against the body budgets while the
/// rest of the head arrives.
#[derive(Clone)]
pub(crate) struct LongQuery {
    bytes: Bytes,
    _usage: Arc<BodyUsage>,
}

impl LongQuery {
    /// Releases the budgets. From now on, the query must count as a part of the body.
    pub(crate) fn into_bytes(self) -> Bytes {
        self.bytes
    }
}

/// Combines query and body into one form; `None` if the body is not a form.
pub(crate) fn join(query: Bytes, head: &mut Parts, body: Bytes) -> Option<Bytes> {
    if body.is_empty() {
        head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(FORM));
        return Some(query);
    }
    let content_type = head.headers.get(CONTENT_TYPE).map(HeaderValue::as_bytes);
    let is_form =
        content_type.is_none_or(|value| value.to_ascii_lowercase().starts_with(FORM.as_bytes()));
    is_form.then(|| [&query, &b"&"[..], &body].concat().into())
}

/// Path in the request line of `head`. `None` unless the line has a query and the path belongs to
/// the Nacos API.
fn path(head: &[u8]) -> Option<&str> {
    let line = head.split(|byte| *byte == b'\n').next()?;
    let question = line.iter().position(|byte| *byte == b'?')?;
    let (_, path) = std::str::from_utf8(&line[..question]).ok()?.split_once(' ')?;
    nacos::serves(path).then_some(path)
}

/// Whether a head that hyper rejected for its length can be served without its query.
pub(crate) fn can_extract(head: &[u8]) -> bool {
    path(head).is_some()
}

/// Reads the query of a head that `can_extract` accepts, and returns it. Puts the head back into
/// the socket without the query, so that hyper can read it again. Returns `None` if the request was
/// rejected; the connection then ends.
pub(crate) async fn extract(
    mut socket: Socket,
    connection: Arc<HttpConnection>,
    head: Bytes,
) -> Option<LongQuery> {
    let (bytes_max, limit) = body_limit(&connection.shared.limits, path(&head)?);
    let request = connection.activity.begin();
    let mut usage = BodyUsage::new(connection.clone(), None);
    usage.start();
    let query = match read(&mut socket, &mut usage, head, bytes_max).await {
        Ok(bytes) => {
            close_when_dropped(&connection, &mut usage);
            Some(LongQuery { bytes, _usage: Arc::new(usage) })
        }
        Err(error) => {
            if error == BodyError::TooLarge {
                usage.reject(limit, error);
            }
            drop(usage);
            let rejection = Rejection::of_body(error, bytes_max, limit);
            reject(&mut socket, &connection, &rejection).await;
            None
        }
    };
    // Marks the request as answered, so that it does not count as abandoned. Either a new hyper
    // connection serves it, or it was rejected above.
    drop(request.respond(ResponseBody::Full(None)));
    query
}

/// Closes the connection if its query is dropped from the budget while hyper waits for the rest of
/// the head.
fn close_when_dropped(connection: &Arc<HttpConnection>, usage: &mut BodyUsage) {
    let Some(dropped) = usage.take_notice() else { return };
    let closed = connection.clone();
    connection.executor.spawn(async move {
        if let Ok(limit) = dropped.await {
            closed.shared.host.counters.reject(limit);
            closed.abort();
        }
    });
}

async fn read(
    socket: &mut Socket,
    usage: &mut BodyUsage,
    head: Bytes,
    bytes_max: usize,
) -> Result<Bytes, BodyError> {
    usage.search_body(&head);
    usage.reserve(head.len())?;
    let begin = head.iter().position(|byte| *byte == b'?').ok_or(BodyError::Aborted)?;
    let (mut head, mut searched) = (Vec::from(head), begin);
    let end = loop {
        if let Some(at) = head[searched..].iter().position(|byte| *byte == b'\n') {
            break searched + at;
        }
        if head.len() - begin > bytes_max {
            return Err(BodyError::TooLarge);
        }
        searched = head.len();
        head.reserve(CHUNK_BYTES);
        match usage.wait(socket.read_buf(&mut head)).await? {
            Ok(0) | Err(_) => return Err(BodyError::Aborted),
            Ok(_) => usage.reserve(head.len())?,
        }
    };
    let version =
        head[begin..end].iter().rposition(|byte| *byte == b' ').ok_or(BodyError::Aborted)?;
    let rest = head.split_off(begin + version);
    let query = head.split_off(begin + 1);
    if query.iter().any(|byte| *byte <= b' ' || *byte == 0x7f) {
        return Err(BodyError::Aborted);
    }
    if query.len() > bytes_max {
        return Err(BodyError::TooLarge);
    }
    head.truncate(begin);
    head.extend(rest);
    socket.unread(head);
    Ok(query.into())
}

/// Writes the rejection directly to the socket, then reads and discards further data for a while.
/// Closing the connection while the client still sends could make the client lose the response.
async fn reject(socket: &mut Socket, connection: &HttpConnection, rejection: &Rejection) {
    let (status, text) = (rejection.status, rejection.text());
    let response = format!(
        "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-type: text/plain;charset=UTF-8\r\ncontent-length: {}\r\n\r\n{text}",
        text.len()
    );
    let rest = async {
        socket.write_all(response.as_bytes()).await?;
        let mut chunk = vec![0; CHUNK_BYTES];
        while socket.read(&mut chunk).await? > 0 {}
        std::io::Result::Ok(())
    };
    // The result is irrelevant, because nothing waits for it.
    let _ = tokio::time::timeout(connection.shared.limits.linger_timeout, rest).await;
}
