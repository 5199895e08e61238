//! Config change notifications over gRPC. A client can spell the tenant (namespace) of a key in
//! several ways, such as empty or `public`. Each spelling has its own listener.
//!
//! A notification does not contain the config's content; the client queries the config after it
//! receives the notification. So a lost notification can simply be repeated. If a config changes
//! several times while a notification is unconfirmed, only one further notification is sent.

use crate::{Payload, wire::response};
use base::{Duration, Instant, Now};
use config::ConfigKey;
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Time after which an unconfirmed notification counts as lost.
pub(crate) const NOTIFY_ACK_TIMEOUT: Duration = Duration::from_secs(3);
/// Base delay before the next attempt. The actual delay is this value times the number of attempts
/// made.
pub(crate) const NOTIFY_RETRY_DELAY: Duration = Duration::from_secs(2);
/// Maximum number of attempts per notification. The limit is needed because the Go SDK never
/// confirms notifications for keys that it has forgotten. A client that misses all attempts still
/// finds the change, because SDKs compare md5s every few minutes.
pub(crate) const NOTIFY_ATTEMPTS_MAX: u32 = 5;

/// Config key, and its tenant as the client wrote it. The tenant is empty if the client sent none.
type ClientKey = (ConfigKey, Arc<str>);

/// All configs that a connection listens to. Three indexes over the listeners avoid a full scan at
/// each step:
///
/// * `ready`: listeners to notify now. They are `pending`, have no notification in flight, and have
///   no retry delay.
/// * `in_flight`: listeners with an unconfirmed notification, by request id.
/// * `timers`: listeners by the time at which their confirmation timeout or retry delay ends.
#[derive(Debug, Default)]
pub(crate) struct ConfigListeners {
    keys: BTreeSet<ClientKey>,
    /// Number of different configs in `keys`.
    len: usize,
    /// The configs in `keys` that were unknown to the cluster when the client arrived with their
    /// content.
    kept: BTreeSet<ConfigKey>,
    /// The listeners that have a notification to deliver. All others are in the default state,
    /// which takes no memory.
    busy: BTreeMap<ClientKey, Listener>,
    ready: BTreeSet<ClientKey>,
    in_flight: BTreeMap<u64, ClientKey>,
    timers: BTreeSet<(Instant, ClientKey)>,
    /// Number of notifications that were not confirmed in time. The session resets the count when
    /// it reads it.
    pub(crate) lost_count: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Listener {
    /// Whether the client must be notified.
    pending: bool,
    /// Unconfirmed notification: its request id, and the end of its timeout.
    sent: Option<(u64, Instant)>,
    /// Number of attempts since the last change or confirmation.
    attempts: u32,
    /// Earliest time for the next notification.
    not_before: Option<Instant>,
}

impl Listener {
    fn is_ready(self) -> bool {
        self.pending && self.sent.is_none() && self.not_before.is_none()
    }
}

impl ConfigListeners {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn contains(&self, key: &ConfigKey) -> bool {
        self.spellings(key).next().is_some()
    }

    pub(crate) fn is_kept(&self, key: &ConfigKey) -> bool {
        self.kept.contains(key)
    }

    pub(crate) fn set_kept(&mut self, key: &ConfigKey, is_kept: bool) {
        if is_kept {
            self.kept.insert(key.clone());
        } else {
            self.kept.remove(key);
        }
    }

    fn spellings(&self, key: &ConfigKey) -> impl Iterator<Item = &ClientKey> {
        self.keys.range((key.clone(), Arc::default())..).take_while(move |(other, _)| other == key)
    }

    pub(crate) fn add(&mut self, mut key: ConfigKey, mut tenant: Arc<str>) {
        self.len += usize::from(!self.contains(&key));
        // The keys of a client mostly have the same namespace and group.
        if let Some((known_key, known_tenant)) = self.keys.last() {
            key.share_texts(known_key);
            if tenant == *known_tenant {
                tenant = Arc::clone(known_tenant);
            }
        }
        self.keys.insert((key, tenant));
    }

    /// Removes the listener for `key` whose tenant is spelled exactly like `tenant`. Returns
    /// whether this was the last listener of `key`.
    pub(crate) fn remove(&mut self, key: &ConfigKey, tenant: &str) -> bool {
        let Some(removed) = self.keys.take(&(key.clone(), tenant.into())) else { return false };
        self.update(&removed, |listener| *listener = Listener::default());
        let was_last = !self.contains(key);
        if was_last {
            self.len -= 1;
            self.kept.remove(key);
        }
        was_last
    }

    /// Removes the listeners of the selected configs, and returns those configs.
    pub(crate) fn take_keys(&mut self, is_selected: impl Fn(&ConfigKey) -> bool) -> Vec<ConfigKey> {
        let selected: Vec<ClientKey> =
            self.keys.iter().filter(|(key, _)| is_selected(key)).cloned().collect();
        let mut keys = Vec::new();
        for (key, tenant) in selected {
            let was_last = self.remove(&key, &tenant);
            if was_last {
                keys.push(key);
            }
        }
        keys
    }

