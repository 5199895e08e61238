//! The replicated value of a registration.

use crate::Instance;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// An instance as its client registered it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Registration {
    pub(crate) instance: Arc<Instance>,
    /// Whether the client needs longer than `ORPHAN_LISTED_TIME` to register again at another node.
    pub(crate) is_slow: bool,
}

impl Registration {
    /// The same registration with another health status.
    pub(crate) fn with_health(&self, healthy: bool) -> Self {
        let instance = Arc::new(Instance { healthy, ..Instance::clone(&self.instance) });
        Self { instance, is_slow: self.is_slow }
    }
}
