//! Removes data that would give somebody more rights at the target than at the source.

use crate::{Gap, Inventory, Item, RolePermission};
use access::{ADMINISTRATOR, ADMINISTRATOR_ROLE, PUBLIC_NAMESPACE};
use edge::shell_word;
use std::{collections::BTreeSet, sync::Arc};

/// Password of the first administrator of a Nacos server. Attackers try it first.
const DEFAULT_PASSWORD: &str = "nacos";
/// Prefix of the accounts that Nacos creates for users who log in with LDAP.
const LDAP_PREFIX: &str = "LDAP_";

impl Inventory {
    /// Removes the roles of users that the source does not have, and the permissions of roles that
    /// nobody has then. Nacos keeps both when it deletes a user or a role. They permit nothing
    /// there, but would apply to a user or role of the same name in the target.
    pub(crate) fn remove_unused_rights(&mut self) {
        let mut name = |item: Item, reason: &str| {
            let (data, reason) = (item.to_string(), reason.to_owned());
            self.gaps.push(Gap { data, reason, is_normal: true });
        };
        let (kept, unused): (BTreeSet<_>, BTreeSet<_>) = std::mem::take(&mut self.grants)
            .into_iter()
            .partition(|grant| self.users.contains_key(&grant.user));
        self.grants = kept;
        for grant in unused {
            name(Item::Grant(grant), "the source has no such user, or has disabled it");
        }
        let held: BTreeSet<&Arc<str>> = self.grants.iter().map(|grant| &grant.role).collect();
        let (kept, unused): (BTreeSet<_>, BTreeSet<_>) = std::mem::take(&mut self.permissions)
            .into_iter()
            .partition(|permission| held.contains(&permission.role));
        self.permissions = kept;
        for permission in unused {
            name(Item::Permission(permission), "no user of the source has this role");
        }
    }

    /// Removes the accounts that stand for LDAP users, and their grants. They all have the same
    /// well-known password, with which anybody could log in to a copy.
    pub(crate) fn remove_ldap_placeholders(&mut self) {
        for name in self.users.keys().filter(|name| name.starts_with(LDAP_PREFIX)) {
            let reason = "Nacos gives LDAP users such an account with a fixed password, so it is not copied. \
                          Connect the directory with --ldap-url, and map its groups to roles";
            let data = format!("user {name}");
            self.gaps.push(Gap { data, reason: reason.to_owned(), is_normal: true });
        }
        self.users.retain(|name, _| !name.starts_with(LDAP_PREFIX));
        self.grants.retain(|grant| !grant.user.starts_with(LDAP_PREFIX));
    }

    /// Removes an administrator's password from the inventory if anybody can guess it: if it is
    /// `nacos` or the user name. Adds a gap for each removed password.
    pub(crate) fn remove_default_passwords(&mut self) {
        let administrators = self.grants.iter().filter(|grant| *grant.role == *ADMINISTRATOR_ROLE);
        let mut names: BTreeSet<Arc<str>> =
            administrators.map(|grant| Arc::clone(&grant.user)).collect();
        names.insert(ADMINISTRATOR.into());
        for name in names {
            let Some(user) = self.users.get_mut(&name) else { continue };
            let Some(hash) = &user.password_hash else { continue };
            // The hash is validated first, because verifying a hash with a high bcrypt cost can
            // take hours.
            let is_default = access::check_bcrypt_hash(hash).is_ok()
                && [DEFAULT_PASSWORD, &name]
                    .iter()
                    .any(|password| bcrypt::verify(password, hash).unwrap_or(false));
            if is_default {
                (user.password_hash, user.password_fingerprint) = (None, None);
                let reason = format!(
                    "anybody can guess it, so it is not copied. If {name} exists here, its password here stays valid; \
                     `trine user put {}` sets another one",
                    shell_word(&name)
                );
                let data = format!("password of administrator {name}");
                self.gaps.push(Gap { data, reason, is_normal: true });
            }
        }
    }

    /// Removes permissions that name the namespace `public`: Nacos before version 3 ignores them,
    /// but Trine would apply them. In those versions the default namespace has an empty id, so only
    /// resources such as `:*:*` and `*:*:*` match it.
    pub(crate) fn remove_wider_permissions(&mut self) {
        for RolePermission { role, permission } in self.take_permissions_for_public() {
            let (resource, action) = (&permission.resource, &permission.action);
            let reason = format!(
                "Nacos before version 3 ignores it, but here it would permit access to the namespace public. If \
                 {role} needs that: `trine permission grant {} {} {action}`",
                shell_word(&role),
                shell_word(resource)
            );
            let data = format!("permission {resource} {action} of role {role}");
            self.gaps.push(Gap { data, reason, is_normal: true });
        }
    }

