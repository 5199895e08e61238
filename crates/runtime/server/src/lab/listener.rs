//! The lab's own port. It serves the console and the lab over HTTP/1, also when no node runs.

use super::{LabError, LabRoutes};
use crate::{
    Limits, Proxies,
    http::{
        connection::SharedState, origins::OriginPolicy, plain::text_response, rejection::Rejection,
        request_body::BodyError, response_body::ResponseBody, web_console,
    },
    net::accept::{ACCEPT_BACKOFF, ConnectionPermits},
    tasks::spawn::{spawn, spawn_in},
};
use bytes::Bytes;
use http::{Request, Response, StatusCode, header, request};
use http_body_util::{BodyExt, Either, LengthLimitError, Limited};
use hyper::{body::Incoming, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use settings::proxies;
use std::{
    convert::Infallible,
    error::Error,
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
};

/// An open port for the lab.
pub struct LabListener {
    socket: TcpListener,
    /// Listen address.
    pub address: SocketAddr,
}

/// The node behind a [`LabListener`]. Its users and its rules for web pages apply to the lab, even
/// after it has stopped. It answers all other requests.
#[derive(Clone)]
pub struct LabNode {
    pub(crate) shared: watch::Receiver<SharedState>,
    pub(crate) api: Option<SocketAddr>,
    pub(crate) redis_primary: Option<SocketAddr>,
}

/// State shared by all connections.
struct LabService {
    routes: Arc<dyn LabRoutes>,
    node: Option<watch::Receiver<LabNode>>,
    limits: Arc<Limits>,
}

impl LabListener {
    /// Opens the port.
    ///
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub async fn bind(address: SocketAddr) -> io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        Ok(Self { address: socket.local_addr()?, socket })
    }

    /// Serves clients until the future is dropped. Each request uses the latest value of `node`.
    pub async fn serve(
        self,
        routes: Arc<dyn LabRoutes>,
        node: Option<watch::Receiver<LabNode>>,
    ) -> Infallible {
        let limits = node.as_ref().map(|node| node.borrow().shared.borrow().limits.clone());
        let service = Arc::new(LabService { routes, node, limits: limits.unwrap_or_default() });
        let permits = ConnectionPermits::new(&service.limits);
        let mut connections = JoinSet::new();
        loop {
            let Ok((socket, from)) = self.socket.accept().await else {
                tokio::time::sleep(ACCEPT_BACKOFF).await;
                continue;
            };
            while connections.try_join_next().is_some() {}
            let Ok(permit) = permits.acquire(from.ip()) else { continue };
            let serving = service.clone().serve_connection(socket, from.ip());
            spawn_in(&mut connections, async move {
                serving.await;
                drop(permit);
            });
        }
    }
}

impl LabService {
    async fn serve_connection(self: Arc<Self>, socket: TcpStream, client: IpAddr) {
        let _ = socket.set_nodelay(true);
        let respond = |request| async { Ok::<_, Infallible>(self.respond(client, request).await) };
        // An error means that the client is gone, or has received a response about its invalid
        // request.
        let _ = hyper::server::conn::http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(self.limits.idle_timeout)
            .serve_connection(TokioIo::new(socket), service_fn(respond))
            .await;
    }

    async fn respond(
        &self,
        client: IpAddr,
        request: Request<Incoming>,
    ) -> Response<Either<ResponseBody, Incoming>> {
        if web_console::serves(request.uri().path()) {
            return web_console::serve(&request).map(Either::Left);
        }
        let node = self.node.as_ref().map(|node| node.borrow().clone());
        let (head, body) = request.into_parts();
        let error = if super::serves(head.uri.path()) {
            let shared = node.map(|node| node.shared.borrow().clone());
            return self.serve_lab(shared.as_ref(), client, &head, body).await.map(Either::Left);
        } else if let Some(api) = node.and_then(|node| node.api) {
            match forward(api, Request::from_parts(head.clone(), body)).await {
                Ok(response) => return response.map(Either::Right),
                Err(error) => {
                    let (why, next) = (format!("{api}: {error}"), "see `trine lab faults`");
                    LabError::new(503, "unreachable", "no node has answered", why, next)
                }
            }
        } else {
            let next = "use the address of a node; `trine dev` starts some";
            LabError::new(404, "not-found", "there is no such route", "this is the lab", next)
        };
        error.response(&head).map(Either::Left)
    }

    async fn serve_lab(
        &self,
        node: Option<&SharedState>,
        client: IpAddr,
        head: &request::Parts,
        body: Incoming,
    ) -> Response<ResponseBody> {
        let body = match self.read_body(body).await {
            Ok(body) => body,
            Err(rejection) => return rejection.response(&head.method, head.uri.path(), "the lab"),
        };
        let (proxies, origins) = match node {
            Some(node) => (node.proxies.clone(), node.origin_policy.clone()),
            None => (
                Arc::new(Proxies { reject_forwarded: true, ..Proxies::default() }),
                Arc::new(OriginPolicy { allowed: Vec::new(), login: false }),
            ),
        };
        if proxies.rejects(&head.headers) {
            return text_response(StatusCode::FORBIDDEN, proxies::REJECTION.to_owned());
        }
        let mut response = match origins.intercept(head) {
            Some(response) => response,
            None => super::serve(self.routes.clone(), node, client, head, body).await,
        };
        origins.add_cors_headers(head.headers.get(header::ORIGIN), response.headers_mut());
        response
    }

    async fn read_body(&self, body: Incoming) -> Result<Bytes, Rejection> {
        let bytes_max = self.limits.request_body_bytes_max;
        let reading = Limited::new(body, bytes_max).collect();
        let error = match tokio::time::timeout(self.limits.body_timeout, reading).await {
            Ok(Ok(body)) => return Ok(body.to_bytes()),
            Ok(Err(error)) if error.is::<LengthLimitError>() => BodyError::TooLarge,
            Ok(Err(_)) => BodyError::Aborted,
            Err(_) => BodyError::TooSlow,
        };
        Err(Rejection::of_body(error, bytes_max, nacos::limits::REQUEST_BODY))
    }
}

/// Passes a request to a node. The headers stay as they are, so the node checks origin and token
/// itself.
async fn forward(
    api: SocketAddr,
    request: Request<Incoming>,
) -> Result<Response<Incoming>, Box<dyn Error + Send + Sync>> {
    let socket = TokioIo::new(TcpStream::connect(api).await?);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(socket).await?;
    // The task ends with the response body, which reports the same errors.
    spawn(async { drop(connection.await) });
    Ok(sender.send_request(request).await?)
}
