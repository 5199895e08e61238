//! Queries to all nodes. Each node has its own journal and its own clients.
//!
//! A node that receives a client's request for all events or all clients sends a query to all linked nodes and to
//! itself, and merges the replies. The merged reply names the nodes that did not reply in time, because their part is
//! missing.

use crate::{Node, Output, PeerPayload, explain::explain, rollouts::Observation};
use base::{ConnectionId, Duration, Instant, NodeId, RequestId};
use config::ConfigKey;
use edge::{NodeRead, NodeResponse, NodeWrite, QuotaOwner, Reply, Unavailable};
use journal::{Event, Subject};
use membership::{ClientCount, ClientMove, State};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of client requests that wait for other nodes. A request is accepted only if its sender has fewer
/// waiting requests than there are free slots. So one sender can use at most half of the slots. A sender is a user, or
/// the address of a client without a user.
pub const QUERIES_MAX: usize = 128;
/// Maximum wait for the replies of other nodes.
pub const REPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of events in the reply of one node.
const EVENTS_MAX: usize = 1000;
/// Maximum number of `ClientMove`s that a node accepts in one rebalance query.
const MOVES_MAX: usize = 1000;
/// Maximum number of listeners in the reply of one node. Beyond that, the reply is a sample.
const LISTENERS_MAX: usize = 100_000;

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
    /// Forwards a client's `GET` request to the node that must answer it. The `host` crate of that node creates the
    /// response.
    Read(NodeRead),
    /// Requests the rollout bucket (a hash of the client address) of each client that listens to a config.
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

/// Queries that wait for replies of other nodes.
#[derive(Debug, Default)]
pub(crate) struct Queries {
    last: u64,
    pending: BTreeMap<QueryId, PendingQuery>,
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

/// Connection, id and sender of a client's request.
type ClientRequest = (ConnectionId, RequestId, QuotaOwner);

/// Requester of a query, which receives the merged reply.
#[derive(Debug)]
enum QueryOrigin {
    Client { to: ConnectionId, request: RequestId, kind: QueryKind, by: QuotaOwner },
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
}

impl Node {
    /// Requests the newest journal events about a subject, up to a time, from all nodes.
    pub(crate) fn query_events(
        &mut self,
        request: ClientRequest,
        subject: Subject,
        limit: usize,
        until_ms: Option<u64>,
    ) {
        let wire_limit = u32::try_from(limit.min(EVENTS_MAX)).expect("a small number");
        let query = NodeQuery::Journal { subject, limit: wire_limit, until_ms };
        let queries = self.all_nodes().map(|node| (node, query.clone())).collect();
        self.send_queries(request, QueryKind::Events { limit }, queries);
    }

    /// Forwards a client's read. `from` names the node that answers it; with `None`, all nodes except stopped ones
    /// answer.
    pub(crate) fn query_read(
        &mut self,
        request: ClientRequest,
        from: Option<NodeId>,
        read: &NodeRead,
    ) {
        let nodes: Vec<NodeId> = match from {
            Some(node) => vec![node],
            None => self.all_nodes().filter(|node| !self.was_stopped(*node)).collect(),
        };
        let query = |node| (node, NodeQuery::Read(read.clone()));
        let queries = nodes.into_iter().map(query).collect();
        self.send_queries(request, QueryKind::Read, queries);
    }

    /// Forwards a client's write of a cache key.
    pub(crate) fn query_write(
        &mut self,
        request: ClientRequest,
        node: NodeId,
        write: Box<NodeWrite>,
    ) {
        self.send_queries(request, QueryKind::Read, [(node, NodeQuery::Write(write))].into());
    }

    /// Requests the number of clients from all nodes.
    pub(crate) fn count_clients(&mut self, request: ClientRequest) {
        let query = NodeQuery::Clients(ClientsQuery::Count);
        let queries = self.all_nodes().map(|node| (node, query.clone())).collect();
        self.send_queries(request, QueryKind::CountClients, queries);
    }

