//! Deletion of instance overrides whose instances have been gone for long enough.

use super::{Replicated, state::ReplicatedState};
use crate::{Command, InstanceAddress, Output, ServiceKey, context::Context};
use base::{Duration, Instant, Revision};
use std::collections::{BTreeMap, BTreeSet};

/// Time for which an override is kept without its instance.
pub const OVERRIDE_KEEP_TIME: Duration = Duration::from_secs(60);

/// Overrides without an instance.
#[derive(Debug, Default)]
pub(super) struct OverrideExpiry {
    /// Time at which each override is due for deletion.
    at: BTreeMap<(ServiceKey, InstanceAddress), Instant>,
    due: BTreeSet<(Instant, ServiceKey, InstanceAddress)>,
}

impl OverrideExpiry {
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.due.first().map(|(at, ..)| *at)
    }

    fn set(&mut self, service: &ServiceKey, address: &InstanceAddress, at: Option<Instant>) {
        let key = (service.clone(), address.clone());
        let former = match at {
            Some(at) => self.at.insert(key, at),
            None => self.at.remove(&key),
        };
        let timer = |at| (at, service.clone(), address.clone());
        if let Some(former) = former {
            self.due.remove(&timer(former));
        }
        self.due.extend(at.map(timer));
    }
}

impl Replicated {
    /// Starts or stops the deletion timer of an override. Must be called when the instance or the
    /// override may have changed. `is_unused` is true if there is an override, but no instance.
    pub(crate) fn set_override_unused(
        &mut self,
        now: Instant,
        service: &ServiceKey,
        address: &InstanceAddress,
        is_unused: bool,
    ) {
        let expiry = &mut self.override_expiry;
        if !is_unused && expiry.at.is_empty() {
            return;
        }
        let was_unused = expiry.at.contains_key(&(service.clone(), address.clone()));
        if is_unused != was_unused {
            expiry.set(service, address, is_unused.then(|| now.after(OVERRIDE_KEEP_TIME)));
        }
    }

    /// Proposes to delete the overrides whose instances have been gone for long enough. If the
    /// command is lost, it is proposed again later.
    pub(crate) fn delete_unused_overrides(&mut self, context: &mut Context) {
        if self.has_outdated() {
            // Some timers still belong to the overrides of the former state.
            return;
        }
        let now = context.time.instant();
        // The instance may be alive on the other side, and the command would commit after healing.
        // Or it may belong to a mass loss from before the start of this node.
        let silences = &context.silences;
        let sees_all = silences.has_majority()
            && !silences.was_any_silent(now, OVERRIDE_KEEP_TIME)
            && !context.mass_loss.may_have_unknown_part(now);
        let mut unused: BTreeMap<ServiceKey, Vec<(InstanceAddress, Revision)>> = BTreeMap::new();
        while context.budget.has_room() {
            let next = self.override_expiry.due.first().filter(|(at, ..)| *at <= now);
            let Some((_, service, address)) = next.cloned() else { break };
            context.budget.spend(1);
            let revision = revision_of(&self.state, &service, &address);
            let revision = revision.expect("the timer of a deleted override is stopped");
            self.override_expiry.set(&service, &address, Some(now.after(OVERRIDE_KEEP_TIME)));
            if sees_all {
                unused.entry(service).or_default().push((address, revision));
            }
        }
        for (service, overrides) in unused {
            let command = Command::DeleteOverrides { service, overrides };
            context.output(Output::ProposeInternal(command));
        }
    }
}

fn revision_of(
    state: &ReplicatedState,
    service: &ServiceKey,
    address: &InstanceAddress,
) -> Option<Revision> {
    state.get(service)?.overrides.get(address).map(|found| found.revision)
}
