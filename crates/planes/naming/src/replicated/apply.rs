//! Execution of committed commands. This code reads only the replicated state and the command.

use super::{
    Replicated,
    instance_override::InstanceOverride,
    propose, rows,
    state::{ReplicatedService, ReplicatedState, StateChange},
};
use crate::{
    Applied, Checker, ClusterSettings, Command, Edit, Instance, InstanceAddress, LimitedText,
    Outcome, Output, Refusal, ServiceKey, ServiceKind, ServiceMetadata,
    context::Context,
    limits::{
        CLUSTERS_WITH_SETTINGS_MAX, METADATA_CHARS_MAX, OVERRIDES_MAX, PERSISTENT_INSTANCES_MAX,
        SERVICES_WITH_METADATA_MAX,
    },
};
use base::{LogIndex, Revision};
use journal::{Kind, Subject};
use plane::Usage;
use std::{collections::BTreeMap, sync::Arc};

/// Result of deciding a command: its state changes and its outcome, or the reason for its refusal.
/// There are no changes if the state is already as requested.
type Decision = Result<(Vec<StateChange>, Outcome), Refusal>;

impl Replicated {
    /// Applies an entry of the Raft log.
    pub(crate) fn apply(
        &mut self,
        context: &mut Context,
        index: LogIndex,
        command: Command,
    ) -> Applied {
        let registration = if let Command::Register { service, instance } = &command {
            Some((service.clone(), InstanceAddress::of(instance)))
        } else {
            None
        };
        let is_edit = matches!(command, Command::EditInstances { .. });
        let (changes, outcome) = match self.state.decide(index, command) {
            Ok(decided) => decided,
            Err(refusal) => {
                if let Some((service, address)) = registration {
                    let kind = Kind::Refused(refusal.to_string().into());
                    context.instance_event(kind, &service, &address);
                }
                return Applied { outcome: Outcome::Refused(refusal), rows: Vec::new() };
            }
        };
        let rows = changes.iter().map(rows::row).collect();
        for change in changes {
            self.report(context, &change, is_edit);
            self.change(context, change);
        }
        Applied { outcome, rows }
    }

    /// Adds a change to the journal. `is_edit` tells whether an operator's edit of instances has
    /// caused it.
    fn report(&self, context: &mut Context, change: &StateChange, is_edit: bool) {
        match change {
            StateChange::PutMetadata(service, _)
            | StateChange::DropMetadata(service)
            | StateChange::PutCluster(service, ..)
            | StateChange::DropCluster(service, _) => {
                context.service_event(Kind::Edited, service);
            }
            StateChange::PutInstance(service, instance) => {
                let address = InstanceAddress::of(instance);
                let state = self.state.get(service);
                let former = state.and_then(|state| state.instances.get(&address));
                let kind = match former.map(|former| former.healthy) {
                    Some(false) if instance.healthy => Kind::BecameHealthy,
                    Some(true) if !instance.healthy => Kind::BecameUnhealthy,
                    Some(_) | None => Kind::Registered,
                };
                context.instance_event(kind, service, &address);
            }
            StateChange::DropInstance(service, address) => {
                context.instance_event(Kind::Deregistered, service, address);
            }
            StateChange::PutOverride(service, address, new) => {
                let state = self.state.get(service);
                let former = state.and_then(|state| state.overrides.get(address));
                context.instance_event(new.difference(former), service, address);
            }
            StateChange::DropOverride(service, address) => {
                let former = self.state.get(service).and_then(|state| state.overrides.get(address));
                let kind = if is_edit {
                    InstanceOverride::default().difference(former)
                } else {
                    Kind::Edited
                };
                context.instance_event(kind, service, address);
            }
            StateChange::PutSwitches(_) => {
                context.output(Output::Event(Kind::Edited, Subject::Node));
            }
        }
    }
}

impl ReplicatedState {
    /// The instance that a command registers, unless its service has that IP address and port.
    pub(crate) fn newcomer_of(&self, command: &Command) -> Option<(ServiceKey, InstanceAddress)> {
        let Command::Register { service, instance } = command else { return None };
        let known = self.get(service).and_then(|it| it.of_client(&instance.ip, instance.port));
        known.is_none().then(|| (service.clone(), InstanceAddress::of(instance)))
    }

    /// Computes the state changes of a command, without making them.
    fn decide(&self, index: LogIndex, command: Command) -> Decision {
        let (changes, outcome) = self.decide_command(index, command)?;
        self.check_quota(&changes)?;
        Ok((changes, outcome))
    }

