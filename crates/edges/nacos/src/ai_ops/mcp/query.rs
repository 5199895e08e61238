//! Reads one version of an MCP server with its tools and endpoints: gRPC `QueryMcpServerRequest`,
//! and `GET ai/mcp` of the admin, console and client APIs.

use super::{
    model::{Object, object, with_nulls},
    server::{RESOURCES, TOOLS, Target, endpoints},
};
use crate::{
    ai_ops::store,
    operation::{Context, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::Form,
        request_json::RequestJson,
        response::{Response, Transport},
    },
};
use access::Action;
use serde::Deserialize;
use serde_json::json;

#[derive(Debug)]
struct QueryMcpServer {
    target: Target,
    /// Requested version; `None` means the latest version.
    version: Option<String>,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let version = form.non_blank("version").map(str::to_owned);
    Ok(QueryMcpServer { target: Target::from_http(form)?, version }.into_operation())
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Body {
        namespace_id: Option<String>,
        mcp_name: Option<String>,
        version: Option<String>,
    }
    let Body { namespace_id, mcp_name, version } = json.read()?;
    let target = Target::named(namespace_id.as_deref(), mcp_name.as_deref())?;
    Ok(QueryMcpServer { target, version }.into_operation())
}

impl QueryMcpServer {
    fn into_operation(self) -> Operation {
        self.target.clone().into_operation(Action::Read, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let detail = self.detail(context)?;
        respond(match context.transport {
            Transport::Http { .. } => Response::json(&with_nulls(detail)),
            Transport::Grpc { .. } => context.transport.ok(json!({"mcpServerDetailInfo": detail})),
        })
    }

    /// Builds the details of the requested version, in the format of Nacos's `McpServerDetailInfo`.
    fn detail(&self, context: &Context<'_>) -> Result<Object, ApiError> {
        let server = self.target.read(context)?;
        let version = server.version(self.version.as_deref())?;
        let specification = server.specification(context, &version.version)?;
        let (backends, frontends) = endpoints(context, &specification)?;
        let mut detail = object(&specification);
        detail.extend(object(&json!({
            "namespaceId": &*server.namespace,
            "version": version.version,
            "versionDetail": version,
            "allVersions": server.index.version_details,
            "backendEndpoints": backends,
            "frontendEndpoints": frontends,
        })));
        for (field, group) in [("toolSpec", TOOLS), ("resourceSpec", RESOURCES)] {
            let key = server.key(group, &version.version);
            if context.views.config(&key).is_some()
                && let Some(entry) = store::read(context, &key)?
            {
                detail.insert(field.to_owned(), store::parse(&entry)?);
            }
        }
        Ok(detail)
    }
}
