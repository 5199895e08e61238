//! Nacos's texts for requests that the registry refuses. SDKs and consoles compare some of them.

use naming::Refusal;

/// Text for a refusal. If Nacos has no equivalent refusal, the text of Trine's registry is used.
pub(super) fn refusal_text(refusal: &Refusal) -> String {
    match refusal {
        Refusal::NotEphemeral => {
            "Batch registration does not allow persistent instance registration!".to_owned()
        }
        Refusal::PersistentService(service) => format!(
            "Current service {service} is persistent service, can't register ephemeral instance."
        ),
        Refusal::EphemeralService(service) => format!(
            "Current service {service} is ephemeral service, can't register persistent instance."
        ),
        Refusal::NoSuchInstance => "no matched ip found!".to_owned(),
        Refusal::HealthIsChecked { service, cluster_name } => {
            format!("health check is still working, service: {service}, cluster: {cluster_name}")
        }
        Refusal::TooManyPatterns { limit } => {
            format!("fuzzy watch pattern over limit: {limit} are watched already, watch fewer")
        }
        Refusal::ServiceNotEmpty(service) => format!(
            "Service {service} is not empty, can't be delete. Please unregister instance first"
        ),
        Refusal::ServiceExists(service) => format!("specified service {service} already exists!"),
        Refusal::ServiceUnknown(service) => format!("service {service} not found!"),
        Refusal::UnknownClient
        | Refusal::TooLong { .. }
        | Refusal::OutOfRange { .. }
        | Refusal::TooManyEdited { .. }
        | Refusal::EditTooLarge { .. }
        | Refusal::Full { .. }
        | Refusal::NoSuchService(_)
        | Refusal::Busy { .. }
        | Refusal::NoLink(_)
        | Refusal::NotSilent
        | Refusal::NoSuchClient
        | Refusal::SubscriptionsFull { .. }
        | Refusal::TooMany { .. } => refusal.to_string(),
    }
}
