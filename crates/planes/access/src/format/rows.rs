//! Encoding of edits as rows of the state tables.

use crate::{Permission, TokenKeyRow, User, edit::Edit};
use base::{Revision, Row, push_part};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

const META: u8 = 0;
const USERS: u8 = 1;
const ROLES: u8 = 2;
const PERMISSIONS: u8 = 3;
const NAMESPACES: u8 = 4;
const CONFIG_CONSISTENCY: u8 = 5;
const ORIGINS: u8 = 6;
const ENDED_SESSIONS: u8 = 7;
const PROTECTED: u8 = 8;
const TOKEN_CREATORS: u8 = 9;

/// Format version, the first byte of every value.
const VERSION: u8 = 1;
/// Format version of a user with `tokens_since`.
const USER_VERSION: u8 = 2;

const TOKEN_KEY: &str = "token_key";
const RETIRED_KEYS: &str = "retired_keys";
const LAST_BACKUP: &str = "last_backup";
const CONTINUOUS_BACKUP: &str = "continuous_backup";

impl Edit {
    pub fn row(&self) -> Row {
        match self {
            Self::SetRevision(revision) => put(META, &["revision"], &revision),
            Self::SetTokenKey(secret) => put(META, &[TOKEN_KEY], &secret),
            Self::SetRetiredKeys(keys) => put(META, &[RETIRED_KEYS], keys),
            Self::SetLastBackup(at_ms) => put(META, &[LAST_BACKUP], at_ms),
            Self::SetContinuousBackup(backup) => put(META, &[CONTINUOUS_BACKUP], backup),
            Self::PutUser(name, User { password_hash, tokens_since: Revision(0) }) => {
                put(USERS, &[name], &(name, password_hash))
            }
            Self::PutUser(name, user) => put_version(USER_VERSION, USERS, &[name], &(name, user)),
            Self::DropUser(name) => delete(USERS, &[name]),
            Self::Grant { user, role } => put(ROLES, &[user, role], &(user, role)),
            Self::Revoke { user, role } => delete(ROLES, &[user, role]),
            Self::Permit(role, permission) => {
                let Permission { resource, action } = permission;
                put(PERMISSIONS, &[role, resource, action], &(role, permission))
            }
            Self::Forbid(role, permission) => {
                let Permission { resource, action } = permission;
                delete(PERMISSIONS, &[role, resource, action])
            }
            Self::PutNamespace(id, namespace) => put(NAMESPACES, &[id], &(id, namespace)),
            Self::DropNamespace(id) => delete(NAMESPACES, &[id]),
            Self::SetConfigConsistency(id, Some(consistency)) => {
                put(CONFIG_CONSISTENCY, &[id], &(id, consistency))
            }
            Self::SetConfigConsistency(id, None) => delete(CONFIG_CONSISTENCY, &[id]),
            Self::SetOrigin(user, Some(origin)) => put(ORIGINS, &[user], &(user, origin)),
            Self::SetOrigin(user, None) => delete(ORIGINS, &[user]),
            Self::SetEndedSessions(user, Some(ended)) => {
                put(ENDED_SESSIONS, &[user], &(user, ended))
            }
            Self::SetEndedSessions(user, None) => delete(ENDED_SESSIONS, &[user]),
            Self::SetProtected(id, true) => put(PROTECTED, &[id], id),
            Self::SetProtected(id, false) => delete(PROTECTED, &[id]),
            Self::SetTokenCreator(user, Some(creator)) => {
                put(TOKEN_CREATORS, &[user], &(user, creator))
            }
            Self::SetTokenCreator(user, None) => delete(TOKEN_CREATORS, &[user]),
        }
    }
}

impl TokenKeyRow {
    /// The table of these rows.
    pub const TABLE: u8 = META;

