//! Users whom an identity provider authenticates. Each login copies the user's roles into the
//! tables, so later requests do not depend on the provider.

use crate::{
    ADMINISTRATOR, NO_PASSWORD, Origin, Outcome, ROLES_MAX, USERS_MAX, User, View,
    apply::{Decision, check_limit, remove_user},
    check,
    edit::Edit,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, str::FromStr, sync::Arc};

const SUBJECT_BYTES_MAX: usize = 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Provider {
    Ldap,
    Oidc,
}

impl Provider {
    /// Name in the API and in log lines.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Ldap => "ldap",
            Self::Oidc => "oidc",
        }
    }
}

/// A rule that gives a role to the members of a group. It is written as `ROLE=GROUP`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRole {
    role: Arc<str>,
    group: String,
}

impl FromStr for GroupRole {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=').filter(|(_, group)| !group.is_empty());
        let (role, group) = parts.ok_or_else(|| format!("`{text}`: write ROLE=GROUP"))?;
        check::role(role)?;
        Ok(Self { role: role.into(), group: group.to_owned() })
    }
}

impl GroupRole {
    /// The roles that the rules give to a member of these groups. Only LDAP ignores the case of a
    /// group's name.
    #[must_use]
    pub fn roles(rules: &[Self], provider: Provider, groups: &[String]) -> BTreeSet<Arc<str>> {
        let applies = |rule: &&Self| match provider {
            Provider::Ldap => groups.iter().any(|group| group.eq_ignore_ascii_case(&rule.group)),
            Provider::Oidc => groups.contains(&rule.group),
        };
        rules.iter().filter(applies).map(|rule| Arc::clone(&rule.role)).collect()
    }
}

/// A user as the provider has described it during a login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalUser {
    /// A result of [`Self::canonical_name`].
    pub name: Arc<str>,
    pub provider: Provider,
    /// Stable id at the provider. Some providers let people choose their name, so a name alone
    /// proves nothing.
    pub subject: Arc<str>,
    /// Without roles, the user is removed, because every existing user may read the state of the
    /// cluster.
    pub roles: BTreeSet<Arc<str>>,
}

impl ExternalUser {
    /// The name in lower case, or `None` if it is not a valid user name. Directories ignore case,
    /// so each spelling would otherwise be a user of its own, with its own allowance of failed
    /// logins.
    #[must_use]
    pub fn canonical_name(name: &str) -> Option<Arc<str>> {
        // One character for each: the full mapping of `İ` would add a combining mark.
        let lower: String = name.chars().filter_map(|c| c.to_lowercase().next()).collect();
        check::external_user(&lower).is_ok().then(|| lower.into())
    }

    fn origin(&self) -> Origin {
        Origin::External { provider: self.provider, subject: Arc::clone(&self.subject) }
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        check::external_user(&self.name)?;
        if self.subject.len() > SUBJECT_BYTES_MAX {
            return Err(format!("subject: at most {SUBJECT_BYTES_MAX} bytes are allowed"));
        }
        if self.roles.len() > ROLES_MAX {
            return Err(format!("the user's groups map to more than {ROLES_MAX} roles"));
        }
        self.roles.iter().try_for_each(|role| check::role(role))
    }
}

impl View {
    /// Whether this very user exists, with exactly these roles.
    #[must_use]
    pub fn has_external_user(&self, user: &ExternalUser) -> bool {
        self.origins.get(&user.name) == Some(&user.origin())
            && self.roles.get(&user.name) == Some(&user.roles)
    }

    /// Whether `Change::SyncExternalUser` would change this view. Other logins need no log entry,
    /// and so no quorum.
    ///
    /// # Errors
    /// The outcome that would refuse the change.
    pub fn needs_sync(&self, user: &ExternalUser) -> Result<bool, Outcome> {
        sync(self, self.revision, user).map(|edits| !edits.is_empty())
    }
}

/// Decides about a `Change::SyncExternalUser`.
pub(crate) fn sync(view: &View, revision: Revision, user: &ExternalUser) -> Decision {
    let ExternalUser { name, roles, .. } = user;
    let origin = user.origin();
    let stored_name = view.origins.iter().find(|(_, it)| **it == origin).map(|(name, _)| name);
    let remove_stored = || stored_name.map_or(Ok(Vec::new()), |name| remove_user(view, name));
    if roles.is_empty() {
        return remove_stored();
    }
    let mut edits = Vec::new();
    if stored_name != Some(name) {
        let is_taken = view.users.keys().any(|other| other.eq_ignore_ascii_case(name));
        // `CreateAdministrator` would overwrite a user with the name of the first administrator.
        if is_taken || **name == *ADMINISTRATOR {
            return Err(Outcome::Exists("user"));
        }
        check_limit(view.users.len(), "users", USERS_MAX)?;
        let row = User { password_hash: NO_PASSWORD.into(), tokens_since: revision };
        // A user who was renamed at the provider loses the former name.
        edits.extend(remove_stored()?);
        edits.push(Edit::PutUser(name.clone(), row));
        edits.push(Edit::SetOrigin(name.clone(), Some(origin)));
    }
    let current = view.roles.get(name).cloned().unwrap_or_default();
    for role in current.difference(roles) {
        edits.push(Edit::Revoke { user: name.clone(), role: role.clone() });
    }
    for role in roles.difference(&current) {
        edits.push(Edit::Grant { user: name.clone(), role: role.clone() });
    }
    Ok(edits)
}
