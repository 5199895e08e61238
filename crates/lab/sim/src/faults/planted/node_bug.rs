//! Planted bugs between a host and its node. They change the node's inputs and outputs as a bug in
//! one of its parts would.

use super::{PlantedBug, read_bug::ReadBug};
use base::{ConnectionId, Consistency, Demand, HybridTime, NodeId, Now, RequestId, Revision};
use config::ConfigKey;
use edge::{Notification, Reply, Request};
use host::Interceptor;
use lock::Token;
use naming::{ClientId, RegistrationKey, ServiceKey};
use node::{Input, Node, Output, ViewUpdate};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// One in this many notifications or pushes is lost.
const LOST_EVERY: u64 = 3;

/// Number of inputs that are processed before a delayed warm-start snapshot.
const WARM_START_DELAY: u64 = 12;

/// Connection id that belongs to no client.
const NO_CONNECTION: ConnectionId =
    ConnectionId { node: NodeId(0), boot: HybridTime(0), counter: 0 };

/// State of the planted bug in one run of a node.
pub(crate) struct NodeBug {
    pub(super) bug: PlantedBug,
    is_leader: bool,
    count: u64,
    /// Outputs for the host, in order.
    outputs: VecDeque<Output>,
    /// Outputs that are delayed until the next batch.
    delayed: VecDeque<Output>,
    /// The warm-start snapshot, while it is delayed.
    warm_start: Option<Input>,
    /// Last registration of each client.
    registered: BTreeMap<ClientId, Request>,
    /// Published md5 of each config.
    md5s: BTreeMap<ConfigKey, Arc<str>>,
    /// Last view of each service.
    published: BTreeMap<ServiceKey, Output>,
    /// Whether a peer has sent registry messages since the last registration at this node.
    pub(super) peer_changed: bool,
    /// Requests whose replies are changed or dropped.
    altered: BTreeSet<(ConnectionId, RequestId)>,
    /// A prepared deletion for each record that was received from other nodes, by owner and key.
    /// `UnlistedRecordsDeleted` injects the deletion when a peer does not list the record.
    pub(super) deletions: BTreeMap<(NodeId, RegistrationKey), super::peer_messages::Registration>,
    /// Maps each token that clients received to the real fencing token.
    tokens: BTreeMap<u64, Token>,
    reads: ReadBug,
}

impl Interceptor for NodeBug {
    fn step(&mut self, node: &mut Node, now: Now, mut input: Input) {
        self.reads.input(self.bug, now.instant, &mut input);
        let status = node.status();
        self.is_leader = status.leader == Some(status.node);
        for input in self.inputs(input) {
            node.step(now, input);
        }
    }

    fn poll(&mut self, node: &mut Node) -> Option<Output> {
        while self.outputs.is_empty() {
            let Some(mut output) = node.poll() else {
                self.outputs.append(&mut self.delayed);
                return None;
            };
            self.reads.output(self.bug, &mut output);
            self.output(output);
        }
        self.outputs.pop_front()
    }
}

impl NodeBug {
    pub(crate) fn new(bug: PlantedBug) -> Self {
        Self {
            bug,
            is_leader: false,
            count: 0,
            outputs: VecDeque::new(),
            delayed: VecDeque::new(),
            warm_start: None,
            registered: BTreeMap::new(),
            md5s: BTreeMap::new(),
            published: BTreeMap::new(),
            peer_changed: false,
            altered: BTreeSet::new(),
            deletions: BTreeMap::new(),
            tokens: BTreeMap::new(),
            reads: ReadBug::default(),
        }
    }

    /// Inputs that the node receives instead of this one.
    fn inputs(&mut self, input: Input) -> Vec<Input> {
        match (self.bug, input) {
            (PlantedBug::ClosedConnectionsIgnored, Input::Closed { .. }) => Vec::new(),
            (PlantedBug::WarmStartReadLate, input) => self.delay_warm_start(input),
            (_, Input::Peer { from, message }) => {
                let messages = self.peer_messages(message).into_iter();
                messages.map(|message| Input::Peer { from, message }).collect()
            }
            (_, Input::Request { from, id, request, authorization: None, audit: _ }) => {
                self.requests(from, id, request)
            }
            (_, input) => vec![input],
        }
    }