    /// Makes nodes ask some of their clients to connect to other nodes.
    pub(crate) fn rebalance(&mut self, request: ClientRequest, moves: &[ClientMove]) {
        let mut by_node: BTreeMap<NodeId, Vec<ClientMove>> = BTreeMap::new();
        for each in moves {
            by_node.entry(each.from).or_default().push(*each);
        }
        let query = |moves| NodeQuery::Clients(ClientsQuery::Move(moves));
        let queries = by_node.into_iter().map(|(node, moves)| (node, query(moves))).collect();
        self.send_queries(request, QueryKind::MoveClients, queries);
    }

    /// Requests the listeners of a config from all nodes, for its rollout.
    pub(crate) fn query_listeners(&mut self, observation: Observation) {
        let query = NodeQuery::Listeners(observation.rollout.clone());
        let queries = self.all_nodes().map(|node| (node, query.clone())).collect();
        self.send_queries_of(QueryOrigin::Rollout(observation), queries);
    }

    fn send_queries(
        &mut self,
        (to, request, by): ClientRequest,
        kind: QueryKind,
        queries: BTreeMap<NodeId, NodeQuery>,
    ) {
        if !self.queries.has_room(&by) {
            return self.reply(to, request, Reply::Unavailable(Unavailable::TooManyQueries));
        }
        self.send_queries_of(QueryOrigin::Client { to, request, kind, by }, queries);
    }

    fn send_queries_of(&mut self, origin: QueryOrigin, queries: BTreeMap<NodeId, NodeQuery>) {
        let is_reachable = |node: &NodeId| *node == self.id || self.peers.contains(node);
        let (awaited, silent) = queries.keys().partition(|node| is_reachable(node));
        let deadline = self.now.instant.after(REPLY_TIMEOUT);
        self.queries.last += 1;
        let id = QueryId(self.queries.last);
        let replies = BTreeMap::new();
        let pending = PendingQuery { origin, deadline, awaited, silent, replies };
        self.queries.pending.insert(id, pending);
        for (node, query) in queries {
            if node == self.id {
                self.answer_query(node, id, query);
            } else if self.peers.contains(&node) {
                self.send(node, PeerPayload::Query(QueryMessage::Query { id, query }));
            }
        }
        self.finish_query(id);
    }

    pub(crate) fn query_message(&mut self, from: NodeId, message: QueryMessage) {
        match message {
            QueryMessage::Query { id, query } => self.answer_query(from, id, query),
            QueryMessage::Reply { id, reply } => self.query_replied(from, id, reply),
        }
    }

    /// Answers a query of a node, which may be this one. The `host` crate answers reads, and queries about clients.
    fn answer_query(&mut self, from: NodeId, id: QueryId, query: NodeQuery) {
        match query {
            NodeQuery::Journal { subject, limit, until_ms } => {
                let limit = (limit as usize).min(EVENTS_MAX);
                let (events, dropped) =
                    explain(self.recorder.journal(), &subject, limit, until_ms.unwrap_or(u64::MAX));
                self.send_query_reply(from, id, QueryReply::Journal { events, dropped });
            }
            NodeQuery::Clients(mut query) => {
                if let ClientsQuery::Move(moves) = &mut query {
                    moves.truncate(MOVES_MAX);
                }
                self.outbox.push(Output::QueryClients { from, id, query });
            }
            NodeQuery::Read(read) => {
                self.outbox.push(Output::Forwarded { from, id, request: Forwarded::Read(read) });
            }
            NodeQuery::Write(write) => {
                self.outbox.push(Output::Forwarded { from, id, request: Forwarded::Write(write) });
            }
            NodeQuery::Listeners(key) => {
                let mut buckets = self.planes.config.listener_buckets(&key);
                buckets.truncate(LISTENERS_MAX);
                self.send_query_reply(from, id, QueryReply::Buckets(buckets));
            }
        }
    }

    /// Sends a reply of the `host` crate. Adds the number of subscriptions, which only the registry knows.
    pub(crate) fn clients_reply(&mut self, to: NodeId, id: QueryId, mut reply: QueryReply) {
        if let QueryReply::ClientCount(count) = &mut reply {
            let subscriptions = self.planes.naming.counts().subscriptions;
            count.subscriptions = u32::try_from(subscriptions).unwrap_or(u32::MAX);
        }
        self.send_query_reply(to, id, reply);
    }

