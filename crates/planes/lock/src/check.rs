//! Validation of requests, independent of the state.

use crate::{Refusal, Request};
use base::Duration;

pub const KEY_BYTES_MAX: usize = 512;
pub const OWNER_BYTES_MAX: usize = 256;
/// Minimum lease time. With a shorter one, a slow disk alone could end leases.
pub const TTL_MIN: Duration = Duration::from_millis(100);
/// Maximum lease time. After a holder has crashed, waiters wait up to this long.
pub const TTL_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// Maximum wait in a queue. Clients that want to wait longer can repeat the request.
pub const WAIT_MAX: Duration = Duration::from_secs(5 * 60);

pub(crate) fn request(request: &Request) -> Result<(), Refusal> {
    match request {
        Request::Acquire { key: lock, owner, ttl: lease, wait } => {
            key(lock)?;
            name("owner", owner, OWNER_BYTES_MAX)?;
            ttl(*lease)?;
            within("wait", *wait, Duration::ZERO, WAIT_MAX)
        }
        Request::Renew { key: lock, token: _, ttl: lease } => {
            key(lock)?;
            lease.map_or(Ok(()), ttl)
        }
        Request::Enter { key: lock, owner, ttl: lease, is_reentrant: _ }
        | Request::KeepAlive { key: lock, owner, ttl: lease } => {
            key(lock)?;
            name("owner", owner, OWNER_BYTES_MAX)?;
            ttl(*lease)
        }
        Request::Leave { key: lock, owner } => {
            key(lock)?;
            name("owner", owner, OWNER_BYTES_MAX)
        }
        Request::AcquireAnonymous { key: lock, ttl: lease } => {
            key(lock)?;
            ttl(*lease)
        }
        Request::Release { key: lock, token: _ }
        | Request::ReleaseAnonymous { key: lock }
        | Request::Cancel { key: lock, id: _ } => key(lock),
        Request::EndWithConnection(_) => Ok(()),
    }
}

fn key(key: &str) -> Result<(), Refusal> {
    name("key", key, KEY_BYTES_MAX)
}

fn ttl(ttl: Duration) -> Result<(), Refusal> {
    within("ttl", ttl, TTL_MIN, TTL_MAX)
}

fn name(what: &'static str, name: &str, bytes_max: usize) -> Result<(), Refusal> {
    if name.is_empty() {
        return Err(Refusal::Empty { what });
    }
    if name.len() > bytes_max {
        return Err(Refusal::TooLong { what, bytes: name.len(), bytes_max });
    }
    if name.chars().any(char::is_control) {
        return Err(Refusal::Illegal { what });
    }
    Ok(())
}

fn within(
    what: &'static str,
    given: Duration,
    min: Duration,
    max: Duration,
) -> Result<(), Refusal> {
    if given < min || given > max {
        return Err(Refusal::OutOfRange { what, given, min, max });
    }
    Ok(())
}

/// Converts a validated time, which is at most a day.
pub(crate) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).expect("validated times are at most a day")
}
