//! Settings of a service's cluster names: how persistent instances are checked.
//!
//! `health_check` executes the checks. A request can set the health status of an instance only if
//! the checker is `None`.

use super::validate;
use crate::{InstanceAddress, LimitedText, Refusal, ServiceKey};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of characters of the path, and of the headers, of a check.
const CHECK_CHARS_MAX: usize = 1_024;

/// Type of the health checks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Checker {
    /// No checks. Requests set the health status.
    None,
    /// Opens a TCP connection.
    #[default]
    Tcp,
    /// Sends an HTTP request.
    Http {
        /// Path of the request.
        path: Arc<str>,
        /// Headers in the form `name:value`, separated by `|`.
        headers: Arc<str>,
        /// Status code of a healthy instance.
        expected_code: u16,
    },
}

/// Settings of a cluster name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSettings {
    /// Type of the health checks.
    pub checker: Checker,
    /// Port for the checks, unless `checks_instance_port` is set.
    pub check_port: u16,
    /// Whether each instance is checked at its own port.
    pub checks_instance_port: bool,
    /// Metadata of the cluster name, passed on unchanged.
    pub metadata: BTreeMap<Arc<str>, Arc<str>>,
}

impl Default for ClusterSettings {
    /// Default settings, used until an operator configures the cluster name.
    fn default() -> Self {
        Self {
            checker: Checker::default(),
            check_port: 80,
            checks_instance_port: true,
            metadata: BTreeMap::new(),
        }
    }
}

/// Checks everything that does not depend on the state.
///
/// # Errors
/// The refusal that every server would return.
pub fn check(
    service: &ServiceKey,
    cluster_name: &Arc<str>,
    settings: &ClusterSettings,
) -> Result<(), Refusal> {
    validate::service(service)?;
    validate::address(&InstanceAddress {
        ip: "".into(),
        port: 0,
        cluster_name: cluster_name.clone(),
    })?;
    validate::metadata(&settings.metadata)?;
    match &settings.checker {
        Checker::None | Checker::Tcp => Ok(()),
        Checker::Http { path, headers, expected_code: _ } => {
            validate::within(LimitedText::CheckPath, path, CHECK_CHARS_MAX)?;
            validate::within(LimitedText::CheckHeaders, headers, CHECK_CHARS_MAX)
        }
    }
}
