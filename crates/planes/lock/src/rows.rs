//! Encoding of leases and waiters as rows of the state tables.

use crate::{Lease, Waiter};
use base::{LogIndex, Row, push_part};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

pub(crate) const LEASES: u8 = 0;
/// Number of the table of waiting requests.
pub const WAITERS: u8 = 1;

/// Format version of waiters, and of leases without holds.
const VERSION: u8 = 1;
/// Format version of leases with holds.
const VERSION_HOLDS: u8 = 2;

fn lease_key(key: &str) -> Vec<u8> {
    key.as_bytes().to_vec()
}

fn waiter_key(key: &str, ticket: LogIndex) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(key.len() + 12);
    push_part(&mut bytes, key);
    bytes.extend_from_slice(&ticket.0.to_be_bytes());
    bytes
}

pub(crate) fn lease(key: &Arc<str>, lease: &Lease) -> Row {
    // No `..`, so that a field that serde skips cannot be forgotten here.
    let Lease {
        owner: _,
        token: _,
        renewed: _,
        ttl_ms: _,
        requester: _,
        granted_ms: _,
        renewed_ms: _,
        holds,
    } = lease;
    let value = match holds {
        0 => encoded(VERSION, &(key, lease)),
        holds => encoded(VERSION_HOLDS, &(key, lease, holds)),
    };
    Row { table: LEASES, key: lease_key(key), value: Some(value) }
}

pub(crate) fn no_lease(key: &str) -> Row {
    Row { table: LEASES, key: lease_key(key), value: None }
}

pub(crate) fn waiter(key: &Arc<str>, ticket: LogIndex, waiter: &Waiter) -> Row {
    let value = Some(encoded(VERSION, &(key, ticket, waiter)));
    Row { table: WAITERS, key: waiter_key(key, ticket), value }
}

pub(crate) fn no_waiter(key: &str, ticket: LogIndex) -> Row {
    Row { table: WAITERS, key: waiter_key(key, ticket), value: None }
}

#[derive(Debug)]
pub(crate) enum Read {
    Lease(Arc<str>, Lease),
    Waiter(Arc<str>, LogIndex, Waiter),
}

pub(crate) fn read(row: &Row) -> Result<Read, String> {
    let Some(value) = &row.value else {
        return Err(format!("lock table {}: unexpected deleted row in a snapshot", row.table));
    };
    let (read, key) = match row.table {
        LEASES if value.first() == Some(&VERSION_HOLDS) => {
            let (key, lease, holds): (Arc<str>, Lease, u32) = decoded(row, VERSION_HOLDS, value)?;
            let expected = lease_key(&key);
            (Read::Lease(key, Lease { holds, ..lease }), expected)
        }
        LEASES => {
            let (key, lease): (Arc<str>, Lease) = decoded(row, VERSION, value)?;
            let expected = lease_key(&key);
            (Read::Lease(key, lease), expected)
        }
        WAITERS => {
            let (key, ticket, waiter): (Arc<str>, LogIndex, Waiter) = decoded(row, VERSION, value)?;
            let expected = waiter_key(&key, ticket);
            (Read::Waiter(key, ticket, waiter), expected)
        }
        table => {
            return Err(format!(
                "unknown lock table {table}, written by a newer version; upgrade this node"
            ));
        }
    };
    if key != row.key {
        return Err(unreadable(row, "its key does not match its value"));
    }
    Ok(read)
}

fn encoded(version: u8, value: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(value, vec![version]).expect("encoding to memory cannot fail")
}

fn decoded<T: DeserializeOwned>(row: &Row, expected: u8, bytes: &[u8]) -> Result<T, String> {
    let Some((&version, bytes)) = bytes.split_first() else {
        return Err(unreadable(row, "the value is empty"));
    };
    if version != expected {
        let why = format!("unsupported format version {version}, expected {expected}");
        return Err(unreadable(row, &why));
    }
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(unreadable(row, &format!("{} bytes follow the value", rest.len()))),
        Err(error) => Err(unreadable(row, &error.to_string())),
    }
}

fn unreadable(row: &Row, why: &str) -> String {
    format!(
        "lock table {}, row {}: {why}; restore this node from its peers or a backup",
        row.table,
        row.key.escape_ascii()
    )
}
