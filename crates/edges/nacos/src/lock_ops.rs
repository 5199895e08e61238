//! Serves the gRPC request `LockOperationRequest`. It operates on the same locks as Trine's own
//! API, with the same keys, leases and fencing tokens.
//!
//! Since Nacos 3.3, clients send an owner name. An owner can reenter a lock, renew it and
//! [wait](crate::session::lock_waits) for it. A lock that was acquired without an owner name is not
//! reentrant, and any client can release it.

use crate::{
    operation::{Context, Guard, Nacos, Next, Operation, Step, respond},
    session::lock_waits::{LOCK_WAITS_MAX, WaitKey},
    wire::{error::ApiError, json, request_json::RequestJson},
};
use access::{Action, Resource};
use base::{Consistency, Duration};
use edge::{
    Then,
    ask::{
        Ask, Failure,
        lock::{AcquireAnonymous, Enter, KeepAlive, Leave, LockFailure, ReleaseAnonymous},
    },
};
use lock::Request;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const HELD: &str = "the lock is held by another owner";
const NO_OWNER: &str = "owner is null: only the owner of a lock can enter or renew it.";
const NOT_HELD: &str = "the lock is not held by this owner";
/// Lease duration if the request has no `expiredTime` or a negative value.
const TTL_DEFAULT: Duration = Duration::from_secs(30);
/// Maximum lease duration. Longer requested durations are reduced to this value.
const TTL_MAX: Duration = Duration::from_secs(1_800);

