//! Requests about locks: see [`lock::Request`].

use super::{Failure, unavailable};
use crate::Request::Lock as wrap;
use base::Duration;
use lock::{Outcome, Refusal, Reply, Request, Token};
use std::sync::Arc;

/// A lease that was granted or renewed.
#[derive(Clone, Copy, Debug)]
pub struct Granted {
    /// The fencing token.
    pub token: Token,
    /// Duration of the lease.
    pub ttl_ms: u64,
}

/// Reason why a lock was not granted.
#[derive(Clone, Debug)]
pub enum NotGranted {
    /// This owner holds it, with this token.
    Held(Arc<str>, Token),
    /// It was not released within the waiting time.
    TimedOut,
}

/// The client does not hold the lock. Contains the token of the holder, if there is one.
#[derive(Clone, Copy, Debug)]
pub struct NotHeld(pub Option<Token>);

/// Reason why a request about a lock has no answer.
#[derive(Clone, Debug, PartialEq)]
pub enum LockFailure {
    /// The request is invalid.
    Refused(Refusal),
    /// There are this many items of this kind already.
    Full(usize, &'static str),
    /// The lock may have been granted or not.
    Unknown,
}

requests! {
    Acquire { key: Arc<str>, owner: Arc<str>, ttl: Duration, wait: Duration } -> Result<Granted, NotGranted> {
        Reply::Outcome(Outcome::Granted { token, ttl_ms }) => Ok(Granted { token, ttl_ms }),
        Reply::Outcome(Outcome::Held { owner, token }) => Err(NotGranted::Held(owner, token)),
        Reply::Outcome(Outcome::TimedOut) => Err(NotGranted::TimedOut),
    }
    Renew { key: Arc<str>, token: Token, ttl: Option<Duration> } -> Result<Granted, NotHeld> {
        Reply::Outcome(Outcome::Renewed { token, ttl_ms }) => Ok(Granted { token, ttl_ms }),
        Reply::Outcome(Outcome::NotHeld { current }) => Err(NotHeld(current)),
    }
    Release { key: Arc<str>, token: Option<Token> } -> Result<(), NotHeld> {
        Reply::Outcome(Outcome::Released) => Ok(()),
        Reply::Outcome(Outcome::NotHeld { current }) => Err(NotHeld(current)),
    }
    /// Finds the token and the number of holds, or else the other holder.
    Enter { key: Arc<str>, owner: Arc<str>, ttl: Duration, is_reentrant: bool } -> Result<(Token, u32), Arc<str>> {
        Reply::Outcome(Outcome::Holds { token, count }) => Ok((token, count)),
        Reply::Outcome(Outcome::Held { owner, .. }) => Err(owner),
    }
    /// Finds the token and the number of holds, if any remain.
    Leave { key: Arc<str>, owner: Arc<str> } -> Result<Option<(Token, u32)>, NotHeld> {
        Reply::Outcome(Outcome::Holds { token, count }) => Ok(Some((token, count))),
        Reply::Outcome(Outcome::Released) => Ok(None),
        Reply::Outcome(Outcome::NotHeld { current }) => Err(NotHeld(current)),
    }
    KeepAlive { key: Arc<str>, owner: Arc<str>, ttl: Duration } -> Result<Granted, NotHeld> {
        Reply::Outcome(Outcome::Renewed { token, ttl_ms }) => Ok(Granted { token, ttl_ms }),
        Reply::Outcome(Outcome::NotHeld { current }) => Err(NotHeld(current)),
    }
    /// The answer is `None` if the lock is held.
    AcquireAnonymous { key: Arc<str>, ttl: Duration } -> Option<Granted> {
        Reply::Outcome(Outcome::Granted { token, ttl_ms }) => Some(Granted { token, ttl_ms }),
        Reply::Outcome(Outcome::Held { .. }) => None,
    }
    ReleaseAnonymous { key: Arc<str> } -> Result<(), NotHeld> {
        Reply::Outcome(Outcome::Released) => Ok(()),
        Reply::Outcome(Outcome::NotHeld { current }) => Err(NotHeld(current)),
    }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Lock(reply) = reply else { return Err(unavailable(reply)) };
    Err(Failure::Lock(match reply {
        Reply::Refused(why) => LockFailure::Refused(why),
        Reply::Outcome(Outcome::Full { what, limit }) => LockFailure::Full(limit, what),
        Reply::Unknown => LockFailure::Unknown,
        reply => return Ok(answer(reply)),
    }))
}
