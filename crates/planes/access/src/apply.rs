//! Applies committed commands. The result may depend only on the replicated state and the command.

use crate::{
    ADMINISTRATOR, ADMINISTRATOR_ROLE, Access, Applied, Change, Command, ConfigConsistency,
    Namespace, Outcome, Output, Permission, Secret, User, View, api_token, cache_user,
    continuous_backup, edit::Edit, external_user, origin, review, session, token_key,
};
use base::{LogIndex, Revision};
use std::{collections::BTreeSet, sync::Arc};

pub const USERS_MAX: usize = 10_000;
pub const ROLES_MAX: usize = 100;
/// Maximum number of permissions of all roles together. Limits the cost of an authorization check,
/// which compares the resource with every permission of the user.
pub const PERMISSIONS_MAX: usize = 10_000;
/// Maximum number of namespaces besides `public`.
pub const NAMESPACES_MAX: usize = 10_000;

/// Edits that carry out a change (none if it has no effect), or the outcome that refuses it.
pub(crate) type Decision = Result<Vec<Edit>, Outcome>;

impl Access {
    /// Estimated size of the data that `apply` copies, in bytes. Every change copies the maps of
    /// the view, but not its texts.
    #[must_use]
    pub fn copied_bytes(&self) -> u64 {
        const ITEM_BYTES: usize = 128;
        let View { users, roles, permissions, namespaces, origins, .. } = &*self.view;
        let grants: usize = roles.values().map(BTreeSet::len).sum();
        let permissions: usize = permissions.values().map(BTreeSet::len).sum();
        (ITEM_BYTES * (users.len() + grants + permissions + namespaces.len() + origins.len()))
            as u64
    }

    /// Applies a committed command. Carry out the outputs of `poll` before reporting the outcome:
    /// they publish the new view, which the client needs to read its own write.
    pub fn apply(&mut self, index: LogIndex, command: &Command) -> Applied {
        let mut edits = match decide(&self.view, index.into(), command) {
            Ok(edits) if edits.is_empty() => return unchanged(Outcome::Unchanged),
            Ok(edits) => edits,
            Err(outcome) => return unchanged(outcome),
        };
        edits.push(Edit::SetRevision(index.into()));
        for edit in &edits {
            self.logins.follow(&self.view, edit, command.at_ms);
        }
        let rows = edits.iter().map(Edit::row).collect();
        let view = Arc::make_mut(&mut self.view);
        edits.into_iter().for_each(|edit| edit.apply_to(view));
        self.outputs.push_back(Output::Publish(Arc::clone(&self.view)));
        // An event every minute would displace the changes of users from the journal.
        if !matches!(command.change, Change::AdvanceContinuousBackup { .. }) {
            let subject = journal::Subject::Access(command.change.subject().into());
            self.outputs.push_back(Output::Event(journal::Kind::AccessChanged, subject));
        }
        Applied { outcome: Outcome::Changed, rows }
    }
}

impl View {
    /// The view that a change would lead to, to show its consequences first. A change that would be
    /// refused has none.
    #[must_use]
    pub fn preview(&self, change: Change) -> Self {
        let mut view = self.clone();
        for edit in decide(self, self.revision, &Command { change, at_ms: 0 }).unwrap_or_default() {
            edit.apply_to(&mut view);
        }
        view
    }
}

fn unchanged(outcome: Outcome) -> Applied {
    Applied { outcome, rows: Vec::new() }
}

