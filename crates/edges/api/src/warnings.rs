//! The warnings that a node finds by itself, for `/v1/warnings` and for `/metrics`.

pub(crate) mod cache;
pub(crate) mod cache_layout;
mod node;
pub(crate) mod shards;
mod webhooks;

use crate::op::listing::Visibility;
use access::Principal;
use api_types::Warning;
use base::Now;
use edge::{CacheUse, Views};
use naming::ServiceView;
use std::sync::Arc;

/// Maximum number of services in each kind of warning of one node.
const SERVICES_MAX: usize = 100;
/// Maximum number of unencrypted configs that a warning names.
const CONFIGS_MAX: usize = 10;

/// Derives warnings from the views of a node.
pub(crate) struct Observer<'a> {
    pub(crate) views: &'a dyn Views,
    /// Whose permissions limit the services, configs and keys. `None` for `/metrics`, which counts
    /// all of them and names none.
    pub(crate) reader: Option<&'a Principal>,
}

impl Observer<'_> {
    /// Warnings about the node, the cluster and the shards.
    pub(crate) fn of_node(&self, status: &edge::Status, now: Now) -> Vec<Warning> {
        let names = &status.cluster.names;
        let this = || names.of(status.node);
        let mut found = node::of_status(status);
        found.extend(node::of_health(this(), &self.views.health()));
        found.extend(node::of_health_checks(status));
        found.extend(webhooks::of_webhooks(&status.counters.webhooks));
        found.extend(node::of_clock(status));
        found.extend(node::of_certificates(status, now.unix_ms));
        found.extend(node::of_backup(status, now.instant));
        found.extend(node::of_providers(this(), &self.views.provider_probes()));
        let visibility = self.visibility();
        found.extend(node::of_kept_configs(status, |key| visibility.shows_config(key)));
        found.extend(node::of_unencrypted_configs(&self.unencrypted_configs(&visibility)));
        for silence in &status.silences {
            found.push(node::of_silence(names.of(silence.node), silence, now.unix_ms));
        }
        found.extend(node::of_lost_instances(status.lost_instances, now.unix_ms));
        let networks = self.views.server().cache_anonymous_from;
        found.extend(node::of_anonymous_cache(this(), &networks));
        let access = self.views.access();
        let shards = self.views.shards();
        let shows_keys = self.reader.is_some_and(|reader| {
            shards.map.caches.keys().all(|it| CacheUse::List.check_in(it, &access, reader).is_ok())
        });
        found.extend(shards::of_shards(status.node, &shards, &status.cluster, shows_keys));
        found
    }

    /// Looks at the services that have instances, but none that gets traffic. Returns warnings
    /// about those without a healthy instance, and the other ones for [`of_disabled`].
    pub(crate) fn of_services(&self) -> (Vec<Warning>, Vec<Arc<ServiceView>>) {
        let visibility = self.visibility();
        let matches = |view: &ServiceView| {
            !view.instances.is_empty()
                && !view.instances.iter().any(|instance| instance.takes_traffic())
                && visibility.shows_service(&view.key)
        };
        split_services(self.views.services(None, &matches, 0, usize::MAX).items)
    }

    /// Finds the `cipher-` configs without a data key.
    fn unencrypted_configs(&self, visibility: &Visibility) -> edge::Page<Arc<config::Entry>> {
        let matches = |entry: &config::Entry| {
            entry.key.has_cipher_prefix()
                && entry.details.encrypted_data_key.is_empty()
                && visibility.shows_config(&entry.key)
        };
        self.views.configs(None, &matches, 0, CONFIGS_MAX)
    }

    fn visibility(&self) -> Visibility {
        Visibility::new(self.views, self.reader.unwrap_or(&Principal::Open))
    }
}

/// Limits each kind by itself, because disabled services are often harmless, and must not hide an
/// outage.
pub(crate) fn split_services(
    found: Vec<Arc<ServiceView>>,
) -> (Vec<Warning>, Vec<Arc<ServiceView>>) {
    let (mut disabled, unhealthy): (Vec<_>, Vec<_>) =
        found.into_iter().partition(|view| view.instances.iter().any(|it| it.healthy));
    disabled.truncate(SERVICES_MAX);
    (unhealthy.iter().take(SERVICES_MAX).map(|view| node::unhealthy(view)).collect(), disabled)
}

/// Warnings about disabled services. They only need attention if they have subscribers.
pub(crate) fn of_disabled(
    services: &[Arc<ServiceView>],
    subscriber_counts: Vec<usize>,
) -> impl Iterator<Item = Warning> {
    let called = services.iter().zip(subscriber_counts).filter(|(_, count)| *count > 0);
    called.map(|(view, _)| node::disabled(view))
}
