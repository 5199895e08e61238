//! Endpoints of the AI registry, which are stored as instances.

use crate::{
    operation::check,
    wire::{error::ApiError, form::DEFAULT_CLUSTER},
};
use naming::Instance;
use std::collections::BTreeMap;

pub(super) const REGISTER: &str = "registerEndpoint";
pub(super) const DEREGISTER: &str = "deregisterEndpoint";

/// Whether `address` has only characters of a host name or IP address. Others, such as `/`, could
/// change the meaning of a URL.
pub(super) fn is_host(address: &str) -> bool {
    address.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:[]".contains(c))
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
