//! GET /v1/roles: returns the roles with their users and permissions.

use super::user_list::parse_list;
use crate::{
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use api_types::{List, Role};
use edge::Version;
use std::{collections::BTreeMap, sync::Arc};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_list(request, |access, contains, (offset, limit)| {
        let mut roles = roles(access);
        roles.retain(|name, _| contains.is_in(name));
        let count = roles.len();
        let tagged =
            |role: Role| Role { etag: Version::of_role(access, &role.name).to_string(), ..role };
        let items = roles.into_values().skip(offset).take(limit).map(tagged).collect();
        json(&List { count, offset, items })
    })
}

/// All roles that have at least one user or permission.
fn roles(access: &access::View) -> BTreeMap<Arc<str>, Role> {
    fn role<'a>(roles: &'a mut BTreeMap<Arc<str>, Role>, name: &Arc<str>) -> &'a mut Role {
        let new = || Role { name: Arc::clone(name), ..Role::default() };
        roles.entry(Arc::clone(name)).or_insert_with(new)
    }
    let mut roles = BTreeMap::new();
    for (user, names) in &access.roles {
        for name in names {
            role(&mut roles, name).users.push(Arc::clone(user));
        }
    }
    for (name, permissions) in &access.permissions {
        role(&mut roles, name).permissions = permissions.iter().map(Into::into).collect();
    }
    roles
}
