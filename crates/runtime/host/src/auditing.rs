//! Audit records of events that the node does not see, and the queue of all records for the server
//! log.

use crate::{
    HostCounters, Signal, Timers, ViewStore,
    lanes::Lanes,
    limits,
    mutex::{Mutex, lock, rank},
    timers::Timer,
    wiring::Shared,
};
use access::{Denial, DeniedRequest};
use audit::{Category, Event, Outcome, Record, Repeats};
use base::{Instant, NodeId, Now};
use edge::Views;
use node::Input;
use std::sync::Arc;
use store::Audited;

/// Maximum size of the records that wait for the server log. Further ones are only counted.
const LINES_BYTES_MAX: usize = 4 << 20;
/// Replaces an unverified name that belongs to no user, because it may be a password that was typed
/// into the wrong field.
const UNKNOWN_USER: &str = "(unknown)";

/// Audit records for the server log.
#[derive(Debug, Default)]
pub struct AuditLines {
    /// Oldest first.
    pub records: Vec<Arc<Record>>,
    /// Number of records that did not fit.
    pub dropped: u64,
    bytes: usize,
}

/// Creates audit records, and passes them to the node and to the server log.
pub struct Auditor {
    id: NodeId,
    repeats: Mutex<Repeats, { rank::TABLE }>,
    lines: Mutex<AuditLines>,
    /// Raised when `take_lines` has records.
    pub signal: Signal,

    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    counters: Arc<HostCounters>,
}

impl Auditor {
    pub(crate) fn new(shared: &Shared) -> Self {
        Self {
            id: shared.id,
            repeats: Mutex::default(),
            lines: Mutex::default(),
            signal: Signal::default(),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Takes this node's audit records since the last call.
    #[must_use]
    pub fn take_lines(&self) -> AuditLines {
        std::mem::take(&mut *lock(&self.lines))
    }

    /// Records an event of a store. It never steps the node, so the store's thread may call it.
    pub fn record_store(&self, now: Now, audited: Audited) {
        match audited {
            Audited::Change(event, outcome) => self.record(now, self.identify(event), outcome),
            Audited::Repeatable { event, outcome, count } => {
                let record =
                    Record { count, ..self.new_record(now, self.identify(event), outcome) };
                self.submit_repeatable(now, record, Repeats::admit);
            }
            Audited::Denied(request) => self.record_denial(now, &request, ""),
        }
    }

    /// Replaces a name that no log may show by [`UNKNOWN_USER`].
    pub(crate) fn mask_user(&self, denied: DeniedRequest) -> DeniedRequest {
        let is_known =
            denied.user.is_empty() || self.views.access().users.contains_key(&denied.user);
        // Permissions are checked after the identity, which a provider may confirm for a user who
        // is not stored.
        if is_known || denied.why == Denial::NoRight {
            return denied;
        }
        DeniedRequest { user: UNKNOWN_USER.into(), ..denied }
    }

    /// Adds provider and subject, if the actor is an external user. The actor must be
    /// authenticated.
    pub(crate) fn identify(&self, event: Event) -> Event {
        edge::with_identity(event, &self.views.access())
    }

    pub(crate) fn record_login(&self, now: Now, event: Event) {
        let record = self.new_record(now, self.identify(event), Outcome::Ok);
        self.submit_repeatable(now, record, Repeats::admit);
    }

    pub(crate) fn record_denial(&self, now: Now, denied: &DeniedRequest, needed: &str) {
        let DeniedRequest { why, user, address, request, is_login } =
            self.mask_user(denied.clone());
        let action = if is_login { audit::LOGIN } else { "request" };
        let event = Event::new(Category::Denial, action, request).by(&user, address);
        let event = match needed {
            "" => event.with(why.label()),
            // Anybody can choose this name, so it must not take the room of many records.
            needed => event.with(format_args!("{}: {needed:.256}", why.label())),
        };
        // After a failed login, the stored user with this name may be somebody else.
        let event = if is_login { event } else { self.identify(event) };
        let is_guess = is_login && why != Denial::NoRight;
        let admit = if is_guess { Repeats::admit_guess } else { Repeats::admit };
        self.submit_repeatable(now, self.new_record(now, event, Outcome::Denied), admit);
    }

    pub(crate) fn record(&self, now: Now, event: Event, outcome: Outcome) {
        let record = self.new_record(now, event, outcome);
        if edge::is_repeatable(&record.event) {
            self.submit_repeatable(now, record, Repeats::admit);
        } else {
            self.submit_record(now, record);
        }
    }

    fn new_record(&self, now: Now, event: Event, outcome: Outcome) -> Record {
        Record { at_ms: now.unix_ms, node: self.id, event, outcome, count: 1 }
    }

    /// Repetitions are only counted, so that a flood of them causes few writes.
    fn submit_repeatable(
        &self,
        now: Now,
        record: Record,
        admit: fn(&mut Repeats, Instant, Record) -> Option<Record>,
    ) {
        let mut repeats = lock(&self.repeats);
        if let Some(record) = admit(&mut repeats, now.instant, record) {
            self.timers.set(Timer::Audit, repeats.deadline());
            drop(repeats);
            self.submit_record(now, record);
        }
    }

    pub(crate) fn submit_repeats(&self, now: Now) {
        let records = lock(&self.repeats).end_period();
        for record in records {
            self.submit_record(now, record);
        }
    }

    fn submit_record(&self, now: Now, record: Record) {
        let record = Arc::new(record);
        self.queue_line(Arc::clone(&record));
        if self.lanes.try_push(Input::Audit(record)).is_err() {
            self.counters.reject(limits::LANE);
        }
        // Not every caller steps the node afterwards.
        self.timers.set(Timer::Node, Some(now.instant));
    }

    pub(crate) fn queue_line(&self, record: Arc<Record>) {
        let mut lines = lock(&self.lines);
        if lines.bytes >= LINES_BYTES_MAX {
            lines.dropped += 1;
            return;
        }
        lines.bytes += record.bytes();
        lines.records.push(record);
        if lines.records.len() == 1 {
            drop(lines);
            self.signal.raise();
        }
    }
}
