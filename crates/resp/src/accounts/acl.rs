//! Converts between the permissions of the access plane and the ACL rules of Redis.

use cache::{Rights, RuleError, Selector, Use};
use std::{fmt, sync::Arc};

/// Rules for a user who has no permission for the cache. They allow the commands that client libraries send when they connect.
const WITHOUT_PERMISSION: &str = "+@connection -@dangerous +info +acl|whoami";

/// The ACL of one user, without the password. The access plane stores it as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UserAcl {
    /// Whether the user may log in to the cache.
    pub is_enabled: bool,
    pub selector: Selector,
}

impl UserAcl {
    /// Parses the stored rules. The text is empty for a user that was not created with
    /// `ACL SETUSER`. Such a user is enabled.
    pub fn parse(rules: &str) -> Result<Self, RuleError> {
        let mut acl = Self { is_enabled: true, ..Self::default() };
        rules.split_whitespace().try_for_each(|rule| acl.apply(rule))?;
        Ok(acl)
    }

    /// Whether a rule removes the user's password.
    pub fn resets_password(rule: &str) -> bool {
        rule.eq_ignore_ascii_case("reset") || rule.eq_ignore_ascii_case("resetpass")
    }

    /// Applies a rule of `ACL SETUSER`. The caller handles passwords, see [`Self::resets_password`].
    pub fn apply(&mut self, rule: &str) -> Result<(), RuleError> {
        match rule.to_ascii_lowercase().as_str() {
            "on" => self.is_enabled = true,
            "off" => self.is_enabled = false,
            "reset" => *self = Self::default(),
            // These rules change nothing: a user has one selector, and `RESTORE` always validates its payload.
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

/// Returns a user's rights to the cache. `None` if the user does not exist or is disabled.
pub(crate) fn rights(view: &access::View, user: &str) -> Option<Arc<Rights>> {
    view.users.get(user)?;
    if view.is_administrator(user) {
        return Some(Rights::all());
    }
    let access::CachePermissions { patterns, rules } = view.cache_permissions(user);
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
    (!selectors.is_empty()).then(|| Arc::new(Rights { is_administrator: false, selectors }))
}

/// Whether a user exists, but may not log in to the cache.
pub(crate) fn is_disabled(view: &access::View, user: &str) -> bool {
    view.users.contains_key(user) && rights(view, user).is_none()
}
