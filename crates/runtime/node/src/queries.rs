//! Queries to all nodes. Each node has its own journal and its own clients.
//!
//! A node that receives a client's request for all events or all clients sends a query to all
//! linked nodes and to itself, and merges the replies. The merged reply names the nodes that did
//! not reply in time, because their part is missing.

use crate::{requests::Waiter, rollouts::Observation};
use base::{Duration, HybridTime, Instant, NodeId};
use config::ConfigKey;
use edge::{NodeRead, NodeResponse, NodeWrite, QuotaOwner, Reply, Unavailable};
use journal::{Event, Subject};
use membership::{ClientCount, ClientMove};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum number of client requests that wait for other nodes. A request is accepted only if its
/// sender has fewer waiting requests than there are free slots. So one sender can use at most half
/// of the slots. A sender is a user, or the address of a client without a user.
pub const QUERIES_MAX: usize = 128;
/// Maximum size of the responses that wait for those of slower nodes, for all requests together.
const HELD_BYTES_MAX: usize = 128 << 20;
/// Maximum wait for the replies of other nodes.
pub const REPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of events in the reply of one node.
pub(crate) const EVENTS_MAX: usize = 1000;

/// Identifies a query of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct QueryId(pub u64);

/// Message between the node that merges the replies and another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueryMessage {
    /// Requests a reply. If the query is lost, its sender stops waiting after a timeout.
    Query { id: QueryId, query: NodeQuery },
    /// Reply to a query. If it is lost, its receiver stops waiting after a timeout.
    Reply {
        id: QueryId,
        /// The sender's part of the merged reply.
        reply: QueryReply,
    },
}

/// Query from one node to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeQuery {
    /// Requests journal events.
    Journal {
        subject: Subject,
        /// Maximum number of events. The newest ones are returned.
        limit: u32,
        /// Only events up to this time are returned, in Unix milliseconds; `None` for no limit.
        until_ms: Option<u64>,
    },
    /// Requests a count or a move of clients.
    Clients(ClientsQuery),
    /// Forwards a client's `GET` request to the node that must answer it. The `host` crate of that
    /// node creates the response.
    Read(NodeRead),
    /// Requests the rollout bucket (a hash of the client address) of each client that listens to a
    /// config.
    Listeners(ConfigKey),
    /// Like `Read`, for the write of a cache key.
    Write(Box<NodeWrite>),
}

/// A client's request that another node has received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Forwarded {
    Read(NodeRead),
    Write(Box<NodeWrite>),
}

/// Query about the clients of a node. Only the `host` crate can answer it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClientsQuery {
    /// Counts the clients.
    Count,
    /// Asks clients of the receiving node to connect to other nodes. Replaces an unfinished move.
    Move(Vec<ClientMove>),
}

/// Reply of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueryReply {
    /// Reply to `Journal`.
    Journal {
        /// The events, oldest first.
        events: Vec<Event>,
        /// Number of events that the journal has dropped since the node started.
        dropped: u64,
    },
    /// Reply to `Clients(Count)`.
    ClientCount(ClientCount),
    /// Reply to `Clients(Move)`: number of clients that are being asked to move.
    Moved(u32),
    /// Reply to `Read` and `Write`.
    Response(NodeResponse),
    /// Reply to `Listeners`.
    Buckets(Vec<u64>),
}

/// A client's request that other nodes must answer.
pub(crate) enum Question {
    /// The newest journal events about a subject, up to a time, from all nodes.
    Events { subject: Subject, limit: usize, until_ms: Option<u64> },
    /// A read that `node` answers. With `None`, all nodes except stopped ones answer.
    Read { node: Option<NodeId>, read: NodeRead },
    /// The write of a cache key.
    Write { node: NodeId, write: Box<NodeWrite> },
    /// The number of clients of each node.
    CountClients,
    /// Makes nodes ask some of their clients to connect to other nodes.
    Rebalance(Vec<ClientMove>),
}