#[derive(Debug)]
struct Command {
    kind: OperationKind,
    lock_type: LockType,
    owner: Option<Arc<str>>,
    ttl: Duration,
    /// Maximum time to wait if another owner holds the lock; zero means that the client does not
    /// wait.
    wait: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum LockType {
    /// The only type before Nacos 3.3. It is not reentrant.
    NacosLock,
    Reentrant,
    NonReentrant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OperationKind {
    Acquire,
    Release,
    Renew,
    CancelWait,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    lock_instance: Option<LockInstance>,
    #[serde(deserialize_with = "json::text")]
    lock_operation_enum: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct LockInstance {
    #[serde(deserialize_with = "json::text")]
    key: Option<String>,
    /// Lease in milliseconds.
    #[serde(deserialize_with = "json::number")]
    expired_time: Option<f64>,
    #[serde(deserialize_with = "json::text")]
    lock_type: Option<String>,
    #[serde(deserialize_with = "json::text")]
    owner: Option<String>,
    /// Maximum time to wait for the lock, in milliseconds.
    #[serde(deserialize_with = "json::number")]
    wait_time: Option<f64>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Fields<'a> {
    /// Whether the request succeeded. Clients before Nacos 3.3 read this field instead of
    /// `lock_result`.
    result: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    lock_result: Option<LockResult<'a>>,
    /// Only sent by Trine. SDKs ignore it.
    #[serde(skip_serializing_if = "Option::is_none")]
    fencing_token: Option<u64>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LockResult<'a> {
    success: bool,
    /// Number of times that the owner has acquired the lock without releasing it. It must be 1 in
    /// the response to the first `ACQUIRE`. Otherwise the Java SDK does not renew the lock.
    reentrant_count: u32,
    /// Position of the owner in the wait queue; -1 if the owner is not queued.
    wait_position: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_message: Option<&'a str>,
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let Body { lock_instance, lock_operation_enum } = json.read()?;
    let instance = lock_instance.unwrap_or_default();
    let key: Arc<str> = instance.key.as_deref().unwrap_or_default().into();
    let command = Command::parse(lock_operation_enum.as_deref(), instance);
    let reads_lease =
        matches!(command, Ok(Command { kind: OperationKind::Release, owner: None, .. }));
    let consistency = if reads_lease { Consistency::Linearizable } else { Consistency::Stale };
    let guard = Guard::all(Action::Write, vec![Resource::Lock(Arc::clone(&key))], consistency);
    // An invalid request is only refused after the permission for the lock was checked.
    Ok(Operation::new(guard, |context| match command {
        Ok(command) => run(context, key, command),
        Err(reason) => refuse(context, &reason),
    }))
}

impl Command {
    fn parse(kind: Option<&str>, instance: LockInstance) -> Result<Self, String> {
        let kind = match kind {
            Some("ACQUIRE") => OperationKind::Acquire,
            Some("RELEASE") => OperationKind::Release,
            Some("RENEW") => OperationKind::Renew,
            Some("CANCEL_WAIT") => OperationKind::CancelWait,
            Some(_) | None => return Err("There is no Handler of such operations!".into()),
        };
        let lock_type = match instance.key.and(instance.lock_type).as_deref() {
            None => return Err("lockType or lockKey is null.".into()),
            Some("NACOS_LOCK") => LockType::NacosLock,
            Some("REENTRANT") => LockType::Reentrant,
            Some("NON_REENTRANT") => LockType::NonReentrant,
            Some(other) => return Err(format!("lockType: {other} is not exist.")),
        };
        let owner = instance.owner.filter(|owner| !owner.is_empty()).map(Arc::from);
        if owner.is_none() && lock_type != LockType::NacosLock {
            return Err(NO_OWNER.into());
        }
        let ttl =
            millis(instance.expired_time).unwrap_or(TTL_DEFAULT).clamp(lock::TTL_MIN, TTL_MAX);
        let wait = millis(instance.wait_time).unwrap_or_default().min(lock::WAIT_MAX);
        Ok(Self { kind, lock_type, owner, ttl, wait })
    }
}

/// Converts milliseconds to a duration; `None` for a missing or negative number.
fn millis(number: Option<f64>) -> Option<Duration> {
    number.filter(|millis| *millis >= 0.0).map(|millis| Duration::from_millis(millis as u64))
}

fn run(context: &mut Context<'_>, key: Arc<str>, command: Command) -> Next {
    let ttl = command.ttl;
    let Some(owner) = command.owner.clone() else { return run_anonymous(context, key, &command) };
    let wait_key = (Arc::clone(&key), Arc::clone(&owner));
    match command.kind {
        OperationKind::Acquire => {
            let is_reentrant = command.lock_type == LockType::Reentrant;
            ask_lock(Enter { key, owner, ttl, is_reentrant }, move |context, entered| match entered
            {
                Ok(holds) => confirm_holds(context, &wait_key, holds),
                Err(holder) => wait_for(context, &wait_key, &command, &holder),
            })
        }
        OperationKind::Release => ask_lock(Leave { key, owner }, move |context, left| match left {
            Ok(Some(holds)) => confirm_holds(context, &wait_key, holds),
            Ok(None) => succeed(context, 0, None),
            Err(_) => deny(context, NOT_HELD, None),
        }),
        OperationKind::Renew => ask_lock(KeepAlive { key, owner, ttl }, move |context, renewed| {
            let Ok(lease) = renewed else { return deny(context, NOT_HELD, None) };
            let count = context.views.lock(&wait_key.0).map_or(0, |view| view.lease.holds);
            succeed(context, count, Some(lease.token))
        }),
        OperationKind::CancelWait => {
            context.client.lock_waits.cancel(&wait_key);
            succeed(context, 0, None)
        }
    }
}

/// Serves a client that sent no owner name. It is never queued, because the later
/// `LockNotificationRequest` must contain that name. Such clients repeat their request every 2 s.
fn run_anonymous(context: &Context<'_>, key: Arc<str>, command: &Command) -> Next {
    match command.kind {
        OperationKind::Acquire => {
            ask_lock(AcquireAnonymous { key, ttl: command.ttl }, |context, lease| match lease {
                Some(lease) => succeed(context, 1, Some(lease.token)),
                None => deny(context, HELD, None),
            })
        }
        OperationKind::Release => {
            ask_lock(ReleaseAnonymous { key }, |context, released| match released {
                Ok(()) => succeed(context, 0, None),
                Err(_) => deny(context, NOT_HELD, None),
            })
        }
        OperationKind::Renew => refuse(context, NO_OWNER),
        OperationKind::CancelWait => succeed(context, 0, None),
    }
}

/// Like `Step::ask`, but a refusal of the lock plane has the format of `refuse`.
fn ask_lock<A: Ask>(request: A, then: impl Then<Nacos, A::Answer>) -> Next {
    Step::try_ask(request, |context, answer| match answer {
        Ok(answer) => then(context, answer),
        Err(failure @ Failure::Lock(LockFailure::Refused(_) | LockFailure::Full(..))) => {
            refuse(context, &ApiError::from(failure).text)
        }
        Err(failure) => Err(failure.into()),
    })
}

fn confirm_holds(
    context: &mut Context<'_>,
    wait_key: &WaitKey,
    (token, count): (lock::Token, u32),
) -> Next {
    context.client.lock_waits.cancel(wait_key);
    succeed(context, count, Some(token))
}

/// Answers `ACQUIRE` for a lock that is already held, and queues the requesting owner if it wants
/// to wait.
fn wait_for(
    context: &mut Context<'_>,
    wait_key: &WaitKey,
    command: &Command,
    holder: &str,
) -> Next {
    let (key, owner) = wait_key.clone();
    if *owner == *holder {
        return deny(context, "the owner holds the lock already, and it is not reentrant", None);
    }
    if command.wait.is_zero() {
        return deny(context, HELD, None);
    }
    let ahead = context.views.lock(&key).map_or(0, |view| view.waiters);
    let acquire = Request::Acquire { key, owner, ttl: command.ttl, wait: command.wait };
    match context.client.lock_waits.queue(wait_key, command.lock_type, ahead, acquire) {
        Some(position) => deny(context, HELD, Some(position)),
        None => refuse(context, &format!("this connection has {LOCK_WAITS_MAX} waiters already")),
    }
}

fn succeed(context: &Context<'_>, reentrant_count: u32, token: Option<lock::Token>) -> Next {
    let lock_result =
        Some(LockResult { success: true, reentrant_count, wait_position: -1, error_message: None });
    let fencing_token = token.map(|token| token.0);
    respond(context.transport.ok(Fields { result: true, lock_result, fencing_token }))
}

/// Response to a valid request that fails because of the lock's state, for example because another
/// owner holds the lock.
fn deny(context: &Context<'_>, reason: &str, position: Option<usize>) -> Next {
    let lock_result = Some(LockResult {
        success: false,
        reentrant_count: 0,
        wait_position: position.map_or(-1, |position| position as i64),
        error_message: Some(reason),
    });
    respond(context.transport.ok(Fields { result: false, lock_result, fencing_token: None }))
}

/// Response to a request that is invalid or exceeds a limit. SDKs throw an exception when they
/// receive it.
fn refuse(context: &Context<'_>, reason: &str) -> Next {
    let fields = Fields { result: false, lock_result: None, fencing_token: None };
    respond(context.transport.grpc_response(500, 0, Some(reason), fields))
}
