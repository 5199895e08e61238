//! Read access to the service views for the DNS edge.

use super::{read, rendered::Rendering};
use crate::Host;
use bytes::Bytes;
use dns::RecordKind;
use naming::{ClusterNames, ServiceKey, ServiceView};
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

    fn cached(&self, view: &ServiceView, kind: RecordKind, make: &dyn Fn() -> Bytes) -> Bytes {
        self.views.rendered.get(view, Rendering::Dns(kind), &ClusterNames::from([]), &mut || make())
    }
}
