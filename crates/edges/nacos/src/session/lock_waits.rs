//! Tracks the pending waits for locks on one connection. Each wait belongs to one owner name.
//!
//! If a lock is held, the `ACQUIRE` of a Nacos 3.3 client is refused at once. The client waits for
//! a `LockNotificationRequest`, and then repeats `ACQUIRE`. Meanwhile, the session waits in the
//! queue of the lock plane on the client's behalf. The plane grants the lock to the first waiter
//! before that waiter's client is notified. So no other client can take the lock between the
//! notification and the repeated `ACQUIRE`.

use crate::{Payload, lock_ops::LockType, session::setup};
use base::{Duration, Instant, RequestId};
use lock::{Outcome, Reply, Request};
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of waiting lock owners per connection. Further requests to wait are refused.
pub const LOCK_WAITS_MAX: usize = 1_024;
/// Interval at which a notification is repeated until the client reacts. Repeating is needed
/// because a notification can arrive before the thread in the Java SDK has started to wait. The SDK
/// then confirms the notification but ignores it, and the thread would block for a minute.
const REPEAT_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of times that a notification is sent.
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
    /// Number of waiters that were ahead in the queue when this wait began.
    position: usize,
    /// Id of the `Acquire` request that waits in the lock plane's queue. `None` until the request
    /// is sent.
    id: Option<RequestId>,
    /// Notification to send to the client; `None` until the lock plane has replied.
    notification: Option<Notification>,
}

#[derive(Debug, Default)]
pub(crate) struct LockWaits {
    waits: BTreeMap<WaitKey, Wait>,
    /// Requests that the session has not yet sent to the lock plane, oldest first.
    unsent: Vec<Request>,
}

impl LockWaits {
    /// Queues an owner unless it is already queued, and returns its position. Returns `None` if the
    /// connection already has [`LOCK_WAITS_MAX`] waiters.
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

    /// Ends the wait of an owner. If the plane has granted the lock, but the owner has not repeated
    /// `ACQUIRE`, the lock is released.
    pub(crate) fn cancel(&mut self, wait_key: &WaitKey) {
        if let Some(Wait { id: Some(id), .. }) = self.waits.remove(wait_key) {
            self.unsent.push(Request::Cancel { key: Arc::clone(&wait_key.0), id });
        }
    }

    /// Ends the waits for the selected locks.
    pub(crate) fn cancel_all(&mut self, is_selected: impl Fn(&Arc<str>) -> bool) {
        let selected: Vec<WaitKey> =
            self.waits.keys().filter(|(key, _)| is_selected(key)).cloned().collect();
        for wait_key in &selected {
            self.cancel(wait_key);
        }
    }

    /// Returns the next request for the lock plane. The caller must send the request with `id`.
    pub(crate) fn next_request(&mut self, id: RequestId) -> Option<Request> {
        let request = (!self.unsent.is_empty()).then(|| self.unsent.remove(0))?;
        if let Request::Acquire { key, owner, .. } = &request
            && let Some(wait) = self.waits.get_mut(&(Arc::clone(key), Arc::clone(owner)))
        {
            wait.id = Some(id);
        }
        Some(request)
    }

    /// Schedules the notification for the owner whose queued request has this `id`. Ignores replies
    /// to other requests.
    pub(crate) fn record_reply(&mut self, now: Instant, id: RequestId, reply: &edge::Reply) {
        let Some(wait) = self.waits.values_mut().find(|wait| wait.id == Some(id)) else { return };
        let (kind, due) = match reply {
            edge::Reply::Lock(Reply::Outcome(Outcome::Granted { .. })) => {
                (NotificationType::Available, now)
            }
            edge::Reply::Lock(Reply::Outcome(Outcome::TimedOut)) => {
                (NotificationType::Timeout, now)
            }
            // The lock plane did not queue the owner, for example because the queue is full. A
            // delayed `Available` notification makes the client repeat `ACQUIRE`.
            _ => (NotificationType::Available, now.after(REPEAT_INTERVAL)),
        };
        wait.notification = Some(Notification { kind, due, attempts_left: ATTEMPTS });
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.waits.values().filter_map(|wait| Some(wait.notification.as_ref()?.due)).min()
    }

    /// Returns the notifications that are due. After the last attempt the wait is cancelled, which
    /// releases the lock if it was granted to the waiter.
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
