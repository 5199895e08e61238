//! Persistent instances of an HTTP client. Each request is repeated until the server acknowledges
//! it.

use crate::{
    clients::{
        beat::{BeatClient, Op},
        grpc_connection::CALL_TIMEOUT,
    },
    history::{ClientEvent, Instance, PersistentStep},
};
use base::{Duration, Instant};
use http::Method;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// State that a client requested for one persistent instance.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DesiredState {
    pub(crate) registered: bool,
    /// Time of the next request; `None` once the server has acknowledged.
    next_request: Option<Instant>,
}

impl BeatClient {
    /// Picks a persistent instance, and deregisters it if it is registered, otherwise registers it.
    pub(crate) fn toggle_persistent(&mut self, now: Instant) {
        let index = self.rng.below(self.workload.persistent.len() as u64) as usize;
        let address = format!("{}:{}", self.ip, 9_000 + index);
        let instance = Instance { service: self.workload.persistent[index].clone(), address };
        let previous = self.persistent_states.get(&instance);
        if previous.is_some_and(|desired| desired.next_request.is_some()) {
            return; // The previous request is not acknowledged yet.
        }
        let registered = previous.is_none_or(|desired| !desired.registered);
        self.persistent_states
            .insert(instance, DesiredState { registered, next_request: Some(now) });
    }

    /// Time of the next request for a persistent instance.
    pub(crate) fn persistent_due(&self) -> Option<Instant> {
        self.persistent_states.values().filter_map(|desired| desired.next_request).min()
    }

    /// Sends all requests for persistent instances that are due.
    pub(crate) fn send_persistent(&mut self, now: Instant) {
        let due = |desired: &DesiredState| desired.next_request.is_some_and(|due| due <= now);
        let instances: Vec<(Instance, bool)> = self
            .persistent_states
            .iter_mut()
            .filter(|(_, desired)| due(desired))
            .map(|(instance, desired)| {
                // If no reply arrives by then, the connection counts as lost, and the request is
                // repeated.
                desired.next_request = Some(now.after(CALL_TIMEOUT + RETRY_DELAY));
                (instance.clone(), desired.registered)
            })
            .collect();
        for (instance, registered) in instances {
            let (step, method) = if registered {
                (PersistentStep::RegisterSent, Method::POST)
            } else {
                (PersistentStep::DeregisterSent, Method::DELETE)
            };
            self.events.push_back(ClientEvent::Persistent(instance.clone(), step));
            let query = format!("{}&ephemeral=false", self.instance_query(&instance));
            let op = Op::Persistent { instance, registered };
            self.request(now, method, "/nacos/v1/ns/instance", &query, op);
        }
    }

    pub(crate) fn persistent_replied(
        &mut self,
        now: Instant,
        instance: Instance,
        registered: bool,
        done: bool,
    ) {
        let desired = self.persistent_states.get_mut(&instance).expect("requested by this client");
        if desired.registered != registered {
            return;
        }
        if !done {
            desired.next_request = Some(now.after(RETRY_DELAY));
            return;
        }
        desired.next_request = None;
        let step =
            if registered { PersistentStep::Registered } else { PersistentStep::Deregistered };
        self.events.push_back(ClientEvent::Persistent(instance, step));
    }

    /// Repeats all requests, because the server's disk returned to an earlier state. Replies in
    /// transit are ignored, because they refer to the lost state.
    pub(crate) fn disk_restored(&mut self, now: Instant) {
        self.in_flight.retain(|_, (_, op)| !matches!(op, Op::Persistent { .. }));
        for desired in self.persistent_states.values_mut() {
            desired.next_request = Some(now);
        }
    }

    /// Sends the last request for a persistent instance again, if it belongs to this client.
    pub(crate) fn repeat_persistent(&mut self, now: Instant, instance: &Instance) {
        if let Some(desired) = self.persistent_states.get_mut(instance) {
            desired.next_request.get_or_insert(now);
        }
    }

    /// An instance whose last request is not acknowledged.
    pub(crate) fn unconfirmed_persistent(&self) -> Option<&Instance> {
        self.persistent_states
            .iter()
            .find(|(_, desired)| desired.next_request.is_some())
            .map(|(instance, _)| instance)
    }

    pub(crate) fn registered_persistent(&self) -> impl Iterator<Item = &Instance> {
        let is_registered =
            |desired: &DesiredState| desired.registered && desired.next_request.is_none();
        self.persistent_states
            .iter()
            .filter(move |(_, desired)| is_registered(desired))
            .map(|(instance, _)| instance)
    }
}
