//! Plugins of the server: `GET /v3/admin/core/plugin/list` and `detail`, and the same under
//! `/v3/console/plugin`. Trine has none, so the list is empty and every name is unknown.

use crate::{
    operation::{Guard, Operation, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;

pub(crate) fn all(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::read_node(Resource::Server), |_| respond(Response::json(&[(); 0]))))
}

pub(crate) fn one(form: &Form) -> Result<Operation, ApiError> {
    let id = format!("{}:{}", form.required("pluginType")?, form.required("pluginName")?);
    Ok(Operation::new(Guard::read_node(Resource::Server), move |_| {
        Err(ApiError::not_found(format!("plugin {id} not found: Trine has no plugins")))
    }))
}
