//! One host in virtual time, which measures the memory and the disk writes of requests.

use access::Provider;
use base::{Duration, Limit, Now, Rng};
use bytes::Bytes;
use edge::{CallId, IdentityError, IdentityReply, Login};
use host::{
    Arrival, Chunk, DiskLane, DiskWorkers, Host, QueuedJob, Sending, Settings, StartedHost,
    StreamId, TransportId,
};
use nacos::{Any, Metadata, Payload};
use node::DiskJob;
use serde_json::{Value, json};
use std::{
    sync::Arc,
    task::{Poll, Waker},
};
use storage::{Location, MemoryDisk};

const COUNTED_LIMITS: &[Limit] = &[
    edge::limits::LOG_ENTRY,
    edge::limits::WRITES_PENDING,
    naming::limits::INSTANCES,
    config::limits::CONFIG_DETAILS,
    config::limits::CHANGE_REQUESTS,
    edge::limits::OUTPUT,
    host::limits::HEAVY_REQUESTS,
];

#[derive(Clone)]
pub enum Call {
    /// A request line such as `GET /v1/status`, and a form, JSON or a file.
    Http(String, Bytes),
    /// The type of a message, and its JSON.
    Grpc(&'static str, Bytes),
}

impl Call {
    pub fn http(line: impl Into<String>, body: impl Into<Bytes>) -> Self {
        Self::Http(line.into(), body.into())
    }

    pub fn grpc(kind: &'static str, body: &Value) -> Self {
        Self::Grpc(kind, body.to_string().into())
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Http(line, body) => line.len() + body.len(),
            Self::Grpc(_, body) => body.len(),
        }
    }
}

/// The cost of a call, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cost {
    pub request: usize,
    /// All allocations, including those that were freed again, but not those of the storage engine.
    pub memory: usize,
    pub log: usize,
    pub rows: usize,
    /// The most rows that were in memory at once.
    pub rows_at_once: usize,
}

pub struct Server {
    pub host: Arc<Host>,
    workers: DiskWorkers,
    pub now: Now,
    connections: Vec<TransportId>,
    /// The token that `send` uses, after `log_in`.
    token: Option<String>,
    /// Disk writes since the last measurement began.
    pub written: Cost,
    /// Whether rows are only counted. That saves time, but the history cannot be read.
    pub drops_rows: bool,
}

impl Server {
    pub fn start() -> Self {
        Self::with_limits(host::Limits::default())
    }

    pub fn with_limits(limits: host::Limits) -> Self {
        let settings = Settings {
            bcrypt_cost: 4,
            disk_kept: true,
            counted_limits: COUNTED_LIMITS,
            webhooks: [].into(),
            election_timeout: host::ELECTION_TIMEOUT,
            auth: false,
            admin_password: Some("simulated".to_owned()),
            listen: Vec::new(),
            version: "test",
            engine: None,
            cluster: host::ClusterSettings::alone(),
            naming: naming::Settings::default(),
            limits,
        };
        let now = Now::START.after(Duration::from_secs(1000));
        let disk = Location::Memory(MemoryDisk::default());
        let started = Host::begin(settings, now, Rng::from_seed([1; 32]), disk);
        let StartedHost { host, workers } = started.expect("an empty disk");
        let mut server = Self {
            host,
            workers,
            now,
            connections: Vec::new(),
            token: None,
            written: Cost::default(),
            drops_rows: false,
        };
        server.settle();
        assert!(server.host.lifecycle.is_ready());
        server
    }

    pub fn registry(&self) -> &dyn dns::Registry {
        &*self.host
    }

    pub fn gauges(&self) -> host::Gauges {
        self.host.gauges(self.now)
    }

    /// Sends a call on a new connection, which stays open.
    pub fn send(&mut self, call: Call) -> TransportId {
        match self.token.clone() {
            Some(token) => self.send_to(Login::Required, Some(&token), call),
            None => self.send_to(Login::Open, None, call),
        }
    }