/// The nodes that can be queried at one moment.
pub(crate) struct Audience {
    /// This node, its peers, and Raft members without a link.
    pub(crate) all: BTreeSet<NodeId>,
    /// This node and its peers.
    pub(crate) reachable: BTreeSet<NodeId>,
    /// Nodes that have announced a planned stop. They have no clients.
    pub(crate) stopped: BTreeSet<NodeId>,
}

pub(crate) enum Input {
    Ask(Waiter, QuotaOwner, Question, Audience),
    /// Requests the listeners of a config from all nodes, for its rollout.
    AskListeners(Observation, Audience),
    Message(NodeId, QueryMessage),
    /// The result of `Output::Answer`.
    Answered(NodeId, QueryId, QueryReply),
    PeerDown(NodeId),
    Wake,
}

pub(crate) enum Output {
    Send(NodeId, QueryMessage),
    /// Answer the query of a node, which may be this one. `Input::Answered` follows.
    Answer(NodeId, QueryId, NodeQuery),
    Reply(Waiter, Reply),
    /// The result of `Input::AskListeners`: the rollout buckets of each node that has replied.
    Listeners(Observation, Vec<Vec<u64>>),
}

/// Queries that wait for replies of other nodes.
pub(crate) struct Queries {
    me: NodeId,
    last: u64,
    pending: BTreeMap<QueryId, PendingQuery>,
    outputs: VecDeque<Output>,
}

#[derive(Debug)]
struct PendingQuery {
    origin: QueryOrigin,
    deadline: Instant,
    /// Nodes that have not replied yet.
    awaited: BTreeSet<NodeId>,
    /// Nodes that did not reply in time, or have no link.
    silent: BTreeSet<NodeId>,
    replies: BTreeMap<NodeId, QueryReply>,
}

impl PendingQuery {
    /// Size of the responses so far.
    fn held_bytes(&self) -> usize {
        let sizes = self.replies.values().map(|reply| match reply {
            QueryReply::Response(response) => response.body.len(),
            QueryReply::Journal { .. }
            | QueryReply::ClientCount(_)
            | QueryReply::Moved(_)
            | QueryReply::Buckets(_) => 0,
        });
        sizes.sum()
    }
}

/// Requester of a query, which receives the merged reply.
#[derive(Debug)]
enum QueryOrigin {
    Client { waiter: Waiter, kind: QueryKind, by: QuotaOwner },
    Rollout(Observation),
}

/// Kind of the merged reply to a client.
#[derive(Debug)]
enum QueryKind {
    Events { limit: usize },
    Read,
    CountClients,
    MoveClients,
}

impl Queries {
    /// The ids count from `generation`, so a reply to an earlier run matches no query of this one.
    pub(crate) fn new(me: NodeId, generation: HybridTime) -> Self {
        Self { me, last: generation.0, pending: BTreeMap::new(), outputs: VecDeque::new() }
    }

