//! Sessions with a real registry. Its Raft group has a single node, so every write is visible at
//! once.

use super::*;
use ::naming::Naming;

/// Connections whose numbers are equal modulo this value, such as `c1` and `c1001`, belong to the
/// same machine and application.
const SAME_MACHINE: u64 = 1_000;

/// Registry with its connected sessions. A script line is `wait MS`, or `c1 COMMAND` for a command
/// on connection 1. The commands are `http`, `unary`, `stream` and `setup` as in `TestSession`, and
/// `gone now`, which closes the connection.
pub(super) struct Registry {
    naming: Naming,
    views: TestViews,
    sessions: BTreeMap<u64, Session>,
    now: Now,
    calls: u64,
    applied: u64,
}

impl Registry {
    pub(super) fn new() -> Self {
        let clock = base::HybridClock::default();
        Self {
            naming: Naming::new(::naming::Settings::default(), BEGIN, NodeId(1), clock),
            views: TestViews::new(),
            sessions: BTreeMap::new(),
            now: BEGIN,
            calls: 0,
            applied: 0,
        }
    }

    /// Runs these lines, and returns all responses and pushes, one per line.
    pub(super) fn run(&mut self, lines: &str) -> String {
        let mut transcript = String::new();
        for line in lines.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let (client, command) = line.split_once(' ').unwrap();
            match client {
                "wait" => self.wait(command.parse().unwrap(), &mut transcript),
                client => {
                    let client = client.trim_start_matches('c').parse().unwrap();
                    self.command(client, command, &mut transcript);
                }
            }
        }
        transcript
    }

    /// Sends an HTTP request on a separate connection. Returns the status, content type and body of
    /// the response.
    pub(super) fn http(&mut self, request: &str) -> String {
        let transcript = self.run(&format!("c99 http {request}"));
        let (_, answer) = transcript.trim_end().split_once(" http ").expect("one answer");
        answer.split_once(' ').unwrap().1.to_owned()
    }

    fn wait(&mut self, ms: u64, transcript: &mut String) {
        let mut wait = testkit::Wait::new(self.now, Duration::from_millis(ms));
        while wait.next(self.deadline(), &mut self.now) {
            self.naming.step(self.now, ::naming::Input::Wake);
            self.deliver_outputs(transcript);
            for client in self.sessions.keys().copied().collect::<Vec<_>>() {
                self.step(client, SessionEvent::Wake, transcript);
            }
        }
    }

    fn deadline(&self) -> Option<base::Instant> {
        let sessions = self.sessions.values().filter_map(Session::deadline);
        sessions.chain(self.naming.deadline()).min()
    }

    fn command(&mut self, client: u64, command: &str, transcript: &mut String) {
        let (word, rest) = command.split_once(' ').unwrap_or((command, ""));
        let call = CallId(self.calls + 1);
        let input = match word {
            "http" => Input::Http { call, forwarded: None, request: request(rest) },
            "unary" => Input::Unary { call, forwarded: None, payload: payload(rest) },
            "stream" => Input::StreamPayload(payload(rest)),
            "setup" => {
                self.step(client, Input::StreamOpened, transcript);
                let version = client % SAME_MACHINE;
                let setup =
                    format!("ConnectionSetupRequest {{\"clientVersion\":\"Test:{version}\"}}");
                Input::StreamPayload(payload(&setup))
            }
            "gone" => {
                self.sessions.remove(&client);
                let closed = ::naming::Input::Closed(connection(client));
                self.naming.step(self.now, closed);
                return self.deliver_outputs(transcript);
            }
            other => panic!("unknown command {other}"),
        };
        self.calls += 1;
        self.step(client, input, transcript);
    }

    fn step(&mut self, client: u64, input: impl Into<Input>, transcript: &mut String) {
        let session = self.sessions.entry(client).or_insert_with(|| {
            let (machine, port) = (client % SAME_MACHINE, 5000 + client / SAME_MACHINE);
            let remote = format!("10.0.0.{machine}:{port}").parse().unwrap();
            let facts = NacosFacts { connection: connection(client), remote, ..facts(Login::Open) };
            Session::new(self.now, facts)
        });
        session.step(self.now, &self.views, input.into());
        while let Some(output) = self.sessions.get_mut(&client).and_then(Session::poll) {
            match output {
                Output::Request { id, request: edge::Request::Naming(request), .. } => {
                    let from = connection(client);
                    let request = ::naming::Input::Request { from, id, request };
                    self.naming.step(self.now, request);
                    self.deliver_outputs(transcript);
                }
                Output::Request {
                    id,
                    request: edge::Request::Host(edge::HostRequest::HeavyStep(step)),
                    ..
                } => {
                    step.run(self.now, &self.views);
                    let reply = edge::HostReply::Stepped.into();
                    self.step(client, SessionEvent::Reply { id, reply }, transcript);
                }
                Output::Opened { .. } => {
                    self.naming.step(self.now, ::naming::Input::Opened(connection(client)));
                }
                Output::Activity
                | Output::Moving
                | Output::Acknowledged { .. }
                | Output::SubscribeUdp(_) => {}
                output => writeln!(transcript, "c{client} {}", format_output(&output)).unwrap(),
            }
        }
    }

    /// Delivers the outputs of the registry to the sessions, in order.
    fn deliver_outputs(&mut self, transcript: &mut String) {
        while let Some(output) = self.naming.poll() {
            match output {
                ::naming::Output::Publish(::naming::ViewUpdate::Service(view)) => {
                    self.views.services.insert(view.key.clone(), view);
                }
                ::naming::Output::Publish(::naming::ViewUpdate::ServiceRemoved(key)) => {
                    drop(self.views.services.remove(&key))
                }
                ::naming::Output::Publish(::naming::ViewUpdate::Switches(switches)) => {
                    self.views.switches = switches
                }
                ::naming::Output::Effect(::naming::Effect::Watched { to, service }) => {
                    let notification = Notification::ServiceExistence(service);
                    self.step(to.counter, SessionEvent::Notification(notification), transcript);
                }
                ::naming::Output::Effect(::naming::Effect::Push { to, clusters, view }) => {
                    let notification = Notification::Service { clusters, view };
                    self.step(to.counter, SessionEvent::Notification(notification), transcript);
                }
                ::naming::Output::Reply { to, id, reply } => {
                    let reply = edge::Reply::Naming(reply);
                    self.step(to.counter, SessionEvent::Reply { id, reply }, transcript);
                }
                ::naming::Output::Propose { to, id, command } => {
                    self.applied += 1;
                    let applied = self.naming.apply(LogIndex(self.applied), command);
                    self.deliver_outputs(transcript);
                    let reply = edge::Reply::Naming(::naming::Reply::Outcome(applied.outcome));
                    self.step(to.counter, SessionEvent::Reply { id, reply }, transcript);
                }
                ::naming::Output::Halt(why) => panic!("{why}"),
                ::naming::Output::Effect(_)
                | ::naming::Output::ProposeInternal(_)
                | ::naming::Output::Event(..) => {}
            }
        }
    }
}

fn connection(client: u64) -> base::ConnectionId {
    base::ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: client }
}
