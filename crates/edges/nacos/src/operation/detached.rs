//! The context of a heavy operation on a worker thread.

use crate::{
    NacosFacts,
    operation::{Context, Nacos, Next, Start},
    session::{admission, call::CallState, client::Client},
    wire::{error::ApiError, response::Transport},
};
use base::Now;
use edge::{Detach, QuotaOwner, Views};
use std::ops::{Deref, DerefMut};

const NO_CLIENT: &str = "an operation that uses the state of its connection must be light";

/// The state of the connection. It stays with the session, so a step on a worker thread panics if
/// it uses it.
pub(crate) struct ClientAccess<'a>(Option<&'a mut Client>);

impl<'a> ClientAccess<'a> {
    pub(crate) fn of(client: &'a mut Client) -> Self {
        Self(Some(client))
    }
}

impl Deref for ClientAccess<'_> {
    type Target = Client;

    fn deref(&self) -> &Client {
        self.0.as_deref().expect(NO_CLIENT)
    }
}

impl DerefMut for ClientAccess<'_> {
    fn deref_mut(&mut self) -> &mut Client {
        self.0.as_deref_mut().expect(NO_CLIENT)
    }
}

/// Owns the values of a [`Context`].
pub(crate) struct DetachedContext {
    facts: NacosFacts,
    transport: Transport,
    call: CallState,
}

impl DetachedContext {
    fn with<'a>(&'a mut self, now: Now, views: &'a dyn Views) -> Context<'a> {
        let Self { facts, transport, call } = self;
        Context { views, now, facts, transport, call, client: ClientAccess(None) }
    }
}

impl Detach for Nacos {
    type Detached = DetachedContext;

    fn owner(context: &Context<'_>) -> QuotaOwner {
        context.quota_owner()
    }

    fn detach(context: &Context<'_>) -> DetachedContext {
        DetachedContext {
            facts: context.facts.clone(),
            transport: context.transport.clone(),
            call: context.call.detach(),
        }
    }

    fn readmit(copy: &mut DetachedContext, now: Now, views: &dyn Views) -> Result<(), ApiError> {
        admission::readmit(&mut copy.with(now, views))
    }

    fn enter(copy: &mut DetachedContext, now: Now, views: &dyn Views, step: Start) -> Next {
        step(&mut copy.with(now, views))
    }

    fn attach(context: &mut Context<'_>, copy: DetachedContext) {
        *context.call = copy.call;
    }
}
