//! Authorization: decides which user may do what.

use crate::{
    ADMINISTRATOR_ROLE, Action, Permission, Principal, Resource, View,
    cache_user::{RULES_PREFIX, is_off},
};
use base::matches_pattern;
use std::sync::Arc;

/// Resource name of all locks in Nacos.
const ALL_LOCKS: &str = "grpc/lock";
/// Begins a permission for a single cache. Older releases take it for a pattern of Nacos, which
/// matches nothing because no namespace has an `@`.
pub(crate) const ONE_CACHE_PREFIX: &str = "cache@";

/// The type of resource that a permission is about. A pattern never matches a resource of another
/// type, whatever the name of that resource is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope<'a> {
    /// `cache/PATTERN` for all caches, or `cache@NAME/PATTERN`
    CacheKeys { cache: Option<&'a str>, pattern: &'a str },
    /// `cache-acl/RULES`
    CacheRules(&'a str),
    /// `lock/PATTERN`
    Locks(&'a str),
    /// `NAMESPACE:GROUP:naming/NAME`
    Services(&'a str),
    /// `NAMESPACE:GROUP:config/NAME`
    Configs(&'a str),
    /// `approve/PATTERN`
    Approvals(&'a str),
    /// `direct/PATTERN`
    DirectWrites(&'a str),
    /// `backup`
    Backup,
    /// Any other pattern of Nacos, such as `public:*:*` or `grpc/lock`.
    Nacos(&'a str),
}

impl<'a> Scope<'a> {
    fn of(permission: &'a Permission) -> Self {
        let whole = &*permission.resource;
        if let Some(rules) = whole.strip_prefix(RULES_PREFIX) {
            return Self::CacheRules(rules);
        }
        if let Some((cache, pattern)) = split_cache(whole) {
            return Self::CacheKeys { cache: Some(cache), pattern };
        }
        match whole.split_once('/') {
            Some(("cache", pattern)) => Self::CacheKeys { cache: None, pattern },
            Some(("lock", pattern)) => Self::Locks(pattern),
            Some(("approve", pattern)) => Self::Approvals(pattern),
            Some(("direct", pattern)) => Self::DirectWrites(pattern),
            Some((head, _)) if head.ends_with(":naming") => Self::Services(whole),
            Some((head, _)) if head.ends_with(":config") => Self::Configs(whole),
            None if whole == "backup" => Self::Backup,
            Some(_) | None => Self::Nacos(whole),
        }
    }
}

/// The name and the pattern of `cache@NAME/PATTERN`.
pub(crate) fn split_cache(resource: &str) -> Option<(&str, &str)> {
    resource.strip_prefix(ONE_CACHE_PREFIX)?.split_once('/')
}

impl Permission {
    /// Whether the pattern names a type of resource that exists, or has a wildcard in its place.
    /// Others are stored all the same, because Nacos has further types.
    #[must_use]
    pub fn has_known_type(&self) -> bool {
        match Scope::of(self) {
            Scope::CacheKeys { .. } | Scope::CacheRules(_) | Scope::Locks(_) | Scope::Backup => {
                true
            }
            Scope::Services(it) | Scope::Configs(it) | Scope::Nacos(it) => {
                can_name_type(it, "naming")
                    || can_name_type(it, "config")
                    || matches_pattern(it, ALL_LOCKS)
            }
            Scope::Approvals(it) | Scope::DirectWrites(it) => can_name_type(it, "config"),
        }
    }
}

/// Whether a pattern has the form `NAMESPACE:GROUP:TYPE/NAME` with this type. A wildcard can stand
/// for several parts.
fn can_name_type(pattern: &str, kind: &str) -> bool {
    let head = pattern.split('/').next().unwrap_or_default();
    let named = head.rsplit(':').next().unwrap_or_default();
    let has_scope = head.matches(':').count() >= 2;
    match named.split_once('*') {
        // Without a whole scope, the text before the wildcard begins a namespace or a group.
        Some((beginning, _)) => !has_scope || kind.starts_with(beginning),
        None => named == kind && (has_scope || head.contains('*')) && pattern.contains('/'),
    }
}

/// A user's permissions for one cache, collected from all of the user's roles.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct CachePermissions<'a> {
    /// One item per `cache/PATTERN` or `cache@NAME/PATTERN` permission: the pattern, whether it
    /// allows reads, and whether it allows writes.
    pub patterns: Vec<(&'a str, bool, bool)>,
    /// The `RULES` part of each `cache-acl/RULES` permission: Redis ACL rules such as
    /// `~app:* +@read`.
    pub rules: Vec<&'a str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    /// Not authenticated, or the user was removed.
    #[error("not logged in: send a token or a password")]
    NotLoggedIn,
    #[error("no permission: ask an administrator for a role that has it")]
    NotPermitted,
}

impl View {
    /// Checks whether a principal may perform an action on a resource. For keys of the cache, see
    /// [`Self::cache_permissions`].
    ///
    /// # Errors
    /// The reason why the action is denied.
    pub fn allows(
        &self,
        principal: &Principal,
        action: Action,
        resource: &Resource,
    ) -> Result<(), Denied> {
        let user = match principal {
            Principal::Open => return Ok(()),
            Principal::Anonymous => return Err(Denied::NotLoggedIn),
            Principal::Guest => return allows_guest(resource),
            Principal::User(user) if !self.users.contains_key(user) => {
                return Err(Denied::NotLoggedIn);
            }
            Principal::User(user) => user,
        };
        let allowed = self.is_administrator(user)
            || match resource {
                Resource::Service { namespace, group, name } => {
                    let name = resource_name(namespace, group, "naming", name);
                    self.scopes_matching(user, action, &name)
                        .any(|scope| matches!(scope, Scope::Services(_) | Scope::Nacos(_)))
                }
                Resource::Config { namespace, group, data_id } => {
                    let name = resource_name(namespace, group, "config", data_id);
                    self.scopes_matching(user, action, &name)
                        .any(|scope| matches!(scope, Scope::Configs(_) | Scope::Nacos(_)))
                }
                Resource::Lock(key) => self.scopes(user, action).any(|scope| match scope {
                    Scope::Locks(it) => matches_pattern(it, key),
                    Scope::Nacos(it) => matches_pattern(it, ALL_LOCKS),
                    _ => false,
                }),
                Resource::Namespaces | Resource::Server => action == Action::Read,
                Resource::Password(of) => of == user,
                Resource::Accounts => false,
                Resource::Backup => self.scopes(user, action).any(|scope| scope == Scope::Backup),
            };
        if allowed { Ok(()) } else { Err(Denied::NotPermitted) }
    }

    /// Whether the user has the permission to approve changes of a config. No wildcard implies it.
    #[must_use]
    pub fn allows_approval(&self, user: &str, namespace: &str, group: &str, data_id: &str) -> bool {
        let name = resource_name(namespace, group, "config", data_id);
        let covers = |scope| matches!(scope, Scope::Approvals(it) if matches_resource(it, &name));
        self.is_administrator(user) || self.scopes(user, Action::Write).any(covers)
    }

    /// Whether the user's writes of a config need no review. Neither a wildcard nor the
    /// administrators' role implies this.
    #[must_use]
    pub fn allows_direct_write(
        &self,
        user: &str,
        namespace: &str,
        group: &str,
        data_id: &str,
    ) -> bool {
        let name = resource_name(namespace, group, "config", data_id);
        let covers =
            |scope| matches!(scope, Scope::DirectWrites(it) if matches_resource(it, &name));
        self.scopes(user, Action::Write).any(covers)
    }

    /// Checks whether a principal may list the services or configs of a scope, whose namespace and
    /// group can be `*`. A permission for a part of the scope is enough, so the caller must check
    /// each item with [`Self::readable`].
    ///
    /// # Errors
    /// The reason why the principal may read nothing there.
    pub fn allows_listing(&self, principal: &Principal, scope: &Resource) -> Result<(), Denied> {
        let whole = self.allows(principal, Action::Read, scope);
        let (Resource::Service { namespace, group, .. }
        | Resource::Config { namespace, group, .. }) = scope
        else {
            return whole;
        };
        if whole != Err(Denied::NotPermitted) {
            return whole;
        }
        let prefix = match (&**namespace, &**group) {
            ("*", _) => String::new(),
            (_, "*") => format!("{namespace}:"),
            _ => format!("{namespace}:{group}:"),
        };
        let overlaps =
            self.scopes(principal.name(), Action::Read).any(|granted| match (granted, scope) {
                (Scope::Services(pattern), Resource::Service { .. })
                | (Scope::Configs(pattern), Resource::Config { .. })
                | (Scope::Nacos(pattern), _) => can_match_prefix(pattern, &prefix),
                _ => false,
            });
        if overlaps { Ok(()) } else { whole }
    }

    /// Collects a user's permissions for the cache with this name. An administrator needs none, see
    /// [`Self::is_administrator`].
    #[must_use]
    pub fn cache_permissions(&self, cache: &str, user: &str) -> CachePermissions<'_> {
        let mut found = CachePermissions::default();
        for right in self.permissions_of(user) {
            let (reads, writes) = (includes(right, Action::Read), includes(right, Action::Write));
            match Scope::of(right) {
                Scope::CacheKeys { cache: only, pattern } if only.is_none_or(|it| it == cache) => {
                    found.patterns.push((pattern, reads, writes));
                }
                Scope::CacheRules(rules) => found.rules.push(rules),
                Scope::CacheKeys { .. }
                | Scope::Locks(_)
                | Scope::Services(_)
                | Scope::Configs(_)
                | Scope::Approvals(_)
                | Scope::DirectWrites(_)
                | Scope::Backup
                | Scope::Nacos(_) => {}
            }
        }
        found
    }

    /// The users with a permission that covers all caches, except administrators and disabled
    /// users.
    pub fn users_of_all_caches(&self) -> impl Iterator<Item = &Arc<str>> {
        let covers_all = |right| match Scope::of(right) {
            Scope::CacheKeys { cache, .. } => cache.is_none(),
            Scope::CacheRules(rules) => !is_off(rules),
            _ => false,
        };
        let users = self.roles.keys().filter(|user| !self.is_administrator(user));
        users.filter(move |user| self.permissions_of(user).any(covers_all))
    }

    #[must_use]
    pub fn is_administrator(&self, user: &str) -> bool {
        self.users.contains_key(user)
            && self.roles.get(user).is_some_and(|roles| roles.contains(ADMINISTRATOR_ROLE))
    }

    /// The local administrators. Only they can log in while the identity providers are down.
    pub fn administrators(&self) -> impl Iterator<Item = &Arc<str>> {
        self.users.keys().filter(|user| self.is_administrator(user) && self.is_local(user))
    }

    #[must_use]
    pub fn password_hash(&self, user: &str) -> Option<&str> {
        self.users.get(user).map(|user| user.password_hash.as_ref())
    }

    fn permissions_of(&self, user: &str) -> impl Iterator<Item = &Permission> {
        let roles = self.roles.get(user).into_iter().flatten();
        roles.filter_map(|role| self.permissions.get(role)).flatten()
    }

    pub(crate) fn scopes(&self, user: &str, action: Action) -> impl Iterator<Item = Scope<'_>> {
        self.permissions_of(user).filter(move |right| includes(right, action)).map(Scope::of)
    }

    /// The scopes whose whole text matches a resource name. The match comes first, because most
    /// patterns fail it after a few bytes, whereas parsing reads all of them.
    fn scopes_matching(
        &self,
        user: &str,
        action: Action,
        name: &str,
    ) -> impl Iterator<Item = Scope<'_>> {
        let matching = self.permissions_of(user).filter(|it| matches_resource(&it.resource, name));
        matching.filter(move |right| includes(right, action)).map(Scope::of)
    }
}

/// Allows services, configs and locks, which SDKs use. Everything else needs a login.
fn allows_guest(resource: &Resource) -> Result<(), Denied> {
    match resource {
        Resource::Service { .. } | Resource::Config { .. } | Resource::Lock(_) => Ok(()),
        Resource::Namespaces
        | Resource::Password(_)
        | Resource::Accounts
        | Resource::Server
        | Resource::Backup => Err(Denied::NotLoggedIn),
    }
}

pub(crate) fn is_for_review(permission: &Permission) -> bool {
    matches!(Scope::of(permission), Scope::Approvals(_) | Scope::DirectWrites(_))
}

fn resource_name(namespace: &str, group: &str, kind: &str, name: &str) -> String {
    format!("{namespace}:{group}:{kind}/{name}")
}

/// Whether the pattern `right` matches any resource name that begins with `prefix`.
fn can_match_prefix(right: &str, prefix: &str) -> bool {
    if right.starts_with(':') {
        return can_match_prefix(&format!("{}{right}", crate::PUBLIC_NAMESPACE), prefix);
    }
    right.starts_with(prefix)
        || right.split_once('*').is_some_and(|(head, _)| prefix.starts_with(head))
}

fn includes(right: &Permission, action: Action) -> bool {
    match action {
        Action::Read => right.action.contains('r'),
        Action::Write => right.action.contains('w'),
    }
}

/// Whether the pattern `right` matches the resource name. A pattern that starts with `:` refers to
/// the namespace `public`, because Nacos stored the default namespace as an empty string.
fn matches_resource(right: &str, resource: &str) -> bool {
    if right.starts_with(':') {
        let without_namespace = resource.strip_prefix(crate::PUBLIC_NAMESPACE);
        return without_namespace.is_some_and(|rest| matches_pattern(right, rest));
    }
    matches_pattern(right, resource)
}
