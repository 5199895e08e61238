//! Limits in bytes: on the replicated state of a namespace, and on the data that one command
//! copies.

use super::state::{ReplicatedState, StateChange};
use crate::{
    Command, Edit, InstanceAddress, InstanceList, Naming, Refusal, ServiceKey, Size,
    limits::{EDIT_BYTES_MAX, REPLICATED_BYTES_MAX},
};

/// Size of a row before and after a change, in bytes. A row that does not exist has size 0.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RowSizes {
    pub(super) before: u64,
    pub(super) after: u64,
}

impl RowSizes {
    fn new<T: Size>(key_bytes: u64, before: Option<&T>, after: Option<&T>) -> Self {
        let size = |value: Option<&T>| value.map_or(0, |value| key_bytes + value.size());
        Self { before: size(before), after: size(after) }
    }
}

impl ReplicatedState {
    pub(super) fn row_sizes(&self, change: &StateChange) -> RowSizes {
        let Some((service, _)) = change.touches() else { return RowSizes::default() };
        let state = self.get(service);
        let metadata = |new| {
            RowSizes::new(service.size(), state.and_then(|state| state.metadata.as_ref()), new)
        };
        let instance = |address: &InstanceAddress, new| {
            let former = state.and_then(|state| state.instances.get(address));
            RowSizes::new(service.size(), former, new)
        };
        let edited = |address: &InstanceAddress, new| {
            let former = state.and_then(|state| state.overrides.get(address));
            RowSizes::new(service.size() + address.size(), former, new)
        };
        let cluster = |name: &str, new| {
            let former = state.and_then(|state| state.clusters.get(name));
            RowSizes::new(service.size() + name.size(), former, new)
        };
        match change {
            StateChange::PutMetadata(_, new) => metadata(Some(new)),
            StateChange::DropMetadata(_) => metadata(None),
            StateChange::PutInstance(_, new) => instance(&InstanceAddress::of(new), Some(new)),
            StateChange::DropInstance(_, address) => instance(address, None),
            StateChange::PutOverride(_, address, new) => edited(address, Some(new)),
            StateChange::DropOverride(_, address) => edited(address, None),
            StateChange::PutCluster(_, name, new) => cluster(name, Some(new)),
            StateChange::DropCluster(_, name) => cluster(name, None),
            StateChange::PutSwitches(_) => RowSizes::default(),
        }
    }

    /// Checks the changes of one command, which all belong to one service, against the quota of its
    /// namespace.
    ///
    /// An override without metadata always fits, so that an operator can take an instance out of
    /// traffic. Such overrides are small, and their number is limited.
    pub(super) fn check_quota(&self, changes: &[StateChange]) -> Result<(), Refusal> {
        let Some((service, _)) = changes.first().and_then(StateChange::touches) else {
            return Ok(());
        };
        let mut total = RowSizes::default();
        for change in changes {
            let sizes = self.row_sizes(change);
            total.before += sizes.before;
            let is_exempt =
                matches!(change, StateChange::PutOverride(.., new) if new.metadata.is_empty());
            total.after += if is_exempt { sizes.after.min(sizes.before) } else { sizes.after };
        }
        let growth = total.after.saturating_sub(total.before);
        let checked = self.bytes.check(REPLICATED_BYTES_MAX, [(&*service.namespace, 0, growth)]);
        let what = "bytes of persistent instances and metadata";
        checked.map_err(|quota| Refusal::Full { what, limit: quota as usize })
    }

    /// Measures the data that an edit would copy, in bytes. Stops with an error at
    /// [`EDIT_BYTES_MAX`].
    ///
    /// The instances in the service's `list` are copied too. They differ between nodes, so `apply`
    /// must not pass them.
    pub(super) fn measure_edit(
        &self,
        service: &ServiceKey,
        addresses: &[InstanceAddress],
        edit: &Edit,
        list: Option<&InstanceList>,
    ) -> Result<u64, Refusal> {
        let state = self.get(service);
        let repeated = service.size() + edit.size();
        let mut total = 0;
        for address in addresses {
            let stored = state.and_then(|state| state.overrides.get(address)).size();
            // A listed instance includes its address and its override.
            let listed = list.and_then(|list| list.get(address)).size();
            total += repeated + listed.max(address.size() + stored);
            if total > EDIT_BYTES_MAX {
                return Err(Refusal::EditTooLarge { bytes_max: EDIT_BYTES_MAX });
            }
        }
        Ok(total)
    }
}

impl Naming {
    /// Estimated size of the stored data that `apply` would copy for this command, in bytes.
    #[must_use]
    pub fn copied_bytes(&self, command: &Command) -> u64 {
        let state = self.replicated.state();
        let list = |service| self.service(service).map(|view| &view.instances);
        match command {
            Command::EditInstances { service, addresses, edit } => state
                .measure_edit(service, addresses, edit, list(service))
                .unwrap_or(EDIT_BYTES_MAX),
            Command::Register { service, instance } => {
                let address = InstanceAddress::of(instance);
                state.get(service).and_then(|state| state.overrides.get(&address)).size()
            }
            Command::SetHealth { service, address, .. } => {
                list(service).and_then(|list| list.get(address)).size()
            }
            Command::PatchService { service, .. } => {
                state.get(service).map_or(0, |state| state.metadata.size())
            }
            // These contain their data, or remove data that an earlier command has paid for.
            Command::Deregister { .. }
            | Command::CreateService { .. }
            | Command::UpdateService { .. }
            | Command::RemoveService { .. }
            | Command::DeleteOverrides { .. }
            | Command::UpdateCluster { .. }
            | Command::Switch(_) => 0,
        }
    }
}
