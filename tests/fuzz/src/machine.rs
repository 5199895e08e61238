//! One host with one client, run step by step on the current thread.

use crate::ModelDisk;
use base::{Duration, Instant, Now, Rng};
use bytes::Bytes;
use edge::{CallId, Login};
use host::{Arrival, Chunk, Host, Sending, Settings, StreamId, TransportId};
use nacos::{Any, Metadata, Payload};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::{Arc, OnceLock},
    task::{Poll, Waker},
};
use storage::{Location, SimDisk};

/// Name and password of the administrator, the only user.
pub const ADMINISTRATOR: &str = "nacos";

const REMOTE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1)), 40_000);
const LOCAL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2)), 9848);
const STARTED: Now = Now { instant: Instant::START, unix_ms: 1_790_000_000_000 };

/// A host, its disk and one connection.
pub struct Machine {
    /// The host.
    pub host: Arc<Host>,
    /// Current time of the host.
    pub now: Now,
    connection: TransportId,
    /// Disk of the host.
    pub disk: ModelDisk,
    calls: u64,
    /// Newest datagram that was sent to the current client.
    pub last_datagram: Bytes,
    /// Number of the current client.
    pub client: u16,
}

impl Machine {
    /// Creates a machine that is ready and contains only the administrator. `login_required`
    /// applies to its connection.
    #[must_use]
    pub fn serving(login_required: bool) -> Self {
        static FIRST: OnceLock<SimDisk> = OnceLock::new();
        let image = FIRST.get_or_init(first_start).copy();
        let machine = Self::begin(image, login_required);
        assert!(
            machine.host.lifecycle.is_ready(),
            "a node of one serves as soon as it has read its disk"
        );
        machine
    }

    /// Starts a host on this disk.
    fn begin(image: SimDisk, login_required: bool) -> Self {
        let begun = Host::begin(settings(), STARTED, rng(), Location::Simulated(image))
            .expect("the disk was written by a host");
        let connection = begun.host.connections.open(STARTED, REMOTE, LOCAL, login(login_required));
        let mut machine = Self {
            host: begun.host,
            now: STARTED,
            connection,
            disk: ModelDisk::default(),
            calls: 0,
            last_datagram: Bytes::new(),
            client: 0,
        };
        machine.settle();
        machine
    }

    /// Replaces the client by a new one. The state of the host stays.
    pub fn next_client(&mut self, login_required: bool) {
        self.host.close(self.now, self.connection, "the client hung up");
        self.settle();
        self.client += 1;
        let remote = SocketAddr::new(REMOTE.ip(), REMOTE.port() + self.client);
        self.connection =
            self.host.connections.open(self.now, remote, LOCAL, login(login_required));
        self.last_datagram = Bytes::new();
        self.calls = 0;
    }

    /// Runs all pending jobs, and returns the messages to the client.
    pub fn settle(&mut self) -> Vec<Sending> {
        let mut sent = Vec::new();
        loop {
            let mut asked = false;
            for lane in host::DiskLane::ALL {
                let jobs = self.host.disk.take(lane);
                if !jobs.is_empty() {
                    asked = true;
                    let done = jobs.into_iter().filter_map(|job| self.disk.run(job)).collect();
                    self.host.disk_done(self.now, lane, done);
                }
            }
            while let Some(work) = self.host.work.take_from(host::WorkLane::Heavy) {
                asked = true;
                self.host.work_done(self.now, work.run());
            }
            while let Some(sending) = self.host.connections.take_sending(self.connection) {
                sent.push(sending);
            }
            while let Poll::Ready(Some(Chunk::Payload(_))) = self.poll_stream() {}
            while let Some(datagram) = self.host.udp.take_datagram() {
                self.last_datagram = datagram.bytes;
            }
            if !asked {
                return sent;
            }
        }
    }

    fn poll_stream(&self) -> Poll<Option<Chunk>> {
        self.host.poll_stream(self.now, self.connection, StreamId::Grpc, Waker::noop())
    }

    /// Advances the time by `duration` and handles all deadlines on the way.
    pub fn wait(&mut self, duration: Duration) -> Vec<Sending> {
        let until = self.now.after(duration);
        let mut sent = Vec::new();
        // The limit ends the loop if a deadline does not advance.
        for _ in 0..64 {
            let Some(due) = self.host.timers.deadline().filter(|due| *due <= until.instant) else {
                break;
            };
            self.now = self.now.after(due.since(self.now.instant));
            self.host.wake(self.now);
            sent.extend(self.settle());
        }
        self.now = until;
        sent
    }

