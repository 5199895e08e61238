//! The parameter `node=` of `GET` requests, which makes the named node answer from its own state.

use crate::{
    names,
    operation::{Api, Context, Next, Step},
    problem::Problem,
};
use base::NodeId;
use edge::{NodeRead, NodeResponse, Then, ask};

/// Passes a read to one node.
pub(crate) fn ask(
    cx: &Context<'_>,
    node: NodeId,
    read: NodeRead,
    then: impl Then<Api, NodeResponse>,
) -> Next {
    if !cx.views.cluster().is_some_and(|view| view.members.iter().any(|it| it.node == node)) {
        return Err(names::no_member(&cx.names().of(node)));
    }
    let request = ask::Read { by: cx.quota_owner(), from: Some(node), read };
    Step::ask(request, move |cx, mut responses| match responses.found.pop() {
        Some((_, response)) => then(cx, response),
        None => Err(Problem::new(
            503,
            "unreachable",
            format!("{} did not answer", cx.names().of(node)),
            "there is no link to it, or it did not answer in time",
            "leave out `node`, or ask this node at its own address",
        )),
    })
}
