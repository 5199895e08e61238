//! Sessions through which the stores of the cache check logins, change users, and receive the users and permissions. Redis
//! clients have no session in the host, because they connect directly to a store.

use super::{
    Connection, Sending, StoreMail,
    slot::{AnySlot, HostedSession, SessionState, Sessions, Slot},
};
use crate::{Host, mutex::lock};
use base::{ConnectionId, Now};
use edge::{Session as _, SessionEvent};
use std::sync::Arc;
use store::{AccountOutput, AccountSession};

impl HostedSession for AccountSession {
    type Metrics = ();

    fn begin(host: &Host, _: &Connection, _: ConnectionId) -> Self {
        Self::new(host.settings.limits.nacos.password_chars_min)
    }

    fn among(sessions: &mut Sessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.account
    }

    fn carry_out(host: &Host, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        while let Some(output) = state.session.poll() {
            match output {
                AccountOutput::Request { id, request, authorization, audit } => {
                    host.request(now, slot, id, *request, authorization, audit)
                }
                AccountOutput::Reply(client, reply) => {
                    slot.connection().send(Sending::Store(StoreMail::Account(client, reply)));
                }
                AccountOutput::Access(view) => {
                    slot.connection().send(Sending::Store(StoreMail::Access(view)));
                }
                AccountOutput::WatchAccess => {
                    lock(&host.access_watchers).insert(slot.id());
                    slot.post(SessionEvent::AccessChanged);
                }
            }
        }
    }

    fn update_metrics(_: &Host, _: &mut SessionState<Self>) {}
}

impl From<StoreMail> for store::Input<'static> {
    fn from(mail: StoreMail) -> Self {
        match mail {
            StoreMail::Account(client, reply) => Self::Account(client, reply),
            StoreMail::Access(view) => Self::Access(view),
        }
    }
}
