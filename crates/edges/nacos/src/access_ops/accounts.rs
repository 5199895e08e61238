//! Users, roles and permissions: `/v1/auth/users`, `/v1/auth/roles`, `/v1/auth/permissions`, and the same under
//! `/v3/auth`.

use super::{
    SearchAccounts,
    administrator::{hash, password},
    outcome::{change_error, outcome},
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, filter::Filter},
    wire::{error::ApiError, form::Form, paging::Paging, response::Response},
};
use access::{Change, Outcome, Permission, Resource};
use base::{Consistency, Revision};
use edge::Password;
use serde::Serialize;
use std::sync::Arc;

/// Change of users, roles or permissions.
#[derive(Debug)]
pub(crate) struct ChangeAccount {
    change: PendingChange,
    /// Nacos's text for a successful change.
    success_text: &'static str,
}

#[derive(Debug)]
enum PendingChange {
    /// A change that needs no password hash, and so can be requested at once.
    Direct(Change),
    /// Creates a user, after the password was hashed.
    Create { name: Arc<str>, password: Password },
    SetPassword {
        name: Arc<str>,
        password: Password,
        /// See `Change::ChangePassword`.
        authorized_at: Option<Revision>,
    },
}

fn required(form: &Form, name: &str) -> Result<Arc<str>, ApiError> {
    form.required(name).map(Arc::from)
}

pub(super) fn permission(form: &Form) -> Result<(Arc<str>, Permission), ApiError> {
    let (role, resource) = (required(form, "role")?, required(form, "resource")?);
    let action = required(form, "action")?;
    if !["r", "w", "rw"].contains(&&*action) {
        return Err(ApiError::caused("invalid action: r, w or rw are taken"));
    }
    Ok((role, Permission { resource, action }))
}

impl ChangeAccount {
    fn direct(change: Change, success_text: &'static str) -> Result<Operation, ApiError> {
        Ok(Self { change: PendingChange::Direct(change), success_text }.into())
    }

    pub(crate) fn create_user(form: &Form) -> Result<Operation, ApiError> {
        let name = required(form, "username")?;
        let password = password(form, "password");
        let change = PendingChange::Create { name, password };
        Ok(Self { change, success_text: "create user ok!" }.into())
    }

    pub(crate) fn set_password(form: &Form) -> Result<Operation, ApiError> {
        let name = required(form, "username")?;
        let password = password(form, "newPassword");
        let change = PendingChange::SetPassword { name, password, authorized_at: None };
        Ok(Self { change, success_text: "update user ok!" }.into())
    }

    pub(crate) fn remove_user(form: &Form) -> Result<Operation, ApiError> {
        Self::direct(Change::RemoveUser { name: required(form, "username")? }, "delete user ok!")
    }

    pub(crate) fn grant(form: &Form) -> Result<Operation, ApiError> {
        let (user, role) = (required(form, "username")?, required(form, "role")?);
        Self::direct(Change::Grant { user, role }, "add role ok!")
    }

    pub(crate) fn revoke(form: &Form) -> Result<Operation, ApiError> {
        let role = required(form, "role")?;
        match form.non_blank("username") {
            Some(user) => {
                let change = Change::Revoke { user: Some(user.into()), role };
                Self::direct(change, "delete role of user ok!")
            }
            None => Self::direct(Change::Revoke { user: None, role }, "delete role ok!"),
        }
    }

    pub(crate) fn permit(form: &Form) -> Result<Operation, ApiError> {
        let (role, permission) = permission(form)?;
        Self::direct(Change::Permit { role, permission }, "add permission ok!")
    }

    pub(crate) fn forbid(form: &Form) -> Result<Operation, ApiError> {
        let (role, permission) = permission(form)?;
        Self::direct(Change::Forbid { role, permission }, "delete permission ok!")
    }
}

