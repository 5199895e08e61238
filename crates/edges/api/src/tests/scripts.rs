//! Runs the scripts in `tests/scripts` against one session.

use super::fake::{self, CONNECTION, Fake, key};
use crate::{ConsoleFacts, Input, Output, Session};
use access::View;
use base::{Consistency, Duration, Freshness, LogIndex, NodeId, Now, RequestId, Revision, Term};
use bytes::Bytes;
use edge::{CallId, Login, NodePhase, Notification, Session as _, SessionEvent, Unavailable};
use std::{collections::VecDeque, fmt::Write, sync::Arc};
use testkit::{Subject, Wait};

pub(super) struct Conversation {
    pub(super) session: Session,
    pub(super) views: Fake,
    pub(super) now: Now,
    outputs: VecDeque<Output>,
    /// The session's ids of the requests in the transcript, which are numbered without gaps.
    request_ids: Vec<RequestId>,
    /// The last read that the session has sent to other nodes.
    last_read: Option<edge::NodeRead>,
}

impl Conversation {
    pub(super) fn new(login: Login) -> Self {
        let remote = ([10, 0, 0, 9], 4711).into();
        let facts = ConsoleFacts {
            connection: CONNECTION,
            remote,
            login,
            password_chars_min: 8,
            session_lifetime: access::TOKEN_TTL,
            config_body_bytes_max: 10 << 20,
        };
        let now = Now { unix_ms: 1_795_232_695_824, ..Now::START };
        Self {
            session: Session::new(facts),
            views: Fake::new(),
            now,
            outputs: VecDeque::new(),
            request_ids: Vec::new(),
            last_read: None,
        }
    }

    /// Heavy steps run at once, and do not appear in the output.
    pub(super) fn step(&mut self, input: impl Into<Input>) {
        let mut input = input.into();
        if let Input::Event(SessionEvent::Reply { id, .. }) = &mut input {
            *id = self.request_ids[id.0 as usize - 1];
        }
        self.step_session(input);
        while let Some(mut output) = self.session.poll() {
            if let Output::Request { id, request, .. } = &mut output {
                if let edge::Request::Host(edge::HostRequest::HeavyStep(step)) = request {
                    step.run(self.now, &self.views);
                    let reply = edge::HostReply::Stepped.into();
                    self.step_session(SessionEvent::Reply { id: *id, reply }.into());
                    continue;
                }
                self.request_ids.push(*id);
                *id = RequestId(self.request_ids.len() as u64);
            }
            self.outputs.push_back(output);
        }
    }

    fn step_session(&mut self, input: Input) {
        self.views.scans.set(0);
        self.session.step(self.now, &self.views, input);
        assert_eq!(self.views.scans.get(), 0, "a route that reads a whole table must be heavy");
    }

    pub(super) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn forwarded_write(&mut self, call: &str, user: &str, method: &str, uri: &str) {
        let write = Box::new(edge::NodeWrite {
            method: method.into(),
            uri: uri.into(),
            body: String::new(),
            principal: access::Principal::User(user.into()),
            address: "10.0.0.9".into(),
        });
        self.step(Input::NodeWrite { call: call_id(call), write });
    }

    pub(super) fn output(&mut self) -> String {
        let mut text = String::new();
        while let Some(output) = self.poll() {
            if let Output::Request { request: edge::Request::Read { read, .. }, .. } = &output {
                self.last_read = Some(read.clone());
            }
            text += &(show(&output) + "\n");
        }
        text
    }

    fn notify(&mut self, notification: Notification) {
        self.step(SessionEvent::Notification(notification));
    }

    fn request(&mut self, call: &str, user: &str, method: &str, path: &str, body: &str) {
        let (seen, body) = split_header(body, "seen=");
        let (last_id, body) = split_header(body, "last-id=");
        let (if_match, body) = split_header(body, "if-match=");
        let (if_none_match, body) = split_header(body, "if-none-match=");
        let mut request = http::Request::builder().method(method).uri(path);
        match user {
            "-" => {}
            "stranger" => request = request.header("authorization", "Bearer a.b.c"),
            "basic" => request = request.header("authorization", "Basic bmFjb3M6bmFjb3M="),
            user => {
                let view: &View = &self.views.access;
                let token =
                    view.issue(user, self.now.unix_ms, access::TOKEN_TTL, "").expect("a key");
                request = request.header("authorization", format!("Bearer {token}"));
            }
        }
        if let Some(index) = seen {
            request = request.header("x-trine-index", index);
        }
        if let Some(id) = last_id {
            request = request.header("last-event-id", id);
        }
        if let Some(tag) = if_match {
            request = request.header("if-match", tag);
        }
        if let Some(tag) = if_none_match {
            request = request.header("if-none-match", tag);
        }
        let request = request.body(Bytes::copy_from_slice(body.as_bytes())).expect("well-formed");
        self.step(Input::Http { call: call_id(call), forwarded: None, request });
    }