    /// Identifies a row by its table and key. `None` if it contains no token key.
    #[must_use]
    pub fn of(table: u8, row_key: &[u8]) -> Option<Self> {
        match table {
            META if row_key == key(&[TOKEN_KEY]) => Some(Self::Current),
            META if row_key == key(&[RETIRED_KEYS]) => Some(Self::Retired),
            _ => None,
        }
    }
}

/// Decodes a row into the edit that created it.
pub(crate) fn read(row: &Row) -> Result<Edit, String> {
    let value = row.value.as_deref().ok_or("a deleted row in a snapshot".to_string());
    let edit = value.and_then(|value| match row.table {
        META if row.key == key(&["revision"]) => decoded(value).map(Edit::SetRevision),
        META if row.key == key(&[RETIRED_KEYS]) => decoded(value).map(Edit::SetRetiredKeys),
        META if row.key == key(&[LAST_BACKUP]) => decoded(value).map(Edit::SetLastBackup),
        META if row.key == key(&[CONTINUOUS_BACKUP]) => {
            decoded(value).map(Edit::SetContinuousBackup)
        }
        META => decoded(value).map(Edit::SetTokenKey),
        USERS => decoded_user(value).map(|(name, user)| Edit::PutUser(name, user)),
        ROLES => decoded(value).map(|(user, role)| Edit::Grant { user, role }),
        PERMISSIONS => decoded(value).map(|(role, right)| Edit::Permit(role, right)),
        NAMESPACES => decoded(value).map(|(id, namespace)| Edit::PutNamespace(id, namespace)),
        CONFIG_CONSISTENCY => {
            decoded(value).map(|(id, level)| Edit::SetConfigConsistency(id, Some(level)))
        }
        ORIGINS => decoded(value).map(|(user, origin)| Edit::SetOrigin(user, Some(origin))),
        ENDED_SESSIONS => {
            decoded(value).map(|(user, ended)| Edit::SetEndedSessions(user, Some(ended)))
        }
        PROTECTED => decoded(value).map(|id| Edit::SetProtected(id, true)),
        TOKEN_CREATORS => {
            decoded(value).map(|(user, creator)| Edit::SetTokenCreator(user, Some(creator)))
        }
        table => Err(format!("there is no table {table}, because a newer build wrote the data")),
    });
    let place = || format!("access table {}, row {}", row.table, row.key.escape_ascii());
    let todo = "restore this node from its peers or a backup";
    match edit {
        Ok(edit) if edit.row() == *row => Ok(edit),
        Ok(_) => Err(format!("{}: its value belongs to another row; {todo}", place())),
        Err(why) => Err(format!("{}: {why}; {todo}", place())),
    }
}

fn key(parts: &[&str]) -> Vec<u8> {
    let mut key = Vec::new();
    for part in parts {
        push_part(&mut key, part);
    }
    key
}

fn put(table: u8, parts: &[&str], value: &impl Serialize) -> Row {
    put_version(VERSION, table, parts, value)
}

fn put_version(version: u8, table: u8, parts: &[&str], value: &impl Serialize) -> Row {
    let value = postcard::to_extend(value, vec![version]);
    let value = value.expect("a Vec takes any number of bytes");
    Row { table, key: key(parts), value: Some(value) }
}

fn delete(table: u8, parts: &[&str]) -> Row {
    Row { table, key: key(parts), value: None }
}

fn decoded_user(bytes: &[u8]) -> Result<(Arc<str>, User), String> {
    match bytes {
        [USER_VERSION, rest @ ..] => postcard::from_bytes(rest).map_err(|error| error.to_string()),
        _ => decoded(bytes).map(|(name, password_hash)| (name, User::new(password_hash))),
    }
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match bytes.split_first() {
        Some((&VERSION, bytes)) => postcard::from_bytes(bytes).map_err(|error| error.to_string()),
        Some((version, _)) => {
            Err(format!("its format version is {version}, this build reads {VERSION}"))
        }
        None => Err("the value is empty".into()),
    }
}