    fn delay_warm_start(&mut self, input: Input) -> Vec<Input> {
        if matches!(input, Input::WarmStart(_)) {
            self.warm_start = Some(input);
            return Vec::new();
        }
        self.count += 1;
        let due = self.warm_start.take_if(|_| self.count >= WARM_START_DELAY);
        due.into_iter().chain([input]).collect()
    }

    /// Requests that the node receives instead of this one.
    fn requests(&mut self, from: ConnectionId, id: RequestId, mut request: Request) -> Vec<Input> {
        let mut repeated = None;
        match (self.bug, &mut request) {
            (PlantedBug::CasCheckedEarly, Request::Config(config::Request::Write(write))) => {
                if let config::Action::Publish(changes) = &mut write.action
                    && let [change] = &mut changes[..]
                    && change.may_create
                    && self.md5s.get(&change.key) == change.cas_md5.as_ref()
                {
                    change.cas_md5 = None;
                }
            }
            (
                PlantedBug::WriteAckedWithoutQuorum,
                Request::Config(config::Request::Write(write)),
            ) if self.is_leader
                && matches!(&write.action, config::Action::Publish(all) if all[0].may_create) =>
            {
                self.altered.insert((from, id));
                let outcome = config::Outcome::Published(Revision(0));
                self.reply(from, id, Reply::Config(config::Reply::Outcome(outcome)));
            }
            (
                PlantedBug::LeaderReadsWithoutQuorum,
                Request::Fresh(Demand::Prefer(level @ Consistency::Linearizable)),
            ) if self.is_leader => {
                self.altered.insert((from, id));
                *level = Consistency::Stale;
            }
            (
                PlantedBug::FollowerReadsWithoutLeader,
                Request::Fresh(Demand::Prefer(level @ Consistency::Linearizable)),
            ) if !self.is_leader => {
                self.altered.insert((from, id));
                *level = Consistency::Stale;
            }
            (
                PlantedBug::PeerChangesNotPushed,
                Request::Naming(naming::Request::Register { .. }),
            ) => {
                self.peer_changed = false;
            }
            (PlantedBug::NoTombstones, Request::Naming(request)) => repeated = self.repeat(request),
            (
                PlantedBug::LockRenewalsIgnored,
                Request::Lock(lock::Request::Renew { token, ttl, .. }),
            ) => {
                let ttl_ms = ttl.map_or(0, |ttl| ttl.as_millis() as u64);
                let outcome = lock::Outcome::Renewed { token: *token, ttl_ms };
                self.reply(from, id, Reply::Lock(lock::Reply::Outcome(outcome)));
                return Vec::new();
            }
            (
                PlantedBug::TokensPerNode,
                Request::Lock(
                    lock::Request::Renew { token, .. }
                    | lock::Request::Release { token: Some(token), .. },
                ),
            ) => *token = self.tokens.get(&token.0).copied().unwrap_or(*token),
            _ => {}
        }
        let input = Input::Request { from, id, request, authorization: None, audit: None };
        [Some(input), repeated].into_iter().flatten().collect()
    }

    fn reply(&mut self, to: ConnectionId, id: RequestId, reply: Reply) {
        self.outputs.push_back(Output::Reply { to, id, reply });
    }

    /// Remembers the last registration of each client. When the client deregisters, returns that
    /// registration as a delayed duplicate.
    fn repeat(&mut self, request: &naming::Request) -> Option<Input> {
        match request {
            naming::Request::Register { client, .. } => {
                self.registered.insert(client.clone(), Request::Naming(request.clone()));
                None
            }
            naming::Request::Deregister { client, .. } => {
                let request = self.registered.remove(client)?;
                Some(Input::Request {
                    from: NO_CONNECTION,
                    id: RequestId(0),
                    request,
                    authorization: None,
                    audit: None,
                })
            }
            _ => None,
        }
    }

