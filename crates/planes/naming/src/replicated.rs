//! The replicated state of the registry, and the commands that change it.
//!
//! `propose` turns a request into a command, `apply` executes a committed command, and `rows` encodes the changes for
//! the state tables.

mod apply;
mod cluster_settings;
mod command;
pub(crate) mod instance_override;
mod override_expiry;
pub(crate) mod propose;
pub(crate) mod rows;
pub(crate) mod state;
mod switches;
mod validate;

pub use cluster_settings::{Checker, ClusterSettings};
pub use command::{Applied, Command, Edit, FieldEdit, Outcome};
pub use override_expiry::OVERRIDE_KEEP_TIME;
pub use switches::{BEAT_INTERVAL_MS, ServerStatus, Switch, Switches};

use crate::{InstanceAddress, Output, context::Context};
use base::{Instant, Row};
use override_expiry::OverrideExpiry;
use state::{ReplicatedState, StateChange};
use std::sync::Arc;

/// The replicated state, and the data that this node derives from it.
#[derive(Debug, Default)]
pub(crate) struct Replicated {
    state: ReplicatedState,
    /// State from a snapshot that is still being received.
    incoming: Option<ReplicatedState>,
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

    /// Makes a change and marks the affected addresses for publishing.
    fn change(&mut self, context: &mut Context, change: StateChange) {
        if let Some((key, address)) = change.touches() {
            let changes = context.changes_of(key.clone().into());
            changes.addresses.extend(address.map(Arc::new));
            if matches!(change, StateChange::PutCluster(..) | StateChange::DropCluster(..)) {
                // The checker of a cluster name decides whether health check results are shown.
                changes.rebuild_from = Some(InstanceAddress::first());
            }
        }
        self.state.change(shared(context, change));
    }

    /// Restores rows of the state tables. Rows that are read at start take effect at once. Rows of a received snapshot
    /// take effect in `end_restore`.
    pub(crate) fn restore(&mut self, context: &mut Context, piece: &[Row]) {
        for row in piece {
            let change = match rows::read(row) {
                Ok(change) => change,
                Err(why) => return context.output(Output::Halt(why)),
            };
            match &mut self.incoming {
                Some(incoming) => incoming.change(shared(context, change)),
                None => self.change(context, change),
            }
        }
    }

    /// Starts to receive a snapshot. The former state stays visible until `end_restore`, so services do not look
    /// smaller than they are.
    pub(crate) fn begin_restore(&mut self) {
        self.incoming = Some(ReplicatedState::default());
    }

    /// Ends a restore. The state of a snapshot takes effect.
    pub(crate) fn end_restore(&mut self, context: &mut Context) {
        let Some(incoming) = self.incoming.take() else { return };
        let former = std::mem::replace(&mut self.state, incoming);
        for (key, addresses) in former.addresses().chain(self.state.addresses()) {
            let addresses = addresses.cloned().map(Arc::<InstanceAddress>::new);
            context.changes_of(key.clone().into()).addresses.extend(addresses);
        }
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