    pub(super) fn answer(&self, text: &str) -> edge::Reply {
        let fresh = |level, staleness| {
            edge::Reply::Fresh(Freshness {
                level,
                staleness: Some(Duration::from_millis(staleness)),
                applied: LogIndex(9),
                served_by: NodeId(1),
                unconfirmed: (level == Consistency::Stale).then_some(base::Unconfirmed::SlowLeader),
            })
        };
        match text {
            "fresh" => fresh(Consistency::Linearizable, 0),
            "stale 1500" => fresh(Consistency::Stale, 1_500),
            "done" => edge::Reply::Naming(naming::Reply::Done),
            "edited" => {
                edge::Reply::Naming(naming::Reply::Outcome(naming::Outcome::Edited(Vec::new())))
            }
            "beat" => edge::Reply::Naming(naming::Reply::Beat {
                known: true,
                interval: Duration::from_secs(5),
            }),
            "not empty" => edge::Reply::Naming(naming::Reply::Refused(
                naming::Refusal::ServiceNotEmpty("g@@web".to_owned()),
            )),
            "verified" => edge::Reply::Naming(naming::Reply::VerifyReport(fake::verified().into())),
            "verified alone" => edge::Reply::Naming(naming::Reply::VerifyReport(Box::default())),
            "last page verified" => {
                let mut report = fake::verified();
                report.last = None;
                report.differences[0].service.name = "db".into();
                edge::Reply::Naming(naming::Reply::VerifyReport(report.into()))
            }
            "repaired" => edge::Reply::Naming(naming::Reply::Done),
            "no link" => {
                edge::Reply::Naming(naming::Reply::Refused(naming::Refusal::NoLink(NodeId(3))))
            }
            "busy" => {
                let limit = naming::VERIFICATIONS_MAX;
                edge::Reply::Naming(naming::Reply::Refused(naming::Refusal::Busy { limit }))
            }
            "granted" => {
                lock_answer(lock::Outcome::Granted { token: lock::Token(41), ttl_ms: 5_000 })
            }
            "held" => {
                lock_answer(lock::Outcome::Held { owner: "alice".into(), token: lock::Token(41) })
            }
            "timed out" => lock_answer(lock::Outcome::TimedOut),
            "renewed" => {
                lock_answer(lock::Outcome::Renewed { token: lock::Token(41), ttl_ms: 5_000 })
            }
            "released" => lock_answer(lock::Outcome::Released),
            "not held" => lock_answer(lock::Outcome::NotHeld { current: Some(lock::Token(42)) }),
            "free" => lock_answer(lock::Outcome::NotHeld { current: None }),
            "full" => lock_answer(lock::Outcome::Full { what: "locks", limit: 100_000 }),
            "lock unknown" => edge::Reply::Lock(lock::Reply::Unknown),
            "bad ttl" => {
                edge::Reply::Lock(lock::Reply::Refused(lock::Refusal::Empty { what: "owner" }))
            }
            "listening" => edge::Reply::Config(config::Reply::Listening(Vec::new())),
            "published" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Published(
                Revision(12),
            ))),
            "equal content" => {
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::Unchanged))
            }
            "no such version" => {
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::Missing))
            }
            "conflict" | "conflicts" | "missing" => {
                let md5 = if text == "missing" { "" } else { "0cc175b9c0f1b6a831c399e269772661" };
                let at = usize::from(text == "conflicts");
                let conflicts = vec![config::Conflict { at, current_md5: md5.into() }];
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::Conflicts(conflicts)))
            }
            "twice" => edge::Reply::Config(config::Reply::Refused(config::Refusal::ChangedTwice {
                key: key(),
            })),
            "config removed" => {
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::Removed {
                    existed: true,
                }))
            }
            "gone" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Removed {
                existed: false,
            })),
            "accepted" => edge::Reply::Config(config::Reply::Checked(None)),
            "would conflict" => {
                let conflict = config::Conflict { at: 0, current_md5: "".into() };
                let outcome = config::Outcome::Conflicts(vec![conflict]);
                edge::Reply::Config(config::Reply::Checked(Some(outcome)))
            }
            "rollout" => edge::Reply::Config(config::Reply::Rollout(Some(fake::rollout().into()))),
            "no rollout" => edge::Reply::Config(config::Reply::Rollout(None)),
            "no config" => rollout_refused(config::RolloutRefusal::NoConfig),
            "already runs" => rollout_refused(config::RolloutRefusal::AlreadyRuns),
            "too many rollouts" => {
                rollout_refused(config::RolloutRefusal::TooMany { limit: config::ROLLOUTS_MAX })
            }
            "rows" => edge::Reply::Config(config::Reply::History(fake::rows())),
            "purged" => {
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::Purged { versions: 2 }))
            }
            "no rows" => edge::Reply::Config(config::Reply::History(Vec::new())),
            "listeners" => edge::Reply::Config(config::Reply::Listeners(fake::listeners())),
            "listener counts" => {
                let count = |data_id: &str| {
                    let gray = r#"[{"name":"tag_blue","listeners":1}]"#;
                    format!(
                        r#"{{"namespace":"public","group":"DEFAULT_GROUP","data_id":"{data_id}","listeners":3,"behind":1,"gray":{gray}}}"#
                    )
                };
                let part = format!(r#"{{"items":[{},{}],"silent":[]}}"#, count("b"), count("app"));
                responses(&[(1, &part), (2, &part)], &[3])
            }
            "gray conflict" => edge::Reply::Config(config::Reply::Outcome(
                config::Outcome::conflict("0cc1".into()),
            )),
            "too many versions" => {
                edge::Reply::Config(config::Reply::Outcome(config::Outcome::TooManyVersions {
                    limit: 10,
                }))
            }
            "backup" => begun(Ok(edge::Backup(Arc::new(fake::Parts)))),
            "too many backups" => begun(Err(edge::BackupRefusal::TooMany(2))),
            "part" => edge::Reply::Host(edge::HostReply::BackupPart(Some("rows".into()))),
            "last part" => edge::Reply::Host(edge::HostReply::BackupPart(None)),
            "new key" => edge::HostReply::NewTokenKey(access::Secret::new(vec![8; 32])).into(),
            "overloaded" => edge::Reply::Unavailable(Unavailable::Overloaded),
            "packed" => edge::Reply::Host(edge::HostReply::Packed("a zip archive".into())),
            "archive" => {
                let names = ["DEFAULT_GROUP/app", "DEFAULT_GROUP/b.yaml", "notes"];
                let files: [(Arc<str>, Arc<str>); 3] =
                    names.map(|name| (name.into(), "a: 1".into()));
                let archive = archive::pack(&files);
                edge::Reply::Host(edge::HostReply::Inspected(archive::Archive::inspect(archive)))
            }
            "no archive" => edge::Reply::Host(edge::HostReply::Inspected(
                archive::Archive::inspect("no archive".into()),
            )),
            "counted" => {
                let part = |count| format!(r#"{{"counts":[{count}],"silent":[]}}"#);
                responses(&[(1, &part(2)), (2, &part(3))], &[])
            }
            "unpreserved" => edge::Reply::Naming(naming::Reply::Preserved(None)),
            "no drains" => {
                edge::Reply::Naming(naming::Reply::Drains { drains: Vec::new(), next: None })
            }
            "own counts" => edge::Reply::Naming(naming::Reply::SubscriberCounts(vec![2])),
            "provided" => {
                let (one, two) = (fake::provided(1, "n2"), fake::provided(2, "n2"));
                responses(&[(1, &one), (2, &two)], &[])
            }
            "providers" => edge::Reply::Naming(naming::Reply::Providers(fake::providers())),
            "clients" => edge::Reply::Host(edge::HostReply::Clients(vec![fake::client()])),
            "listed" => responses(&[(1, &fake::subscribers(1, 4, Some(true)))], &[]),
            "hidden" => responses(&[(1, &fake::subscribers(1, 4, Some(false)))], &[]),
            "confirmed" => responses(&[(1, &fake::subscribers(1, 5, Some(false)))], &[]),
            "no events" => edge::Reply::Events { events: vec![], dropped: 0, silent: vec![] },
            "listed by n2" => {
                let address = r#""ip":"10.0.0.1","port":8080,"cluster":"DEFAULT""#;
                let state = r#""healthy":true,"enabled":true,"ephemeral":true,"metadata":{}"#;
                responses(&[(1, "{}"), (2, &format!("{{{address},\"weight\":1.0,{state}}}"))], &[3])
            }
            "proceed" => edge::Reply::Access(access::Reply::Proceed),
            "known-right" => edge::Reply::Access(access::Reply::KnownRight),
            "wait" => edge::Reply::Access(access::Reply::TooManyFailures {
                retry_after: Duration::from_secs(7),
            }),
            "right" => edge::Reply::Host(edge::HostReply::Verified(true)),
            "wrong" => edge::Reply::Host(edge::HostReply::Verified(false)),
            "hashed" => edge::Reply::Host(edge::HostReply::Hashed("$2b$10$new".into())),
            "unchanged" => access_answer(access::Outcome::Unchanged),
            "no user" => access_answer(access::Outcome::Unknown("user")),
            "no role" => access_answer(access::Outcome::Unknown("role")),
            "last administrator" => access_answer(access::Outcome::LastAdministrator),
            "bad name" => edge::Reply::Access(access::Reply::Refused("user name \"a b\"".into())),
            "attempt-recorded" => edge::Reply::Access(access::Reply::Recorded),
            "changed" => edge::Reply::Access(access::Reply::Outcome(access::Outcome::Changed)),
            "response n2" => responses(&[(2, "{}")], &[]),
            "recorded changes" => edge::Reply::Config(fake::changes()),
            "no deletions" => edge::Reply::Config(config::Reply::Deleted(Vec::new())),
            "no records" => edge::Reply::Audit(audit::Reply::default()),
            "no response" => responses(&[], &[2]),
            "subscribers" => {
                let (one, two) = (fake::subscribers(1, 5, None), fake::subscribers(2, 4, None));
                responses(&[(1, &one), (2, &two), (3, "from the future")], &[4])
            }
            "differed" => {
                let (from_ms, to_ms) = (1_795_231_000_000, Some(1_795_231_039_000));
                let cut = vec![edge::Disagreement { from_ms, to_ms }];
                edge::Reply::Agreement([(NodeId(2), Vec::new()), (NodeId(3), cut)].into())
            }
            "differing" => {
                let lasting = edge::Disagreement { from_ms: 1_795_231_000_000, to_ms: None };
                edge::Reply::Agreement([(NodeId(2), vec![lasting])].into())
            }
            "agreements" => {
                let span = r#"{"from":"2026-11-21T03:16:40.000Z"}"#;
                let part = format!(
                    r#"{{"since":"2026-11-21T02:44:55.824Z","until":"2026-11-21T03:44:55.824Z","agree":false,"nodes":[{{"node":"n1","differed":[]}},{{"node":"n2","differed":[]}}],"pairs":[{{"nodes":["n1","n3"],"differed":[{span}]}},{{"nodes":["n2","n3"],"differed":[{span}]}}],"silent":[]}}"#
                );
                responses(&[(1, &part), (2, &part)], &[3])
            }
            "load" => {
                let load =
                    edge::Load { registrations: 1, pushes: 2, config_writes: 3, requests: 4 };
                let minute = 1_795_232_695_824 / 60_000 - 2;
                edge::Reply::Host(edge::HostReply::Load(vec![edge::LoadMinute { minute, load }]))
            }
            "loads" => {
                let part = |from| {
                    format!(
                        r#"{{"step_s":60,"from":"2026-11-21T{from}:00.000Z","registrations":[1,0],"pushes":[2,0],"config_writes":[3,0],"requests":[4,5],"silent":[]}}"#
                    )
                };
                responses(&[(1, &part("03:42")), (2, &part("03:43"))], &[3])
            }
            "warnings" => {
                let part = |this| {
                    format!(
                        r#"{{"items":[{{"kind":"node-down","nodes":["n3"],"text":"seen by {this}","command":"x"}}],"silent":[]}}"#
                    )
                };
                responses(&[(1, &part(1)), (2, &part(2))], &[3])
            }
            "perspectives" => {
                let part = |this| {
                    format!(
                        r#"{{"nodes":[{{"node":"n{this}","commit_index":9,"applied_index":9,"connections":1,"members":[]}}],"silent":[]}}"#
                    )
                };
                responses(&[(1, &part(1)), (2, &part(2))], &[3])
            }
            "own subscribers" => {
                let subscriber = naming::Subscriber {
                    address: "10.0.0.7:5".into(),
                    agent: "Go:2".into(),
                    application: "shop".into(),
                    transport: naming::PushTransport::Grpc,
                };
                let client = naming::SubscribingClient {
                    connection: CONNECTION,
                    subscriber,
                    acknowledged: 4,
                };
                let (view, clients) = (self.views.service.clone(), vec![client]);
                let found = naming::SubscribingClients {
                    view,
                    changed_at: 5,
                    count: clients.len(),
                    clients,
                };
                edge::Reply::Naming(naming::Reply::SubscribingClients(found))
            }
            "events" => {
                edge::Reply::Events { events: fake::events(), dropped: 0, silent: vec![NodeId(3)] }
            }
            "failover events" => edge::Reply::Events {
                events: super::fake_shards::failover(),
                dropped: 0,
                silent: vec![],
            },
            "granted events" => {
                let (granted, subject) = (
                    journal::Kind::Granted { owner: "bob".into(), token: 40 },
                    journal::Subject::Lock("job".into()),
                );
                let log = journal::Cause::Log(LogIndex(40));
                let events = vec![fake::event(5, log, granted, subject)];
                edge::Reply::Events { events, dropped: 0, silent: vec![] }
            }
            "forgotten" | "forgotten but by n2" => {
                let other = fake::provided(2, "n2");
                let all = [(1, "{}"), (2, other.as_str())];
                let answered = if text == "forgotten" { &all[..1] } else { &all[..] };
                let mut reply = responses(answered, &[]);
                if let edge::Reply::Responses { responses, .. } = &mut reply {
                    responses[0].1.status = 410;
                }
                reply
            }
            "recorded" | "nothing recorded" | "recorded after gap" => {
                let events = if text == "nothing recorded" { Vec::new() } else { fake::events() };
                edge::Reply::Journal { events, has_gap: text == "recorded after gap" }
            }
            "spread" => {
                let counts =
                    [(1, 30), (2, 0), (4, 3)].map(|(node, streams)| membership::ClientCount {
                        node: NodeId(node),
                        connections: streams + 2,
                        streams,
                        http_clients: 1,
                        subscriptions: streams / 10,
                        serves: node != 4,
                        busy: None,
                    });
                edge::Reply::ClientCounts { counts: counts.into(), silent: vec![NodeId(3)] }
            }
            "anonymous" => edge::HostReply::AnonymousClients(fake::anonymous_clients()).into(),
            "anonymous of two nodes" => {
                let mut clients = fake::anonymous_clients();
                let [own, other] = [0, 1].map(|node| {
                    clients[0].last_ms += node * 60_000;
                    let clients = api_types::AnonymousClients::of_node(clients.clone());
                    serde_json::to_string(&clients).expect("texts and numbers")
                });
                responses(&[(1, &own), (2, &other)], &[3])
            }
            "both voters serve" => responses(&[(1, &serving("n1")), (2, &serving("n2"))], &[]),
            "replacement serves" => responses(&[(1, &serving("n1")), (4, &serving("n2"))], &[2]),
            "reloaded" => {
                let (applied, need_restart) = (vec!["auth"], vec!["listen"]);
                let reloaded = edge::Reloaded { applied, need_restart };
                edge::HostReply::Reloaded(Ok(reloaded)).into()
            }
            "not reloaded" => {
                let why = "settings file /etc/trine.toml: unknown key";
                edge::HostReply::Reloaded(Err(why.into())).into()
            }
            text if text.starts_with("cache ") => super::fake_cache::answer(text),
            text if text.starts_with("stores ") => {
                let read = self.last_read.as_ref().expect("a read");
                super::fake_cache::answer_of_nodes(read, &self.views.shards, text)
            }
            text if text.starts_with("shards ") => super::fake_shards::answer(text),
            "shifted" => edge::Reply::Moved { clients: 15, silent: Vec::new() },
            "shifted but n1" => edge::Reply::Moved { clients: 0, silent: vec![NodeId(1)] },
            "status" => edge::Reply::Status(Box::new(status())),
            "unknown client" => {
                edge::Reply::Naming(naming::Reply::Refused(naming::Refusal::UnknownClient))
            }
            "token" => {
                let key = membership::Secret::new(&[7; 32]).expect("long enough");
                let token = membership::JoinToken { id: membership::TokenId(5), key };
                edge::Reply::Cluster(membership::Reply::Outcome(membership::Outcome::Token(token)))
            }
            "too many tokens" => {
                edge::Reply::Cluster(membership::Reply::Outcome(membership::Outcome::TooManyTokens))
            }
            "removed" => {
                edge::Reply::Cluster(membership::Reply::Outcome(membership::Outcome::Done))
            }
            "leads" => edge::Reply::Cluster(membership::Reply::Leads(NodeId(2))),
            "not formed" => refused(membership::Refusal::NotFormed),
            "unknown node" => refused(membership::Refusal::UnknownNode(NodeId(9))),
            "last voter" => refused(membership::Refusal::LastVoter),
            "no majority" => refused(membership::Refusal::NoMajority),
            "silent voters" => refused(membership::Refusal::Silent(vec![NodeId(2), NodeId(3)])),
            "outdated" => refused(membership::Refusal::Outdated(vec![NodeId(2)])),
            "absent" => refused(membership::Refusal::Absent(vec![NodeId(3)])),
            "not finalized" => edge::Reply::Unavailable(Unavailable::NotFinalized),
            "cannot lead" => refused(membership::Refusal::CannotLead(NodeId(3))),
            "leader silent" => refused(membership::Refusal::TimedOut),
            "ttl" => refused(membership::Refusal::TtlTooLong),
            "name taken" => unmet(0, 7),
            "other version" => unmet(7, 8),
            "no version" => unmet(7, 0),
            "service exists" => edge::Reply::Naming(naming::Reply::Refused(
                naming::Refusal::ServiceExists("g@@web".to_owned()),
            )),
            "no leader" => edge::Reply::Unavailable(Unavailable::NoLeader),
            "unknown" => edge::Reply::Unavailable(Unavailable::OutcomeUnknown),
            other => panic!("unknown answer {other}"),
        }
    }
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        match words {
            ["login", "open"] => {
                let views = std::mem::replace(&mut self.views, Fake::new());
                *self = Self { views, ..Self::new(Login::Open) };
            }
            ["state", word] => self.views.state = state(word),
            ["three", "nodes"] => self.views.cluster = Some(fake::three_nodes().into()),
            ["names", names @ ..] => {
                let view = self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster");
                for (node, name) in (1..).zip(names) {
                    view.names.grant(NodeId(node), &Arc::from(*name), &view.removed);
                }
            }
            ["protocol", version] => {
                let view = self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster");
                view.protocol = version.parse().expect("a number");
            }
            ["no", "grays"] => self.views.remove_grays(),
            ["joint"] => {
                self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster").is_joint = true;
            }
            ["removed", node] => {
                let view = self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster");
                view.removed.insert(NodeId(node.parse().expect("a number")));
            }
            ["cache", "at", node] => {
                let view = self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster");
                view.cache =
                    view.members.iter().find(|it| it.node.to_string() == *node).map(|it| it.node);
            }
            ["stores", "at", node] => {
                let view = self.views.cluster.as_mut().map(Arc::make_mut).expect("a cluster");
                view.with_stores.insert(NodeId(node[1..].parse().expect("a node")));
            }
            ["shards", words @ ..] => self.views.shards = super::fake_shards::view(words).into(),
            ["behind"] => self.views.caught_up = false,
            ["needs", "waiting"] => self.views.needs_waiting = true,
            ["drain"] => self.step(SessionEvent::Drain),
            ["sent", call] => self.step(Input::Sent(call_id(call))),
            ["drop", call] => self.step(SessionEvent::Dropped(call_id(call))),
            ["take", "rights", "of", user] => self.views.take_rights(user),
            ["persistent"] => self.views.persist_instances(),
            ["namespace", id] => {
                self.views.put_namespace(id);
                self.step(SessionEvent::AccessChanged);
            }
            ["access", "changed"] => self.step(SessionEvent::AccessChanged),
            ["service", version, rest @ ..] => {
                let view = self.views.put_service(version.parse().expect("a version"), rest);
                self.notify(Notification::Service { clusters: [].into(), view });
            }
            ["past", "service", version, rest @ ..] => {
                let version = version.parse().expect("a version");
                self.views.past_service = Some(fake::service(version, rest));
            }
            ["config", listener, revision, ..] => {
                let content = words[3..].join(" ");
                let listener = listener.parse().expect("a listener");
                self.views.put_config(revision.parse().expect("a revision"), &content);
                self.notify(Notification::Config { listener, key: key() });
            }
            ["grays", ..] => self.views.put_grays(&words[1..].join(" ")),
            ["lock"] => self.views.put_lock(),
            ["unlock"] => self.views.lock = None,
            ["unconfig", listener] => {
                self.views.config = None;
                let listener = listener.parse().expect("a listener");
                self.notify(Notification::Config { listener, key: key() });
            }
            ["answer", id, ..] => {
                let id = RequestId(id.trim_start_matches('q').parse().expect("an id"));
                let answer = self.answer(words[2..].join(" ").as_str());
                self.step(SessionEvent::Reply { id, reply: answer });
            }
            ["write", call, user, method, uri] => self.forwarded_write(call, user, method, uri),
            ["read", call, user, uri] => {
                let principal = access::Principal::User((*user).into());
                let read = edge::NodeRead {
                    uri: (*uri).into(),
                    principal,
                    seen: LogIndex(0),
                    address: None,
                };
                self.step(Input::NodeRead { call: call_id(call), read });
            }
            [call, user, method, path, body @ ..] => {
                self.request(call, user, method, path, &body.join(" "));
            }
            _ => testkit::unknown(words),
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.session.deadline(), &mut self.now) {
            self.step(SessionEvent::Wake);
        }
        self.output()
    }
}

