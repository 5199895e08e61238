//! Plugins of the server: `GET /v3/admin/core/plugin/list` and `detail`, and the same under `/v3/console/plugin`.
//! Trine has none, so the list is empty and every name is unknown.

use crate::{
    operation::{Context, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;
use base::Consistency;

#[derive(Debug)]
pub(crate) enum ShowPlugins {
    All,
    /// The plugin with the id `type:name`.
    One(String),
}

impl ShowPlugins {
    pub(crate) fn all(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self::All.into())
    }

    pub(crate) fn one(form: &Form) -> Result<Operation, ApiError> {
        let id = format!("{}:{}", form.required("pluginType")?, form.required("pluginName")?);
        Ok(Self::One(id).into())
    }
}

impl Operate for ShowPlugins {
    fn requirement(&self) -> Requirement {
        Requirement::read(Resource::Server, Consistency::Stale)
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        match self {
            Self::All => Step::Respond(Response::json(&[(); 0])),
            Self::One(id) => Step::Fail(ApiError::not_found(format!(
                "plugin {id} not found: Trine has no plugins"
            ))),
        }
    }
}