impl Operate for ChangeAccount {
    fn requirement(&self) -> Requirement {
        Requirement::write(match &self.change {
            PendingChange::SetPassword { name, .. } => Resource::Password(name.clone()),
            PendingChange::Direct(_) | PendingChange::Create { .. } => Resource::Accounts,
        })
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        match &mut self.change {
            PendingChange::Direct(change) => {
                Step::Request(edge::Request::Access(access::Request::Change(change.clone())))
            }
            PendingChange::Create { password, .. } => hash(password, None, context),
            PendingChange::SetPassword { name, password, authorized_at } => {
                let access = context.views.access();
                *authorized_at = (context.principal.name() == &**name).then_some(access.revision);
                hash(password, access.password_hash(name), context)
            }
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        if let Event::Reply(edge::Reply::Host(edge::HostReply::Hashed(password_hash))) = event {
            let change = match &self.change {
                PendingChange::Create { name, .. } => {
                    Change::CreateUser { name: name.clone(), password_hash }
                }
                PendingChange::SetPassword { name, authorized_at, .. } => Change::ChangePassword {
                    name: name.clone(),
                    password_hash,
                    keeps_tokens: false,
                    authorized_at: *authorized_at,
                },
                PendingChange::Direct(change) => change.clone(),
            };
            return Step::Request(edge::Request::Access(access::Request::Change(change)));
        }
        let removal = matches!(
            &self.change,
            PendingChange::Direct(
                Change::RemoveUser { .. } | Change::Revoke { .. } | Change::Forbid { .. }
            )
        );
        let success = || context.transport.data(self.success_text);
        match outcome(event) {
            Ok(Outcome::Changed | Outcome::Unchanged) => Step::Respond(success()),
            Ok(Outcome::Unknown(_)) if removal => Step::Respond(success()),
            Ok(Outcome::Exists(kind)) => Step::Fail(change_error(match &self.change {
                PendingChange::Create { name, .. } => format!("user '{name}' already exist!"),
                PendingChange::Direct(_) | PendingChange::SetPassword { .. } => {
                    format!("{kind} already exist!")
                }
            })),
            Ok(Outcome::Unknown(kind)) => Step::Fail(change_error(format!("{kind} not exist!"))),
            Ok(Outcome::LastAdministrator | Outcome::Conflict | Outcome::Full { .. }) => {
                unreachable!("`outcome` converts these to errors")
            }
            Err(error) => Step::Fail(error),
        }
    }
}

const PAGE_SIZE_DEFAULT: usize = 100;

/// Query for one page of users, roles or permissions.
#[derive(Debug)]
pub(crate) struct ListAccounts {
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
        /// Always empty. Nacos sends the password hash here. The field must be present, because otherwise Nacos's consoles
        /// list no users.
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

impl ListAccounts {
    fn read(form: &Form, table: Table) -> Result<Operation, ApiError> {
        let paging = form.paging(PAGE_SIZE_DEFAULT, usize::MAX)?;
        let filter = |name| Filter::blurred(form.non_blank(name).unwrap_or_default());
        let (user, role) = (filter("username"), filter("role"));
        Ok(Self { table, paging, user, role }.into())
    }

    pub(crate) fn users(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, Table::Users)
    }

    pub(crate) fn roles(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, Table::Roles)
    }

    pub(crate) fn permissions(form: &Form) -> Result<Operation, ApiError> {
        // Before the 2.x console creates a permission, it checks on this path whether the permission exists.
        let is_check =
            !form.api.is_v3() && form.get("resource").is_some() && form.get("pageNo").is_none();
        if is_check {
            SearchAccounts::permission(form)
        } else {
            Self::read(form, Table::Permissions)
        }
    }

    fn rows<'a>(&'a self, view: &'a access::View) -> Vec<Row<'a>> {
        let users = view.users.keys().filter(|name| self.user.matches(name));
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

impl Operate for ListAccounts {
    fn requirement(&self) -> Requirement {
        Requirement::read(Resource::Accounts, Consistency::Linearizable)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let access = context.views.access();
        let rows = self.rows(&access);
        Step::Respond(Response::json(&self.paging.page(rows.len(), self.paging.of(rows))))
    }
}