/// Splits a header value off the start of a script's request body, where it is written as `prefix`
/// and value, such as `seen=9`.
fn split_header<'a>(body: &'a str, prefix: &str) -> (Option<&'a str>, &'a str) {
    let Some(rest) = body.strip_prefix(prefix) else { return (None, body) };
    let (value, body) = rest.split_once(' ').unwrap_or((rest, ""));
    (Some(value), body)
}

fn responses(responses: &[(u64, &str)], silent: &[u64]) -> edge::Reply {
    let response = |&(node, body): &(u64, &str)| {
        let values = ["stale", "5", "9", "n2"].map(str::to_owned);
        let headers = edge::FRESHNESS_HEADERS.map(str::to_owned).into_iter().zip(values).collect();
        (NodeId(node), edge::NodeResponse { status: 200, headers, body: body.to_owned() })
    };
    edge::Reply::Responses {
        responses: responses.iter().map(response).collect(),
        silent: silent.iter().copied().map(NodeId).collect(),
    }
}

fn unmet(wanted: u64, current: u64) -> edge::Reply {
    let condition =
        edge::Condition { object: edge::Object::Config(key()), version: edge::Version(wanted) };
    edge::Reply::Unmet(Box::new(edge::Unmet { condition, current: edge::Version(current) }))
}

