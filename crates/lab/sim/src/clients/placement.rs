//! Namespaces and cluster names. They follow from service names and client numbers, so that a
//! history needs neither.

use crate::history::Instance;

/// A second namespace. It has the services whose names begin like it.
pub(crate) const STAGING: &str = "staging";

pub(crate) fn namespace_of(service: &str) -> &'static str {
    if service.starts_with(STAGING) { STAGING } else { "" }
}

/// The parameters that name a service in the HTTP API.
pub(crate) fn service_query(service: &str) -> String {
    match namespace_of(service) {
        "" => format!("serviceName=DEFAULT_GROUP@@{service}"),
        namespace => format!("namespaceId={namespace}&serviceName=DEFAULT_GROUP@@{service}"),
    }
}

/// Clients with odd numbers are in a second zone.
pub(super) fn cluster_name_of(client: usize) -> &'static str {
    ["DEFAULT", "east"][client % 2]
}

pub(super) fn ip_and_port(instance: &Instance) -> (&str, u16) {
    base::split_host_port(&instance.address).expect("an address has a port")
}
