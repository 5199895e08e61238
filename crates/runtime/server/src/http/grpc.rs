//! gRPC over HTTP/2, reduced to the needs of Nacos: two methods, one message type, no compression.
//!
//! Each message consists of a flag byte, its length in four bytes, and the protobuf (gRPC over
//! HTTP/2, "Length-Prefixed-Message").

use super::{
    body_budget::BodyShare,
    connection::HttpConnection,
    request_body::{BodyError, BodyUsage, RequestBody},
    request_log::RequestLog,
    response_body::{Parts, ResponseBody, StreamBody},
};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use host::{Arrival, Sending, StreamId};
use http::{
    HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode,
    header::{CONTENT_TYPE, ORIGIN},
};
use hyper::body::Incoming;
use nacos::Payload;
use prost::{
    Message,
    encoding::{self, WireType},
};
use settings::{limits, proxies::REJECTION};
use std::{
    net::IpAddr,
    sync::{Arc, atomic::Ordering},
    time::Instant,
};
use tokio::sync::oneshot;

/// Size of the flag and the length.
const PREFIX_BYTES: usize = 5;
/// Field numbers of `Payload::body` and of `Any::value`.
const BODY_FIELD: u32 = 3;
const VALUE_FIELD: u32 = 2;

/// The gRPC status codes that this server returns.
#[derive(Clone, Copy)]
enum Status {
    Ok = 0,
    InvalidArgument = 3,
    DeadlineExceeded = 4,
    PermissionDenied = 7,
    ResourceExhausted = 8,
    Unimplemented = 12,
    Unavailable = 14,
}

/// Whether this is a gRPC request. A request with `Origin` comes from a web page and never counts
/// as gRPC. Otherwise it could bypass the origin checks.
pub(crate) fn is_grpc(request: &Request<Incoming>) -> bool {
    let headers = request.headers();
    let is_grpc_type = |value: &HeaderValue| value.as_bytes().starts_with(b"application/grpc");
    headers.get(CONTENT_TYPE).is_some_and(is_grpc_type) && !headers.contains_key(ORIGIN)
}

/// Encodes a message with its prefix. A body that counts against the output budget becomes the
/// content of the result. It is the last field of the message, so only its keys and lengths precede
/// it.
pub(crate) fn frame(mut payload: Payload) -> Parts {
    let length = payload.encoded_len();
    let body = payload.body.take_if(|body| body.value.len() >= edge::COUNTED_BYTES_MIN);
    let content_bytes = body.as_ref().map_or(0, |body| body.value.len());
    let mut head = BytesMut::with_capacity(PREFIX_BYTES + length - content_bytes);
    head.put_u8(0);
    head.put_u32(u32::try_from(length).expect("messages are far below 4 GiB"));
    payload.encode(&mut head).expect("the buffer grows");
    let Some(body) = body else { return Parts { head: head.freeze(), content: Bytes::new() } };
    for (field, length) in [(BODY_FIELD, body.encoded_len()), (VALUE_FIELD, content_bytes)] {
        encoding::encode_key(field, WireType::LengthDelimited, &mut head);
        encoding::encode_varint(length as u64, &mut head);
    }
    Parts { head: head.freeze(), content: body.value }
}

/// A gRPC request without its headers, which are large and not needed while the call runs.
pub(crate) struct GrpcCall {
    /// An error if the call is rejected.
    method: Result<Method, CallError>,
    /// Client address that a trusted proxy reported.
    forwarded: Option<IpAddr>,
    body: Incoming,
    log: RequestLog,
}

enum Method {
    Unary,
    Stream,
}

impl GrpcCall {
    pub(crate) fn new(connection: &HttpConnection, request: Request<Incoming>) -> Self {
        Self {
            method: method(connection, &request),
            forwarded: connection.forwarded_address(request.headers()),
            log: RequestLog::grpc(connection, request.headers()),
            body: request.into_body(),
        }
    }

    pub(crate) async fn serve(self, connection: &Arc<HttpConnection>) -> Response<ResponseBody> {
        let Self { method, forwarded, body, mut log } = self;
        let start = Instant::now();
        let (grpc_type, result) = match method {
            Ok(Method::Unary) => unary(connection, forwarded, body, &mut log).await,
            Ok(Method::Stream) => {
                log.set_grpc_type("BiRequestStream");
                log.finish(StatusCode::OK.as_u16());
                return stream(connection.clone(), forwarded, body);
            }
            Err(error) => (None, Err(error)),
        };
        // The codes of Nacos are 0 or above 100, so the two kinds cannot be confused.
        let code = match &result {
            Ok(payload) => nacos::result_code(payload),
            Err(CallError(status, _)) => *status as u16,
        };
        connection.shared.request_counters.record_grpc(grpc_type, code, start.elapsed());
        log.finish(code);
        match result {
            Ok(payload) => respond(ResponseBody::unary(connection, payload, success())),
            Err(CallError(status, message)) => reject(status, message),
        }
    }
}

