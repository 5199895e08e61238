//! Lookups for the input forms of the consoles. Autocompletes user and role names:
//! `GET /v1/auth/users/search`, `roles/search`, `/v3/auth/user/search`, `role/search`. Also checks
//! whether a role has a permission: `GET /v3/auth/permission`.

use super::accounts::permission;
use crate::{
    operation::{Context, Operate, Operation, Requirement, Step, filter::Filter},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::{Permission, Resource};
use base::Consistency;
use std::{collections::BTreeSet, sync::Arc};

#[derive(Debug)]
pub(crate) enum SearchAccounts {
    Users(Filter),
    Roles(Filter),
    Permission { role: Arc<str>, permission: Permission },
}

impl SearchAccounts {
    pub(crate) fn users(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self::Users(name_filter(form, "username")?).into())
    }

    pub(crate) fn roles(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self::Roles(name_filter(form, "role")?).into())
    }

    pub(crate) fn permission(form: &Form) -> Result<Operation, ApiError> {
        let (role, permission) = permission(form)?;
        Ok(Self::Permission { role, permission }.into())
    }
}

fn name_filter(form: &Form, parameter: &str) -> Result<Filter, ApiError> {
    let text = form.get(parameter).ok_or_else(|| ApiError::missing(parameter))?;
    Ok(Filter::containing(text.trim()))
}

fn matching<'a>(names: impl Iterator<Item = &'a Arc<str>>, filter: &Filter) -> Response {
    Response::json(&names.filter(|name| filter.matches(name)).collect::<BTreeSet<_>>())
}

impl Operate for SearchAccounts {
    fn requirement(&self) -> Requirement {
        Requirement::read(Resource::Accounts, Consistency::Linearizable)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let access = context.views.access();
        Step::Respond(match self {
            Self::Users(filter) => matching(access.users.keys(), filter),
            Self::Roles(filter) => matching(access.roles.values().flatten(), filter),
            Self::Permission { role, permission } => {
                let granted = access.permissions.get(role);
                context.transport.data(granted.is_some_and(|granted| granted.contains(permission)))
            }
        })
    }
}
