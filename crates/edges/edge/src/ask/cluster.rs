//! Requests about the members of the cluster: see [`membership::Request`].

use super::{Failure, unavailable};
use crate::Request::Cluster as wrap;
use base::{Duration, NodeId};
use membership::{JoinToken, Outcome, Reply, Request, TokenId};

requests! {
    /// The answer is `None` if there are too many tokens.
    MakeToken { ttl: Duration, reusable: bool } -> Option<JoinToken> {
        Reply::Outcome(Outcome::Token(token)) => Some(token),
        Reply::Outcome(Outcome::TooManyTokens) => None,
    }
    EndToken { id: TokenId } [Request::EndToken(id)] -> () { Reply::Outcome(Outcome::Done) => () }
    /// The answer is `false` if too many nodes were removed already.
    Remove { node: NodeId, forced: bool } -> bool {
        Reply::Outcome(Outcome::Done) => true,
        Reply::Outcome(Outcome::TooManyRemoved) => false,
    }
    TransferLeader { node: NodeId } [Request::TransferLeader(node)] -> NodeId { Reply::Leads(node) => node }
    /// The answer is `false` if there was no upgrade to finalize.
    FinalizeUpgrade {} [Request::FinalizeUpgrade] -> bool {
        Reply::Outcome(Outcome::Done) => true,
        Reply::AlreadyFinalized => false,
    }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Cluster(reply) = reply else { return Err(unavailable(reply)) };
    match reply {
        Reply::Refused(why) => Err(Failure::Cluster(why)),
        reply => Ok(answer(reply)),
    }
}