fn serving(name: &str) -> String {
    format!(r#"{{"nodes":[{{"node":"{name}","serving":true,"shards":[]}}],"silent":[]}}"#)
}

fn begun(backup: Result<edge::Backup, edge::BackupRefusal>) -> edge::Reply {
    edge::Reply::Host(edge::HostReply::BackupBegun(backup))
}

fn rollout_refused(why: config::RolloutRefusal) -> edge::Reply {
    edge::Reply::Config(config::Reply::Outcome(config::Outcome::RolloutRefused(why)))
}

fn access_answer(outcome: access::Outcome) -> edge::Reply {
    edge::Reply::Access(access::Reply::Outcome(outcome))
}

fn lock_answer(outcome: lock::Outcome) -> edge::Reply {
    edge::Reply::Lock(lock::Reply::Outcome(outcome))
}

fn refused(why: membership::Refusal) -> edge::Reply {
    edge::Reply::Cluster(membership::Reply::Refused(why))
}

pub(super) fn status() -> edge::Status {
    edge::Status {
        certificates: Vec::new(),
        node: NodeId(1),
        ready: true,
        cluster: fake::three_nodes().into(),
        term: Term(3),
        leader: Some(NodeId(1)),
        commit: LogIndex(9),
        applied: LogIndex(9),
        last_change: LogIndex(7),
        unsaved_since: None,
        voters: vec![NodeId(1)],
        disk_full: false,
        disk_filling: false,
        tables_damaged: false,
        unreachable: Vec::new(),
        uptime: Duration::from_secs(61),
        peers: Vec::new(),
        wrong_addresses: Vec::new(),
        silences: Vec::new(),
        lost_instances: naming::LostInstances::default(),
        lags: vec![(NodeId(2), Duration::from_millis(1_250))],
        round_trips: vec![(NodeId(2), Duration::from_micros(420))],
        behind: vec![(NodeId(1), 0), (NodeId(2), 7)],
        counts: naming::Counts { services: 2, instances: 5, ..naming::Counts::default() },
        unreachable_instances: 0,
        proposals_pending: 0,
        counters: Box::default(),
    }
}

pub(super) fn call_id(text: &str) -> CallId {
    CallId(text.parse().expect("the number of a call"))
}

fn state(word: &str) -> NodePhase {
    match word {
        "starting" => NodePhase::Starting,
        "ready" => NodePhase::Ready,
        "draining" => NodePhase::Draining,
        other => panic!("unknown state {other}"),
    }
}

fn show(output: &Output) -> String {
    match output {
        Output::Http { call, response, .. } => {
            let body = String::from_utf8_lossy(response.body());
            // Masks the token, because its text is different for each signing key.
            let body = match body.split_once("\"token\":\"") {
                Some((head, rest)) => {
                    let tail = rest.split_once('"').expect("a text ends").1;
                    format!("{head}\"token\":\"…\"{tail}")
                }
                None => body.into_owned(),
            };
            format!("{} {}\n    {body}", call.0, head(response))
        }
        Output::StreamStart { call, head: response, .. } => {
            format!("{} {}", call.0, head(response))
        }
        Output::StreamChunk { call, chunk } => {
            let text = String::from_utf8_lossy(chunk);
            format!("{} chunk\n    {}", call.0, text.trim_end().replace('\n', "\n    "))
        }
        Output::StreamEnd(call) => format!("{} end", call.0),
        Output::Request { id, request, .. } => format!("{id} {request:?}"),
        Output::WatchAccess(wanted) => format!("watch access: {wanted}"),
        Output::Open => "open".to_owned(),
        Output::Acknowledged { service, version } => {
            format!("acknowledged {}@{version}", service.name)
        }
    }
}

fn head<T>(response: &http::Response<T>) -> String {
    let value = |name: &str| response.headers().get(name).map(|value| value.to_str());
    let mut text = format!("{}", response.status().as_u16());
    for name in edge::FRESHNESS_HEADERS {
        let value = value(name).expect("every answer has the four").expect("plain text");
        write!(text, " {value}").expect("a string takes all");
    }
    for name in [edge::REASON_HEADER, "etag", "allow", "www-authenticate"] {
        if let Some(value) = value(name) {
            write!(text, " {name}={}", value.expect("plain text")).expect("a string takes all");
        }
    }
    text
}

testkit::scripts! {
    Conversation::new(Login::Required) => {
        accounts
        agreement
        anonymous_clients
        backup
        bad_requests
        cache
        cache_choice
        cache_cluster
        cache_explain
        cache_keys
        cache_removal
        cache_shards
        cluster
        conditions
        config
        config_archive
        config_at
        config_gray
        config_listeners
        config_plan
        config_publish
        config_rollout
        differing_services
        drain
        events
        events_journal
        events_limits
        explain
        admission
        freshness
        instance_patch
        instances
        load
        locks
        me
        migration
        member_removal
        node_names
        node_reads
        ok_to_stop
        past
        probes_and_login
        rebalance
        reload
        rights
        service_details
        shard_explain
        shard_removal
        verify
        warnings
        watch_config
        watch_ends
        watch_namespaces
        watch_service
        watch_shared
    }
}
