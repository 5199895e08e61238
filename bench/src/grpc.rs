//! One gRPC connection of a Nacos client: unary calls, and the stream that carries pushes.
//!
//! A message is one flag byte, four bytes of length, and the protobuf (gRPC over HTTP/2,
//! "Length-Prefixed-Message"). Requests of the server are acknowledged immediately, as SDKs do.

use crate::{http::REPLY_TIMEOUT, problem::WrongReply, tcp};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use http::{Request, header};
use http_body::Frame;
use http_body_util::BodyExt;
use hyper::{
    body::Incoming,
    client::conn::http2::{self, SendRequest},
};
use hyper_util::rt::{TokioExecutor, TokioIo};
use nacos::{Any, Metadata, Payload};
use prost::Message;
use serde::{Deserialize, de::DeserializeOwned};
use std::{
    convert::Infallible,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
    time::{Duration, Instant},
};
use tokio::{net::TcpStream, sync::mpsc};

/// Size of the prefix of a gRPC message: compression flag and length.
const PREFIX_BYTES: usize = 5;
/// Maximum size of a received message, as in Nacos's SDKs.
const MESSAGE_BYTES_MAX: usize = 10 * 1024 * 1024;
/// Maximum number of queued messages for the stream.
const OUTGOING_LEN_MAX: usize = 64;
/// Interval and maximum number of checks whether the server has processed the connection setup.
const SETUP_RETRY: Duration = Duration::from_millis(20);
const SETUP_TRIES_MAX: u32 = 250;

/// An HTTP/2 connection for any gRPC service.
#[derive(Clone)]
pub(crate) struct Channel {
    sender: SendRequest<Body>,
    base: String,
    reply_timeout: Duration,
}

impl Channel {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self, WrongReply> {
        Self::over(tcp::connect(address).await?).await
    }

    async fn over(stream: TcpStream) -> Result<Self, WrongReply> {
        let address = stream.peer_addr().map_err(broken)?;
        let (sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream))
            .await
            .map_err(|error| WrongReply(format!("connecting to {address}: {error}")))?;
        tokio::spawn(connection);
        Ok(Self { sender, base: format!("http://{address}"), reply_timeout: REPLY_TIMEOUT })
    }

    fn request(&self, path: &str, body: Body) -> Result<Request<Body>, WrongReply> {
        Request::post(format!("{}{path}", self.base))
            .header(header::CONTENT_TYPE, "application/grpc")
            .header(header::TE, "trailers")
            .body(body)
            .map_err(|error| WrongReply(format!("{path}: {error}")))
    }

    pub(crate) async fn unary<R: Message + Default>(
        &mut self,
        path: &str,
        message: &impl Message,
    ) -> Result<R, WrongReply> {
        let request = self.request(path, Body::Whole(Some(frame(message))))?;
        let limit = self.reply_timeout;
        let exchange = async {
            self.sender.ready().await.map_err(broken)?;
            let response = self.sender.send_request(request).await.map_err(broken)?;
            let mut reader = Reader::new(response.into_body());
            let reply = reader.next().await?.ok_or_else(|| WrongReply::new("no message"))?;
            reader.finish().await?;
            Ok(reply)
        };
        let reply = tokio::time::timeout(limit, exchange).await;
        reply.map_err(|_| WrongReply(format!("no answer within {limit:?}")))?
    }
}

/// A connection that has completed the Nacos connection setup. It closes when the last clone is
/// dropped.
#[derive(Clone)]
pub(crate) struct Grpc {
    channel: Channel,
    access_token: Option<String>,
    /// Keeps the stream open.
    _outgoing: mpsc::Sender<Bytes>,
}

/// A request that the server has pushed, with its arrival time.
pub(crate) struct Event {
    pub(crate) at: Instant,
    pub(crate) payload: Payload,
}

impl Event {
    pub(crate) fn kind(&self) -> &str {
        kind(&self.payload)
    }

    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<T, WrongReply> {
        read(&self.payload)
    }
}

/// Fields that all replies contain.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Base {
    result_code: i64,
}

impl Grpc {
    /// Connects and sends the setup. Requests of the server are passed to `events`.
    pub(crate) async fn open(
        address: SocketAddr,
        events: Option<mpsc::Sender<Event>>,
    ) -> Result<Self, WrongReply> {
        Self::set_up(Channel::open(address).await?, None, events).await
    }