    /// Passes an output to the host, changed by the bug.
    fn output(&mut self, mut output: Output) {
        match (self.bug, &mut output) {
            (PlantedBug::CasCheckedEarly, Output::Publish(ViewUpdate::Config(update))) => {
                self.note_md5(update);
            }
            (
                PlantedBug::ConfigViewLate,
                Output::Publish(ViewUpdate::Config(config::ViewUpdate::Entry(_))),
            ) => {
                return self.delayed.push_back(output);
            }
            (
                PlantedBug::FollowerViewsLost,
                Output::Publish(ViewUpdate::Config(config::ViewUpdate::Entry(_))),
            )
            | (
                PlantedBug::FollowerNotificationsLost,
                Output::Notify { notification: Notification::Config { .. }, .. },
            ) if !self.is_leader && self.is_lost() => {
                return;
            }
            (PlantedBug::ReadyBeforeSync, Output::Publish(ViewUpdate::ReadStatus(status))) => {
                status.ready = true
            }
            (
                PlantedBug::NotificationsLost,
                Output::Notify { notification: Notification::Config { .. }, .. },
            )
            | (
                PlantedBug::PushesLost,
                Output::Notify { notification: Notification::Service { .. }, .. },
            ) if self.is_lost() => {
                return;
            }
            (
                PlantedBug::PeerChangesNotPushed,
                Output::Notify { notification: Notification::Service { .. }, .. },
            ) if self.peer_changed => return,
            (
                PlantedBug::PushesEmpty,
                Output::Notify { notification: Notification::Service { view, .. }, .. },
            ) if self.is_lost() => {
                Arc::make_mut(view).instances = naming::InstanceList::default();
            }
            (
                PlantedBug::OldListsPublished,
                Output::Publish(ViewUpdate::Naming(naming::ViewUpdate::Service(view))),
            ) => {
                let previous = self.published.insert(view.key.clone(), output.clone());
                self.outputs.push_back(output);
                return self.outputs.extend(previous);
            }
            (PlantedBug::LockReplyRepeated, Output::Reply { reply: Reply::Lock(_), .. })
                if self.count == 0 =>
            {
                self.count += 1;
                self.outputs.push_back(output.clone());
            }
            (_, Output::Reply { to, id, reply }) => {
                let altered = self.altered.remove(&(*to, *id));
                if altered && self.bug == PlantedBug::WriteAckedWithoutQuorum {
                    return;
                }
                self.change_reply(reply, altered);
            }
            _ => {}
        }
        self.outputs.push_back(output);
    }

    fn note_md5(&mut self, update: &config::ViewUpdate) {
        match update {
            config::ViewUpdate::Entry(entry) => {
                self.md5s.insert(entry.key.clone(), entry.md5.clone());
            }
            config::ViewUpdate::Removed(key) => drop(self.md5s.remove(key)),
            config::ViewUpdate::Grays(_)
            | config::ViewUpdate::Retention(_)
            | config::ViewUpdate::DeletedNames(_) => {}
        }
    }

    fn change_reply(&mut self, reply: &mut Reply, altered: bool) {
        match (self.bug, reply) {
            (
                PlantedBug::LeaderReadsWithoutQuorum | PlantedBug::FollowerReadsWithoutLeader,
                Reply::Fresh(fresh),
            ) if altered => {
                fresh.level = Consistency::Linearizable;
            }
            (PlantedBug::StaleReadsUnmarked, Reply::Fresh(fresh)) => {
                fresh.level = Consistency::Linearizable;
            }
            (PlantedBug::AllReadsMarkedStale, Reply::Fresh(fresh)) => {
                fresh.level = Consistency::Stale
            }
            (
                PlantedBug::TokensPerNode,
                Reply::Lock(lock::Reply::Outcome(
                    lock::Outcome::Granted { token, .. } | lock::Outcome::Renewed { token, .. },
                )),
            ) => *token = self.own_token(*token),
            _ => {}
        }
    }

    /// Node-local token that clients receive instead of the real token from the Raft log.
    fn own_token(&mut self, real: Token) -> Token {
        let known = self.tokens.iter().find(|(_, token)| **token == real);
        let own = known.map_or(self.tokens.len() as u64 + 1, |(own, _)| *own);
        self.tokens.insert(own, real);
        Token(own)
    }

    fn is_lost(&mut self) -> bool {
        self.count += 1;
        self.count.is_multiple_of(LOST_EVERY)
    }
}
