//! Watches: connections that are notified when services that match a pattern are listed or removed,
//! get their first instance or lose their last one.
//!
//! A notification contains only the service key. The watcher then reads the view, which has the
//! same or a newer state. So repeated or outdated notifications are harmless.

use super::Views;
use crate::{Effect, Refusal, ServiceKey, context::Context};
use base::{ConnectionId, matches_pattern};
use plane::NamePattern;
use std::sync::Arc;

/// Selects services by name. In the group and the name, `*` matches any characters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pattern {
    /// Canonical namespace. `*` has no special meaning here.
    pub namespace: Arc<str>,
    /// Pattern of the group.
    pub group: Arc<str>,
    /// Pattern of the name.
    pub name: Arc<str>,
}

impl Pattern {
    /// Whether the pattern matches a service.
    #[must_use]
    pub fn matches(&self, service: &ServiceKey) -> bool {
        self.namespace == service.namespace
            && matches_pattern(&self.group, &service.group)
            && matches_pattern(&self.name, &service.name)
    }
}

impl NamePattern for Pattern {
    type Name = ServiceKey;

    fn selects(&self, service: &ServiceKey) -> bool {
        self.matches(service)
    }
}

impl Views {
    pub(crate) fn watch(&mut self, from: ConnectionId, pattern: Pattern) -> Result<(), Refusal> {
        if !self.connections.contains_key(&from) {
            return Err(Refusal::UnknownClient);
        }
        let watching = self.watchers.watch(from, pattern);
        watching.map_err(|limit| Refusal::TooManyPatterns { limit })
    }

    pub(crate) fn unwatch(&mut self, from: ConnectionId, pattern: &Pattern) {
        self.watchers.unwatch(from, pattern);
    }

    /// Notifies the watchers of a service. Must be called after its view was updated.
    pub(super) fn notify_watchers(&mut self, context: &mut Context, service: &ServiceKey) {
        self.watchers.announce(service);
        self.continue_notifying(context);
    }

    /// Notifies waiting watchers, as far as the budget allows.
    pub(crate) fn continue_notifying(&mut self, context: &mut Context) {
        while let Some((service, to)) = self.watchers.next_notification(&mut context.budget) {
            context.effect(Effect::Watched { to, service });
        }
    }
}