fn method(connection: &HttpConnection, request: &Request<Incoming>) -> Result<Method, CallError> {
    if connection.needs_tls() {
        return Err(CallError(Status::PermissionDenied, "this server needs TLS: nothing was done"));
    }
    if connection.shared.proxies.rejects(request.headers()) {
        return Err(CallError(Status::PermissionDenied, REJECTION));
    }
    match request.uri().path() {
        "/Request/request" => Ok(Method::Unary),
        "/BiRequestStream/requestBiStream" => Ok(Method::Stream),
        _ => Err(CallError(Status::Unimplemented, "only Request and BiRequestStream are served")),
    }
}

/// Runs a unary call. Also returns the index of its type, if that is known.
async fn unary(
    connection: &Arc<HttpConnection>,
    forwarded: Option<IpAddr>,
    body: Incoming,
    log: &mut RequestLog,
) -> (Option<usize>, Result<Payload, CallError>) {
    let (payload, _room) = match read_message(connection, forwarded, body).await {
        Ok(message) => message,
        Err(error) => return (None, Err(error)),
    };
    let counters = &connection.shared.request_counters;
    let grpc_type = counters.grpc_type(payload.metadata.as_ref().map_or("", |m| &m.r#type));
    let bytes = payload.body.as_ref().map_or(0, |body| body.value.len());
    let arrival = |call| {
        // Inside of `call`, where parsing a large message does not hold up other clients.
        log.set_message(&payload);
        Arrival::Unary { call, forwarded, payload }
    };
    let result = match connection.call(bytes, arrival).await {
        Some(Sending::Unary { payload, principal, .. }) => {
            log.set_principal(principal);
            Ok(payload)
        }
        _ => Err(CallError(Status::Unavailable, "the connection is closing")),
    };
    (grpc_type, result)
}

/// Reads the message of a unary call.
async fn read_message(
    connection: &Arc<HttpConnection>,
    forwarded: Option<IpAddr>,
    body: Incoming,
) -> Result<ReceivedMessage, CallError> {
    let mut reader = MessageReader::start(connection, forwarded, body);
    let message = reader.next().await.inspect_err(|_| reader.request_body.linger())?;
    message.ok_or(CallError(Status::InvalidArgument, "a call without a message"))
}

fn stream(
    connection: Arc<HttpConnection>,
    forwarded: Option<IpAddr>,
    incoming: Incoming,
) -> Response<ResponseBody> {
    // Increments the stream number before `Host` ends the previous stream. Ending that stream wakes
    // its `StreamBody`, which compares the numbers to detect that it was replaced.
    let number = connection.grpc_streams.fetch_add(1, Ordering::AcqRel) + 1;
    connection.deliver(Arrival::StreamOpened);
    let (end_sender, request_end) = oneshot::channel();
    let body = StreamBody {
        host: connection.shared.host.clone(),
        clock: connection.shared.clock,
        connection: connection.id,
        id: StreamId::Grpc,
        // The Python SDK would take `Ok` for a healthy connection, and never reconnect.
        trailers: Some(|| {
            trailers(Status::Unavailable, "the server ended the stream: connect again")
        }),
        number: Some((number, connection.grpc_streams.clone())),
        request_end: Some(request_end),
        rest: Parts::default(),
        last_part_bytes: 0,
    };
    let executor = connection.executor.clone();
    executor.spawn(async move {
        // The first message identifies the client, so it must arrive in time.
        let mut reader = MessageReader::start(&connection, forwarded, incoming);
        let end = loop {
            match reader.next().await {
                Ok(Some((payload, _))) => connection.deliver(Arrival::StreamPayload(payload)),
                Ok(None) => break success(),
                Err(CallError(status, message)) => break trailers(status, message),
            }
        };
        connection.deliver(Arrival::StreamClosed);
        // Fails if the connection has ended, because the receiver is gone.
        let _ = end_sender.send(end);
    });
    respond(ResponseBody::Stream(body))
}

fn respond(body: ResponseBody) -> Response<ResponseBody> {
    let mut response = Response::new(body);
    response
        .headers_mut()
        .insert(CONTENT_TYPE, const { HeaderValue::from_static("application/grpc") });
    response
}

/// A "trailers-only" response.
fn reject(status: Status, message: &'static str) -> Response<ResponseBody> {
    let mut response = respond(ResponseBody::Full(None));
    response.headers_mut().extend(trailers(status, message));
    response
}

/// Trailers of a response, or of a stream that the client has ended or abandoned.
pub(super) fn success() -> HeaderMap {
    trailers(Status::Ok, "")
}

fn trailers(status: Status, message: &'static str) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    let code = match status {
        Status::Ok => const { HeaderValue::from_static("0") },
        error => HeaderValue::from(error as u16),
    };
    trailers.insert(const { HeaderName::from_static("grpc-status") }, code);
    if !message.is_empty() {
        trailers.insert("grpc-message", HeaderValue::from_static(message));
    }
    trailers
}

/// Error status of a call.
struct CallError(Status, &'static str);

impl From<BodyError> for CallError {
    fn from(error: BodyError) -> Self {
        match error {
            BodyError::TooLarge => Self(Status::ResourceExhausted, "the message is over the limit"),
            BodyError::TooSlow => Self(Status::DeadlineExceeded, "the message arrived too slowly"),
            BodyError::OverBudget => {
                Self(Status::ResourceExhausted, "too many messages at once: try again in a moment")
            }
            BodyError::Aborted => Self(Status::Unavailable, "the body is incomplete"),
        }
    }
}

/// Splits a body into messages. Buffers at most one message and the start of the next.
struct MessageReader {
    request_body: RequestBody,
    message_bytes_max: usize,
    metadata_bytes_max: usize,
    buffer: BytesMut,
}

/// A message, and the room in the budgets that it keeps while its request runs.
type ReceivedMessage = (Payload, Option<BodyShare>);

/// A `Payload` without its metadata. Decoding it copies nothing.
#[derive(Message)]
struct BodyOnly {
    #[prost(bytes = "bytes", tag = "3")]
    body: Bytes,
}

impl MessageReader {
    /// Starts the timeout of the first message.
    fn start(connection: &Arc<HttpConnection>, forwarded: Option<IpAddr>, body: Incoming) -> Self {
        let mut usage = BodyUsage::new(connection.clone(), forwarded);
        usage.count_stream(&HeaderMap::new());
        usage.start();
        let limits = &connection.shared.limits;
        Self {
            request_body: RequestBody::new(body, usage),
            message_bytes_max: limits.grpc_message_bytes_max,
            metadata_bytes_max: limits.header_bytes_max as usize,
            buffer: BytesMut::new(),
        }
    }

    async fn next(&mut self) -> Result<Option<ReceivedMessage>, CallError> {
        loop {
            if let Some(message) = self.take_message()? {
                let room = self.request_body.usage.finish();
                return Ok(Some((self.decode(message)?, room)));
            }
            // A started message must arrive in time. Between messages, a stream may be idle for any
            // time.
            if !self.buffer.is_empty() {
                self.request_body.usage.start();
            }
            match self.request_body.next_chunk(self.buffer.len()).await? {
                Some(chunk) => self.buffer.extend_from_slice(&chunk),
                None if self.buffer.is_empty() => return Ok(None),
                None => return Err(CallError(Status::InvalidArgument, "incomplete message")),
            }
            self.request_body.usage.search_body(&self.buffer);
        }
    }

    /// Decodes a message. Its metadata has the limit of headers, because a map takes many times the
    /// memory of its encoding.
    fn decode(&mut self, message: Bytes) -> Result<Payload, CallError> {
        let invalid = |_| CallError(Status::InvalidArgument, "not a Payload");
        if message.len() > self.metadata_bytes_max {
            let BodyOnly { body } = BodyOnly::decode(message.clone()).map_err(invalid)?;
            if message.len() - body.len() > self.metadata_bytes_max {
                return Err(self
                    .request_body
                    .usage
                    .reject(limits::HEADER_SIZE, BodyError::TooLarge)
                    .into());
            }
            // The rest of the buffer would keep the memory of this message while the stream is
            // idle.
            self.buffer = BytesMut::from(&self.buffer[..]);
        }
        Payload::decode(message).map_err(invalid)
    }

    fn take_message(&mut self) -> Result<Option<Bytes>, CallError> {
        if self.buffer.len() < PREFIX_BYTES {
            return Ok(None);
        }
        if self.buffer[0] != 0 {
            return Err(CallError(Status::Unimplemented, "compression is not served"));
        }
        let length =
            u32::from_be_bytes([self.buffer[1], self.buffer[2], self.buffer[3], self.buffer[4]])
                as usize;
        if length > self.message_bytes_max {
            return Err(self
                .request_body
                .usage
                .reject(limits::GRPC_MESSAGE, BodyError::TooLarge)
                .into());
        }
        if self.buffer.len() < PREFIX_BYTES + length {
            return Ok(None);
        }
        self.buffer.advance(PREFIX_BYTES);
        Ok(Some(self.buffer.split_to(length).freeze()))
    }
}
