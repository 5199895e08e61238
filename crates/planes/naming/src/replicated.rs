//! The replicated state of the registry, and the commands that change it.
//!
//! `propose` turns a request into a command, `apply` executes a committed command, and `rows`
//! encodes the changes for the state tables.

mod apply;
mod cluster_settings;
mod command;
pub(crate) mod instance_override;
mod override_expiry;
pub(crate) mod propose;
mod quota;
mod restore;
pub(crate) mod rows;
pub(crate) mod state;
mod switches;
mod validate;

pub use cluster_settings::{Checker, ClusterSettings, check as check_cluster_settings};
pub use command::{Applied, Command, Edit, FieldEdit, Outcome};
pub use override_expiry::OVERRIDE_KEEP_TIME;
pub use switches::{BEAT_INTERVAL_MS, ServerStatus, Switch, Switches};
pub use validate::{instance as check_instance, service_metadata as check_service_metadata};

use crate::{InstanceAddress, context::Context};
use base::Instant;
use override_expiry::OverrideExpiry;
use restore::Snapshots;
use state::{ReplicatedState, StateChange};
use std::sync::Arc;

/// The replicated state, and the data that this node derives from it.
#[derive(Debug, Default)]
pub(crate) struct Replicated {
    state: ReplicatedState,
    snapshots: Snapshots,
    override_expiry: OverrideExpiry,
}

impl Replicated {
    pub(crate) fn state(&self) -> &ReplicatedState {
        &self.state
    }

    /// Time of the next `delete_unused_overrides`.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.override_expiry.deadline()
    }

    /// Whether a change decides anew if a list shows the results of health checks.
    fn toggles_checks(&self, change: &StateChange) -> bool {
        let (service, name, new) = match change {
            StateChange::PutCluster(service, name, settings) => (service, name, Some(settings)),
            StateChange::DropCluster(service, name) => (service, name, None),
            _ => return false,
        };
        let former = self.state.get(service).and_then(|state| state.clusters.get(name));
        let [was_off, is_off] =
            [former, new].map(|it| it.is_some_and(|it| it.checker == Checker::None));
        was_off != is_off
    }

    /// Makes a change and marks the affected addresses for publishing.
    fn change(&mut self, context: &mut Context, change: StateChange) {
        if let Some((key, address)) = change.touches() {
            let changes = context.changes_of(key.clone().into());
            changes.addresses.extend(address.map(Arc::new));
            if self.toggles_checks(&change) {
                changes.rebuild_from = Some(InstanceAddress::first());
            }
        }
        self.state.change(shared(context, change));
    }
}

fn shared(context: &mut Context, mut change: StateChange) -> StateChange {
    if let StateChange::PutInstance(_, instance) = &mut change {
        context.pool.share(Arc::make_mut(instance));
    } else if let StateChange::PutOverride(_, _, instance_override) = &mut change {
        context.pool.share_map(&mut instance_override.metadata);
    }
    change
}
