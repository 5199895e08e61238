//! Lists the MCP servers of a namespace, ordered by name: `GET ai/mcp/list` of the admin and
//! console APIs.

use super::{
    model::{Object, object, with_nulls},
    server::Server,
};
use crate::{
    ai_ops::search::Search,
    operation::{Operation, filter::Filter, respond},
    wire::{error::ApiError, form::Form},
};
use serde_json::json;

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let search = Search::from_http(form, "mcpName", Filter::accurate)?;
    Ok(Operation::new(Server::list_guard(&search.namespace), move |context| {
        let servers = Server::all(context, &search.namespace)?;
        respond(search.page(servers, |server| &server.index.name, item)?)
    }))
}

fn item(server: &Server) -> Object {
    let latest = server.index.version(None);
    let mut item = object(&server.index);
    item.extend(object(&json!({
        "namespaceId": &*server.namespace,
        "version": latest.map(|latest| &latest.version),
        "versionDetail": latest,
    })));
    with_nulls(item)
}