    /// Sends the setup over an open connection. All calls carry the token.
    pub(crate) async fn with_login(stream: TcpStream, token: &str) -> Result<Self, WrongReply> {
        Self::set_up(Channel::over(stream).await?, Some(token.to_owned()), None).await
    }

    async fn set_up(
        channel: Channel,
        access_token: Option<String>,
        events: Option<mpsc::Sender<Event>>,
    ) -> Result<Self, WrongReply> {
        let (outgoing, queue) = mpsc::channel(OUTGOING_LEN_MAX);
        let mut grpc = Self { channel, access_token, _outgoing: outgoing };
        let checked = grpc.call("ServerCheckRequest", "{}").await?;
        if kind(&checked) != "ServerCheckResponse" {
            return Err(WrongReply(format!("{} instead of ServerCheckResponse", kind(&checked))));
        }
        grpc.start_stream(queue, events).await?;
        for _ in 0..SETUP_TRIES_MAX {
            let health = grpc.call("HealthCheckRequest", "{}").await?;
            if kind(&health) == "HealthCheckResponse" {
                return Ok(grpc);
            }
            tokio::time::sleep(SETUP_RETRY).await;
        }
        Err(WrongReply::new("the connection's setup is not taken"))
    }

    pub(crate) async fn open_many(
        address: SocketAddr,
        count: usize,
    ) -> Result<Vec<Self>, WrongReply> {
        let mut clients = Vec::new();
        for _ in 0..count {
            clients.push(Self::open(address, None).await?);
        }
        Ok(clients)
    }

    pub(crate) fn set_reply_timeout(&mut self, limit: Duration) {
        self.channel.reply_timeout = limit;
    }

    async fn start_stream(
        &mut self,
        queue: mpsc::Receiver<Bytes>,
        events: Option<mpsc::Sender<Event>>,
    ) -> Result<(), WrongReply> {
        let setup = r#"{"clientVersion":"trine-bench","tenant":"","labels":{"source":"sdk","module":"naming"}}"#;
        let first = frame(&payload("ConnectionSetupRequest", setup));
        let outgoing = self._outgoing.clone();
        outgoing.send(first).await.map_err(|_| WrongReply::new("the stream is closed"))?;
        let request =
            self.channel.request("/BiRequestStream/requestBiStream", Body::Queue(queue))?;
        self.channel.sender.ready().await.map_err(broken)?;
        let response = self.channel.sender.send_request(request);
        let outgoing = outgoing.downgrade();
        tokio::spawn(async move {
            let Ok(response) = response.await else { return };
            let mut reader = Reader::new(response.into_body());
            while let Ok(Some(payload)) = reader.next().await {
                let at = Instant::now();
                let Some(outgoing) = outgoing.upgrade() else { return };
                if let Some(reply) = confirmation(&payload)
                    && outgoing.send(reply).await.is_err()
                {
                    return;
                }
                if let Some(events) = &events
                    && events.send(Event { at, payload }).await.is_err()
                {
                    return;
                }
            }
        });
        Ok(())
    }

    /// Sends a unary call, and returns the reply without checking its type or result code.
    pub(crate) async fn call(&mut self, kind: &str, json: &str) -> Result<Payload, WrongReply> {
        let mut request = payload(kind, json);
        if let Some(token) = &self.access_token {
            let headers = &mut request.metadata.get_or_insert_default().headers;
            headers.insert("accessToken".into(), token.clone());
        }
        let reply = self.channel.unary("/Request/request", &request).await;
        reply.map_err(|WrongReply(what)| WrongReply(format!("{kind}: {what}")))
    }

    /// Sends a unary call, and checks that the reply has the type `response` and the result code
    /// 200.
    pub(crate) async fn ask(
        &mut self,
        kind: &str,
        json: &str,
        response: &str,
    ) -> Result<Payload, WrongReply> {
        let payload = self.call(kind, json).await?;
        let base: Base = read(&payload)?;
        if self::kind(&payload) != response || base.result_code != 200 {
            return Err(WrongReply::expected(response, body(&payload)));
        }
        Ok(payload)
    }
}

fn broken(error: impl std::error::Error) -> WrongReply {
    WrongReply(format!("the connection broke: {error}"))
}

