//! Users, roles and permissions: `/v1/auth/users`, `/v1/auth/roles`, `/v1/auth/permissions`, and
//! the same under `/v3/auth`.

use super::{
    account_search,
    administrator::{hash, password},
    outcome::{Applied, apply},
};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, filter::Filter, respond},
    wire::{error::ApiError, form::Form, paging::Paging, response::Response},
};
use access::{Change, Permission, Resource};
use base::Consistency;
use serde::Serialize;
use std::sync::Arc;

fn required(form: &Form, name: &str) -> Result<Arc<str>, ApiError> {
    form.required(name).map(Arc::from)
}

pub(super) fn read_permission(form: &Form) -> Result<(Arc<str>, Permission), ApiError> {
    let (role, resource) = (required(form, "role")?, required(form, "resource")?);
    let action = required(form, "action")?;
    if !["r", "w", "rw"].contains(&&*action) {
        return Err(ApiError::caused("invalid action: r, w or rw are taken"));
    }
    Ok((role, Permission { resource, action }))
}

/// A change that needs no password hash. `success_text` is Nacos's text for its success.
fn direct(change: Change, success_text: &'static str) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::write(Resource::Accounts), move |_| {
        apply_change(change, success_text)
    }))
}

pub(crate) fn create_user(form: &Form) -> Result<Operation, ApiError> {
    let name = required(form, "username")?;
    let password = password(form, "password");
    Ok(Operation::new(Guard::write(Resource::Accounts), |context| {
        Step::ask(hash(context, password, None)?, |_, password_hash| {
            apply_change(Change::CreateUser { name, password_hash }, "create user ok!")
        })
    }))
}

pub(crate) fn set_password(form: &Form) -> Result<Operation, ApiError> {
    let name = required(form, "username")?;
    let password = password(form, "newPassword");
    Ok(Operation::new(Guard::write(Resource::Password(name.clone())), |context| {
        let access = context.views.access();
        let authorized_at = (context.call.principal.name() == &*name).then_some(access.revision);
        let request = hash(context, password, access.password_hash(&name))?;
        Step::ask(request, move |_, password_hash| {
            let change =
                Change::ChangePassword { name, password_hash, keeps_tokens: false, authorized_at };
            apply_change(change, "update user ok!")
        })
    }))
}

pub(crate) fn remove_user(form: &Form) -> Result<Operation, ApiError> {
    direct(Change::RemoveUser { name: required(form, "username")? }, "delete user ok!")
}

pub(crate) fn grant(form: &Form) -> Result<Operation, ApiError> {
    let (user, role) = (required(form, "username")?, required(form, "role")?);
    direct(Change::Grant { user, role }, "add role ok!")
}

pub(crate) fn revoke(form: &Form) -> Result<Operation, ApiError> {
    let role = required(form, "role")?;
    match form.non_blank("username") {
        Some(user) => {
            let change = Change::Revoke { user: Some(user.into()), role };
            direct(change, "delete role of user ok!")
        }
        None => direct(Change::Revoke { user: None, role }, "delete role ok!"),
    }
}

pub(crate) fn permit(form: &Form) -> Result<Operation, ApiError> {
    let (role, permission) = read_permission(form)?;
    direct(Change::Permit { role, permission }, "add permission ok!")
}

pub(crate) fn forbid(form: &Form) -> Result<Operation, ApiError> {
    let (role, permission) = read_permission(form)?;
    direct(Change::Forbid { role, permission }, "delete permission ok!")
}

fn apply_change(change: Change, success_text: &'static str) -> Next {
    let is_removal =
        matches!(change, Change::RemoveUser { .. } | Change::Revoke { .. } | Change::Forbid { .. });
    let created =
        if let Change::CreateUser { name, .. } = &change { Some(name.clone()) } else { None };
    apply(change, move |context, applied| match applied {
        Applied::Exists(kind) => Err(ApiError::caused(match created {
            Some(name) => format!("user '{name}' already exist!"),
            None => format!("{kind} already exist!"),
        })),
        Applied::Unknown(kind) if !is_removal => {
            Err(ApiError::caused(format!("{kind} not exist!")))
        }
        Applied::Changed | Applied::Unchanged | Applied::Unknown(_) => {
            respond(context.transport.data(success_text))
        }
    })
}

pub(super) fn read_guard() -> Guard {
    Guard::read(Resource::Accounts, Consistency::Linearizable)
}

const PAGE_SIZE_DEFAULT: usize = 100;

/// Query for one page of users, roles or permissions.
#[derive(Debug)]
struct ListAccounts {
    table: Table,
    paging: Paging,
    user: Filter,
    role: Filter,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Table {
    Users,
    Roles,
    Permissions,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row<'a> {
    User {
        username: &'a str,
        /// Always empty. Nacos sends the password hash here. The field must be present, because
        /// otherwise Nacos's consoles list no users.
        password: &'a str,
    },
    Role {
        role: &'a str,
        username: &'a str,
    },
    Permission {
        role: &'a str,
        resource: &'a str,
        action: &'a str,
    },
}

fn list(form: &Form, table: Table) -> Result<Operation, ApiError> {
    let paging = form.paging(PAGE_SIZE_DEFAULT)?;
    let is_blurred = form.non_blank("search").is_some_and(|it| it.eq_ignore_ascii_case("blur"));
    let new_filter = if is_blurred { Filter::blurred } else { Filter::accurate };
    let filter = |name| new_filter(form.non_blank(name).unwrap_or_default());
    let (user, role) = (filter("username"), filter("role"));
    Ok(ListAccounts { table, paging, user, role }.into_operation())
}

pub(crate) fn users(form: &Form) -> Result<Operation, ApiError> {
    list(form, Table::Users)
}

pub(crate) fn roles(form: &Form) -> Result<Operation, ApiError> {
    list(form, Table::Roles)
}

pub(crate) fn permissions(form: &Form) -> Result<Operation, ApiError> {
    // Before the 2.x console creates a permission, it checks on this path whether the permission
    // exists.
    let is_check =
        !form.api.is_v3() && form.get("resource").is_some() && form.get("pageNo").is_none();
    if is_check { account_search::permission(form) } else { list(form, Table::Permissions) }
}

impl ListAccounts {
    fn into_operation(self) -> Operation {
        Operation::new(read_guard(), move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let access = context.views.access();
        let rows = self.rows(&access);
        respond(Response::json(&self.paging.page(rows.len(), self.paging.of(rows))))
    }

    fn rows<'a>(&'a self, view: &'a access::View) -> Vec<Row<'a>> {
        let users = view.user_names().filter(|name| self.user.matches(name));
        match self.table {
            Table::Users => users.map(|name| Row::User { username: name, password: "" }).collect(),
            Table::Roles => view
                .roles
                .iter()
                .flat_map(|(user, roles)| roles.iter().map(move |role| (user, role)))
                .filter(|(user, role)| self.user.matches(user) && self.role.matches(role))
                .map(|(username, role)| Row::Role { role, username })
                .collect(),
            Table::Permissions => view
                .permissions
                .iter()
                .filter(|(role, _)| self.role.matches(role))
                .flat_map(|(role, rights)| {
                    rights.iter().map(move |right| Row::Permission {
                        role,
                        resource: &right.resource,
                        action: &right.action,
                    })
                })
                .collect(),
        }
    }
}
