//! Explains the state of a lock.

use super::{Explanation, Timeline};
use api_types::{Cause, LockCause, Time};
use journal::{Abandonment, Kind};

/// Explains a lock. `view` is its current state, if it is held.
pub(crate) fn explain_lock(
    timeline: &Timeline<'_>,
    key: &str,
    view: Option<&lock::View>,
) -> Explanation {
    let node = timeline.node_name();
    match view {
        Some(lock::View { lease, waiters, .. }) => Explanation {
            opening: format!("{node} has the lock {key} "),
            exists: true,
            causes: vec![Cause::Lock(LockCause::Held {
                owner: lease.owner.to_string(),
                token: lease.token.0,
                since: Time { unix_ms: lease.granted_ms },
                ttl_ms: lease.ttl_ms,
                renewed_at: Time { unix_ms: lease.renewed_ms },
                waiters: *waiters,
            })],
        },
        None => Explanation {
            opening: format!("{node} reports the lock {key} as free: "),
            exists: false,
            causes: vec![timeline.end_of_lease()],
        },
    }
}

/// Explains who held a lock at a past time, from its events until then. `view` is its current
/// state.
pub(crate) fn explain_past_lock(
    timeline: &Timeline<'_>,
    key: &str,
    view: Option<&lock::View>,
) -> Explanation {
    let node = timeline.node_name();
    let cause = timeline.past_lease(view).unwrap_or_else(|| timeline.end_of_lease());
    let (opening, exists) = match &cause {
        Cause::Lock(LockCause::Granted { .. }) => (format!("{node} has the lock {key} "), true),
        Cause::Unknown(_) => (format!("{node} knows no holder of the lock {key}: "), false),
        _ => (format!("{node} reports the lock {key} as free: "), false),
    };
    Explanation { opening, exists, causes: vec![cause] }
}

impl Timeline<'_> {
    /// The lease that was valid at the time of this timeline, if there is one. `view` is the
    /// current state.
    fn past_lease(&self, view: Option<&lock::View>) -> Option<Cause> {
        let lease = view.map(|view| &view.lease).filter(|lease| lease.granted_ms <= self.now_ms);
        if let Some(lease) = lease {
            let (owner, token) = (lease.owner.to_string(), lease.token.0);
            let at = Time { unix_ms: lease.granted_ms };
            return Some(Cause::Lock(LockCause::Granted { owner, token, at }));
        }
        let changes = self.own_events().filter(|event| {
            matches!(
                event.kind,
                Kind::Granted { .. }
                    | Kind::Released { .. }
                    | Kind::LeaseEnded { .. }
                    | Kind::LeaseAbandoned { .. }
            )
        });
        // Orders by log index (the `cause`) instead of by time. A restarted node records its log
        // entries again, so the newest event can be about an old entry.
        let newest = changes.max_by_key(|event| (event.cause, event.id))?;
        let Kind::Granted { owner, token } = &newest.kind else { return None };
        let (owner, token, at) = (owner.to_string(), *token, self.time_of(newest));
        Some(Cause::Lock(LockCause::Granted { owner, token, at }))
    }

    fn end_of_lease(&self) -> Cause {
        let ends = self.own_events().rev().find_map(|event| {
            let at = self.time_of(event);
            match event.kind {
                Kind::Released { token } => {
                    Some(LockCause::Released { owner: self.owner(token), token, at })
                }
                Kind::LeaseEnded { token } => {
                    Some(LockCause::LeaseExpired { owner: self.owner(token), token, at })
                }
                Kind::LeaseAbandoned { token, why: Abandonment::ConnectionClosed } => {
                    Some(LockCause::LeaseDisconnected { owner: self.owner(token), token, at })
                }
                Kind::LeaseAbandoned { token, why: Abandonment::NotDelivered } => {
                    Some(LockCause::LeaseUndelivered { owner: self.owner(token), token, at })
                }
                _ => None,
            }
        });
        ends.map_or_else(|| Cause::Unknown(self.gap()), Cause::Lock)
    }

    /// Owner of the lease with this fencing token, if its grant is still in the journals.
    fn owner(&self, token: u64) -> Option<String> {
        self.own_events().rev().find_map(|event| match &event.kind {
            Kind::Granted { owner, token: of } if *of == token => Some(owner.to_string()),
            _ => None,
        })
    }
}
