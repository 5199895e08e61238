//! Users that Redis clients manage with `ACL SETUSER`.
//!
//! Such a user is an ordinary user with a single role, `cache:NAME`. This role has a single
//! permission, `cache-acl/RULES`. The access plane stores the rules as text; it interprets only
//! `off`, and the cache the rest.

use crate::{
    Outcome, PERMISSIONS_MAX, Permission, USERS_MAX, User, View,
    apply::{Decision, check_limit},
    edit::Edit,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt, sync::Arc};

/// Marks a permission that stores ACL rules: its `resource` is this prefix, followed by the rules.
pub(crate) const RULES_PREFIX: &str = "cache-acl/";

/// Placeholder bcrypt hash for a user who has no password and cannot log in. Its salt and digest
/// are all zeros, and no known password produces this digest.
pub const NO_PASSWORD: &str = "$2b$10$.....................................................";

/// Password and ACL rules of a user. `Debug` does not print the hash.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CacheUser {
    /// Bcrypt hash, or [`NO_PASSWORD`].
    pub password_hash: Arc<str>,
    /// Rules such as `~app:* +@read`. Empty if the user has no permission yet.
    pub rules: Arc<str>,
}

impl fmt::Debug for CacheUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CacheUser").field("rules", &self.rules).finish_non_exhaustive()
    }
}

impl CacheUser {
    pub(crate) fn permission(&self) -> Permission {
        Permission { resource: format!("{RULES_PREFIX}{}", self.rules).into(), action: "rw".into() }
    }
}

/// Whether stored rules disable their user. They always begin with `on` or `off`.
pub(crate) fn is_off(rules: &str) -> bool {
    rules.split(' ').next() == Some("off")
}

/// Name of the role that holds the ACL rules of a user.
pub(crate) fn role_of(user: &str) -> Arc<str> {
    format!("cache:{user}").into()
}

impl View {
    /// Returns the password hash and the ACL rules of a user, or `None` if the user does not exist.
    ///
    /// # Errors
    /// If `ACL` commands must not change this user. The error is the name of the role that prevents
    /// it:
    ///
    /// * Any role of the user other than `cache:NAME`, because the ACL rules would then describe
    ///   only part of the user's permissions.
    /// * `cache:NAME` itself, if it has a permission that is not ACL rules, or if only other users
    ///   have this role.
    pub fn cache_user(&self, name: &str) -> Result<Option<CacheUser>, Arc<str>> {
        let own = role_of(name);
        let roles = self.roles.get(name);
        if let Some(other) = roles.into_iter().flatten().find(|role| **role != own) {
            return Err(other.clone());
        }
        let mut rules = "";
        for permission in self.permissions.get(&own).into_iter().flatten() {
            rules = permission.resource.strip_prefix(RULES_PREFIX).ok_or_else(|| own.clone())?;
        }
        if roles.is_none() {
            if self.holders(&own).next().is_some() {
                return Err(own);
            }
            // The rules are left over from an earlier user with this name.
            rules = "";
        }
        let user = |user: &User| CacheUser {
            password_hash: user.password_hash.clone(),
            rules: rules.into(),
        };
        Ok(self.users.get(name).map(user))
    }

    /// The hash that a login is checked against. `None` if there is no such local user, or
    /// `ACL SETUSER` has disabled it.
    #[must_use]
    pub fn login_hash(&self, name: &str) -> Option<&str> {
        let is_disabled = self.roles.contains_key(name)
            && self.cache_user(name).is_ok_and(|user| user.is_some_and(|it| is_off(&it.rules)));
        self.password_hash(name).filter(|_| !is_disabled && self.is_local(name))
    }

    /// Names of the users who have the given role.
    pub fn holders(&self, role: &str) -> impl Iterator<Item = &Arc<str>> {
        self.roles.iter().filter(move |(_, roles)| roles.contains(role)).map(|(user, _)| user)
    }
}

/// Checks a `Change::ReplaceCacheUser`. Returns the edits that apply it, or the reason why it is
/// refused.
pub(crate) fn replace(
    view: &View,
    revision: Revision,
    name: &Arc<str>,
    before: Option<&CacheUser>,
    after: Option<&CacheUser>,
) -> Decision {
    if view.cache_user(name) != Ok(before.cloned()) {
        return Err(Outcome::Conflict);
    }
    if before == after {
        return Ok(Vec::new());
    }
    // The role can have permissions although the user does not exist, because `RemoveUser` keeps
    // them.
    let role = role_of(name);
    let former = view.permissions.get(&role).into_iter().flatten();
    let mut edits: Vec<Edit> = former.map(|it| Edit::Forbid(role.clone(), it.clone())).collect();
    let Some(after) = after else {
        // Revokes the role from all its holders. Another user who kept the role would gain the
        // permissions of any future user with this name.
        edits.extend(
            view.holders(&role).map(|user| Edit::Revoke { user: user.clone(), role: role.clone() }),
        );
        edits.extend(crate::session::forget(view, name));
        edits.push(Edit::DropUser(name.clone()));
        return Ok(edits);
    };
    if before.is_none() {
        check_limit(view.users.len(), "users", USERS_MAX)?;
    }
    let permissions: usize = view.permissions.values().map(BTreeSet::len).sum();
    check_limit(permissions - edits.len(), "permissions", PERMISSIONS_MAX)?;
    let password_hash = after.password_hash.clone();
    let kept = view
        .users
        .get(name)
        .filter(|it| it.password_hash == password_hash && !is_off(&after.rules));
    let tokens_since = kept.map_or(revision, |user| user.tokens_since);
    edits.extend([
        Edit::PutUser(name.clone(), User { password_hash, tokens_since }),
        Edit::Grant { user: name.clone(), role: role.clone() },
        Edit::Permit(role, after.permission()),
    ]);
    Ok(edits)
}
