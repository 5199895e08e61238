//! Audit events for the registry.

use audit::{Category, Event, list};
use base::Duration;
use naming::{ClientId, Edit, FieldEdit, Instance, InstanceAddress, ServiceKey};
use std::fmt::Display;

/// An ephemeral instance that stays listed for longer than this without a heartbeat is recorded
/// like a persistent one. The copies of a migration from Nacos stay below it.
const UNRECORDED_TIMEOUT_MAX: Duration = Duration::from_secs(15 * 60);

pub(super) fn of_registry(request: &naming::Request) -> Option<Event> {
    use naming::Request as R;
    let event = |action, service: &ServiceKey| Event::new(Category::Registry, action, service);
    let name = |address: &InstanceAddress| format!("{}:{}", address.ip, address.port);
    Some(match request {
        R::CreateService { service, .. } => event("service.create", service),
        R::UpdateService { service, .. } | R::PatchService { service, .. } => {
            event("service.update", service)
        }
        R::UpdateCluster { service, cluster_name, .. } => {
            event("service.update_cluster", service).with(cluster_name)
        }
        R::RemoveService { service } => event("service.remove", service),
        R::EditInstances { service, addresses, edit } => event("instance.override", service)
            .with(format_args!("{} {}", list(addresses.iter().map(name)), edited_fields(edit))),
        R::SetHealth { service, address, healthy } => event("instance.override", service)
            .with(format_args!("{} healthy={healthy}", name(address))),
        R::RegisterPersistent { service, instance } => {
            of_registration(service, instance, "persistent")
        }
        // The address may be that of another client, whose heartbeats would then keep it out of
        // traffic.
        R::Register { client: ClientId::Address { .. }, service, instance }
            if !instance.enabled || instance.weight <= 0.0 =>
        {
            of_registration(service, instance, "ephemeral")
        }
        R::Register { client: ClientId::Address { .. }, service, instance }
        | R::Beat { service, full: Some(instance), .. } => {
            let timeout = instance.removal_timeout().filter(|it| *it > UNRECORDED_TIMEOUT_MAX)?;
            of_registration(service, instance, &format!("timeout={}s", timeout.as_secs()))
        }
        // No heartbeat brings a persistent instance back, so its removal is as lasting as an
        // override.
        R::DeregisterPersistent { service, ip, port } => {
            event("instance.deregister", service).with(format_args!("{ip}:{port}"))
        }
        R::DeclareDead { node } => Event::new(Category::Cluster, "cluster.declare_dead", node),
        R::Switch(switch) => Event::new(Category::Cluster, "registry.switch", "cluster")
            .with(format_args!("{switch:?}")),
        R::Register { .. }
        | R::RegisterBatch { .. }
        | R::Deregister { .. }
        | R::Beat { .. }
        | R::Subscribe { .. }
        | R::Unsubscribe { .. }
        | R::Clusters { .. }
        | R::Clients { .. }
        | R::PublishedBy { .. }
        | R::SubscribedBy { .. }
        | R::PublishersOf { .. }
        | R::SubscribingClients { .. }
        | R::ResponsibleFor { .. }
        | R::CountSubscribers { .. }
        | R::Providers { .. }
        | R::Drains { .. }
        | R::Watch { .. }
        | R::Unwatch { .. }
        | R::Digests { .. }
        | R::Digest { .. }
        | R::Verify { .. }
        | R::Repair { .. }
        | R::Preserved { .. }
        | R::Count
        | R::Subscribers { .. } => return None,
    })
}

fn of_registration(service: &ServiceKey, instance: &Instance, lifetime: &str) -> Event {
    let Instance { ip, port, cluster_name, enabled, healthy, weight, .. } = instance;
    Event::new(Category::Registry, "instance.register", service).with(format_args!(
        "{ip}:{port} {lifetime}, cluster={cluster_name}, enabled={enabled}, healthy={healthy}, weight={weight}"
    ))
}

/// Metadata can contain credentials, so only its change is mentioned.
fn edited_fields(edit: &Edit) -> String {
    let (enabled, weight, has_metadata) = match edit {
        Edit::Replace { enabled, weight, .. } => {
            (Some(enabled.to_string()), Some(weight.to_string()), true)
        }
        Edit::Patch { enabled, weight, metadata } => {
            (enabled.map(|it| it.to_string()), weight.map(|it| it.to_string()), metadata.is_some())
        }
        Edit::Fields { enabled, weight, metadata } => {
            (new_value(enabled), new_value(weight), metadata.is_some())
        }
        Edit::AddMetadata(_) | Edit::RemoveMetadata(_) => (None, None, true),
        Edit::DisableUntilEnabled => (Some("false".to_owned()), None, false),
    };
    let fields = [
        enabled.map(|enabled| format!("enabled={enabled}")),
        weight.map(|weight| format!("weight={weight}")),
        has_metadata.then(|| "metadata".to_owned()),
    ];
    list(fields.into_iter().flatten())
}

fn new_value(edit: &FieldEdit<impl Display>) -> Option<String> {
    match edit {
        FieldEdit::Keep => None,
        FieldEdit::Clear => Some("cleared".to_owned()),
        FieldEdit::Set(value) => Some(value.to_string()),
    }
}