    fn send_query_reply(&mut self, to: NodeId, id: QueryId, reply: QueryReply) {
        if to == self.id {
            return self.query_replied(to, id, reply);
        }
        self.send(to, PeerPayload::Query(QueryMessage::Reply { id, reply }));
    }

    fn query_replied(&mut self, from: NodeId, id: QueryId, reply: QueryReply) {
        let Some(pending) = self.queries.pending.get_mut(&id) else { return };
        if pending.awaited.remove(&from) {
            pending.replies.insert(from, reply);
            self.finish_query(id);
        }
    }

    /// Stops waiting for a node whose link is down.
    pub(crate) fn give_up_replies(&mut self, peer: NodeId) {
        let ids: Vec<QueryId> = self.queries.pending.keys().copied().collect();
        for id in ids {
            let pending = self.queries.pending.get_mut(&id).expect("listed above");
            if pending.awaited.remove(&peer) {
                pending.silent.insert(peer);
                self.finish_query(id);
            }
        }
    }

    /// Replies to requests whose queries have timed out, with the replies received so far.
    pub(crate) fn expire_queries(&mut self) {
        let now = self.now.instant;
        let expired = self.queries.pending.iter().filter(|(_, pending)| pending.deadline <= now);
        let expired: Vec<QueryId> = expired.map(|(id, _)| *id).collect();
        for id in expired {
            let pending = self.queries.pending.get_mut(&id).expect("listed above");
            let awaited = std::mem::take(&mut pending.awaited);
            pending.silent.extend(awaited);
            self.finish_query(id);
        }
    }

    /// Sends the merged reply if no node is awaited any more.
    fn finish_query(&mut self, id: QueryId) {
        let pending = &mut self.queries.pending;
        if pending.get(&id).is_none_or(|pending| !pending.awaited.is_empty()) {
            return;
        }
        let PendingQuery { origin, silent, replies, .. } =
            pending.remove(&id).expect("looked at above");
        match origin {
            QueryOrigin::Client { to, request, kind, by: _ } => {
                self.reply(to, request, kind.merge(replies, silent));
            }
            QueryOrigin::Rollout(observation) => {
                let buckets = replies.into_values().map(|reply| match reply {
                    QueryReply::Buckets(buckets) => buckets,
                    _ => Vec::new(),
                });
                self.report_rollout(observation, Some(buckets.collect()));
            }
        }
    }

    /// Whether a node has announced a planned stop. Such a node has no clients, so queries for
    /// client data can skip it.
    pub(crate) fn was_stopped(&self, node: NodeId) -> bool {
        let mut members = self.planes.membership.view().members.iter();
        members.any(|member| member.node == node && member.state == State::Left)
    }

    /// This node, its peers, and Raft members without a link.
    fn all_nodes(&self) -> impl Iterator<Item = NodeId> {
        let members = self.log.members();
        let members =
            members.iter().flat_map(|all| all.voters.iter().chain(&all.learners).copied());
        let all: BTreeSet<NodeId> =
            self.peers.iter().copied().chain([self.id]).chain(members).collect();
        all.into_iter()
    }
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
            let (to, request) = (crate::NO_CLIENT, RequestId(queries.last));
            let (kind, by) = (QueryKind::Events { limit: 1 }, by.clone());
            let origin = QueryOrigin::Client { to, request, kind, by };
            let (awaited, silent, replies) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
            let deadline = Instant::START;
            let pending = PendingQuery { origin, deadline, awaited, silent, replies };
            queries.pending.insert(QueryId(queries.last), pending);
            accepted += 1;
        }
        accepted
    }

    #[test]
    fn client_at_query_limit_leaves_room_for_others() {
        let user = |name: &str| Principal::User(name.into());
        let expected = [QUERIES_MAX / 2, 0, QUERIES_MAX / 4, QUERIES_MAX / 8];
        let mut queries = Queries::default();
        // The limit is per user, so `ann` gets no further slots from a second address.
        let users = [("ann", "a"), ("ann", "b"), ("bob", "a"), ("eve", "a")];
        assert_eq!(users.map(|(name, from)| fill(&mut queries, &user(name), from)), expected);
        let mut queries = Queries::default();
        let addresses = ["10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3"];
        assert_eq!(addresses.map(|from| fill(&mut queries, &Principal::Open, from)), expected);
    }
}
