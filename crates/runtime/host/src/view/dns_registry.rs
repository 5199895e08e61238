//! Read access to the service views for the DNS edge.

use super::read;
use crate::Host;
use naming::{ServiceKey, ServiceView};
use std::sync::Arc;

impl dns::Registry for Host {
    fn is_ready(&self) -> bool {
        self.lifecycle.is_ready()
    }

    fn awaits_providers(&self) -> bool {
        self.views.read_status().awaits_providers
    }

    fn first_service_from(&self, key: &ServiceKey) -> Option<Arc<ServiceView>> {
        read(&self.views.planes.services).range(key..).next().map(|(_, view)| Arc::clone(view))
    }
}
