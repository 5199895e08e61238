//! Sessions through which the stores of the cache check logins and receive the users and permissions. Redis clients have no
//! session in the host, because they connect directly to a store.

use super::{
    Connection, Sending, StoreMail,
    slot::{AnySlot, HostedSession, SessionState, Sessions, Slot},
};
use crate::{Host, mutex::lock};
use base::{ConnectionId, Now};
use edge::{Session as _, SessionEvent};
use resp::{LoginOutput, LoginSession};
use std::sync::Arc;

impl HostedSession for LoginSession {
    type Metrics = ();

    fn begin(_: &Host, _: &Connection, _: ConnectionId) -> Self {
        Self::default()
    }

    fn among(sessions: &mut Sessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.login
    }

    fn carry_out(host: &Host, _: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        while let Some(output) = state.session.poll() {
            match output {
                LoginOutput::Request { id, request } => host.request(slot, id, *request),
                LoginOutput::Reply(client, reply) => {
                    slot.connection().send(Sending::Store(StoreMail::Login(client, reply)));
                }
                LoginOutput::Access(view) => {
                    slot.connection().send(Sending::Store(StoreMail::Access(view)));
                }
                LoginOutput::WatchAccess => {
                    lock(&host.access_watchers).insert(slot.id());
                    slot.post(SessionEvent::AccessChanged);
                }
            }
        }
    }

    fn update_metrics(_: &Host, _: &mut SessionState<Self>) {}
}
