//! Connects `queries.rs` to the node, and answers the queries that reach this node.

use crate::{
    Node, Output, PeerPayload,
    explain::explain,
    queries::{
        self, Audience, ClientsQuery, EVENTS_MAX, Forwarded, Input, NodeQuery, QueryId, QueryReply,
        Question,
    },
    requests::Waiter,
};
use base::NodeId;
use edge::QuotaOwner;

/// Maximum number of `ClientMove`s that a node accepts in one rebalance query.
const MOVES_MAX: usize = 1000;
/// Maximum number of listeners in the reply of one node. Beyond that, the reply is a sample.
const LISTENERS_MAX: usize = 100_000;

impl Node {
    /// Steps the queries, and carries out their outputs.
    pub(crate) fn step_queries(&mut self, input: Input) {
        self.queries.step(self.now.instant, input);
        while let Some(output) = self.queries.poll() {
            match output {
                queries::Output::Send(to, message) => self.send(to, PeerPayload::Query(message)),
                queries::Output::Answer(from, id, query) => self.answer_query(from, id, query),
                queries::Output::Reply(Waiter { to, id }, reply) => self.reply(to, id, reply),
                queries::Output::Listeners(observation, buckets) => {
                    self.report_rollout(observation, Some(buckets));
                }
            }
        }
    }

    pub(crate) fn ask(&mut self, waiter: Waiter, by: QuotaOwner, question: Question) {
        self.step_queries(Input::Ask(waiter, by, question, self.audience()));
    }

    pub(crate) fn audience(&self) -> Audience {
        let mut reachable = self.peers.clone();
        reachable.insert(self.id);
        let mut all = reachable.clone();
        if let Some(members) = self.log.members() {
            all.extend(members.voters.iter().chain(&members.learners));
        }
        let stopped = all.iter().copied().filter(|node| self.planes.was_stopped(*node)).collect();
        Audience { all, reachable, stopped }
    }

    /// Answers a query of a node, which may be this one. The `host` crate answers reads, and
    /// queries about clients.
    fn answer_query(&mut self, from: NodeId, id: QueryId, query: NodeQuery) {
        match query {
            NodeQuery::Journal { subject, limit, until_ms } => {
                let limit = (limit as usize).min(EVENTS_MAX);
                let (events, dropped) =
                    explain(self.recorder.journal(), &subject, limit, until_ms.unwrap_or(u64::MAX));
                let reply = QueryReply::Journal { events, dropped };
                self.step_queries(Input::Answered(from, id, reply));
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
                self.step_queries(Input::Answered(from, id, QueryReply::Buckets(buckets)));
            }
        }
    }

    /// Sends a reply of the `host` crate. Adds the number of subscriptions, which only the registry
    /// knows.
    pub(crate) fn clients_reply(&mut self, to: NodeId, id: QueryId, mut reply: QueryReply) {
        if let QueryReply::ClientCount(count) = &mut reply {
            let subscriptions = self.planes.naming.counts().subscriptions;
            count.subscriptions = u32::try_from(subscriptions).unwrap_or(u32::MAX);
        }
        self.step_queries(Input::Answered(to, id, reply));
    }
}
