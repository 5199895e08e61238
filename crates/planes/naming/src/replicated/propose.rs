//! Translation of requests into commands. Checks the form, and everything that depends on ephemeral
//! instances, because they are not in the Raft log.

use super::{cluster_settings, state::ReplicatedState, switches, validate};
use crate::{
    ClusterSettings, Command, Edit, Instance, InstanceAddress, LimitedText, Refusal, ServiceKey,
    ServiceKind, ServiceMetadata, Switch,
    ephemeral::Ephemeral,
    view::{Service, Views},
};
use std::{collections::BTreeMap, sync::Arc};

pub(crate) fn register(
    state: &ReplicatedState,
    views: &Views,
    service: ServiceKey,
    instance: Instance,
) -> Result<Command, Refusal> {
    validate::service(&service)?;
    validate::instance(&instance)?;
    check_kind(state, views.get(&service), &service, ServiceKind::Persistent)?;
    Ok(Command::Register { service, instance: Instance { ephemeral: false, ..instance } })
}

pub(crate) fn deregister(service: ServiceKey, ip: Arc<str>, port: u16) -> Result<Command, Refusal> {
    validate::service(&service)?;
    validate::ip(&ip)?;
    Ok(Command::Deregister { service, ip, port })
}

pub(crate) fn create_service(
    views: &Views,
    service: ServiceKey,
    metadata: ServiceMetadata,
) -> Result<Command, Refusal> {
    validate::service(&service)?;
    validate::service_metadata(&metadata)?;
    if views.is_listed(&service) {
        return Err(Refusal::ServiceExists(service.grouped_name()));
    }
    Ok(Command::CreateService { service, metadata })
}

pub(crate) fn update_service(
    views: &Views,
    service: ServiceKey,
    metadata: ServiceMetadata,
) -> Result<Command, Refusal> {
    validate::service_metadata(&metadata)?;
    if !views.is_listed(&service) {
        return Err(Refusal::ServiceUnknown(service.grouped_name()));
    }
    Ok(Command::UpdateService { service, metadata })
}

pub(crate) fn patch_service(
    service: ServiceKey,
    protect_threshold: Option<f64>,
    metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
) -> Result<Command, Refusal> {
    validate::service(&service)?;
    protect_threshold.map_or(Ok(()), validate::protect_threshold)?;
    metadata.as_ref().map_or(Ok(()), validate::metadata)?;
    Ok(Command::PatchService { service, protect_threshold, metadata })
}

pub(crate) fn remove_service(views: &Views, service: ServiceKey) -> Result<Command, Refusal> {
    match views.get(&service).filter(|known| known.is_listed) {
        None => Err(Refusal::ServiceUnknown(service.grouped_name())),
        Some(known) if !known.view.instances.is_empty() => {
            Err(Refusal::ServiceNotEmpty(service.grouped_name()))
        }
        Some(_) => Ok(Command::RemoveService { service }),
    }
}

pub(crate) fn edit_instances(
    (state, views, ephemeral): (&ReplicatedState, &Views, &Ephemeral),
    service: ServiceKey,
    addresses: Vec<InstanceAddress>,
    edit: Edit,
    metadata_chars_max: usize,
) -> Result<Command, Refusal> {
    validate::edit(&addresses, &edit)?;
    let replicated = state.get(&service);
    // A lasting override can outlive the listing of its service.
    if !views.is_listed(&service) && replicated.is_none() {
        return Err(Refusal::NoSuchService(service));
    }
    let registered = |address: &InstanceAddress| {
        let persistent = replicated.and_then(|replicated| replicated.instances.get(address));
        let shown = || ephemeral.shown_at(&views.shared_key(&service), &Arc::new(address.clone()));
        persistent.or_else(|| shown().map(|entry| &entry.value.instance))
    };
    let edit = match addresses.first().filter(|_| addresses.len() == 1).and_then(registered) {
        Some(instance) => edit.beyond(instance),
        None => edit,
    };
    let list = views.get(&service).map(|known| &known.view.instances);
    state.measure_edit(&service, &addresses, &edit, list)?;
    // `apply` cannot check this limit, because it is a setting of each node.
    if let Edit::AddMetadata(added) = &edit {
        let mut overrides = addresses.iter().filter_map(|it| replicated?.overrides.get(it));
        if overrides.any(|it| it.would_outgrow(added, metadata_chars_max)) {
            return Err(Refusal::TooLong {
                what: LimitedText::Metadata,
                limit: metadata_chars_max,
            });
        }
    }
    Ok(Command::EditInstances { service, addresses, edit })
}

pub(crate) fn update_cluster(
    service: ServiceKey,
    cluster_name: Arc<str>,
    settings: ClusterSettings,
) -> Result<Command, Refusal> {
    cluster_settings::check(&service, &cluster_name, &settings)?;
    Ok(Command::UpdateCluster { service, cluster_name, settings })
}

pub(crate) fn set_health(
    service: ServiceKey,
    address: InstanceAddress,
    healthy: bool,
) -> Result<Command, Refusal> {
    validate::service(&service)?;
    validate::address(&address)?;
    Ok(Command::SetHealth { service, address, healthy })
}

pub(crate) fn set_switch(switch: Switch) -> Result<Command, Refusal> {
    switches::check(switch)?;
    Ok(Command::Switch(switch))
}

/// Refuses a registration of one kind in a service of the other kind.
pub(crate) fn check_kind(
    state: &ReplicatedState,
    known: Option<&Service>,
    service: &ServiceKey,
    wanted: ServiceKind,
) -> Result<(), Refusal> {
    match kind_of(state, known, service) {
        Some(kind) if kind != wanted => Err(wrong_kind(service, kind)),
        Some(_) | None => Ok(()),
    }
}

/// Kind of a service. The replicated state takes precedence over the local view, because a service
/// can have both kinds for a moment: two nodes may accept the first registrations at the same time.
fn kind_of(
    state: &ReplicatedState,
    known: Option<&Service>,
    service: &ServiceKey,
) -> Option<ServiceKind> {
    let replicated = state.get(service);
    if replicated.is_some_and(|replicated| !replicated.instances.is_empty()) {
        return Some(ServiceKind::Persistent);
    }
    let chosen = replicated.and_then(|replicated| replicated.metadata.as_ref()?.kind);
    chosen.or_else(|| known?.kind)
}

/// Reason for refusing a registration in a service of the other kind.
pub(super) fn wrong_kind(service: &ServiceKey, kind: ServiceKind) -> Refusal {
    match kind {
        ServiceKind::Ephemeral => Refusal::EphemeralService(service.grouped_name()),
        ServiceKind::Persistent => Refusal::PersistentService(service.grouped_name()),
    }
}
