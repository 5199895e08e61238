//! Converts between the permissions of the access plane and the ACL rules of Redis. All ports
//! decide about keys of the cache with the result of [`cache_rights`].

use crate::{KeyWrite, Right};
use access::{Action, Denied, Principal};
use bytes::Bytes;
use keyspace::{OwnedArguments, Rights, RuleError, Selector, Use, command};
use std::{fmt, sync::Arc};

/// Rules for a user who has no permission for the cache. They allow the commands that client
/// libraries send when they connect.
const WITHOUT_PERMISSION: &str = "+@connection -@dangerous -client|tracking +info +acl|whoami";

/// The ACL of one user, without the password. The access plane stores it as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserAcl {
    /// Whether the user may log in to the cache.
    pub is_enabled: bool,
    /// Commands, keys and channels that the user may use.
    pub selector: Selector,
}

impl UserAcl {
    /// Parses the stored rules. The text is empty for a user that was not created with
    /// `ACL SETUSER`. Such a user is enabled.
    ///
    /// # Errors
    /// If a rule is invalid.
    pub fn parse(rules: &str) -> Result<Self, RuleError> {
        let mut acl = Self { is_enabled: true, ..Self::default() };
        rules.split_whitespace().try_for_each(|rule| acl.apply(rule))?;
        Ok(acl)
    }

    /// Whether a rule removes the user's password.
    #[must_use]
    pub fn resets_password(rule: &str) -> bool {
        rule.eq_ignore_ascii_case("reset") || rule.eq_ignore_ascii_case("resetpass")
    }

    /// Applies a rule of `ACL SETUSER`. The caller handles passwords, see
    /// [`Self::resets_password`].
    ///
    /// # Errors
    /// If the rule is invalid.
    pub fn apply(&mut self, rule: &str) -> Result<(), RuleError> {
        match rule.to_ascii_lowercase().as_str() {
            "on" => self.is_enabled = true,
            "off" => self.is_enabled = false,
            "reset" => *self = Self::default(),
            // These rules change nothing: a user has one selector, and `RESTORE` always validates
            // its payload.
            "resetpass" | "clearselectors" | "sanitize-payload" => {}
            _ => self.selector.apply(rule)?,
        }
        Ok(())
    }
}

impl fmt::Display for UserAcl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.is_enabled { "on" } else { "off" }, self.selector)
    }
}

/// Returns a user's rights to the cache with this name. `None` if the user does not exist or is
/// disabled.
#[must_use]
pub fn cache_rights(view: &access::View, cache: &str, user: &str) -> Option<Arc<Rights>> {
    view.users.get(user)?;
    if view.is_administrator(user) {
        return Some(Rights::all());
    }
    let access::CachePermissions { patterns, rules } = view.cache_permissions(cache, user);
    // Ignores rules that cannot be parsed, so they allow nothing. A newer release may have stored
    // rules with commands that this release does not know.
    let acls = rules.iter().filter_map(|rules| UserAcl::parse(rules).ok());
    let mut selectors: Vec<Selector> =
        acls.filter(|acl| acl.is_enabled).map(|acl| acl.selector).collect();
    if patterns.is_empty() && rules.is_empty() {
        selectors.push(Selector::parse(WITHOUT_PERMISSION).expect("the rules are valid"));
    } else if !patterns.is_empty() {
        let pattern = |(pattern, reads, writes)| (pattern, Use { reads, writes });
        selectors.insert(0, Selector::for_patterns(patterns.into_iter().map(pattern)));
    }
    (!selectors.is_empty())
        .then(|| Arc::new(Rights { user: user.into(), is_administrator: false, selectors }))
}

/// Like [`cache_rights`], for a client of another protocol than that of Redis.
///
/// # Errors
/// If the client is not logged in as an enabled user.
pub fn principal_rights(
    view: &access::View,
    cache: &str,
    principal: &Principal,
) -> Result<Arc<Rights>, Denied> {
    match principal {
        Principal::Open => Ok(Rights::all()),
        Principal::Anonymous | Principal::Guest => Err(Denied::NotLoggedIn),
        Principal::User(user) => cache_rights(view, cache, user).ok_or(Denied::NotLoggedIn),
    }
}

/// Use of the cache through another protocol than that of Redis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheUse {
    /// Reads a key of any type, like `DUMP`.
    Read(Bytes),
    /// Changes a key.
    Write(Bytes, KeyWrite),
    /// Reads the names of all keys.
    List,
    /// Reads the names of the keys that the user may read, like `SCAN`. The operation must leave
    /// out the others.
    ListOwn,
}

