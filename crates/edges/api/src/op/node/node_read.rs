//! The parameter `node=` of `GET` requests, which makes the named node answer from its own state.

use crate::{
    names,
    operation::{Context, Next, Operation, unexpected_reply},
    problem::Problem,
};
use base::NodeId;
use edge::NodeRead;

/// Passes a read to one node and returns its response unchanged.
#[derive(Debug)]
pub(crate) struct ReadElsewhere {
    pub(crate) node: NodeId,
    pub(crate) read: NodeRead,
}

impl Operation for ReadElsewhere {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let node = self.node;
        match reply {
            None => {
                let cluster = cx.views.cluster();
                let is_member =
                    |view: &membership::View| view.members.iter().any(|member| member.node == node);
                if !cluster.as_deref().is_some_and(is_member) {
                    return Err(names::no_member(&cx.names().of(node)));
                }
                let (by, from, read) = (cx.quota_owner(), Some(node), self.read.clone());
                Ok(Next::Request(edge::Request::Read { by, from, read }))
            }
            Some(edge::Reply::Responses { mut responses, silent: _ }) => match responses.pop() {
                Some((_, response)) => Ok(Next::Relay(response)),
                None => Err(Problem::new(
                    503,
                    "unreachable",
                    format!("{} did not answer", cx.names().of(node)),
                    "there is no link to it, or it did not answer in time",
                    "leave out `node`, or ask this node at its own address",
                )),
            },
            other => unexpected_reply(&other),
        }
    }
}