    fn decide_command(&self, index: LogIndex, command: Command) -> Decision {
        match command {
            Command::Register { service, instance } => self.decide_register(service, instance),
            Command::Deregister { service, ip, port } => {
                let found = self.get(&service).and_then(|state| state.of_client(&ip, port));
                let drop =
                    found.map(|(address, _)| StateChange::DropInstance(service, address.clone()));
                Ok((drop.into_iter().collect(), Outcome::Done))
            }
            Command::CreateService { service, metadata } => self.decide_create(service, metadata),
            Command::UpdateService { service, metadata } => self.decide_update(service, metadata),
            Command::PatchService { service, protect_threshold, metadata } => {
                self.decide_patch(service, protect_threshold, metadata)
            }
            Command::RemoveService { service } => self.decide_remove(&service),
            Command::EditInstances { service, addresses, edit } => {
                self.decide_edit(&service, addresses, &edit, index.into())
            }
            Command::DeleteOverrides { service, overrides } => {
                Ok((self.unused_overrides(&service, overrides), Outcome::Done))
            }
            Command::UpdateCluster { service, cluster_name, settings } => {
                self.decide_cluster(service, cluster_name, settings)
            }
            Command::SetHealth { service, address, healthy } => {
                self.decide_health(service, address, healthy)
            }
            Command::Switch(switch) => {
                let switches = self.switches.with(switch);
                let is_changed = switches != self.switches;
                let change = is_changed.then_some(StateChange::PutSwitches(switches));
                Ok((change.into_iter().collect(), Outcome::Done))
            }
        }
    }

    fn decide_register(&self, service: ServiceKey, instance: Instance) -> Decision {
        let state = self.get(&service);
        let described = state.and_then(|state| state.metadata.as_ref()?.kind);
        if let Some(kind @ ServiceKind::Ephemeral) = described {
            return Err(propose::wrong_kind(&service, kind));
        }
        let former = state.and_then(|state| state.of_client(&instance.ip, instance.port));
        if former.is_none() {
            let what = "persistent instances";
            room(&self.instances_count, &service, 1, what, PERSISTENT_INSTANCES_MAX)?;
        }
        let mut changes = Vec::new();
        if let Some((address, _)) =
            former.filter(|(address, _)| **address != InstanceAddress::of(&instance))
        {
            changes.push(StateChange::DropInstance(service.clone(), address.clone()));
        }
        if former.is_none_or(|(_, former)| **former != instance) {
            changes.push(StateChange::PutInstance(service, Arc::new(instance)));
        }
        Ok((changes, Outcome::Done))
    }

    fn decide_create(&self, service: ServiceKey, metadata: ServiceMetadata) -> Decision {
        let exists =
            |state: &ReplicatedService| state.metadata.is_some() || !state.instances.is_empty();
        if self.get(&service).is_some_and(exists) {
            return Err(Refusal::ServiceExists(service.grouped_name()));
        }
        room(
            &self.metadata_count,
            &service,
            1,
            "services with metadata",
            SERVICES_WITH_METADATA_MAX,
        )?;
        Ok((vec![StateChange::PutMetadata(service, Arc::new(metadata))], Outcome::Done))
    }

    fn decide_update(&self, service: ServiceKey, mut metadata: ServiceMetadata) -> Decision {
        let former = self.get(&service).and_then(|state| state.metadata.as_ref());
        match former {
            // An update does not change the kind of a service.
            Some(former) => metadata.kind = former.kind,
            None => room(
                &self.metadata_count,
                &service,
                1,
                "services with metadata",
                SERVICES_WITH_METADATA_MAX,
            )?,
        }
        if former.is_some_and(|former| **former == metadata) {
            return Ok((Vec::new(), Outcome::Done));
        }
        Ok((vec![StateChange::PutMetadata(service, Arc::new(metadata))], Outcome::Done))
    }

    fn decide_patch(
        &self,
        service: ServiceKey,
        protect_threshold: Option<f64>,
        metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    ) -> Decision {
        let current = self.get(&service).and_then(|state| state.metadata.as_deref());
        let current = current.cloned().unwrap_or_default();
        let patched = ServiceMetadata {
            protect_threshold: protect_threshold.unwrap_or(current.protect_threshold),
            metadata: metadata.unwrap_or(current.metadata),
            ..current
        };
        let (changes, done) = self.decide_update(service, patched)?;
        let outcome = if changes.is_empty() { Outcome::Unchanged } else { done };
        Ok((changes, outcome))
    }

    fn decide_remove(&self, service: &ServiceKey) -> Decision {
        let Some(state) = self.get(service) else {
            return Ok((Vec::new(), Outcome::Done));
        };
        if !state.instances.is_empty() {
            return Err(Refusal::ServiceNotEmpty(service.grouped_name()));
        }
        let metadata = state.metadata.iter().map(|_| StateChange::DropMetadata(service.clone()));
        let overrides = state.overrides.iter().filter(|(_, edited)| !edited.is_lasting);
        let overrides = overrides
            .map(|(address, _)| StateChange::DropOverride(service.clone(), address.clone()));
        let clusters = state.clusters.keys();
        let clusters = clusters.map(|name| StateChange::DropCluster(service.clone(), name.clone()));
        Ok((metadata.chain(overrides).chain(clusters).collect(), Outcome::Done))
    }

