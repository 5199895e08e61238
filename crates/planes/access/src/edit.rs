//! Elementary changes of the tables. Committed commands and restored rows are both applied as
//! edits, so both lead to the same state.

use crate::{
    ConfigConsistency, ContinuousBackup, EndedSessions, Namespace, Origin, Permission, Person,
    RetiredKeys, Secret, User, View,
};
use base::Revision;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    SetRevision(Revision),
    SetTokenKey(Secret),
    SetRetiredKeys(RetiredKeys),
    SetLastBackup(u64),
    SetContinuousBackup(ContinuousBackup),
    PutUser(Arc<str>, User),
    DropUser(Arc<str>),
    Grant { user: Arc<str>, role: Arc<str> },
    Revoke { user: Arc<str>, role: Arc<str> },
    Permit(Arc<str>, Permission),
    Forbid(Arc<str>, Permission),
    PutNamespace(Arc<str>, Namespace),
    DropNamespace(Arc<str>),
    SetConfigConsistency(Arc<str>, Option<ConfigConsistency>),
    SetOrigin(Arc<str>, Option<Origin>),
    SetEndedSessions(Arc<str>, Option<Arc<EndedSessions>>),
    SetProtected(Arc<str>, bool),
    SetTokenCreator(Arc<str>, Option<Person>),
}

impl Edit {
    pub fn apply_to(self, view: &mut View) {
        match self {
            Self::SetRevision(revision) => view.revision = revision,
            Self::SetTokenKey(key) => view.token_key = Some(key),
            Self::SetRetiredKeys(keys) => view.retired_keys = keys,
            Self::SetLastBackup(at_ms) => view.last_backup_ms = Some(at_ms),
            Self::SetContinuousBackup(backup) => view.continuous_backup = backup,
            Self::PutUser(name, user) => {
                view.users.insert(name, user);
            }
            Self::DropUser(name) => {
                view.users.remove(&name);
            }
            Self::Grant { user, role } => {
                view.roles.entry(user).or_default().insert(role);
            }
            Self::Revoke { user, role } => {
                if view.roles.get_mut(&user).is_some_and(|roles| remove_item(roles, &role)) {
                    view.roles.remove(&user);
                }
            }
            Self::Permit(role, permission) => {
                view.permissions.entry(role).or_default().insert(permission);
            }
            Self::Forbid(role, permission) => {
                if view.permissions.get_mut(&role).is_some_and(|all| remove_item(all, &permission))
                {
                    view.permissions.remove(&role);
                }
            }
            Self::PutNamespace(id, namespace) => {
                view.namespaces.insert(id, namespace);
            }
            Self::DropNamespace(id) => {
                view.namespaces.remove(&id);
            }
            Self::SetConfigConsistency(id, level) => set(&mut view.config_consistency, id, level),
            Self::SetOrigin(user, origin) => set(&mut view.origins, user, origin),
            Self::SetEndedSessions(user, ended) => set(&mut view.ended_sessions, user, ended),
            Self::SetProtected(id, true) => {
                view.review.protected.insert(id);
            }
            Self::SetProtected(id, false) => {
                view.review.protected.remove(&id);
            }
            Self::SetTokenCreator(user, creator) => {
                set(&mut view.review.token_creators, user, creator)
            }
        }
    }
}

fn set<T>(map: &mut BTreeMap<Arc<str>, T>, name: Arc<str>, value: Option<T>) {
    match value {
        Some(value) => map.insert(name, value),
        None => map.remove(&name),
    };
}

fn remove_item<T: Ord>(set: &mut BTreeSet<T>, item: &T) -> bool {
    set.remove(item);
    set.is_empty()
}
