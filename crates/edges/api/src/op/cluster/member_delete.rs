//! DELETE /v1/cluster/members/{node}: removes a node from the cluster for good. With `force=true`, even if it owns slots
//! of the cache, or if remaining voters do not answer.

use crate::op::{cache, cluster_reply};
use crate::{
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{CacheStore, WriteResult};
use base::NodeId;
use edge::NodeResponse;
use membership::Outcome;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let forced = request.params.take_as("force", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(
        Right::To(Action::Write, Resource::Server),
        MemberDelete { name, node: None, forced },
    ))
}

#[derive(Debug)]
struct MemberDelete {
    /// Node name as given in the request.
    name: String,
    /// The node that had this name when the request arrived.
    node: Option<NodeId>,
    forced: bool,
}

impl Operation for MemberDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (node, forced) =
            (self.node.map_or_else(|| names::member(&self.name, cx.views), Ok)?, self.forced);
        self.node = Some(node);
        let remove =
            Next::Request(edge::Request::Cluster(membership::Request::Remove { node, forced }));
        let is_member =
            cx.views.cluster().is_some_and(|view| view.members.iter().any(|it| it.node == node));
        match reply {
            None if forced || !is_member => return Ok(remove),
            None if cache::single_owner(cx) == Some(node) => {
                return Err(refusal(format!(
                    "{} runs the cache, whose keys would be lost",
                    self.name
                )));
            }
            None => return Ok(cache::ask_all_nodes(cx, cache::status::PATH.into())),
            Some(edge::Reply::Responses { responses, silent }) => {
                return check_slots(cx, node, responses, &silent).map(|()| remove);
            }
            Some(_) => {}
        }
        match cluster_reply(cx, reply)? {
            membership::Reply::Outcome(Outcome::Done) => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            membership::Reply::Outcome(Outcome::TooManyRemoved) => Err(Problem::limit(
                "the member was not removed",
                "too many nodes were removed from this cluster already",
                "form a new cluster, and move to it",
            )),
            other => unexpected_reply(&Some(edge::Reply::Cluster(other))),
        }
    }
}

/// Fails if a store of `node` owns slots, or may own some. `responses` are those of all nodes to `GET /v1/cache`.
fn check_slots(
    cx: &Context<'_>,
    node: NodeId,
    responses: Vec<(NodeId, NodeResponse)>,
    silent: &[NodeId],
) -> Result<(), Problem> {
    let name = cx.names().of(node);
    let has_answered = responses.iter().any(|(other, _)| *other == node);
    let status = match cache::status::of_responses(cx, responses, silent) {
        Ok(Some(status)) => status,
        Ok(None) => return Ok(()),
        Err(nodes) if !nodes.contains(&name) && (has_answered || !cache::runs_stores(cx, node)) => {
            return Ok(());
        }
        Err(_) => {
            return Err(refusal(format!("the cache does not answer, so {name} may own slots")));
        }
    };
    let slots_of = |node: Option<&String>| -> usize {
        let stores = status.stores.iter().filter(|store| store.node.as_ref() == node);
        stores.map(CacheStore::slots_len).sum()
    };
    // Only a store that answers reports its node.
    let is_own = |silent: &String| silent.split('/').next() == Some(&name);
    let is_unknown = !has_answered || status.silent.iter().any(is_own);
    match (slots_of(Some(&name)), slots_of(None)) {
        (own @ 1.., _) => Err(refusal(format!("{name} owns {own} slots of the cache"))),
        (0, unknown @ 1..) if is_unknown => Err(refusal(format!(
            "{name} does not answer, and {unknown} slots of the cache belong to stores that may be its own"
        ))),
        (0, _) => Ok(()),
    }
}

fn refusal(why: String) -> Problem {
    let next = "move its slots to other nodes first (`trine cache slots` lists them), or use `--force` (`force=true`)";
    Problem::conflict("the member was not removed", why, next)
}