fn decide(view: &View, revision: Revision, command: &Command) -> Decision {
    let Command { change, at_ms } = command;
    let user = |hash: &Arc<str>| User { password_hash: Arc::clone(hash), tokens_since: revision };
    match change {
        _ if origin::forbids(view, change) => Err(Outcome::NotLocal),
        Change::Initialize { token_key, password_hash, protocol: _ } => {
            Ok(initialize(view, token_key, password_hash.as_ref().map(user)))
        }
        Change::CreateAdministrator { password_hash } => {
            if view.administrators().next().is_some() {
                return Err(Outcome::Exists("administrator"));
            }
            Ok(first_administrator(user(password_hash)))
        }
        Change::CreateUser { name, password_hash } => create_user(view, name, user(password_hash)),
        Change::ChangePassword { name, password_hash, keeps_tokens, authorized_at } => {
            change_password(view, name, user(password_hash), *keeps_tokens, *authorized_at)
        }
        Change::RotateTokenKey { key, grace_ms } => {
            token_key::rotate(view, revision, key, *at_ms, *grace_ms)
        }
        Change::RecordBackup => Ok(vec![Edit::SetLastBackup(*at_ms)]),
        Change::AdvanceContinuousBackup { saved } => {
            continuous_backup::advance(view, revision, *saved)
        }
        Change::EndContinuousBackup => Ok(continuous_backup::end(view)),
        Change::RemoveUser { name } => remove_user(view, name),
        Change::EndSession { name, session } => {
            session::end(view, revision, name, *session, *at_ms)
        }
        Change::SyncExternalUser(external) => external_user::sync(view, revision, external),
        Change::CreateApiToken { name, role, token, creator } => {
            let mut edits = api_token::create(view, revision, name, role, token)?;
            if let Some(creator) = creator {
                edits.extend(review::record_creator(view, name, creator));
            }
            Ok(edits)
        }
        Change::RevokeApiToken { name } => remove_user(view, &api_token::user_of(name)),
        Change::PruneApiTokens => api_token::prune(view, *at_ms),
        Change::Grant { user, role } => grant(view, user, role),
        Change::Revoke { user: Some(user), role } => revoke(view, user, role),
        Change::Revoke { user: None, role } => revoke_from_all(view, role),
        Change::Permit { role, permission } => permit(view, role, permission),
        Change::Forbid { role, permission } => forbid(view, role, permission),
        Change::CreateNamespace { id, namespace } => create_namespace(view, id, namespace),
        Change::UpdateNamespace { id, namespace } => update_namespace(view, id, namespace),
        Change::PatchNamespace { id, name, description } => {
            let current = view.namespaces.get(id).ok_or(Outcome::Unknown("namespace"))?;
            let name = Arc::clone(name.as_ref().unwrap_or(&current.name));
            let description = Arc::clone(description.as_ref().unwrap_or(&current.description));
            update_namespace(view, id, &Namespace { name, description })
        }
        Change::RemoveNamespace { id } if view.is_protected(id) => Err(Outcome::Protected),
        Change::RemoveNamespace { id } => Ok(remove_namespace(view, id)),
        Change::SetProtection { id, protection } => protection.decide(view, id),
        Change::SetConfigConsistency { id, consistency } => {
            let exists = **id == *crate::PUBLIC_NAMESPACE || view.namespaces.contains_key(id);
            let edit = edit_consistency(view, id, *consistency);
            exists.then(|| edit.into_iter().collect()).ok_or(Outcome::Unknown("namespace"))
        }
        Change::ReplaceCacheUser { name, before, after } => {
            cache_user::replace(view, revision, name, before.as_ref(), after.as_ref())
        }
    }
}

/// Sets only what is missing, because several nodes can propose this change.
fn initialize(view: &View, token_key: &Secret, administrator: Option<User>) -> Vec<Edit> {
    let mut edits = match administrator {
        Some(user) if view.administrators().next().is_none() => first_administrator(user),
        Some(_) | None => Vec::new(),
    };
    if view.token_key.is_none() {
        edits.push(Edit::SetTokenKey(token_key.clone()));
    }
    edits
}

fn first_administrator(user: User) -> Vec<Edit> {
    let name: Arc<str> = ADMINISTRATOR.into();
    let role = ADMINISTRATOR_ROLE.into();
    vec![Edit::PutUser(Arc::clone(&name), user), Edit::Grant { user: name, role }]
}

fn create_user(view: &View, name: &Arc<str>, user: User) -> Decision {
    if view.users.contains_key(name) {
        return Err(Outcome::Exists("user"));
    }
    check_limit(view.users.len(), "users", USERS_MAX)?;
    Ok(vec![Edit::PutUser(Arc::clone(name), user)])
}

fn set_password(view: &View, name: &Arc<str>, user: User) -> Decision {
    let current = view.users.get(name).ok_or(Outcome::Unknown("user"))?;
    if current.password_hash == user.password_hash {
        return Ok(Vec::new());
    }
    Ok(vec![Edit::PutUser(Arc::clone(name), user)])
}

fn change_password(
    view: &View,
    name: &Arc<str>,
    mut user: User,
    keeps_tokens: bool,
    authorized_at: Option<Revision>,
) -> Decision {
    let current = view.users.get(name).ok_or(Outcome::Unknown("user"))?;
    if authorized_at.is_some_and(|at| at < current.tokens_since) {
        return Err(Outcome::Conflict);
    }
    if keeps_tokens {
        user.tokens_since = current.tokens_since;
    }
    set_password(view, name, user)
}

