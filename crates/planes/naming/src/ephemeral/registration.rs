//! The replicated value of a registration.

use crate::Instance;
use base::Duration;
use distro::ORPHAN_LISTED_TIME;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Time for which the orphans of a slow client stay listed, see [`crate::Input::SlowClient`].
pub const SLOW_ORPHAN_LISTED_TIME: Duration = Duration::from_secs(45);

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

/// Time that a client has to register again after it has lost its node.
pub(super) fn orphan_listed_time(is_slow: bool) -> Duration {
    if is_slow { SLOW_ORPHAN_LISTED_TIME } else { ORPHAN_LISTED_TIME }
}
