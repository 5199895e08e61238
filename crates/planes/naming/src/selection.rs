//! The instances that callers get. Pushes, queries and DNS all use this selection.

use crate::{Instance, ServiceView};
use std::sync::Arc;

/// The enabled instances of a service, with the protect threshold applied.
#[derive(Debug)]
pub struct Selected<'a> {
    enabled: Vec<&'a Instance>,
    is_protected: bool,
}

impl ServiceView {
    /// Selects the instances for callers of these cluster names; of all if `clusters` is empty.
    #[must_use]
    pub fn select(&self, clusters: &[Arc<str>]) -> Selected<'_> {
        let is_wanted = |it: &Instance| clusters.is_empty() || clusters.contains(&it.cluster_name);
        let instances = self.instances.iter().map(|instance| &**instance);
        let enabled: Vec<_> = instances.filter(|it| it.enabled && is_wanted(it)).collect();
        let healthy = enabled.iter().filter(|instance| instance.healthy).count();
        Selected { is_protected: self.reaches_threshold(healthy, enabled.len()), enabled }
    }

    /// Whether this share of healthy instances is at or below the protect threshold. As in Nacos,
    /// only a service with stored properties has a threshold, and one of 0 is reached when no
    /// instance is healthy.
    #[must_use]
    pub fn reaches_threshold(&self, healthy: usize, all: usize) -> bool {
        self.metadata.is_some() && all > 0 && healthy as f64 / all as f64 <= self.protect_threshold
    }
}

impl<'a> Selected<'a> {
    /// Whether all instances count as healthy, because so few are. Either the checks are wrong, or
    /// the traffic would overload the remaining instances.
    #[must_use]
    pub fn is_protected(&self) -> bool {
        self.is_protected
    }

    /// Each instance, and whether callers see it as healthy.
    pub fn instances(&self) -> impl Iterator<Item = (&'a Instance, bool)> {
        self.enabled.iter().map(|instance| (*instance, self.is_protected || instance.healthy))
    }

    /// The instances among which a caller chooses.
    pub fn callable(&self) -> impl Iterator<Item = &'a Instance> {
        let callable = self.instances().filter(|(it, is_healthy)| *is_healthy && it.weight > 0.0);
        callable.map(|(instance, _)| instance)
    }
}
