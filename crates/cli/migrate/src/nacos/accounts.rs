//! Reads users, roles and permissions.

use super::{
    Error, Source, gap_or_error,
    json::{PermissionJson, RoleJson, UserJson},
};
use crate::{Gap, Grant, Inventory, RolePermission, User};
use access::Permission;
use std::sync::Arc;

impl Source {
    /// Reads users, roles and permissions into the inventory. Adds a gap for each list that the
    /// source refuses.
    pub(super) async fn accounts(&self, inventory: &mut Inventory) -> Result<(), Error> {
        let users = self.pages::<UserJson>(&self.api.users, &[], |_, _| {}).await;
        let has_users = users.is_ok();
        let users = or_gap(inventory, "users", users)?;
        inventory.users.extend(users.into_iter().map(user));
        if inventory.users.values().any(|user| user.password_hash.is_none()) {
            let reason =
                "the server does not show their hashes, so they are neither copied nor compared";
            let data = "passwords".to_owned();
            inventory.gaps.push(Gap { data, reason: reason.to_owned(), is_normal: true });
        }
        let roles = self.pages::<RoleJson>(&self.api.roles, &[], |_, _| {}).await;
        let has_roles = roles.is_ok();
        let roles = or_gap(inventory, "roles", roles)?;
        let grant = |RoleJson { role, username: user }| Grant { user, role };
        inventory.grants.extend(roles.into_iter().map(grant));
        let permissions = self.pages::<PermissionJson>(&self.api.permissions, &[], |_, _| {}).await;
        let permissions = or_gap(inventory, "permissions", permissions)?;
        inventory.permissions.extend(permissions.into_iter().map(|answer| {
            let PermissionJson { role, resource, action } = answer;
            RolePermission { role, permission: Permission { resource, action } }
        }));
        // A refused list does not show which users and roles exist.
        if has_users && has_roles {
            inventory.remove_unused_rights();
        }
        Ok(())
    }
}

/// Returns the listed items. If the source has refused the list, adds a gap to the inventory and
/// returns no items.
fn or_gap<T>(
    inventory: &mut Inventory,
    data: &'static str,
    listed: Result<Vec<T>, Error>,
) -> Result<Vec<T>, Error> {
    listed.or_else(|error| {
        inventory.gaps.push(gap_or_error(data.to_owned(), error)?);
        Ok(Vec::new())
    })
}

fn user(answer: UserJson) -> (Arc<str>, User) {
    // Accepts only a bcrypt hash, because some servers return a placeholder instead of the hash.
    let password_hash = answer.password.filter(|hash| hash.starts_with("$2"));
    (answer.username, User::with_hash(password_hash))
}
