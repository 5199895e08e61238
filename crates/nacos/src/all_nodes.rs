//! Lists of clients from all nodes. Each node only knows its own subscribers and listeners.
//!
//! Nodes pass only reads of Trine's own API to each other, so this module requests and parses its lists.

use crate::{
    operation::{Context, Step},
    response::{self, Response},
};
use base::{LogIndex, NodeId};
use edge::{NodeRead, NodeResponse};
use form_urlencoded::{Serializer, byte_serialize};
use serde::{Deserialize, de::DeserializeOwned};

/// Header with the nodes whose clients are missing in a list. The formats of Nacos have no field for them.
const SILENT_HEADER: &str = "x-trine-silent";

pub(crate) fn has_other_nodes(context: &Context<'_>) -> bool {
    context.views.cluster().is_some_and(|cluster| cluster.members.len() > 1)
}

/// Requests `/v1/{collection}/{name}/{list}` from all nodes, including this one.
pub(crate) fn request(
    context: &Context<'_>,
    collection: &str,
    [namespace, group, name]: [&str; 3],
    list: &str,
) -> Step {
    let name: String = byte_serialize(name.as_bytes()).collect();
    let query = Serializer::new(String::new())
        .extend_pairs([("namespace", namespace), ("group", group)])
        .finish();
    let uri = format!("/v1/{collection}/{}/{list}?{query}", name.replace('+', "%20")).into();
    let read = NodeRead { uri, principal: context.principal.clone(), seen: LogIndex(0) };
    Step::Request(edge::Request::Read { by: context.requester(), from: None, read })
}

/// Creates the response from the items of all nodes, and names the nodes that have sent no list.
pub(crate) fn respond<T: DeserializeOwned>(
    mut responses: Vec<(NodeId, NodeResponse)>,
    mut silent: Vec<NodeId>,
    encode: impl FnOnce(Vec<T>) -> Response,
) -> Step {
    #[derive(Deserialize)]
    struct List<T> {
        items: Vec<T>,
    }
    // The result must not depend on the node that merges the lists.
    responses.sort_by_key(|(node, _)| *node);
    let mut all = Vec::new();
    for (node, response) in responses {
        match serde_json::from_str(&response.body) {
            Ok(List { items }) if response.status == 200 => all.extend(items),
            Ok(_) | Err(_) => silent.push(node),
        }
    }
    let mut response = encode(all);
    if let Response::Http(response) = &mut response
        && !silent.is_empty()
    {
        silent.sort_unstable();
        let names: Vec<String> = silent.iter().map(ToString::to_string).collect();
        response::add_header(response, SILENT_HEADER, &names.join(","));
    }
    Step::Respond(response)
}
