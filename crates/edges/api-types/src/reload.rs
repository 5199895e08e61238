//! Result of a reload.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Changed settings of a node, by their keys in the settings file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reload {
    /// Changed settings that are now in effect. `tls.cert` and `peer_tls_cert` are listed if the
    /// content of one of the corresponding TLS files has changed.
    pub applied: Vec<String>,
    /// Settings that need a restart.
    pub need_restart: Vec<String>,
}
