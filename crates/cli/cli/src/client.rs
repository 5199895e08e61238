//! HTTP client for Trine's own API. Each request uses a new connection.

mod dev_fallback;
mod download;
mod events;
#[cfg(test)]
mod exchange_tests;
mod failover;
mod server;
mod stored_login;
mod tls;
mod token;

pub(crate) use download::Download;
pub(crate) use events::{Event, EventStream};
pub(crate) use server::Server;
pub(crate) use tls::TlsOptions;
pub(crate) use token::{Login, remembered_servers, remove as remove_login, store as store_login};

use crate::{
    options::GlobalOptions,
    output,
    problem::{Exit, Failure},
};
use ::tls::TlsClient;
use api_types::Problem;
use bytes::Bytes;
use edge::{FRESHNESS_HEADERS, REASON_HEADER};
use failover::Accept;
use http::{HeaderMap, Method, Request, Response, header};
use http_client::{Connection, Incoming};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use std::{
    io::IsTerminal,
    net::SocketAddr,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use stored_login::StoredParts;
use tokio::time::timeout;

/// Maximum size of a reply. Without a limit, a faulty server could exhaust the memory.
const REPLY_BYTES_MAX: usize = 64 << 20;
/// Distinguishes API tokens from those of a login.
const API_TOKEN_PREFIX: &str = "trine_";

#[derive(Clone, Debug)]
pub(crate) struct Call {
    method: Method,
    path: String,
    query: Vec<(&'static str, String)>,
    headers: Vec<(header::HeaderName, String)>,
    body: Bytes,
    login: bool,
}

impl Call {
    /// Creates a call. `segments` are the unencoded parts of the path.
    pub(crate) fn new(method: Method, segments: &[&str]) -> Self {
        let path: String = segments.iter().map(|segment| format!("/{}", encode(segment))).collect();
        let (query, headers) = (Vec::new(), Vec::new());
        Self { method, path, query, headers, body: Bytes::new(), login: true }
    }

    pub(crate) fn get(segments: &[&str]) -> Self {
        Self::new(Method::GET, segments)
    }

    pub(crate) fn query(mut self, query: Vec<(&'static str, String)>) -> Self {
        self.query.extend(query);
        self
    }

    /// Adds a query parameter, if it has a value.
    pub(crate) fn with(mut self, name: &'static str, value: Option<impl ToString>) -> Self {
        self.query.extend(value.map(|value| (name, value.to_string())));
        self
    }

    /// Marks a call that contains this key or value, if it is quoted. A server of 0.4.0 then
    /// rejects the call, instead of taking the quotes literally.
    pub(crate) fn with_text(self, text: &str) -> Self {
        let is_marked = self.query.iter().any(|(name, _)| *name == "quoted");
        self.with("quoted", (!is_marked && api_types::is_quoted(text)).then_some(true))
    }

    pub(crate) fn header(mut self, name: header::HeaderName, value: String) -> Self {
        self.headers.push((name, value));
        self
    }

    pub(crate) fn body(mut self, body: impl Into<Bytes>) -> Self {
        self.body = body.into();
        self
    }

    pub(crate) fn json(self, body: &impl serde::Serialize) -> Self {
        let body = serde_json::to_vec(body).expect("API types have text keys");
        self.header(header::CONTENT_TYPE, "application/json".to_owned()).body(body)
    }

    pub(crate) fn anonymous(mut self) -> Self {
        self.login = false;
        self
    }

    /// Describes the request for an error.
    fn location(&self, server: &Server) -> String {
        format!("{} {} at {server}", self.method, self.path)
    }

    /// Path and query. A call under /v1/cache also names the `cache`.
    fn target(&self, cache: Option<&str>) -> String {
        let cache = cache.filter(|_| self.path.split('/').nth(2) == Some("cache"));
        if self.query.is_empty() && cache.is_none() {
            return self.path.clone();
        }
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(&self.query).extend_pairs(cache.map(|name| ("cache", name)));
        format!("{}?{}", self.path, query.finish())
    }
}

/// Encodes a path segment (RFC 3986: all but unreserved characters).
fn encode(segment: &str) -> String {
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(segment, ENCODED).to_string()
}

#[derive(Clone)]
pub(crate) struct Client {
    /// Nodes of one cluster; at least one. All or none use TLS, so a failover never exposes a
    /// password or a token.
    servers: Vec<Server>,
    /// Position of the server that is tried first. It is shared by clones, so a dead server costs
    /// time only once.
    current: Arc<AtomicUsize>,
    /// The lab's port of `trine dev`, once it has replaced the default server. `None` if the client
    /// must stay with its servers.
    dev_fallback: Option<Arc<OnceLock<Server>>>,
    token: Option<String>,
    tls_options: TlsOptions,
    /// `None` for connections without TLS.
    tls: Option<TlsClient>,
    stored: StoredParts,
    timeout: Duration,
    /// The cache that calls under /v1/cache are about. `None` leaves the choice to the server.
    cache: Option<String>,
}

impl Client {
    pub(crate) fn new(global: &GlobalOptions) -> Result<Self, Failure> {
        let servers = global.servers()?;
        let is_remote = servers[0].loopback_address().is_none();
        // Nothing on the command line shows this target, and a login in another terminal changes
        // it.
        if global.server.is_empty() && is_remote && std::io::stderr().is_terminal() {
            output::message(&format!("note: using {} from the last login", servers[0]));
        }
        let login = token::load(&servers)?;
        let token = match &global.token_file {
            Some(path) => Some(token::read_token(path)?),
            None => login.as_ref().map(|login| login.token.token.clone()),
        };
        let may_fall_back = dev_fallback::is_allowed(global, login.is_some());
        let client = Self::with_login(global, servers, login, token)?;
        Ok(Self { dev_fallback: may_fall_back.then(Arc::default), ..client })
    }

    /// A client with the token that `trine login` has stored. `None` if there is none.
    pub(crate) fn of_stored_login(global: &GlobalOptions) -> Result<Option<Self>, Failure> {
        let servers = global.servers()?;
        let Some(login) = token::load(&servers)? else { return Ok(None) };
        let token = login.token.token.clone();
        Self::with_login(global, servers, Some(login), Some(token)).map(Some)
    }

    /// A client without a token.
    pub(crate) fn anonymous(global: &GlobalOptions) -> Result<Self, Failure> {
        let servers = global.servers()?;
        let login = token::load(&servers)?;
        Self::with_login(global, servers, login, None)
    }

    /// A client for nodes that need neither a login nor TLS. It tries them in order, from the one
    /// at `first`.
    pub(crate) fn without_login(addresses: &[SocketAddr], first: usize) -> Self {
        Self {
            servers: addresses.iter().map(|&address| address.into()).collect(),
            current: Arc::new(AtomicUsize::new(first % addresses.len())),
            dev_fallback: None,
            token: None,
            tls_options: TlsOptions::default(),
            tls: None,
            stored: StoredParts::default(),
            timeout: Duration::from_secs(10),
            cache: None,
        }
    }

    fn with_login(
        global: &GlobalOptions,
        servers: Vec<Server>,
        login: Option<Login>,
        token: Option<String>,
    ) -> Result<Self, Failure> {
        let parts_of = |login| StoredParts::new(global, &servers, login, token.as_deref());
        let stored = login.as_ref().map(parts_of).unwrap_or_default();
        let tls_options = global.tls.clone().or(login.map(|login| login.tls).unwrap_or_default());
        let uses_tls = servers.iter().any(|server| server.uses_tls);
        if uses_tls && let Some(plain) = servers.iter().find(|server| !server.uses_tls) {
            return Err(lacks_tls(plain));
        }
        let tls = uses_tls.then(|| tls_options.client()).transpose();
        let tls = tls.map_err(|failure| stored.explain_tls(failure))?;
        Ok(Self {
            servers,
            current: Arc::default(),
            dev_fallback: None,
            token,
            tls_options,
            tls,
            stored,
            timeout: global.timeout,
            cache: None,
        })
    }

    /// The server that has received the last request, or receives the first.
    fn server(&self) -> &Server {
        self.lab_in_use().unwrap_or(&self.servers[self.current.load(Ordering::Relaxed)])
    }

    pub(crate) fn servers(&self) -> &[Server] {
        &self.servers
    }

    pub(crate) fn uses_tls(&self) -> bool {
        self.server().uses_tls
    }

    /// Parses the address of a further node for this client's login. Without a scheme, it gets that
    /// of this client.
    pub(crate) fn further_server(&self, address: &str) -> Result<Server, Failure> {
        let mut server: Server = address.parse().map_err(|why: String| {
            Failure::usage("the address of a node is invalid", why, "correct it").at(address)
        })?;
        let uses_tls = self.server().uses_tls;
        if !address.contains("://") {
            server.uses_tls = uses_tls;
        }
        if uses_tls && !server.uses_tls { Err(lacks_tls(&server)) } else { Ok(server) }
    }

    /// The same client for another port without TLS. It keeps its token, unless that is for servers
    /// with TLS.
    pub(crate) fn with_server_at(&self, address: SocketAddr) -> Self {
        let token = self.token.clone().filter(|_| !self.server().uses_tls);
        Self { token, ..self.with_only(address.into()) }
    }

    /// A client without a token, for a port that any local user may have opened.
    pub(crate) fn anonymous_at(&self, address: SocketAddr) -> Self {
        Self { token: None, ..self.with_only(address.into()) }
    }

    /// The same client, with its token and its scheme, for the API of another node.
    pub(crate) fn with_node_at(&self, address: &str) -> Option<Self> {
        let mut server: Server = address.parse().ok()?;
        server.uses_tls = self.server().uses_tls;
        Some(self.with_only(server))
    }

    fn with_only(&self, server: Server) -> Self {
        let stored = self.stored.without_servers();
        Self {
            servers: vec![server],
            current: Arc::default(),
            stored,
            ..self.clone().without_fallback()
        }
    }

    pub(crate) fn with_token(self, token: String) -> Self {
        Self { token: Some(token), ..self.without_fallback() }
    }

    /// The same client for the cache with this name.
    pub(crate) fn with_cache(self, cache: Option<String>) -> Self {
        Self { cache, ..self }
    }

    /// The name of the cache that the user has chosen.
    pub(crate) fn cache(&self) -> Option<&str> {
        self.cache.as_deref()
    }

    /// Longest wait for a reply.
    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// The same client with a longer timeout.
    pub(crate) fn with_more_time(&self, additional: Duration) -> Self {
        Self { timeout: self.timeout.saturating_add(additional), ..self.clone() }
    }

    /// Paths of the TLS files that this client uses.
    pub(crate) fn tls_options(&self) -> TlsOptions {
        self.tls_options.clone()
    }

    /// Sends a request and parses the reply. Prints a note if the data may be old.
    pub(crate) async fn call<T: DeserializeOwned>(&self, call: Call) -> Result<T, Failure> {
        let request = format!("{} {}", call.method, call.path);
        let body = self.download(call).await?;
        serde_json::from_slice(&body).map_err(|error| {
            unexpected_reply(&error.to_string()).at(format!("{request} at {}", self.server()))
        })
    }

    /// Like `call`, but returns `None` if the object does not exist.
    pub(crate) async fn find<T: DeserializeOwned>(&self, call: Call) -> Result<Option<T>, Failure> {
        match self.call(call).await {
            Err(failure) if failure.exit == Exit::NotFound => Ok(None),
            result => result.map(Some),
        }
    }

    /// Sends a request and returns the body of the reply. Prints a note if the data may be old.
    pub(crate) async fn download(&self, call: Call) -> Result<Bytes, Failure> {
        let (head, body) = self.exchange(&call, Accept::Success).await?.into_parts();
        if let Some(note) = staleness(&head.headers) {
            output::message(&format!("note: {} {note}", self.server()));
        }
        Ok(body)
    }

    /// Sends a request and returns status and body, without checking them.
    pub(crate) async fn probe(&self, call: Call) -> Result<(u16, Bytes), Failure> {
        let response = self.exchange(&call, Accept::AnyStatus).await?;
        Ok((response.status().as_u16(), response.into_body()))
    }

    pub(crate) async fn events(&self, call: Call) -> Result<EventStream, Failure> {
        let (body, _) = self.stream(call).await?;
        Ok(EventStream::new(body))
    }

    /// Sends a request, and returns the reply chunk by chunk.
    pub(crate) async fn download_parts(&self, call: Call) -> Result<Download, Failure> {
        let (body, location) = self.stream(call).await?;
        Ok(Download::new(body, location))
    }

    /// Sends a request. Returns the body of the reply as a stream, and the location for error
    /// messages.
    async fn stream(&self, call: Call) -> Result<(Incoming, String), Failure> {
        let response = self.send_to_any(&call, Accept::Success).await?;
        Ok((response.into_body(), call.location(self.server())))
    }

    async fn exchange(&self, call: &Call, accept: Accept) -> Result<Response<Bytes>, Failure> {
        let (head, body) = self.send_to_any(call, accept).await?.into_parts();
        let location = call.location(self.server());
        let body = self.within_timeout(&location, read(body, &location)).await?;
        Ok(Response::from_parts(head, body))
    }

    async fn within_timeout<T>(
        &self,
        location: &str,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        timeout(self.timeout, work).await.unwrap_or_else(|_| {
            Err(Failure::new(
                Exit::TimedOut,
                "timeout",
                "the server did not reply in time",
                format!("no reply within {:?}; a write may have taken effect", self.timeout),
                self.with_server("check `trine status`, or set a longer --timeout"),
            )
            .at(location))
        })
    }

    async fn send(
        &self,
        mut connection: Connection,
        server: &Server,
        call: &Call,
    ) -> Result<Response<Incoming>, Failure> {
        let location = &call.location(server);
        let mut request = Request::builder()
            .method(call.method.clone())
            .uri(call.target(self.cache()))
            .header(header::HOST, server.authority())
            .header(header::USER_AGENT, concat!("trine/", env!("CARGO_PKG_VERSION")));
        if let Some(token) = self.token.as_deref().filter(|_| call.login) {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        for (name, value) in &call.headers {
            request = request.header(name, value);
        }
        let request = request.body(call.body.clone()).map_err(|error| {
            Failure::usage(
                "the request cannot be sent",
                error.to_string(),
                "check the token and the names: they must be plain text",
            )
            .at(location)
        })?;
        connection.send(request).await.map_err(|error| failure_of(error).at(location))
    }

    async fn connect(&self, server: &Server) -> Result<Connection, Failure> {
        let (host, port) = server.address();
        let first = self.tls.as_ref().filter(|_| server.uses_tls);
        let tls = first.map(|first| self.tls_options.renewed(first));
        Connection::open(host, port, tls.as_ref()).await.map_err(failure_of)
    }

    /// Adds `--server` to each `trine` command in an error's advice, unless the command would use
    /// the same servers without it.
    pub(crate) fn with_server(&self, advice: &str) -> String {
        let remembered = remembered_servers().unwrap_or_default();
        let is_default = self.servers == remembered
            || remembered.is_empty() && self.servers == [Server::default()];
        // The variable overrides the last login, and may name another cluster.
        let is_own = |url: &str| url.parse::<Server>().is_ok_and(|it| self.servers.contains(&it));
        let variable = std::env::var_os("TRINE_SERVER").unwrap_or_default();
        let is_overridden = !variable.to_string_lossy().split_terminator(',').all(is_own);
        if is_default && !is_overridden {
            return advice.to_owned();
        }
        advice.replace(
            "`trine ",
            &format!("`trine --server {} ", edge::shell_word(&self.server().to_string())),
        )
    }

    fn login_advice(&self) -> &'static str {
        if self.token.as_ref().is_some_and(|token| token.starts_with(API_TOKEN_PREFIX)) {
            "replace the API token in the file; an administrator gets one with `trine token create`"
        } else {
            "log in with `trine login`"
        }
    }

    fn server_error(&self, status: u16, body: &[u8], location: &str) -> Failure {
        match serde_json::from_slice::<Problem>(body) {
            Ok(mut problem) => {
                problem.location = format!("{} ({})", problem.location, self.server());
                if problem.code == "unauthenticated" {
                    // Replaces the server's advice, which also mentions `POST /v1/login`.
                    self.login_advice().clone_into(&mut problem.next);
                }
                problem.next = self.with_server(&problem.next);
                Failure::of(problem)
            }
            Err(_) => {
                unexpected_reply(&format!("status {status} without a problem report")).at(location)
            }
        }
    }
}

async fn read(body: Incoming, location: &str) -> Result<Bytes, Failure> {
    let read = http_client::read_body(body, REPLY_BYTES_MAX).await;
    read.map_err(|error| failure_of(error).at(location))
}

fn failure_of(error: http_client::Error) -> Failure {
    match error {
        http_client::Error::Transport(why) => unreachable(&why),
        http_client::Error::Tls(why) => refused_tls(&why),
    }
}

fn unreachable(error: &dyn std::fmt::Display) -> Failure {
    Failure::new(
        Exit::Unavailable,
        "unreachable",
        "the server cannot be reached",
        error.to_string(),
        "check that it runs, name another with --server or TRINE_SERVER, or try Trine with `trine dev`",
    )
}

fn lacks_tls(server: &Server) -> Failure {
    Failure::usage(
        "only some of the servers use TLS",
        format!("{server} would receive the password or the token in clear text"),
        "write https:// before each address",
    )
}

fn refused_tls(error: &dyn std::fmt::Display) -> Failure {
    let mut why = error.to_string();
    let mut next = "name its authority with --ca-file, and your certificate with --client-cert if it requires one; \
                    http:// connects without TLS";
    if why.contains("CaUsedAsEndEntity") {
        why = "the certificate of the server is one of an authority, which may only sign others"
            .to_owned();
        next = "create another one for the server, with `-addext basicConstraints=critical,CA:FALSE` if you use \
                `openssl req -x509`";
    }
    Failure::new(Exit::Unavailable, "tls", "there is no secure connection to the server", why, next)
}

fn unexpected_reply(why: &str) -> Failure {
    Failure::new(
        Exit::Failed,
        "strange-answer",
        "the server's reply has an unknown format",
        why,
        "check that this is a Trine server of the same version",
    )
}

/// Returns a note for the user if the leader has not confirmed a read that needed it. The server
/// then replies with its local data, unless that is below the level in the request.
fn staleness(headers: &HeaderMap) -> Option<String> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let [level, lag, ..] = FRESHNESS_HEADERS.map(text);
    let (level, lag, reason) = (level?, lag?, text(REASON_HEADER)?);
    let lag = match lag.parse::<u64>() {
        Ok(ms) => format!("up to {} s old", ms.div_ceil(1_000)),
        Err(_) => "of unknown age".to_owned(),
    };
    Some(format!("replied with {level} data, {lag} ({reason})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_target_is_percent_encoded() {
        let call = Call::get(&["v1", "configs", "a/b c"])
            .query(vec![("namespace", "a&b".to_owned())])
            .with("limit", Some(5))
            .with("before", None::<u64>);
        assert_eq!(call.target(Some("queue")), "/v1/configs/a%2Fb%20c?namespace=a%26b&limit=5");
        assert_eq!(Call::get(&["v1", "cache"]).target(Some("queue")), "/v1/cache?cache=queue");
        assert_eq!(Call::get(&["v1", "caches"]).target(Some("queue")), "/v1/caches");
    }

    #[test]
    fn reply_less_fresh_than_requested_adds_note() {
        let headers = |level: &str, lag: &str| {
            let mut headers = HeaderMap::new();
            for (name, value) in FRESHNESS_HEADERS.into_iter().zip([level, lag, "9", "n3"]) {
                headers.insert(name, value.parse().expect("plain"));
            }
            headers
        };
        let unconfirmed = |level, lag| {
            let mut headers: HeaderMap = headers(level, lag);
            headers.insert(REASON_HEADER, "no-leader".parse().expect("plain"));
            staleness(&headers)
        };
        let note = "replied with stale data, up to 2 s old (no-leader)";
        assert_eq!(unconfirmed("stale", "1500").as_deref(), Some(note));
        let note = "replied with stale data, of unknown age (no-leader)";
        assert_eq!(unconfirmed("stale", "unknown").as_deref(), Some(note));
        assert_eq!(staleness(&headers("stale", "1500")), None);
        assert_eq!(staleness(&headers("linearizable", "0")), None);
        assert_eq!(staleness(&HeaderMap::new()), None);
    }
}
