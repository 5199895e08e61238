//! Removes one version or all versions of an MCP server: `DELETE ai/mcp` of the admin and console
//! APIs. Also removes the endpoints that were given by address (type `DIRECT`).

use super::server::{RESOURCES, SPECIFICATION, TOOLS, Target, deregistrations};
use crate::{
    ai_ops::{
        commit::{Plan, RegistryChange, commit},
        store,
    },
    operation::{Context, Operation},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Action;
use edge::ask;

#[derive(Debug)]
struct RemoveMcpServer {
    target: Target,
    /// `None` means all versions.
    version: Option<String>,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let version = form.non_blank("version").map(str::to_owned);
    Ok(RemoveMcpServer { target: Target::from_http(form)?, version }.into_operation())
}

impl RemoveMcpServer {
    fn into_operation(self) -> Operation {
        Operation::new(self.target.guard(Action::Write), move |context| {
            commit(context, move |context| self.plan(context))
        })
    }

    fn plan(&self, context: &Context<'_>) -> Result<Plan, ApiError> {
        let mut server = self.target.find(context)?.ok_or_else(|| self.target.not_found())?;
        let removed = match &self.version {
            Some(name) => vec![server.version(Some(name))?.clone()],
            None => server.index.version_details.clone(),
        };
        let versions = &mut server.index.version_details;
        versions.retain(|kept| removed.iter().all(|it| it.version != kept.version));
        // If the latest version was removed, the newest remaining version becomes the latest.
        if server.index.version(None).is_none()
            && let Some(newest) = server.index.version_details.last().cloned()
        {
            let specification = server.specification(context, &newest.version)?;
            server.index.set_latest(&newest.version, &specification);
        }
        let mut plan = Plan::new(vec![server.index_change()], Response::text("ok"));
        for version in removed.iter().map(|detail| &detail.version) {
            let keys = [SPECIFICATION, TOOLS, RESOURCES].map(|group| server.key(group, version));
            let stored = keys.into_iter().filter(|key| context.views.config(key).is_some());
            plan.changes.extend(stored.map(store::remove));
            let service = server.own_service(version).key();
            let direct = deregistrations(context, &service, None)?;
            // Also removes the service, which would otherwise remain as an empty persistent
            // service. That service would prevent a later server with the same name from
            // registering ephemeral endpoints.
            let removal = (!direct.is_empty())
                .then_some(RegistryChange::RemoveService(ask::naming::RemoveService { service }));
            plan.instances.extend(direct.into_iter().chain(removal));
        }
        Ok(plan)
    }
}