    /// Delivers a message on the connection.
    pub fn deliver(&mut self, arrival: Arrival) -> Vec<Sending> {
        self.host.deliver(self.now, self.connection, arrival);
        self.settle()
    }

    /// Sends a unary call.
    pub fn unary(&mut self, payload: Payload) -> Vec<Sending> {
        let call = self.call();
        self.deliver(Arrival::Unary { call, forwarded: None, payload })
    }

    /// Sends an HTTP request.
    pub fn http(&mut self, request: http::Request<Bytes>) -> Vec<Sending> {
        let call = self.call();
        self.deliver(Arrival::Http { call, forwarded: None, request })
    }

    /// Sends a datagram from the client's address.
    pub fn datagram(&mut self, port: u16, bytes: &[u8]) {
        let from = SocketAddr::new(REMOTE.ip(), port);
        self.host.datagram(self.now, from, Bytes::copy_from_slice(bytes));
        self.settle();
    }

    /// Asserts that the node is still running, which must be true after any input.
    pub fn check(&self) {
        assert_eq!(self.host.lifecycle.halted(), None, "no client may stop a node");
    }

    /// Opens the stream and sends the connection setup, like every gRPC client.
    pub fn set_up(&mut self) {
        let json = br#"{"clientVersion":"Nacos-Java-Client:v2.5.1","tenant":"","labels":{},"abilityTable":{}}"#;
        self.deliver(Arrival::StreamOpened);
        self.deliver(Arrival::StreamPayload(payload("ConnectionSetupRequest", json)));
    }

    fn call(&mut self) -> CallId {
        self.calls += 1;
        CallId(self.calls)
    }
}

/// Builds a message of Nacos's gRPC protocol.
#[must_use]
pub fn payload(kind: &str, json: &[u8]) -> Payload {
    Payload {
        metadata: Some(Metadata { r#type: kind.to_owned(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value: Bytes::copy_from_slice(json) }),
    }
}

/// Disk after a first start, which created the administrator's password hash. It is used for all
/// machines.
fn first_start() -> SimDisk {
    let disk = SimDisk::new(rng());
    let place = Location::Simulated(disk.clone());
    let mut begun = Host::begin(settings(), STARTED, rng(), place).expect("the disk is empty");
    while !begun.host.lifecycle.is_ready() {
        for lane in host::DiskLane::ALL {
            let done = begun.workers.run(lane, begun.host.disk.take(lane));
            begun.host.disk_done(STARTED, lane, done);
        }
        while let Some(work) = begun.host.work.take() {
            begun.host.work_done(STARTED, work.run());
        }
    }
    let image = disk.copy();
    drop(begun);
    image
}

/// Asserts the form of a gRPC reply: JSON without nulls, and a consistent result code.
pub fn check_unary(payload: &Payload) {
    let body = &payload.body.as_ref().expect("every answer has a body").value;
    let json: serde_json::Value = serde_json::from_slice(body).expect("every answer is JSON");
    assert_eq!(json["success"] == true, json["resultCode"] == 200, "{json}");
    assert_eq!(json["success"] == true, json["errorCode"] == 0, "{json}");
    let fields = json.as_object().expect("every answer is an object");
    assert!(fields.values().all(|field| !field.is_null()), "{json}");
}

/// Asserts that an HTTP reply contains JSON if its content type is exactly `application/json`. With
/// a charset, as Nacos 1.x and 2.x send it, the body may be plain text.
pub fn check_http(response: &http::Response<Bytes>) {
    let kind = response.headers().get(http::header::CONTENT_TYPE);
    let says_json = kind.is_some_and(|kind| kind == "application/json");
    if says_json && !response.body().is_empty() {
        serde_json::from_slice::<serde_json::Value>(response.body()).expect("it says it is JSON");
    }
}

fn settings() -> Settings {
    Settings {
        bcrypt_cost: 4,
        auth: true,
        admin_password: Some(ADMINISTRATOR.to_owned()),
        listen: Vec::new(),
        disk_kept: true,
        counted_limits: &[],
        webhooks: [].into(),
        election_timeout: host::ELECTION_TIMEOUT,
        version: "fuzz",
        engine: None,
        limits: host::Limits::default(),
        cluster: host::ClusterSettings::alone(),
        naming: naming::Settings::default(),
    }
}

fn rng() -> Rng {
    Rng::from_seed([7; 32])
}

fn login(is_required: bool) -> Login {
    if is_required { Login::Required } else { Login::Open }
}
