//! Lookups for the input forms of the consoles. Autocompletes user and role names:
//! `GET /v1/auth/users/search`, `roles/search`, `/v3/auth/user/search`, `role/search`. Also checks
//! whether a role has a permission: `GET /v3/auth/permission`.

use super::accounts::{read_guard, read_permission};
use crate::{
    operation::{Operation, filter::Filter, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use std::{collections::BTreeSet, sync::Arc};

pub(crate) fn users(form: &Form) -> Result<Operation, ApiError> {
    let filter = name_filter(form, "username")?;
    Ok(Operation::new(read_guard(), move |context| {
        respond(matching(context.views.access().user_names(), &filter))
    }))
}

pub(crate) fn roles(form: &Form) -> Result<Operation, ApiError> {
    let filter = name_filter(form, "role")?;
    Ok(Operation::new(read_guard(), move |context| {
        respond(matching(context.views.access().roles.values().flatten(), &filter))
    }))
}

pub(crate) fn permission(form: &Form) -> Result<Operation, ApiError> {
    let (role, permission) = read_permission(form)?;
    Ok(Operation::new(read_guard(), move |context| {
        let access = context.views.access();
        let granted = access.permissions.get(&role);
        respond(
            context.transport.data(granted.is_some_and(|granted| granted.contains(&permission))),
        )
    }))
}

fn name_filter(form: &Form, parameter: &str) -> Result<Filter, ApiError> {
    let text = form.get(parameter).ok_or_else(|| ApiError::missing(parameter))?;
    Ok(Filter::containing(text.trim()))
}

fn matching<'a>(names: impl Iterator<Item = &'a Arc<str>>, filter: &Filter) -> Response {
    Response::json(&names.filter(|name| filter.matches(name)).collect::<BTreeSet<_>>())
}
