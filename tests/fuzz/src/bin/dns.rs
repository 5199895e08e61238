//! A message to the name server, whose registry has a service `orders`.
#![no_main]
#![forbid(unsafe_code)]

use base::Rng;
use dns::{QUERY_BYTES_MAX, Registry, Transport, Zone};
use naming::{Instance, ServiceKey, ServiceView};
use std::sync::Arc;

struct Orders;

impl Registry for Orders {
    fn is_ready(&self) -> bool {
        true
    }

    fn awaits_providers(&self) -> bool {
        false
    }

    fn first_service_from(&self, from: &ServiceKey) -> Option<Arc<ServiceView>> {
        let Zone { namespace, default_group: group, .. } = Zone::default();
        let key = ServiceKey { namespace, group, name: "orders".into() };
        let instance = |number| Instance {
            ip: format!("fd00::{number}").into(),
            port: 80,
            cluster_name: "DEFAULT".into(),
            weight: 1.0,
            healthy: true,
            enabled: true,
            ephemeral: true,
            metadata: Default::default(),
            instance_id: None,
        };
        let instances = (0..30).map(instance).map(Arc::new).collect();
        let view =
            ServiceView { key, version: 1, instances, protect_threshold: 0.0, metadata: None };
        (view.key >= *from).then(|| view.into())
    }
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let (zone, mut rng) = (Zone::default(), Rng::from_seed([1; 32]));
    if let Some(response) = zone.respond(&Orders, data, Transport::Udp, &mut rng) {
        assert!(response.len() <= QUERY_BYTES_MAX && response[..2] == data[..2]);
        assert_eq!(zone.respond(&Orders, &response, Transport::Udp, &mut rng), None);
    }
});
