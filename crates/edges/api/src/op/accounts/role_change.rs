//! PUT, DELETE /v1/roles/{role}/users/{user}: grants a role to a user, or revokes it.
//! PUT, DELETE /v1/roles/{role}/permissions: grants a permission to a role, or revokes it.
//! DELETE /v1/roles/{role}: deletes a role with its permissions.

use super::account_change::{add, remove};
use crate::{
    operation::{HttpRequest, Plan},
    problem::Problem,
};
use access::{Change, Permission};
use edge::Object;
use std::sync::Arc;

const ADVICE: &str = "`trine role list` lists all roles";

pub(crate) fn grant(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (role, user) = (role(request)?, request.segment(1).into());
    request.if_none_match(Object::Role(Arc::clone(&role)))?;
    Ok(add(Change::Grant { user, role }))
}

pub(crate) fn revoke(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (role, user) = (role(request)?, request.segment(1).into());
    let missing = Problem::not_found(format!("{user} does not have the role {role}"), ADVICE);
    Ok(remove(Change::Revoke { user: Some(user), role }, missing))
}

pub(crate) fn delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let role = role(request)?;
    let missing = Problem::not_found(format!("there is no role {role}"), ADVICE);
    Ok(remove(Change::Revoke { user: None, role }, missing))
}

pub(crate) fn permit(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (role, permission) = permission(request)?;
    Ok(add(Change::Permit { role, permission }))
}

pub(crate) fn forbid(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (role, permission) = permission(request)?;
    let missing = Problem::not_found(format!("the role {role} has no such permission"), ADVICE);
    Ok(remove(Change::Forbid { role, permission }, missing))
}

/// Reads the name of the role, and the version that it must have.
fn role(request: &mut HttpRequest) -> Result<Arc<str>, Problem> {
    let role: Arc<str> = request.segment(0).into();
    request.if_match(Object::Role(Arc::clone(&role)))?;
    Ok(role)
}

fn permission(request: &mut HttpRequest) -> Result<(Arc<str>, Permission), Problem> {
    let resource = request.params.required("resource", "a pattern such as `public:*:*`")?.into();
    let action = request.params.required("action", "`r`, `w` or `rw`")?.into();
    Ok((role(request)?, Permission { resource, action }))
}