/// The right to a use of one cache.
#[derive(Clone, Debug)]
pub struct CacheRight {
    /// Name of the cache. While it is empty, only permissions that cover all caches count.
    pub cache: Arc<str>,
    /// The use.
    pub usage: CacheUse,
}

impl CacheRight {
    /// Whether the use reads or writes.
    #[must_use]
    pub fn action(&self) -> Action {
        if matches!(self.usage, CacheUse::Write(..)) { Action::Write } else { Action::Read }
    }
}

impl From<CacheUse> for Right {
    fn from(usage: CacheUse) -> Self {
        Self::Cache(CacheRight { cache: "".into(), usage })
    }
}

impl CacheUse {
    /// Checks whether the principal may run the corresponding command of Redis in the cache with
    /// this name.
    ///
    /// # Errors
    /// The reason why the use is denied.
    pub fn check_in(
        &self,
        cache: &str,
        view: &access::View,
        principal: &Principal,
    ) -> Result<(), Denied> {
        let rights = principal_rights(view, cache, principal)?;
        let may_run = |args: OwnedArguments| {
            let command = command::find(&args.borrow()[0]).expect("a command of Redis");
            rights.check(command, args.borrow()).is_ok()
        };
        let is_allowed = match self {
            Self::Read(key) => may_run([&b"dump"[..], key].into_iter().collect()),
            Self::Write(key, write) => may_run(write.command(key)),
            Self::List => rights.allow_reading_all_keys(b"scan"),
            Self::ListOwn => may_run([&b"scan"[..], b"0"].into_iter().collect()),
        };
        if is_allowed { Ok(()) } else { Err(Denied::NotPermitted) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::{Permission, Resource, User, View};

    fn view(resource: &str, action: &str) -> View {
        let mut view = View::empty();
        view.users.insert("u".into(), User::new("hash".into()));
        view.roles.insert("u".into(), ["r".into()].into());
        let permission = Permission { resource: resource.into(), action: action.into() };
        view.permissions.insert("r".into(), [permission].into());
        view
    }

    #[test]
    fn keys_are_reached_only_by_permissions_for_the_cache() {
        for (resource, action, expected) in [
            ("*:*:*", "rw", [false, false, false]),
            ("*", "rw", [false, false, false]),
            ("c*/*", "rw", [false, false, false]),
            ("cache/*", "r", [true, false, true]),
            ("cache/a:*", "w", [false, true, false]),
            ("cache/a:?:[a-c]", "rw", [true, true, false]),
            ("cache@queue/*", "rw", [true, true, true]),
            ("cache@queue/a:*", "r", [true, false, false]),
            ("cache@queue2/*", "rw", [false, false, false]),
            ("cache@*/*", "rw", [false, false, false]),
            ("cache-acl/on ~a:* +@read", "rw", [true, false, false]),
            ("cache-acl/on ~* +set", "rw", [false, true, false]),
            ("cache-acl/off ~* +@all", "rw", [false, false, false]),
        ] {
            let (view, user) = (view(resource, action), Principal::User("u".into()));
            let uses = [
                CacheUse::Read("a:b:c".into()),
                CacheUse::Write(
                    "a:b:c".into(),
                    KeyWrite::Set { value: "".into(), ttl_ms: None, condition: None },
                ),
                CacheUse::List,
            ];
            let allowed = uses.map(|it| it.check_in("queue", &view, &user).is_ok());
            assert_eq!(allowed, expected, "{resource}");
        }
    }

    #[test]
    fn name_cannot_imitate_another_type_of_resource() {
        let (namespace, group) = (Arc::<str>::from("public"), Arc::<str>::from("g"));
        let service = Resource::Service { namespace, group, name: "x:config/y".into() };
        let lock = Resource::Lock("a:b:c".into());
        for (permission, resource, expected) in [
            ("*:*:*", &lock, false),
            ("*", &lock, true),
            ("grpc/lock", &lock, true),
            ("lock/a:*", &lock, true),
            ("public:*:config/*", &service, false),
            ("public:*:naming/*", &service, true),
            ("*:*:*", &service, true),
            ("cache@queue/*", &service, false),
            ("cache@queue/*", &lock, false),
        ] {
            let user = Principal::User("u".into());
            let allowed = view(permission, "r").allows(&user, Action::Read, resource);
            assert_eq!(allowed.is_ok(), expected, "{permission}");
        }
    }
}