fn kind(payload: &Payload) -> &str {
    payload.metadata.as_ref().map_or("", |metadata| &metadata.r#type)
}

fn body(payload: &Payload) -> &[u8] {
    payload.body.as_ref().map_or(&[], |body| &body.value)
}

/// Parses the JSON of a payload.
pub(crate) fn read<T: DeserializeOwned>(payload: &Payload) -> Result<T, WrongReply> {
    serde_json::from_slice(body(payload))
        .map_err(|error| WrongReply::expected(&format!("JSON ({error})"), body(payload)))
}

/// Acknowledgement that an SDK sends for a request of the server.
fn confirmation(request: &Payload) -> Option<Bytes> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Head {
        request_id: String,
    }
    let response = kind(request).strip_suffix("Request")?;
    let id = read::<Head>(request).ok()?.request_id;
    let json = format!(r#"{{"resultCode":200,"errorCode":0,"requestId":"{id}"}}"#);
    Some(frame(&payload(&format!("{response}Response"), &json)))
}

fn payload(kind: &str, json: &str) -> Payload {
    Payload {
        metadata: Some(Metadata { r#type: kind.to_owned(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value: Bytes::copy_from_slice(json.as_bytes()) }),
    }
}

/// Encodes a message with its prefix.
fn frame(payload: &impl Message) -> Bytes {
    let length = payload.encoded_len();
    let mut bytes = BytesMut::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length).expect("our messages are far below 4 GiB"));
    payload.encode(&mut bytes).expect("the buffer grows");
    bytes.freeze()
}

/// Body of a request: a single message, or the messages from a queue until the queue is closed.
enum Body {
    Whole(Option<Bytes>),
    Queue(mpsc::Receiver<Bytes>),
}

impl http_body::Body for Body {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let data = |bytes: Option<Bytes>| bytes.map(Frame::data).map(Ok);
        match &mut *self {
            Self::Whole(bytes) => Poll::Ready(data(bytes.take())),
            Self::Queue(queue) => queue.poll_recv(context).map(data),
        }
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, Self::Whole(None))
    }
}

/// Splits a body into messages.
struct Reader {
    body: Incoming,
    buffer: BytesMut,
    /// Value of `grpc-status` in the trailers.
    status: Option<String>,
}

impl Reader {
    fn new(body: Incoming) -> Self {
        Self { body, buffer: BytesMut::new(), status: None }
    }

    async fn next<M: Message + Default>(&mut self) -> Result<Option<M>, WrongReply> {
        loop {
            if let Some(message) = self.cut()? {
                let payload = M::decode(message);
                return payload
                    .map(Some)
                    .map_err(|error| WrongReply(format!("a malformed message: {error}")));
            }
            let Some(frame) = self.body.frame().await else { return Ok(None) };
            match frame.map_err(broken)?.into_data() {
                Ok(data) => self.buffer.extend_from_slice(&data),
                Err(frame) => {
                    let trailers = frame.into_trailers().ok();
                    let status = trailers.and_then(|trailers| {
                        Some(trailers.get("grpc-status")?.to_str().ok()?.to_owned())
                    });
                    self.status = status;
                }
            }
        }
    }

    /// Reads the end of a unary reply. Only successful trailers may follow the message.
    async fn finish(mut self) -> Result<(), WrongReply> {
        if self.next::<()>().await?.is_some() {
            return Err(WrongReply::new("two messages in one answer"));
        }
        match self.status.as_deref() {
            Some("0") => Ok(()),
            other => Err(WrongReply(format!("grpc-status {other:?} instead of 0"))),
        }
    }

    fn cut(&mut self) -> Result<Option<Bytes>, WrongReply> {
        let Some((&[flag, a, b, c, d], rest)) = self.buffer.split_first_chunk::<PREFIX_BYTES>()
        else {
            return Ok(None);
        };
        let length = u32::from_be_bytes([a, b, c, d]) as usize;
        if flag != 0 || length > MESSAGE_BYTES_MAX {
            return Err(WrongReply(format!("a message with flag {flag} and {length} bytes")));
        }
        if rest.len() < length {
            return Ok(None);
        }
        self.buffer.advance(PREFIX_BYTES);
        Ok(Some(self.buffer.split_to(length).freeze()))
    }
}
