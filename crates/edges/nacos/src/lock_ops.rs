//! Serves the gRPC request `LockOperationRequest`. It operates on the same locks as Trine's own API, with the same keys,
//! leases and fencing tokens.
//!
//! Since Nacos 3.3, clients send an owner name. An owner can reenter a lock, renew it and
//! [wait](crate::session::lock_waits) for it. A lock that was acquired without an owner name is not
//! reentrant, and any client can release it.

use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    session::lock_waits::{LOCK_WAITS_MAX, WaitKey},
    wire::{error::ApiError, json, request_json::RequestJson},
};
use access::{Action, Resource};
use base::{Consistency, Duration};
use edge::Unavailable;
use lock::{Outcome, Reply, Request};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const NOT_HELD: &str = "the lock is not held by this owner";
/// Lease duration if the request has no `expiredTime` or a negative value.
const TTL_DEFAULT: Duration = Duration::from_secs(30);
/// Maximum lease duration. Longer requested durations are reduced to this value.
const TTL_MAX: Duration = Duration::from_secs(1_800);

#[derive(Debug)]
pub(crate) struct LockOperation {
    key: Arc<str>,
    /// The parsed command, or the error text for an invalid request. The error is only returned after the permission for the
    /// lock was checked.
    command: Result<Command, String>,
}

#[derive(Debug)]
struct Command {
    kind: OperationKind,
    lock_type: LockType,
    owner: Option<Arc<str>>,
    ttl: Duration,
    /// Maximum time to wait if another owner holds the lock; zero means that the client does not wait.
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
    /// Number of times that the owner has acquired the lock without releasing it. It must be 1 in the response to the first
    /// `ACQUIRE`. Otherwise the Java SDK does not renew the lock.
    reentrant_count: u32,
    /// Position of the owner in the wait queue; -1 if the owner is not queued.
    wait_position: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_message: Option<&'a str>,
}

impl LockOperation {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        let Body { lock_instance, lock_operation_enum } = json.read()?;
        let instance = lock_instance.unwrap_or_default();
        let key = instance.key.as_deref().unwrap_or_default().into();
        Ok(Self { key, command: Command::parse(lock_operation_enum.as_deref(), instance) }.into())
    }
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
        if owner.is_none() && (lock_type != LockType::NacosLock || kind == OperationKind::Renew) {
            return Err("owner is null: only the owner of a lock can enter or renew it.".into());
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

impl Operate for LockOperation {
    fn requirement(&self) -> Requirement {
        let reads_lease =
            matches!(self.command, Ok(Command { kind: OperationKind::Release, owner: None, .. }));
        let consistency = if reads_lease { Consistency::Linearizable } else { Consistency::Stale };
        let resources = vec![Resource::Lock(Arc::clone(&self.key))];
        Requirement::Permission { action: Action::Write, resources, consistency }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let command = match &self.command {
            Ok(command) => command,
            Err(reason) => return refuse(context, reason),
        };
        let (key, ttl) = (Arc::clone(&self.key), command.ttl);
        Step::Request(edge::Request::Lock(match (command.kind, command.owner.clone()) {
            (OperationKind::Acquire, Some(owner)) => {
                let is_reentrant = command.lock_type == LockType::Reentrant;
                Request::Enter { key, owner, ttl, is_reentrant }
            }
            (OperationKind::Acquire, None) => Request::AcquireAnonymous { key, ttl },
            (OperationKind::Release, Some(owner)) => Request::Leave { key, owner },
            (OperationKind::Release, None) => Request::ReleaseAnonymous { key },
            (OperationKind::Renew, owner) => {
                Request::KeepAlive { key, owner: owner.expect("checked by `parse`"), ttl }
            }
            (OperationKind::CancelWait, _) => {
                self.end_wait(context);
                return succeed(context, 0, None);
            }
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let Event::Reply(edge::Reply::Lock(reply)) = event else { return fail(event) };
        let outcome = match reply {
            Reply::Outcome(outcome) => outcome,
            Reply::Unknown => return Step::Fail(Unavailable::OutcomeUnknown.into()),
            Reply::Refused(reason) => return refuse(context, &reason.to_string()),
        };
        match outcome {
            Outcome::Holds { token, count } => {
                self.end_wait(context);
                succeed(context, count, Some(token))
            }
            Outcome::Granted { token, .. } => succeed(context, 1, Some(token)),
            Outcome::Renewed { token, .. } => {
                let count = context.views.lock(&self.key).map_or(0, |view| view.lease.holds);
                succeed(context, count, Some(token))
            }
            Outcome::Released | Outcome::Ended => succeed(context, 0, None),
            Outcome::Held { owner, .. } => self.wait_for(context, &owner),
            Outcome::TimedOut | Outcome::NotHeld { .. } => deny(context, NOT_HELD, None),
            Outcome::Full { what, limit } => {
                refuse(context, &format!("there are {limit} {what} already"))
            }
        }
    }
}

impl LockOperation {
    fn wait_key(&self) -> Option<WaitKey> {
        Some((Arc::clone(&self.key), self.command.as_ref().ok()?.owner.clone()?))
    }

    fn end_wait(&self, context: &mut Context<'_>) {
        if let Some(wait_key) = self.wait_key() {
            context.client.lock_waits.cancel(&wait_key);
        }
    }

    /// Answers `ACQUIRE` for a lock that is already held, and queues the requesting owner if it wants to wait. A client that
    /// sent no owner name is not queued, because the later `LockNotificationRequest` must contain that name. Such clients
    /// repeat their request every 2 s.
    fn wait_for(&self, context: &mut Context<'_>, holder: &str) -> Step {
        const HELD: &str = "the lock is held by another owner";
        let (Ok(command), Some(wait_key)) = (&self.command, self.wait_key()) else {
            return deny(context, HELD, None);
        };
        let (key, owner) = wait_key.clone();
        if *owner == *holder {
            return deny(
                context,
                "the owner holds the lock already, and it is not reentrant",
                None,
            );
        }
        if command.wait.is_zero() {
            return deny(context, HELD, None);
        }
        let ahead = context.views.lock(&key).map_or(0, |view| view.waiters);
        let acquire = Request::Acquire { key, owner, ttl: command.ttl, wait: command.wait };
        match context.client.lock_waits.queue(&wait_key, command.lock_type, ahead, acquire) {
            Some(position) => deny(context, HELD, Some(position)),
            None => {
                refuse(context, &format!("this connection has {LOCK_WAITS_MAX} waiters already"))
            }
        }
    }
}

fn succeed(context: &Context<'_>, reentrant_count: u32, token: Option<lock::Token>) -> Step {
    let lock_result =
        Some(LockResult { success: true, reentrant_count, wait_position: -1, error_message: None });
    let fencing_token = token.map(|token| token.0);
    Step::Respond(context.transport.ok(Fields { result: true, lock_result, fencing_token }))
}

/// Response to a valid request that fails because of the lock's state, for example because another owner holds the lock.
fn deny(context: &Context<'_>, reason: &str, position: Option<usize>) -> Step {
    let lock_result = Some(LockResult {
        success: false,
        reentrant_count: 0,
        wait_position: position.map_or(-1, |position| position as i64),
        error_message: Some(reason),
    });
    Step::Respond(context.transport.ok(Fields { result: false, lock_result, fencing_token: None }))
}

/// Response to a request that is invalid or exceeds a limit. SDKs throw an exception when they receive it.
fn refuse(context: &Context<'_>, reason: &str) -> Step {
    let fields = Fields { result: false, lock_result: None, fencing_token: None };
    Step::Respond(context.transport.grpc_response(500, 0, Some(reason), fields))
}
