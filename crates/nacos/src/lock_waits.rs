//! Owners of one connection that wait for locks.
//!
//! A client of Nacos 3.3 does not wait for the response to `ACQUIRE`. It receives a refusal at once, waits for a
//! `LockNotificationRequest`, and then repeats `ACQUIRE`. Meanwhile, the session waits in the queue of the lock plane on
//! its behalf. The plane grants the lock to the first waiter, so no other client can take it before the repetition.

use crate::{Payload, lock_ops::LockType, setup};
use base::{Duration, Instant, RequestId};
use lock::{Outcome, Reply, Request};
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of waiting owners of a connection. Further ones are refused.
pub const LOCK_WAITS_MAX: usize = 1_024;
/// Interval at which a notification is repeated until the client reacts. The Java SDK confirms but ignores a notification
/// that arrives before its thread waits, and would then wait for a minute.
const REPEAT_INTERVAL: Duration = Duration::from_millis(500);
/// Number of times that a notification is sent.
const ATTEMPTS: u32 = 20;

/// Key of a lock, and its waiting owner.
pub(crate) type WaitKey = (Arc<str>, Arc<str>);

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum NotificationType {
    /// The client should repeat `ACQUIRE`.
    Available,
    Timeout,
}

#[derive(Debug)]
struct Notification {
    kind: NotificationType,
    due: Instant,
    attempts_left: u32,
}

#[derive(Debug)]
struct Wait {
    lock_type: LockType,
    /// Number of waiters that were ahead at the beginning.
    position: usize,
    /// Id of the request in the plane's queue. `None` until it is sent.
    id: Option<RequestId>,
    /// Set after the plane has replied.
    notification: Option<Notification>,
}

#[derive(Debug, Default)]
pub(crate) struct LockWaits {
    waits: BTreeMap<WaitKey, Wait>,
    /// Requests for the plane, oldest first.
    unsent: Vec<Request>,
}

impl LockWaits {
    /// Queues an owner unless it is queued, and returns its position. `None` at [`LOCK_WAITS_MAX`].
    pub(crate) fn queue(
        &mut self,
        wait_key: &WaitKey,
        lock_type: LockType,
        position: usize,
        acquire: Request,
    ) -> Option<usize> {
        match self.waits.get(wait_key) {
            Some(wait) if wait.notification.is_none() => return Some(wait.position),
            None if self.waits.len() >= LOCK_WAITS_MAX => return None,
            Some(_) | None => {}
        }
        let wait = Wait { lock_type, position, id: None, notification: None };
        self.waits.insert(wait_key.clone(), wait);
        self.unsent.push(acquire);
        Some(position)
    }

    /// Ends the wait of an owner. A grant that the owner has not entered is released.
    pub(crate) fn cancel(&mut self, wait_key: &WaitKey) {
        if let Some(Wait { id: Some(id), .. }) = self.waits.remove(wait_key) {
            self.unsent.push(Request::Cancel { key: Arc::clone(&wait_key.0), id });
        }
    }

    /// Returns the next request for the plane, which the caller sends with this id.
    pub(crate) fn next_request(&mut self, id: RequestId) -> Option<Request> {
        let request = (!self.unsent.is_empty()).then(|| self.unsent.remove(0))?;
        if let Request::Acquire { key, owner, .. } = &request
            && let Some(wait) = self.waits.get_mut(&(Arc::clone(key), Arc::clone(owner)))
        {
            wait.id = Some(id);
        }
        Some(request)
    }

    /// Ignores replies to other requests.
    pub(crate) fn record_reply(&mut self, now: Instant, id: RequestId, reply: &edge::Reply) {
        let Some(wait) = self.waits.values_mut().find(|wait| wait.id == Some(id)) else { return };
        let (kind, due) = match reply {
            edge::Reply::Lock(Reply::Outcome(Outcome::Granted { .. })) => {
                (NotificationType::Available, now)
            }
            edge::Reply::Lock(Reply::Outcome(Outcome::TimedOut)) => {
                (NotificationType::Timeout, now)
            }
            // The owner is not in the queue, for example because it is full. The client tries again after a pause.
            _ => (NotificationType::Available, now.after(REPEAT_INTERVAL)),
        };
        wait.notification = Some(Notification { kind, due, attempts_left: ATTEMPTS });
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.waits.values().filter_map(|wait| Some(wait.notification.as_ref()?.due)).min()
    }

    /// Returns the notifications that are due. A client that ignores all attempts is forgotten, and its grant is released.
    pub(crate) fn send(&mut self, now: Instant, next_id: &mut dyn FnMut() -> u64) -> Vec<Payload> {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Fields<'a> {
            lock_key: &'a str,
            lock_type: LockType,
            owner: &'a str,
            notification_type: NotificationType,
        }
        let mut payloads = Vec::new();
        self.waits.retain(|(lock_key, owner), wait| {
            let Some(notification) = wait.notification.as_mut().filter(|it| it.due <= now) else {
                return true;
            };
            let (lock_type, notification_type) = (wait.lock_type, notification.kind);
            let fields = Fields { lock_key, lock_type, owner, notification_type };
            payloads.push(setup::server_request(
                "LockNotificationRequest",
                "lock",
                next_id(),
                fields,
            ));
            notification.due = now.after(REPEAT_INTERVAL);
            notification.attempts_left -= 1;
            if let (0, Some(id)) = (notification.attempts_left, wait.id) {
                self.unsent.push(Request::Cancel { key: Arc::clone(lock_key), id });
            }
            notification.attempts_left > 0
        });
        payloads
    }
}