    /// Decides a change of a cluster name's settings. A service without properties gets the default
    /// ones, as in Nacos, so it stays listed from now on.
    fn decide_cluster(
        &self,
        service: ServiceKey,
        cluster_name: Arc<str>,
        settings: ClusterSettings,
    ) -> Decision {
        let state = self.get(&service);
        let former = state.and_then(|state| state.clusters.get(&cluster_name));
        if former.is_some_and(|former| **former == settings) {
            return Ok((Vec::new(), Outcome::Done));
        }
        if former.is_none() {
            let what = "cluster names with settings";
            room(&self.clusters_count, &service, 1, what, CLUSTERS_WITH_SETTINGS_MAX)?;
        }
        let mut changes = Vec::new();
        if state.is_none_or(|state| state.metadata.is_none()) {
            room(
                &self.metadata_count,
                &service,
                1,
                "services with metadata",
                SERVICES_WITH_METADATA_MAX,
            )?;
            changes.push(StateChange::PutMetadata(service.clone(), Arc::default()));
        }
        changes.push(StateChange::PutCluster(service, cluster_name, Arc::new(settings)));
        Ok((changes, Outcome::Done))
    }

    fn decide_health(
        &self,
        service: ServiceKey,
        address: InstanceAddress,
        healthy: bool,
    ) -> Decision {
        let state = self.get(&service);
        let settings = state.and_then(|state| state.clusters.get(&address.cluster_name));
        if settings.is_none_or(|settings| settings.checker != Checker::None) {
            let (service, cluster_name) = (service.grouped_name(), address.cluster_name);
            return Err(Refusal::HealthIsChecked { service, cluster_name });
        }
        let instance = state.and_then(|state| state.instances.get(&address));
        let instance = instance.ok_or(Refusal::NoSuchInstance)?;
        if instance.healthy == healthy {
            return Ok((Vec::new(), Outcome::Done));
        }
        let instance = Arc::new(Instance { healthy, ..Instance::clone(instance) });
        Ok((vec![StateChange::PutInstance(service, instance)], Outcome::Done))
    }

    fn decide_edit(
        &self,
        service: &ServiceKey,
        addresses: Vec<InstanceAddress>,
        edit: &Edit,
        revision: Revision,
    ) -> Decision {
        self.measure_edit(service, &addresses, edit, None)?;
        let (mut changes, mut edited, mut added) = (Vec::new(), Vec::new(), 0);
        let (state, none) = (self.get(service), InstanceOverride::default());
        for address in addresses {
            let former = state.and_then(|state| state.overrides.get(&address));
            if former.is_none() && matches!(edit, Edit::RemoveMetadata(_)) {
                continue;
            }
            let instance_override = former.cloned().unwrap_or_default().edited(edit, revision);
            if instance_override.metadata_chars() > METADATA_CHARS_MAX {
                return Err(Refusal::TooLong {
                    what: LimitedText::Metadata,
                    limit: METADATA_CHARS_MAX,
                });
            }
            let is_same = instance_override.is_equivalent(former.unwrap_or(&none));
            if !(is_same && matches!(edit, Edit::Fields { .. })) {
                edited.push(address.clone());
            }
            if is_same {
                continue;
            }
            added += usize::from(former.is_none());
            changes.push(if instance_override.is_empty() {
                StateChange::DropOverride(service.clone(), address)
            } else {
                StateChange::PutOverride(service.clone(), address, instance_override)
            });
        }
        if added > 0 {
            room(&self.overrides_count, service, added, "edited instances", OVERRIDES_MAX)?;
        }
        Ok((changes, Outcome::Edited(edited)))
    }

    fn unused_overrides(
        &self,
        service: &ServiceKey,
        overrides: Vec<(InstanceAddress, Revision)>,
    ) -> Vec<StateChange> {
        let state = self.get(service);
        let current = |address: &InstanceAddress, revision: Revision| {
            let instance_override = state.and_then(|state| state.overrides.get(address));
            instance_override.is_some_and(|instance_override: &InstanceOverride| {
                instance_override.revision == revision
            })
        };
        overrides
            .into_iter()
            .filter(|(address, revision)| current(address, *revision))
            .map(|(address, _)| StateChange::DropOverride(service.clone(), address))
            .collect()
    }
}

/// Checks that the namespace of a service may have `added` more rows of a table with at most
/// `total_max` rows.
fn room(
    usage: &Usage,
    service: &ServiceKey,
    added: usize,
    what: &'static str,
    total_max: usize,
) -> Result<(), Refusal> {
    let checked = usage.check(total_max as u64, [(&*service.namespace, 0, added as u64)]);
    checked.map_err(|quota| Refusal::Full { what, limit: quota as usize })
}