    /// Removes the same permissions from a source of unknown version. They may have been in effect,
    /// so each is a failure.
    pub(crate) fn remove_doubtful_permissions(&mut self) {
        for RolePermission { role, permission } in self.take_permissions_for_public() {
            let data =
                format!("permission {} {} of role {role}", permission.resource, permission.action);
            let reason = "only Nacos 3 applies it, and the dump does not show its version: name it with --dump-version";
            self.gaps.push(Gap::failure(data, reason));
        }
    }

    fn take_permissions_for_public(&mut self) -> BTreeSet<RolePermission> {
        let (taken, kept) = std::mem::take(&mut self.permissions)
            .into_iter()
            .partition(|one: &RolePermission| names_public(&one.permission.resource));
        self.permissions = kept;
        taken
    }
}

/// Whether the namespace part of the resource matches `public`, and consists of more than `*`.
fn names_public(resource: &str) -> bool {
    let namespace = resource.split(':').next().unwrap_or_default();
    namespace.chars().any(|c| c != '*') && base::matches_pattern(namespace, PUBLIC_NAMESPACE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Grant, User};
    use access::Permission;

    #[test]
    fn placeholder_of_ldap_user_is_removed() {
        let mut inventory = Inventory::default();
        for name in ["LDAP_ann", "app"] {
            inventory.users.insert(name.into(), User::default());
            inventory.grants.insert(Grant { user: name.into(), role: "dev".into() });
        }
        inventory.remove_ldap_placeholders();
        assert_eq!(inventory.users.keys().map(|name| &**name).collect::<Vec<_>>(), ["app"]);
        assert_eq!(inventory.grants.iter().map(|grant| &*grant.user).collect::<Vec<_>>(), ["app"]);
        assert_eq!(inventory.gaps[0].data, "user LDAP_ann");
    }

    #[test]
    fn rights_of_deleted_user_are_named_and_removed() {
        let mut inventory = Inventory::default();
        inventory.users.insert("ann".into(), User::default());
        for (user, role) in [("ann", "dev"), ("gone", "dev"), ("gone", "ops")] {
            inventory.grants.insert(Grant { user: user.into(), role: role.into() });
            let permission = Permission { resource: "*".into(), action: "r".into() };
            inventory.permissions.insert(RolePermission { role: role.into(), permission });
        }
        inventory.remove_unused_rights();
        assert_eq!((inventory.grants.len(), inventory.permissions.len()), (1, 1));
        let named: Vec<&str> = inventory.gaps.iter().map(|gap| &*gap.data).collect();
        let expected =
            ["role dev of user gone", "role ops of user gone", "permission * r of role ops"];
        assert_eq!(named, expected);
        assert!(inventory.gaps.iter().all(|gap| gap.is_normal));
    }

    #[test]
    fn guessable_password_of_administrator_is_removed() {
        let hash = |password: &str| {
            let parts = bcrypt::hash_with_salt(password, 4, [7; 16]).expect("a hash");
            Some(Arc::from(parts.to_string()))
        };
        let mut inventory = Inventory::default();
        for (name, password) in [
            ("nacos", "nacos"),
            ("ann", "ann"),
            ("bob", "nacos"),
            ("eve", "a secret"),
            ("app", "app"),
        ] {
            inventory.users.insert(name.into(), User::with_hash(hash(password)));
        }
        for user in ["ann", "bob", "eve"] {
            let role = ADMINISTRATOR_ROLE.into();
            inventory.grants.insert(Grant { user: user.into(), role });
        }
        inventory.remove_default_passwords();
        let kept = inventory.users.iter().filter(|(_, user)| user.password_hash.is_some());
        assert_eq!(kept.map(|(name, _)| &**name).collect::<Vec<_>>(), ["app", "eve"]);
        assert_eq!(inventory.gaps.len(), 3, "each is named: {:?}", inventory.gaps);
    }

    #[test]
    fn permission_that_would_gain_public_is_removed() {
        let resources = [":*:*", "*:*:*", "*", "prod:*:*", "public:*:*", "p*:*:*", "public*"];
        let mut inventory = Inventory::default();
        inventory.permissions.extend(resources.map(|resource| {
            let permission = Permission { resource: resource.into(), action: "r".into() };
            RolePermission { role: "dev".into(), permission }
        }));
        inventory.remove_wider_permissions();
        let kept: Vec<_> =
            inventory.permissions.iter().map(|one| &*one.permission.resource).collect();
        assert_eq!(kept, ["*", "*:*:*", ":*:*", "prod:*:*"]);
        assert!(inventory.gaps[0].reason.contains("`trine permission grant dev '"));
    }
}
