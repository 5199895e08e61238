//! Endpoints of the AI registry, which are stored as instances.

use crate::{
    operation::check,
    wire::{error::ApiError, form::DEFAULT_CLUSTER},
};
use naming::Instance;
use std::{collections::BTreeMap, net::Ipv6Addr};

pub(super) const REGISTER: &str = "registerEndpoint";
pub(super) const DEREGISTER: &str = "deregisterEndpoint";

/// Whether `address` is a host name or an IP address. Other text, such as `/` or a port, could
/// change the meaning of a URL.
pub(super) fn is_host(address: &str) -> bool {
    base::bare_host(address).parse::<Ipv6Addr>().is_ok()
        || address.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

/// Builds the registry instance that represents an endpoint.
pub(super) fn instance(ip: &str, port: Option<i64>, ephemeral: bool) -> Result<Instance, ApiError> {
    if ip.is_empty() {
        return Err(ApiError::required("address"));
    }
    check::ip(ip)?;
    if !is_host(ip) {
        return Err(ApiError::plain("the address is illegal: use an IP address or a host name"));
    }
    Ok(Instance {
        ip: ip.into(),
        port: check::port(port)?,
        cluster_name: DEFAULT_CLUSTER.into(),
        weight: 1.0,
        healthy: true,
        enabled: true,
        ephemeral,
        metadata: BTreeMap::new().into(),
        instance_id: None,
    })
}
