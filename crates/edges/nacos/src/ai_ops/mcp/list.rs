//! Lists the MCP servers of a namespace, ordered by name: `GET ai/mcp/list` of the admin and console APIs.

use super::{
    model::{Object, object},
    server::Server,
};
use crate::{
    ai_ops::search::Search,
    operation::{Context, Operate, Operation, Requirement, Step, filter::Filter},
    wire::{error::ApiError, form::Form},
};
use serde_json::json;

#[derive(Debug)]
pub(crate) struct ListMcpServers(Search);

impl ListMcpServers {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self(Search::from_http(form, "mcpName", Filter::accurate)?).into())
    }
}

fn item(server: &Server) -> Object {
    let latest = server.index.version(None);
    let mut item = object(&server.index);
    item.extend(object(&json!({
        "namespaceId": &*server.namespace,
        "version": latest.map(|latest| &latest.version),
        "versionDetail": latest,
    })));
    item
}

impl Operate for ListMcpServers {
    fn requirement(&self) -> Requirement {
        Server::list_requirement(&self.0.namespace)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let servers = Server::all(context, &self.0.namespace);
        let page = servers.map(|all| self.0.page(all, |server| &server.index.name, item));
        page.map_or_else(Step::Fail, Step::Respond)
    }
}