    /// Turns authentication on, and sends further calls as the administrator.
    pub fn log_in(&mut self) {
        let call = Call::http("POST /v1/login", r#"{"username":"nacos","password":"simulated"}"#);
        let login = self.call_as(Login::Required, None, call).expect("a login");
        let login: Value = serde_json::from_str(&login).expect("JSON");
        self.token = login["token"].as_str().map(str::to_owned);
    }

    /// Executes a call at a listener with this login mode. The identity providers give `answer`.
    pub fn call_with_provider(
        &mut self,
        login: Login,
        call: Call,
        answer: &Result<IdentityReply, IdentityError>,
    ) -> Result<String, String> {
        self.host.views.enable_providers(vec![Provider::Ldap, Provider::Oidc]);
        let connection = self.send_to(login, None, call);
        self.settle();
        for (call, _) in self.host.identity_requests.take() {
            self.host.identity_answered(self.now, call, answer.clone());
        }
        self.settle();
        self.response(connection)
    }

    /// Switches the node to a login mode, and executes a call.
    pub fn call_as(
        &mut self,
        login: Login,
        token: Option<&str>,
        call: Call,
    ) -> Result<String, String> {
        self.host.views.set_auth(login == Login::Required);
        let connection = self.send_to(login, token, call);
        self.settle();
        let response = self.response(connection);
        self.connections.pop();
        self.host.close(self.now, connection, "the call is complete");
        response
    }

    /// Lets time pass.
    pub fn wait(&mut self, duration: Duration) {
        let end = self.now.instant.after(duration);
        while self.now.instant < end {
            self.settle();
        }
    }

    /// Like `send`, with this login mode and token.
    pub fn send_to(&mut self, login: Login, token: Option<&str>, call: Call) -> TransportId {
        let address = ([127, 0, 0, 1], 8848).into();
        let connection = self.host.connections.open(self.now, address, address, login);
        self.connections.push(connection);
        let deliver = |arrival| self.host.deliver(self.now, connection, arrival);
        match call {
            Call::Http(line, body) => {
                let mut request = http_request(&line, body);
                if let Some(token) = token {
                    let value = format!("Bearer {token}").parse().expect("a token is ASCII");
                    request.headers_mut().insert("authorization", value);
                }
                deliver(Arrival::Http { call: CallId(1), forwarded: None, request });
            }
            Call::Grpc(kind, body) => {
                let setup = json!({"clientVersion": "test"}).to_string().into();
                deliver(Arrival::StreamOpened);
                deliver(Arrival::StreamPayload(payload("ConnectionSetupRequest", setup)));
                let mut payload = payload(kind, body);
                let headers = &mut payload.metadata.as_mut().expect("it has a type").headers;
                headers.extend(token.map(|token| ("accessToken".to_owned(), token.to_owned())));
                deliver(Arrival::Unary { call: CallId(1), forwarded: None, payload });
            }
        }
        connection
    }

    /// Takes the body of a response. It is an error unless the call has succeeded.
    pub fn response(&self, connection: TransportId) -> Result<String, String> {
        match self.host.connections.take_sending(connection) {
            Some(Sending::Http { response, .. }) => {
                let text = String::from_utf8_lossy(response.body()).into_owned();
                if response.status().is_success() { Ok(text) } else { Err(text) }
            }
            Some(Sending::Unary { payload, .. }) => {
                let body = payload.body.expect("a body").value;
                let text = String::from_utf8_lossy(&body).into_owned();
                if text.contains(r#""resultCode":200"#) { Ok(text) } else { Err(text) }
            }
            other => panic!("no response: {other:?}, {:?}", self.host.lifecycle.halted()),
        }
    }

    /// Sends calls at once, all of which must succeed. Returns their responses.
    pub fn succeed(&mut self, calls: impl IntoIterator<Item = Call>) -> Vec<String> {
        let connections: Vec<_> = calls.into_iter().map(|call| self.send(call)).collect();
        self.settle();
        connections.into_iter().map(|it| self.response(it).expect("a success")).collect()
    }

    /// Executes a call, including its pushes and disk writes.
    pub fn measure(&mut self, call: Call) -> (Cost, Result<String, String>) {
        self.written = Cost { request: call.bytes(), ..Cost::default() };
        let mut connection = None;
        let allocated = allocation_counter::measure(|| {
            connection = Some(self.send(call));
            self.settle();
        });
        let cost = Cost { memory: allocated.bytes_total as usize, ..self.written };
        (cost, self.response(connection.expect("it was sent")))
    }

    /// Confirms all service lists that were pushed. Otherwise the next push would wait.
    pub fn confirm_pushes(&self) {
        for &connection in &self.connections {
            while let Poll::Ready(Some(Chunk::Payload(push))) =
                self.host.poll_stream(self.now, connection, StreamId::Grpc, Waker::noop())
            {
                let push = push.body.expect("a body").value;
                let push: Value = serde_json::from_slice(&push).expect("JSON");
                let body = json!({"resultCode": 200, "requestId": push["requestId"]});
                let payload = payload("NotifySubscriberResponse", body.to_string().into());
                self.host.deliver(self.now, connection, Arrival::StreamPayload(payload));
            }
        }
    }

    /// Takes a job, as a worker thread of this lane does.
    pub fn take_work(&self, lane: host::WorkLane) -> host::Work {
        self.host.work.take_from(lane).expect("a job waits")
    }

    pub fn finish_work(&mut self, work: host::Work) {
        self.host.work_done(self.now, work.run());
        self.settle();
    }

    /// The limits at which the server has rejected something.
    pub fn limits_hit(&self) -> Vec<Limit> {
        let rejections = self.host.counters.rejections();
        rejections.filter(|(_, count)| *count > 0).map(|(limit, _)| limit).collect()
    }

    /// Runs for longer than a push can be delayed.
    pub fn settle(&mut self) {
        for _ in 0..6 {
            self.now = self.now.after(Duration::from_millis(100));
            while self.step() {}
        }
    }

    /// Runs one batch of disk jobs, one job of a worker, or the timers. Returns whether there was
    /// anything to do.
    pub fn step(&mut self) -> bool {
        let take =
            |lane| Some((lane, self.host.disk.take(lane))).filter(|(_, jobs)| !jobs.is_empty());
        if let Some((lane, mut jobs)) = DiskLane::ALL.into_iter().find_map(take) {
            self.count(&mut jobs);
            let mut done = Vec::new();
            allocation_counter::opt_out(|| done = self.workers.run(lane, jobs));
            self.host.disk_done(self.now, lane, done);
        } else if let Some(work) = self.host.work.take() {
            self.host.work_done(self.now, work.run());
        } else if self.host.timers.deadline().is_some_and(|at| at <= self.now.instant) {
            self.host.wake(self.now);
        } else {
            return false;
        }
        true
    }

    /// Counts the bytes of disk jobs.
    fn count(&mut self, jobs: &mut [QueuedJob]) {
        let mut row_bytes = 0;
        for job in jobs {
            match job {
                QueuedJob::Node(DiskJob::Persist { write, .. }) => {
                    let entries = write.force().entries.iter();
                    self.written.log += entries.map(|(_, entry)| entry.len()).sum::<usize>();
                }
                QueuedJob::Node(DiskJob::Tables { rows, .. }) => {
                    for row in rows.iter_mut().map(base::Deferred::force) {
                        row_bytes += row.key.len() + row.value.as_ref().map_or(0, Vec::len);
                    }
                    if self.drops_rows {
                        rows.clear();
                    }
                }
                _ => {}
            }
        }
        self.written.rows += row_bytes;
        self.written.rows_at_once = self.written.rows_at_once.max(row_bytes);
    }
}

fn http_request(line: &str, body: Bytes) -> http::Request<Bytes> {
    let (method, uri) = line.split_once(' ').expect("a method and a path");
    let kind = match body.first() {
        Some(b'[') => "application/json",
        Some(b'-') => "multipart/form-data; boundary=xx",
        _ => "application/x-www-form-urlencoded",
    };
    let request = http::Request::builder().method(method).uri(uri).header("content-type", kind);
    request.header("long-pulling-timeout", "30000").body(body).expect("a request")
}

fn payload(kind: &str, value: Bytes) -> Payload {
    Payload {
        metadata: Some(Metadata { r#type: kind.to_owned(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value }),
    }
}
