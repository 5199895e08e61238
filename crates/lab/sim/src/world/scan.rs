//! Requests that an operator sends to a host: single HTTP requests, and scans. A *scan* reads all
//! configs and service lists that a host serves at one moment.

use crate::{
    clients::{parse_list, service_query},
    history::{Event, ServiceList},
    world::{World, host_io::machine_address},
};
use base::Duration;
use bytes::Bytes;
use edge::{CallId, Login, Views};
use host::{Arrival, Chunk, Host, Sending, StreamId, TransportId};
use http::{Method, StatusCode};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
    task::{Poll, Waker},
};

pub(super) const OPERATOR: SocketAddr =
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 2, 0, 1)), 40_000);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpReply {
    pub status: StatusCode,
    pub text: String,
    pub stale: bool,
    /// Log index that the response reports.
    pub index: Option<u64>,
}

/// The next output for a connection with a pending request. It skips `Sending::Close`, because
/// `server` completes such requests before it closes the connection.
pub(super) fn take_response(host: &Host, connection: TransportId) -> Option<Sending> {
    std::iter::from_fn(|| host.connections.take_sending(connection))
        .find(|it| !matches!(it, Sending::Close))
}

impl World {
    /// Reads all configs and service lists of the run in one step, so that no request comes in
    /// between.
    pub(crate) fn scan(&mut self, machine: usize, host: &Arc<Host>) {
        let now = self.machines[machine].now(self.now);
        let connection =
            host.connections.open(now, OPERATOR, machine_address(machine, 8848), Login::Open);
        let mut calls = 0;
        let mut get = |path: String| -> Option<(StatusCode, Bytes)> {
            calls += 1;
            let request = http::Request::get(path).header("user-agent", "Trine-Sim-Scan");
            let request = request.body(Bytes::new()).expect("the path is plain");
            host.deliver(
                now,
                connection,
                Arrival::Http { call: CallId(calls), forwarded: None, request },
            );
            match host.connections.take_sending(connection)? {
                Sending::Http { response, .. } => Some((response.status(), response.into_body())),
                _ => None,
            }
        };
        let mut configs = BTreeMap::new();
        // In a cluster, configs are skipped here, because a read must wait for the leader's
        // confirmation. `scan_all` reads them.
        let keys = if self.machines.len() == 1 { self.keys.clone() } else { BTreeSet::new() };
        for key in &keys {
            // Without a reply, or after an error, the content is unknown, so the key is left out.
            match get(config_path(key)) {
                Some((StatusCode::OK, body)) => {
                    let content = String::from_utf8_lossy(&body).into_owned();
                    configs.insert(key.clone(), Some(content));
                }
                Some((StatusCode::NOT_FOUND, _)) => {
                    configs.insert(key.clone(), None);
                }
                Some(_) | None => {}
            }
        }
        let mut lists: Vec<ServiceList> = Vec::new();
        for service in &self.services {
            let Some((StatusCode::OK, body)) = get(list_path(service)) else { continue };
            let body = serde_json::from_slice(&body).unwrap_or_default();
            lists.extend(
                parse_list(&body).map(|list| ServiceList { service: service.clone(), ..list }),
            );
        }
        host.close(now, connection, "the scan is complete");
        self.record(Event::Scanned { machine, configs, lists });
    }

    /// Waits until no machine lists a fallback, at most for the silence limit. The scans meanwhile
    /// let the checker `gone` judge whether each one ends in time.
    pub(crate) fn await_end_of_fallbacks(&mut self) {
        let limit = self.now.after(self.settings.lifetimes.silence_limit);
        for machine in 0..self.machines.len() {
            while self.now < limit
                && let Some(host) = self.machines[machine].host().cloned()
                && lists_fallback(&host, self.services.len())
            {
                self.scan(machine, &host);
                self.run(Duration::from_secs(2));
            }
        }
    }

    /// Sends an HTTP request to a host and runs the world until the reply. Returns `None` if there
    /// is none within `limit`.
    pub fn request(
        &mut self,
        machine: usize,
        method: Method,
        path: &str,
        limit: Duration,
    ) -> Option<HttpReply> {
        self.request_with(machine, method, path, None, limit)
    }

    /// Same as [`World::request`], with the token of a user.
    pub fn request_with(
        &mut self,
        machine: usize,
        method: Method,
        path: &str,
        token: Option<&str>,
        limit: Duration,
    ) -> Option<HttpReply> {
        let mut request = http::Request::builder().method(method).uri(path);
        if let Some(token) = token {
            request = request.header("authorization", format!("Bearer {token}"));
        }
        self.send_request(machine, request, Bytes::new(), limit)
    }

    /// Same as [`World::request`], with a JSON body.
    pub fn request_json(
        &mut self,
        machine: usize,
        method: Method,
        path: &str,
        body: &str,
        limit: Duration,
    ) -> Option<HttpReply> {
        let request = http::Request::builder().method(method).uri(path);
        self.send_request(machine, request, Bytes::copy_from_slice(body.as_bytes()), limit)
    }