    /// Marks a changed key for notification. Ignores keys without a listener.
    pub(crate) fn record_change(&mut self, key: &ConfigKey) {
        let spellings: Vec<ClientKey> = self.spellings(key).cloned().collect();
        for key in &spellings {
            self.update(key, |listener| {
                listener.pending = true;
                listener.attempts = 0;
            });
        }
    }

    /// Processes a confirmation. Returns the time since the notification was sent, or `None` if
    /// `request` is not in flight.
    pub(crate) fn acknowledge(&mut self, now: Instant, request: u64) -> Option<Duration> {
        let key = self.in_flight.get(&request)?.clone();
        let mut due = now;
        self.update(&key, |listener| {
            due = listener.sent.map_or(now, |(_, due)| due);
            *listener = Listener { pending: listener.pending, ..Listener::default() };
        });
        Some(NOTIFY_ACK_TIMEOUT.saturating_sub(due.since(now)))
    }

    pub(crate) fn in_flight_len(&self) -> usize {
        self.in_flight.len()
    }

    /// Prepares for a new gRPC stream. Notifications that were in flight on the old stream will be
    /// sent again.
    pub(crate) fn restart(&mut self) {
        let sent: Vec<ClientKey> = self.in_flight.values().cloned().collect();
        let delayed = self.timers.iter().map(|(_, key)| key.clone());
        let keys: BTreeSet<ClientKey> = sent.into_iter().chain(delayed).collect();
        for key in keys {
            self.update(&key, |listener| {
                let pending = listener.pending || listener.sent.is_some();
                *listener = Listener { pending, ..Listener::default() };
            });
        }
    }

    /// Returns the notifications to send now.
    pub(crate) fn send(&mut self, now: Now, mut next_request: impl FnMut() -> u64) -> Vec<Payload> {
        while let Some((_, key)) =
            self.timers.first().filter(|(time, _)| *time <= now.instant).cloned()
        {
            let mut lost = false;
            self.update(&key, |listener| {
                lost = listener.sent.is_some();
                listener.expire(now.instant);
            });
            self.lost_count += u32::from(lost);
        }
        let mut payloads = Vec::new();
        for key in self.ready.clone() {
            let request = next_request();
            payloads.push(notification(&key.0, &key.1, request));
            self.update(&key, |listener| {
                listener.pending = false;
                listener.attempts += 1;
                listener.sent = Some((request, now.instant.after(NOTIFY_ACK_TIMEOUT)));
            });
        }
        payloads
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.timers.first().map(|(time, _)| *time)
    }

    /// Changes a listener and updates the three indexes.
    fn update(&mut self, key: &ClientKey, change: impl FnOnce(&mut Listener)) {
        let mut listener = self.busy.remove(key).unwrap_or_default();
        self.remove_from_indexes(key, listener);
        change(&mut listener);
        if listener.is_ready() {
            self.ready.insert(key.clone());
        }
        if let Some((request, due)) = listener.sent {
            self.in_flight.insert(request, key.clone());
            self.timers.insert((due, key.clone()));
        }
        if let Some(time) = listener.not_before {
            self.timers.insert((time, key.clone()));
        }
        if listener != Listener::default() {
            self.busy.insert(key.clone(), listener);
        } else if self.busy.is_empty() {
            // A tree keeps its last node, of about 1 KB, until it is cleared.
            self.busy.clear();
            self.ready.clear();
            self.in_flight.clear();
            self.timers.clear();
        }
    }

    fn remove_from_indexes(&mut self, key: &ClientKey, listener: Listener) {
        self.ready.remove(key);
        if let Some((request, due)) = listener.sent {
            self.in_flight.remove(&request);
            self.timers.remove(&(due, key.clone()));
        }
        if let Some(time) = listener.not_before {
            self.timers.remove(&(time, key.clone()));
        }
    }
}

impl Listener {
    /// Handles an expired timer: schedules a lost notification for another attempt, or ends a
    /// delay.
    fn expire(&mut self, now: Instant) {
        self.not_before = None;
        if self.sent.take().is_some() && self.attempts < NOTIFY_ATTEMPTS_MAX {
            self.pending = true;
            self.not_before = Some(now.after(NOTIFY_RETRY_DELAY * self.attempts));
        }
    }
}

fn notification(key: &ConfigKey, tenant: &str, request: u64) -> Payload {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Notification<'a> {
        headers: response::Empty,
        request_id: String,
        data_id: &'a str,
        group: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        tenant: &'a str,
        module: &'static str,
    }
    response::payload(
        "ConfigChangeNotifyRequest",
        response::to_json(&Notification {
            headers: response::Empty {},
            request_id: request.to_string(),
            data_id: &key.data_id,
            group: &key.group,
            tenant,
            module: "config",
        }),
    )
}
