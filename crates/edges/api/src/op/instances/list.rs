//! GET /v1/services/{name}/instances: returns the instances of a service with their clients, from
//! all nodes. With `at=`, returns them as the nodes listed them at this time, without clients.
//!
//! Usually all nodes list the same instances. So the asking node sends the checksum of its list,
//! and a node with the same checksum replies only with its own clients. Any other node sends its
//! whole list.

mod merged;
mod own;
mod part;

use crate::{
    all_nodes,
    op::service_right,
    operation::{Context, HttpRequest, HttpResponse, JSON, Next, Plan, json, relay, respond},
    params::Params,
    problem::Problem,
};
use access::Action;
use base::NodeId;
use merged::Rows;
use own::{OwnInstances, OwnList, Scope};
use part::Part;
use std::sync::Arc;

/// The first protocol whose nodes all accept an [`AskerList`].
const CHECKSUM_PROTOCOL: u16 = 7;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let query = request.params.clone();
    let service = request.params.service(&name)?;
    let at_ms = request.params.time("at")?;
    let asker = if request.is_part { AskerList::take(&mut request.params)? } else { None };
    let right = service_right(Action::Read, &service);
    let own = OwnInstances::new(service, at_ms);
    let (all_nodes, path) = (request.all_nodes(), request.uri.path().to_owned());
    Ok(Plan::new(right, move |cx| match all_nodes.filter(|_| has_other_nodes(cx)) {
        None => answer(cx, own, asker),
        // For a past time, this node may have no list although the others have one.
        Some(uri) if at_ms.is_some() || !accepts_checksums(cx) => ask_all(cx, uri, None),
        Some(_) => own.read(cx, move |cx, registered| {
            let list = registered.describe(cx, Scope::All);
            let checksum = list.view.instances.checksum();
            let asker = AskerList { node: cx.facts.connection.node, checksum };
            ask_all(cx, asker.add_to(query).with_path(&path).into(), Some(list))
        }),
    }))
}

fn has_other_nodes(cx: &Context<'_>) -> bool {
    cx.views.cluster().is_none_or(|cluster| cluster.members.iter().any(|it| !it.is_self))
}

fn accepts_checksums(cx: &Context<'_>) -> bool {
    cx.views.cluster().is_some_and(|cluster| cluster.protocol >= CHECKSUM_PROTOCOL)
}

/// Identifies the list that the asking node already has.
#[derive(Clone, Copy)]
struct AskerList {
    node: NodeId,
    checksum: u64,
}

impl AskerList {
    fn add_to(self, mut params: Params) -> Params {
        params.set("asker", &self.node.0.to_string());
        params.set("checksum", &self.checksum.to_string());
        params
    }

    fn take(params: &mut Params) -> Result<Option<Self>, Problem> {
        let node = params.take_as("asker", "a number")?.map(NodeId);
        let checksum = params.take_as("checksum", "a number")?;
        Ok(node.zip(checksum).map(|(node, checksum)| Self { node, checksum }))
    }
}

/// Responds with the list of this node, or with the part of it that the `asker` lacks.
fn answer(cx: &Context<'_>, own: OwnInstances, asker: Option<AskerList>) -> Next {
    if asker.is_some_and(|asker| asker.node == cx.facts.connection.node) {
        return json(&Part::default());
    }
    own.read(cx, move |cx, registered| {
        if asker.is_some_and(|asker| asker.checksum == registered.view.instances.checksum()) {
            return json(&Part::from(registered.describe(cx, Scope::Local).clients));
        }
        respond_merged(vec![registered.describe(cx, Scope::All).rows()], &[])
    })
}

/// Responds with the lists of all nodes. `own` takes the place of this node's reply.
fn ask_all(cx: &Context<'_>, uri: Arc<str>, own: Option<OwnList>) -> Next {
    all_nodes::read(cx, uri, move |cx, mut responses| {
        let this = cx.facts.connection.node;
        if own.is_some() {
            responses.found.retain(|(node, _)| *node != this);
            responses.silent.retain(|node| *node != this);
        }
        all_nodes::note_stopped_nodes(cx.views, &mut responses);
        let (parts, silent) = match all_nodes::parse::<Part>(cx.views, this, responses) {
            Ok(parsed) => parsed,
            Err(response) => return relay(response),
        };
        let view = own.as_ref().map(|own| &*own.view);
        let mut lists: Vec<_> = parts.iter().map(|(_, part)| part.rows(view)).collect();
        if let Some(own) = &own {
            lists.insert(parts.partition_point(|(node, _)| *node < this), own.rows());
        }
        respond_merged(lists, &silent)
    })
}

fn respond_merged(lists: Vec<Rows<'_>>, silent: &[String]) -> Next {
    respond(HttpResponse::ok(JSON, merged::encode(lists, silent).into()))
}