pub(crate) fn remove_user(view: &View, name: &Arc<str>) -> Decision {
    if !view.users.contains_key(name) {
        return Ok(Vec::new());
    }
    if view.administrators().eq([name]) {
        return Err(Outcome::LastAdministrator);
    }
    let roles = view.roles.get(name).into_iter().flatten();
    let revoke = |role: &Arc<str>| Edit::Revoke { user: Arc::clone(name), role: Arc::clone(role) };
    let origin = view.origins.contains_key(name).then(|| Edit::SetOrigin(Arc::clone(name), None));
    Ok(roles
        .map(revoke)
        .chain(origin)
        .chain(session::forget(view, name))
        .chain(review::forget_creator(view, name))
        .chain([Edit::DropUser(Arc::clone(name))])
        .collect())
}

fn grant(view: &View, user: &Arc<str>, role: &Arc<str>) -> Decision {
    if !view.users.contains_key(user) {
        return Err(Outcome::Unknown("user"));
    }
    if let Some(roles) = view.roles.get(user) {
        if roles.contains(role) {
            return Ok(Vec::new());
        }
        check_limit(roles.len(), "roles of the user", ROLES_MAX)?;
    }
    Ok(vec![Edit::Grant { user: Arc::clone(user), role: Arc::clone(role) }])
}

fn revoke(view: &View, user: &Arc<str>, role: &Arc<str>) -> Decision {
    if !view.roles.get(user).is_some_and(|roles| roles.contains(role)) {
        return Ok(Vec::new());
    }
    if role.as_ref() == ADMINISTRATOR_ROLE && view.administrators().count() == 1 {
        return Err(Outcome::LastAdministrator);
    }
    Ok(vec![Edit::Revoke { user: Arc::clone(user), role: Arc::clone(role) }])
}

fn revoke_from_all(view: &View, role: &Arc<str>) -> Decision {
    let revoke = |user: &Arc<str>| Edit::Revoke { user: Arc::clone(user), role: Arc::clone(role) };
    let mut edits: Vec<Edit> = view.holders(role).map(revoke).collect();
    if role.as_ref() == ADMINISTRATOR_ROLE && !edits.is_empty() {
        return Err(Outcome::LastAdministrator);
    }
    let rights = view.permissions.get(role).into_iter().flatten();
    edits.extend(rights.map(|right| Edit::Forbid(Arc::clone(role), right.clone())));
    Ok(edits)
}

fn permit(view: &View, role: &Arc<str>, permission: &Permission) -> Decision {
    if view.permissions.get(role).is_some_and(|all| all.contains(permission)) {
        return Ok(Vec::new());
    }
    if view.holders(role).next().is_none() {
        return Err(Outcome::Unknown("role"));
    }
    check_limit(
        view.permissions.values().map(BTreeSet::len).sum(),
        "permissions",
        PERMISSIONS_MAX,
    )?;
    Ok(vec![Edit::Permit(Arc::clone(role), permission.clone())])
}

fn forbid(view: &View, role: &Arc<str>, permission: &Permission) -> Decision {
    let stored = view.permissions.get(role).is_some_and(|all| all.contains(permission));
    let edit = || Edit::Forbid(Arc::clone(role), permission.clone());
    Ok(stored.then(edit).into_iter().collect())
}

fn create_namespace(view: &View, id: &Arc<str>, namespace: &Namespace) -> Decision {
    if view.namespaces.contains_key(id) {
        return Err(Outcome::Exists("namespace"));
    }
    check_limit(view.namespaces.len(), "namespaces", NAMESPACES_MAX)?;
    Ok(vec![Edit::PutNamespace(Arc::clone(id), namespace.clone())])
}

pub(crate) fn remove_namespace(view: &View, id: &Arc<str>) -> Vec<Edit> {
    let drop = view.namespaces.contains_key(id).then(|| Edit::DropNamespace(id.clone()));
    drop.into_iter().chain(edit_consistency(view, id, None)).collect()
}

fn edit_consistency(view: &View, id: &Arc<str>, new: Option<ConfigConsistency>) -> Option<Edit> {
    let differs = view.config_consistency.get(id) != new.as_ref();
    differs.then(|| Edit::SetConfigConsistency(Arc::clone(id), new))
}

fn update_namespace(view: &View, id: &Arc<str>, namespace: &Namespace) -> Decision {
    let current = view.namespaces.get(id).ok_or(Outcome::Unknown("namespace"))?;
    let put = || Edit::PutNamespace(Arc::clone(id), namespace.clone());
    Ok((current != namespace).then(put).into_iter().collect())
}

pub(crate) fn check_limit(len: usize, what: &'static str, limit: usize) -> Result<(), Outcome> {
    if len >= limit { Err(Outcome::Full { what, limit }) } else { Ok(()) }
}
