//! Late replies to the queries of a node.

use super::{Cluster, client};
use crate::{Input, Output, PeerMessage, PeerPayload, QueryId, QueryMessage, QueryReply};
use base::{ConnectionId, Duration, HybridTime, NodeId, RequestId};
use edge::{Reply, Request};
use membership::ClientMove;

impl Cluster {
    /// Lets `asker` query `peer`, which receives nothing. Returns the id of the query.
    fn lose_query(&mut self, asker: NodeId, peer: NodeId) -> QueryId {
        let moves = vec![ClientMove { from: peer, to: asker, clients: 1 }];
        let request = Input::Request {
            from: ConnectionId { node: asker, boot: HybridTime(1), counter: 1 },
            id: RequestId(1),
            request: Request::Rebalance { by: client(), moves },
            authorization: None,
            audit: None,
        };
        let node = self.nodes.get_mut(&asker).expect("it runs");
        node.step(self.now, request);
        loop {
            if let Output::Peer { message, .. } = node.poll().expect("a query")
                && let PeerPayload::Query(QueryMessage::Query { id, .. }) = message.payload
            {
                return id;
            }
        }
    }
}

#[test]
fn reply_to_former_run_answers_no_query() {
    let mut cluster = Cluster::new(3, false);
    cluster.wait(Duration::from_secs(5));
    let [asker, peer] = ["a", "b"].map(|name| cluster.named(name));
    let former = cluster.lose_query(asker, peer);
    cluster.kill(asker);
    cluster.start(asker);
    cluster.wait(Duration::from_secs(5));
    cluster.lose_query(asker, peer);
    let reply = QueryMessage::Reply { id: former, reply: QueryReply::Moved(1) };
    let message = PeerMessage::unsent(PeerPayload::Query(reply));
    cluster.step(asker, Input::Peer { from: peer, message });
    cluster.wait(Duration::from_secs(2));
    assert_eq!(cluster.replies, [(RequestId(1), Reply::Moved { clients: 0, silent: vec![peer] })]);
}