    pub(crate) fn step(&mut self, now: Instant, input: Input) {
        match input {
            Input::Ask(waiter, by, ..) if !self.has_room(&by) => {
                let reply = Reply::Unavailable(Unavailable::TooManyQueries);
                self.outputs.push_back(Output::Reply(waiter, reply));
            }
            Input::Ask(waiter, by, question, audience) => {
                let (kind, queries) = question.into_queries(&audience);
                self.start(now, QueryOrigin::Client { waiter, kind, by }, queries, &audience);
            }
            Input::AskListeners(observation, audience) => {
                let queries =
                    to_each(&audience.all, &NodeQuery::Listeners(observation.rollout.clone()));
                self.start(now, QueryOrigin::Rollout(observation), queries, &audience);
            }
            Input::Message(from, QueryMessage::Query { id, query }) => {
                self.outputs.push_back(Output::Answer(from, id, query));
            }
            Input::Message(from, QueryMessage::Reply { id, reply }) => {
                self.replied(from, id, reply)
            }
            Input::Answered(to, id, reply) if to == self.me => self.replied(to, id, reply),
            Input::Answered(to, id, reply) => {
                self.outputs.push_back(Output::Send(to, QueryMessage::Reply { id, reply }));
            }
            Input::PeerDown(peer) => self.give_up_replies(peer),
            Input::Wake => self.expire(now),
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.pending.values().map(|pending| pending.deadline).min()
    }

    /// Whether another request of this sender may wait.
    fn has_room(&self, by: &QuotaOwner) -> bool {
        let (mut all, mut own) = (0, 0);
        for pending in self.pending.values() {
            if let QueryOrigin::Client { by: other, .. } = &pending.origin {
                all += 1;
                own += usize::from(other == by);
            }
        }
        own < QUERIES_MAX.saturating_sub(all)
    }

    fn start(
        &mut self,
        now: Instant,
        origin: QueryOrigin,
        queries: BTreeMap<NodeId, NodeQuery>,
        audience: &Audience,
    ) {
        let (awaited, silent) =
            queries.keys().copied().partition(|node| audience.reachable.contains(node));
        let deadline = now.after(REPLY_TIMEOUT);
        self.last += 1;
        let id = QueryId(self.last);
        let replies = BTreeMap::new();
        self.pending.insert(id, PendingQuery { origin, deadline, awaited, silent, replies });
        for (node, query) in queries {
            if node == self.me {
                self.outputs.push_back(Output::Answer(node, id, query));
            } else if audience.reachable.contains(&node) {
                self.outputs.push_back(Output::Send(node, QueryMessage::Query { id, query }));
            }
        }
        self.finish(id);
    }

    fn replied(&mut self, from: NodeId, id: QueryId, reply: QueryReply) {
        let Some(pending) = self.pending.get_mut(&id) else { return };
        if pending.awaited.remove(&from) {
            pending.replies.insert(from, reply);
            self.finish(id);
            self.limit_held_bytes();
        }
    }

    /// Above [`HELD_BYTES_MAX`], fails the request that holds the most, so that small ones go on.
    /// That frees at least as much as the last reply has added. It is never a write, because a
    /// write ends with its only reply.
    fn limit_held_bytes(&mut self) {
        let requests = self.pending.iter().filter_map(|(id, pending)| match &pending.origin {
            QueryOrigin::Client { waiter, .. } => Some((pending.held_bytes(), *id, *waiter)),
            QueryOrigin::Rollout(_) => None,
        });
        let held: usize = requests.clone().map(|(bytes, ..)| bytes).sum();
        if held <= HELD_BYTES_MAX {
            return;
        }
        let (_, id, waiter) = requests.max().expect("some request holds the bytes");
        self.pending.remove(&id);
        let reply = Reply::Unavailable(Unavailable::TooManyQueries);
        self.outputs.push_back(Output::Reply(waiter, reply));
    }

    /// Stops waiting for a node whose link is down.
    fn give_up_replies(&mut self, peer: NodeId) {
        let ids: Vec<QueryId> = self.pending.keys().copied().collect();
        for id in ids {
            let pending = self.pending.get_mut(&id).expect("listed above");
            if pending.awaited.remove(&peer) {
                pending.silent.insert(peer);
                self.finish(id);
            }
        }
    }

    /// Replies to requests whose queries have timed out, with the replies received so far.
    fn expire(&mut self, now: Instant) {
        let expired = self.pending.iter().filter(|(_, pending)| pending.deadline <= now);
        let expired: Vec<QueryId> = expired.map(|(id, _)| *id).collect();
        for id in expired {
            let pending = self.pending.get_mut(&id).expect("listed above");
            let awaited = std::mem::take(&mut pending.awaited);
            pending.silent.extend(awaited);
            self.finish(id);
        }
    }

    /// Sends the merged reply if no node is awaited any more.
    fn finish(&mut self, id: QueryId) {
        let pending = &mut self.pending;
        if pending.get(&id).is_none_or(|pending| !pending.awaited.is_empty()) {
            return;
        }
        let PendingQuery { origin, silent, replies, .. } =
            pending.remove(&id).expect("looked at above");
        match origin {
            QueryOrigin::Client { waiter, kind, by: _ } => {
                self.outputs.push_back(Output::Reply(waiter, kind.merge(replies, silent)));
            }
            QueryOrigin::Rollout(observation) => {
                let buckets = replies.into_values().map(|reply| match reply {
                    QueryReply::Buckets(buckets) => buckets,
                    _ => Vec::new(),
                });
                self.outputs.push_back(Output::Listeners(observation, buckets.collect()));
            }
        }
    }
}

impl Question {
    fn into_queries(self, audience: &Audience) -> (QueryKind, BTreeMap<NodeId, NodeQuery>) {
        match self {
            Self::Events { subject, limit, until_ms } => {
                let wire_limit = u32::try_from(limit.min(EVENTS_MAX)).expect("a small number");
                let query = NodeQuery::Journal { subject, limit: wire_limit, until_ms };
                (QueryKind::Events { limit }, to_each(&audience.all, &query))
            }
            Self::Read { node: Some(node), read } => {
                (QueryKind::Read, [(node, NodeQuery::Read(read))].into())
            }
            Self::Read { node: None, read } => {
                let running = &audience.all - &audience.stopped;
                (QueryKind::Read, to_each(&running, &NodeQuery::Read(read)))
            }
            Self::Write { node, write } => {
                (QueryKind::Read, [(node, NodeQuery::Write(write))].into())
            }
            Self::CountClients => {
                let query = NodeQuery::Clients(ClientsQuery::Count);
                (QueryKind::CountClients, to_each(&audience.all, &query))
            }
            Self::Rebalance(moves) => {
                let mut by_node: BTreeMap<NodeId, Vec<ClientMove>> = BTreeMap::new();
                for each in moves {
                    by_node.entry(each.from).or_default().push(each);
                }
                let query = |(node, moves)| (node, NodeQuery::Clients(ClientsQuery::Move(moves)));
                (QueryKind::MoveClients, by_node.into_iter().map(query).collect())
            }
        }
    }
}

fn to_each(nodes: &BTreeSet<NodeId>, query: &NodeQuery) -> BTreeMap<NodeId, NodeQuery> {
    nodes.iter().map(|node| (*node, query.clone())).collect()
}

impl QueryKind {
    /// Merges all replies into one. A node that sent the wrong kind of reply counts as silent.
    fn merge(self, replies: BTreeMap<NodeId, QueryReply>, mut silent: BTreeSet<NodeId>) -> Reply {
        let (mut journals, mut dropped) = (Vec::new(), 0_u64);
        let (mut responses, mut counts, mut moved) = (Vec::new(), Vec::new(), 0_u64);
        for (node, reply) in replies {
            match (&self, reply) {
                (Self::Events { .. }, QueryReply::Journal { mut events, dropped: lost }) => {
                    events.truncate(EVENTS_MAX);
                    journals.push(events);
                    dropped = dropped.saturating_add(lost);
                }
                (Self::Read, QueryReply::Response(response)) => responses.push((node, response)),
                (Self::CountClients, QueryReply::ClientCount(count)) => {
                    counts.push(ClientCount { node, ..count });
                }
                (Self::MoveClients, QueryReply::Moved(clients)) => moved += u64::from(clients),
                (
                    Self::Events { .. } | Self::Read | Self::CountClients | Self::MoveClients,
                    QueryReply::Journal { .. }
                    | QueryReply::ClientCount(_)
                    | QueryReply::Moved(_)
                    | QueryReply::Response(_)
                    | QueryReply::Buckets(_),
                ) => {
                    silent.insert(node);
                }
            }
        }
        let silent = silent.into_iter().collect();
        match self {
            Self::Events { limit } => {
                let mut events = journal::merge(journals);
                events.drain(..events.len().saturating_sub(limit));
                Reply::Events { events, dropped, silent }
            }
            Self::Read => Reply::Responses { responses, silent },
            Self::CountClients => Reply::ClientCounts { counts, silent },
            Self::MoveClients => Reply::Moved { clients: moved, silent },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::Principal;

    /// Lets a client send requests until one is refused. Returns the number of accepted ones.
    fn fill(queries: &mut Queries, principal: &Principal, address: &str) -> usize {
        let by = QuotaOwner::new(principal, &address.into());
        let mut accepted = 0;
        while queries.has_room(&by) {
            queries.last += 1;
            let waiter = Waiter { to: crate::NO_CLIENT, id: base::RequestId(queries.last) };
            let (kind, by) = (QueryKind::Events { limit: 1 }, by.clone());
            let origin = QueryOrigin::Client { waiter, kind, by };
            let (awaited, silent, replies) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
            let deadline = Instant::START;
            let pending = PendingQuery { origin, deadline, awaited, silent, replies };
            queries.pending.insert(QueryId(queries.last), pending);
            accepted += 1;
        }
        accepted
    }

    #[test]
    fn largest_read_fails_if_too_many_bytes_are_held() {
        let mut queries = Queries::new(NodeId(1), HybridTime(0));
        let nodes = BTreeSet::from([NodeId(1), NodeId(2)]);
        for id in 1..=3 {
            let waiter = Waiter { to: crate::NO_CLIENT, id: base::RequestId(id) };
            let principal = Principal::Open;
            let by = QuotaOwner::new(&principal, &"10.0.0.1".into());
            let read =
                NodeRead { uri: "/".into(), principal, seen: base::LogIndex(0), address: None };
            let question = Question::Read { node: None, read };
            let audience =
                Audience { all: nodes.clone(), reachable: nodes.clone(), stopped: BTreeSet::new() };
            queries.step(Instant::START, Input::Ask(waiter, by, question, audience));
        }
        queries.outputs.clear();
        let mut respond = |node, id, bytes| {
            let response =
                NodeResponse { status: 200, headers: Vec::new(), body: "x".repeat(bytes) };
            queries.replied(NodeId(node), QueryId(id), QueryReply::Response(response));
            let Output::Reply(waiter, reply) = queries.poll()? else { panic!("not a reply") };
            Some((waiter.id.0, reply))
        };
        assert_eq!(respond(1, 1, 1), None);
        assert_eq!(respond(1, 2, HELD_BYTES_MAX - 1), None);
        assert_eq!(respond(1, 3, 1), Some((2, Reply::Unavailable(Unavailable::TooManyQueries))));
        assert_eq!(respond(2, 2, 1), None);
        assert!(matches!(respond(2, 1, 1), Some((1, Reply::Responses { .. }))));
        assert!(matches!(respond(2, 3, 1), Some((3, Reply::Responses { .. }))));
    }

    #[test]
    fn client_at_query_limit_leaves_room_for_others() {
        let user = |name: &str| Principal::User(name.into());
        let expected = [QUERIES_MAX / 2, 0, QUERIES_MAX / 4, QUERIES_MAX / 8];
        let mut queries = Queries::new(NodeId(1), HybridTime(0));
        // The limit is per user, so `ann` gets no further slots from a second address.
        let users = [("ann", "a"), ("ann", "b"), ("bob", "a"), ("eve", "a")];
        assert_eq!(users.map(|(name, from)| fill(&mut queries, &user(name), from)), expected);
        let mut queries = Queries::new(NodeId(1), HybridTime(0));
        let addresses = ["10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3"];
        assert_eq!(addresses.map(|from| fill(&mut queries, &Principal::Open, from)), expected);
    }
}