    /// Same as [`World::request`], with any headers and body.
    pub fn send_request(
        &mut self,
        machine: usize,
        request: http::request::Builder,
        body: Bytes,
        limit: Duration,
    ) -> Option<HttpReply> {
        let host = self.machines[machine].host().cloned()?;
        let now = self.machines[machine].now(self.now);
        let login = if self.settings.login { Login::Required } else { Login::Open };
        let connection =
            host.connections.open(now, OPERATOR, machine_address(machine, 8848), login);
        let request = request.header("user-agent", "Trine-Sim-Operator");
        let request = request.body(body).expect("the path is plain");
        host.deliver(now, connection, Arrival::Http { call: CallId(1), forwarded: None, request });
        self.process_host_outputs(machine);
        let mut reply = None;
        self.run_until(limit, |_| {
            reply = reply.take().or_else(|| take_response(&host, connection));
            reply.is_some()
        });
        host.close(self.machines[machine].now(self.now), connection, "the request is complete");
        self.process_host_outputs(machine);
        match reply? {
            Sending::Http { response, .. } => {
                let text = String::from_utf8_lossy(response.body()).into_owned();
                let level = response.headers().get("x-trine-consistency");
                let stale = level.is_some_and(|level| level == "stale");
                let index = response.headers().get(edge::INDEX_HEADER);
                let index = index.and_then(|index| index.to_str().ok()?.parse().ok());
                Some(HttpReply { status: response.status(), text, stale, index })
            }
            Sending::Unary { .. }
            | Sending::Events { .. }
            | Sending::Store(_)
            | Sending::Close
            | Sending::Abort => None,
        }
    }

    /// Receives a response that comes in parts, such as a backup. Returns `None` if it has not
    /// ended within `limit`.
    pub fn download(&mut self, machine: usize, path: &str, limit: Duration) -> Option<Vec<u8>> {
        let host = self.machines[machine].host().cloned()?;
        let now = self.machines[machine].now(self.now);
        let connection =
            host.connections.open(now, OPERATOR, machine_address(machine, 8848), Login::Open);
        let request = http::Request::get(path).body(Bytes::new()).expect("the path is plain");
        let call = CallId(1);
        host.deliver(now, connection, Arrival::Http { call, forwarded: None, request });
        self.process_host_outputs(machine);
        let deadline = self.now.after(limit);
        self.run_until(limit, |_| take_response(&host, connection).is_some());
        let mut file = Vec::new();
        while self.advance(deadline) {
            let now = self.machines[machine].now(self.now);
            match host.poll_stream(now, connection, StreamId::Events(call), Waker::noop()) {
                Poll::Ready(Some(Chunk::Bytes(part))) => file.extend_from_slice(&part),
                Poll::Ready(Some(_)) => unreachable!("this is no gRPC stream"),
                Poll::Ready(None) => return Some(file),
                Poll::Pending => {}
            }
            self.process_host_outputs(machine);
        }
        None
    }

    /// Reads a config from a machine, and waits at most `limit`.
    pub fn read_config(&mut self, machine: usize, key: &str, limit: Duration) -> Option<HttpReply> {
        self.request(machine, Method::GET, &config_path(key), limit)
    }

    /// Publishes a config through a machine, and waits at most `limit`.
    pub fn publish(
        &mut self,
        machine: usize,
        key: &str,
        content: &str,
        limit: Duration,
    ) -> Option<HttpReply> {
        let path = format!("{}&content={content}", config_path(key));
        self.request(machine, Method::POST, &path, limit)
    }

    /// Reads the configs and service lists of every host. All lists are read at the same moment.
    pub fn scan_all(&mut self) {
        let mut configs: BTreeMap<usize, BTreeMap<String, Option<String>>> = BTreeMap::new();
        if self.machines.len() > 1 {
            for machine in 0..self.machines.len() {
                for key in self.keys.clone() {
                    let reply = self.read_config(machine, &key, Duration::from_secs(5));
                    let content = match reply {
                        Some(HttpReply { status: StatusCode::OK, text, stale: false, .. }) => {
                            Some(text)
                        }
                        Some(HttpReply { status: StatusCode::NOT_FOUND, stale: false, .. }) => None,
                        other => {
                            self.violations.push(format!(
                                "m{machine} replied to a read of {key} with {other:?}"
                            ));
                            continue;
                        }
                    };
                    configs.entry(machine).or_default().insert(key, content);
                }
            }
        }
        let before = self.history.len();
        for machine in 0..self.machines.len() {
            let host =
                self.machines[machine].host().filter(|host| host.lifecycle.is_ready()).cloned();
            if let Some(host) = host {
                self.scan(machine, &host);
            }
        }
        for (_, event) in &mut self.history[before..] {
            if let Event::Scanned { machine, configs: scanned, .. } = event {
                scanned.append(configs.entry(*machine).or_default());
            }
        }
    }
}

fn config_path(key: &str) -> String {
    format!("/nacos/v1/cs/configs?dataId={key}&group=DEFAULT_GROUP")
}

pub(super) fn list_path(service: &str) -> String {
    format!("/nacos/v1/ns/instance/list?{}&healthyOnly=false", service_query(service))
}

fn lists_fallback(host: &Host, services: usize) -> bool {
    let views = host.views.services(None, &|_| true, 0, services).items;
    views.iter().any(|view| view.instances.iter().any(|it| view.instances.is_fallback(it)))
}
