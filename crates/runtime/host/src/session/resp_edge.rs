//! Sessions through which the stores of the cache check logins, change users, and receive the users
//! and permissions. Redis clients have no session in the host, because they connect directly to a
//! store.

use super::{
    Connection, Sending, Sessions, StoreMail,
    slot::{AnySlot, EdgeSessions, HostedSession, SessionState, Slot},
};
use crate::{HostCounters, Limits};
use base::{ConnectionId, Now};
use edge::{Session as _, SessionEvent};
use std::sync::Arc;
use store::{AccountOutput, AccountSession};

impl HostedSession for AccountSession {
    type Metrics = ();

    fn begin(limits: &Limits, _: &Connection, _: ConnectionId) -> Self {
        Self::new(limits.nacos.password_chars_min)
    }

    fn among(sessions: &mut EdgeSessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.account
    }

    fn carry_out(sessions: &Sessions, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        while let Some(output) = state.session.poll() {
            match output {
                AccountOutput::Request { id, request, authorization, audit } => {
                    sessions.requests.route(now, slot, id, *request, authorization, audit)
                }
                AccountOutput::Reply(client, reply) => {
                    slot.connection().send(Sending::Store(StoreMail::Account(client, reply)));
                }
                AccountOutput::Access(view) => {
                    slot.connection().send(Sending::Store(StoreMail::Access(view)));
                }
                AccountOutput::WatchAccess => {
                    sessions.slots.watch_access(slot.id());
                    slot.post(SessionEvent::AccessChanged);
                }
            }
        }
    }

    fn update_metrics(_: &HostCounters, _: &mut SessionState<Self>) {}
}

impl From<StoreMail> for store::Input<'static> {
    fn from(mail: StoreMail) -> Self {
        match mail {
            StoreMail::Account(client, reply) => Self::Account(client, reply),
            StoreMail::Access(view) => Self::Access(view),
        }
    }
}
