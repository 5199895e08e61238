//! Audited requests whose replies come from the host, such as exports and backups. The node records
//! all others.

use crate::{
    Auditor,
    mutex::{Mutex, lock},
};
use audit::{Event, Outcome};
use base::{Now, RequestId};
use edge::Reply;

/// The requests of one session. Its limit of pending calls bounds their number.
#[derive(Default)]
pub(crate) struct AuditedRequests(Mutex<Vec<AuditedRequest>>);

struct AuditedRequest {
    id: RequestId,
    event: Event,
    outcome: Option<Outcome>,
}

impl AuditedRequests {
    pub(super) fn begin(&self, id: RequestId, event: Event) {
        lock(&self.0).push(AuditedRequest { id, event, outcome: None });
    }

    pub(super) fn answer(&self, id: RequestId, reply: &Reply) {
        if let Some(request) = lock(&self.0).iter_mut().find(|request| request.id == id) {
            request.outcome = Some(reply.audit_outcome());
        }
    }

    pub(super) fn record_answered(&self, auditor: &Auditor, now: Now) {
        let answered = lock(&self.0).extract_if(.., |it| it.outcome.is_some()).collect();
        record(auditor, now, answered);
    }

    /// A client must not escape its record by closing the connection.
    pub(super) fn record_all(&self, auditor: &Auditor, now: Now) {
        let all = std::mem::take(&mut *lock(&self.0));
        record(auditor, now, all);
    }
}

fn record(auditor: &Auditor, now: Now, requests: Vec<AuditedRequest>) {
    for request in requests {
        auditor.record(now, request.event, request.outcome.unwrap_or(Outcome::Unknown));
    }
}
