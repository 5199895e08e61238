//! Requests that the node answers itself.

use super::Failure;
use crate::{
    Backup as BackupHandle, BackupRefusal, Disagreement, HostReply, NodeRead, NodeResponse,
    QuotaOwner, Reply, Request,
};
use base::{Demand, Freshness, HybridTime, NodeId};
use journal::{Event, Subject};
use membership::{ClientCount, ClientMove};
use std::{collections::BTreeMap, convert::identity as wrap};

/// An answer that several nodes have contributed to.
#[derive(Clone, Debug)]
pub struct Gathered<T> {
    /// What the other nodes have answered.
    pub found: T,
    /// Nodes that did not answer.
    pub silent: Vec<NodeId>,
}

requests! {
    Fresh { consistency: Demand } [Request::Fresh(consistency)] -> Freshness
        { Reply::Fresh(freshness) => freshness }
    /// Finds the events, and the number of those that the journals have dropped.
    Explain { by: QuotaOwner, subject: Subject, limit: usize, until_ms: Option<u64> }
        -> Gathered<(Vec<Event>, u64)>
        { Reply::Events { events, dropped, silent } => Gathered { found: (events, dropped), silent } }
    /// The answer tells whether events before the first one are missing.
    Journal { after: HybridTime, limit: usize } -> (Vec<Event>, bool)
        { Reply::Journal { events, has_gap } => (events, has_gap) }
    Read { by: QuotaOwner, from: Option<NodeId>, read: NodeRead } -> Gathered<Vec<(NodeId, NodeResponse)>>
        { Reply::Responses { responses, silent } => Gathered { found: responses, silent } }
    /// Without a response, the outcome is unknown.
    Write { by: QuotaOwner, to: NodeId, write: Box<crate::NodeWrite> } -> Option<NodeResponse>
        { Reply::Responses { mut responses, .. } => responses.pop().map(|(_, response)| response) }
    Audit { search: audit::Request } [Request::Audit(search)] -> audit::Reply { Reply::Audit(found) => found }
    Agreement {} -> BTreeMap<NodeId, Vec<Disagreement>> { Reply::Agreement(peers) => peers }
    CountClients { by: QuotaOwner } -> Gathered<Vec<ClientCount>>
        { Reply::ClientCounts { counts, silent } => Gathered { found: counts, silent } }
    /// Finds the number of clients that will move.
    Rebalance { by: QuotaOwner, moves: Vec<ClientMove> } -> Gathered<u64>
        { Reply::Moved { clients, silent } => Gathered { found: clients, silent } }
    Status {} -> Box<crate::Status> { Reply::Status(status) => status }
    Backup {} -> Result<BackupHandle, BackupRefusal> { Reply::Host(HostReply::BackupBegun(begun)) => begun }
}

type Answer<T> = T;

fn read<T>(reply: Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    match reply {
        Reply::Unavailable(why) => Err(Failure::Unavailable(why)),
        reply => Ok(answer(reply)),
    }
}
