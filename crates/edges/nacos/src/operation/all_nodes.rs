//! Collects lists of clients from all nodes, because each node only knows its own connections,
//! subscribers and listeners.
//!
//! Where possible, the nodes are queried through Trine's own API, because every Trine release
//! supports these queries. Lists that only the Nacos API offers are requested through that API. In
//! both cases, each node reports only its own clients.

use crate::{
    operation::{Context, Next, Step, respond},
    wire::response::{self, Response},
};
use base::LogIndex;
use edge::{
    NodeRead, NodeResponse,
    ask::{self, Gathered},
};
use form_urlencoded::{Serializer, byte_serialize};
use serde::{Deserialize, de::DeserializeOwned};

/// Response header for incomplete results. It names the nodes that sent no valid list. Their
/// clients are missing from the response. This is a header because Nacos's response formats have no
/// field for it.
const SILENT_HEADER: &str = "x-trine-silent";

/// Response body of one node. The content is in the field `data` (Nacos API) or `items` (Trine's
/// own API).
#[derive(Deserialize)]
struct Part<T> {
    #[serde(alias = "items")]
    data: T,
}

/// Whether other nodes must be queried to answer the request. False if the cluster has only one
/// member, or if the request itself is such a query from another node.
pub(crate) fn is_needed(context: &Context<'_>) -> bool {
    !context.call.is_node_read()
        && context.views.cluster().is_some_and(|cluster| cluster.members.len() > 1)
}

/// Request to all nodes, including this one, for `/v1/{collection}/{name}/{list}`.
pub(crate) fn read_list(
    context: &Context<'_>,
    collection: &str,
    [namespace, group, name]: [&str; 3],
    list: &str,
) -> ask::Read {
    let name: String = byte_serialize(name.as_bytes()).collect();
    let path = format!("/v1/{collection}/{}/{list}", name.replace('+', "%20"));
    read(context, &path, &[("namespace", namespace), ("group", group)])
}

/// Request to all nodes, including this one, for `path`.
pub(crate) fn read(context: &Context<'_>, path: &str, parameters: &[(&str, &str)]) -> ask::Read {
    let query = Serializer::new(String::new()).extend_pairs(parameters).finish();
    let uri = format!("{path}?{query}").into();
    let read = NodeRead {
        uri,
        principal: context.call.principal.clone(),
        seen: LogIndex(0),
        address: None,
    };
    ask::Read { by: context.quota_owner(), from: None, read }
}

/// Data of a node's response; `None` if the node has sent an error.
pub(crate) fn data<T: DeserializeOwned>(response: &NodeResponse) -> Option<T> {
    let part: Part<T> = serde_json::from_str(&response.body).ok()?;
    (response.status == 200).then_some(part.data)
}

/// Sends the request, and merges the items of all nodes into one response. Nodes that sent no valid
/// list are reported in `SILENT_HEADER`.
pub(crate) fn merge<List: DeserializeOwned + IntoIterator>(
    request: ask::Read,
    encode: impl FnOnce(Vec<List::Item>) -> Response + Send + 'static,
) -> Next {
    Step::ask(request, |_, Gathered { found: mut responses, mut silent }| {
        // Sorts by node, so that every node merges the lists into the same result.
        responses.sort_by_key(|(node, _)| *node);
        let mut all = Vec::new();
        for (node, response) in responses {
            match data::<List>(&response) {
                Some(items) => all.extend(items),
                None => silent.push(node),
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
        respond(response)
    })
}
