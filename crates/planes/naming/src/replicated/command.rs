//! Commands in the Raft log, and their outcomes.

use crate::{
    ClusterSettings, Instance, InstanceAddress, Refusal, ServiceKey, ServiceMetadata, Switch,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// A change of the replicated state. A command contains all inputs that are not part of this state,
/// so every node applies the same change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// See `Request::RegisterPersistent`.
    Register {
        /// Service of the instance.
        service: ServiceKey,
        /// The instance to store.
        instance: Instance,
    },
    /// See `Request::DeregisterPersistent`.
    Deregister {
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
    },
    /// See `Request::CreateService`.
    CreateService {
        /// The new service.
        service: ServiceKey,
        /// Properties of the service.
        metadata: ServiceMetadata,
    },
    /// See `Request::UpdateService`.
    UpdateService {
        /// The service to change.
        service: ServiceKey,
        /// The new properties of the service.
        metadata: ServiceMetadata,
    },
    /// See `Request::RemoveService`.
    RemoveService {
        /// The service to remove.
        service: ServiceKey,
    },
    /// See `Request::EditInstances`.
    EditInstances {
        /// Service of the instances.
        service: ServiceKey,
        /// Addresses of the instances.
        addresses: Vec<InstanceAddress>,
        /// The change of each override.
        edit: Edit,
    },
    /// Deletes overrides whose instances have been gone for long enough. An override that was
    /// edited since the proposal is kept.
    DeleteOverrides {
        /// Service of the overrides.
        service: ServiceKey,
        /// Address of each override, and the revision of its last edit.
        overrides: Vec<(InstanceAddress, Revision)>,
    },
    /// See `Request::UpdateCluster`.
    UpdateCluster {
        /// Service of the cluster name.
        service: ServiceKey,
        /// Cluster name whose settings change.
        cluster_name: Arc<str>,
        /// The new settings of the cluster name.
        settings: ClusterSettings,
    },
    /// See `Request::SetHealth`.
    SetHealth {
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        address: InstanceAddress,
        /// Whether the instance is healthy from now on.
        healthy: bool,
    },
    /// See `Request::Switch`.
    Switch(Switch),
    /// See `Request::PatchService`.
    PatchService {
        /// The service to create or change.
        service: ServiceKey,
        /// The new protect threshold; `None` keeps the current one.
        protect_threshold: Option<f64>,
        /// The new metadata; `None` keeps the current one.
        metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    },
}

/// An operator's change to an instance. It changes the override and not the instance that the
/// client registered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Edit {
    /// Replaces the whole override.
    Replace {
        /// Whether callers see the instance.
        enabled: bool,
        /// Weight for load balancing, relative to other instances: 0 to 10 000.
        weight: f64,
        /// Metadata that is added to the registered metadata, key by key.
        metadata: BTreeMap<Arc<str>, Arc<str>>,
    },
    /// Changes only the given values of the override.
    Patch {
        /// Whether callers see the instance.
        enabled: Option<bool>,
        /// Share of the traffic, 0 to 10 000.
        weight: Option<f64>,
        /// New metadata of the override. It replaces all earlier metadata in the override.
        metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    },
    /// Adds metadata to the override.
    AddMetadata(BTreeMap<Arc<str>, Arc<str>>),
    /// Removes these keys from the override. Metadata registered by the client stays.
    RemoveMetadata(Vec<Arc<str>>),
    /// Changes the override field by field. `Replace` and `Patch` of a known instance enter the log
    /// in this form, without the values that its client has registered anyway.
    Fields {
        /// Whether callers see the instance.
        enabled: FieldEdit<bool>,
        /// Share of the traffic, 0 to 10 000.
        weight: FieldEdit<f64>,
        /// New metadata of the override. It replaces all earlier metadata in the override.
        metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    },
    /// Hides the instance from callers until it is enabled again, even if it is gone for longer
    /// than [`OVERRIDE_KEEP_TIME`](crate::OVERRIDE_KEEP_TIME).
    DisableUntilEnabled,
}

/// Change of one field of an override.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum FieldEdit<T> {
    /// The field stays as it is.
    Keep,
    /// The registered value applies again.
    Clear,
    /// This value replaces the registered one.
    Set(T),
}

/// Result of applying a command, equal on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Success. The view with the change was published before.
    Done,
    /// Outcome of `EditInstances`: the addresses to which the edit applies. For `Edit::Fields`,
    /// those whose override changed.
    Edited(Vec<InstanceAddress>),
    /// Outcome of a `PatchService` whose values the service already has.
    Unchanged,
    /// The command was refused and changed nothing.
    Refused(Refusal),
}

/// Result of applying a command.
pub type Applied = plane::Applied<Outcome>;
