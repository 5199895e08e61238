//! Resolves a queried name to a service, a group, an address or the domain itself.

use crate::{RecordKind, Zone, records};
use bytes::Bytes;
use naming::{ServiceKey, ServiceView};
use std::{net::IpAddr, sync::Arc};

/// Maximum number of upper- and lowercase variants of a prefix that the case-insensitive search
/// tracks. If more exist, a name is found only if its letter case matches exactly.
const SPELLINGS_MAX: usize = 16;

/// Read access to the registry.
pub trait Registry {
    /// Whether the service lists are complete. While this is false, a service that is not found may
    /// still exist.
    fn is_ready(&self) -> bool;
    /// Whether the cluster has just been restored, so that a service without instances may still
    /// have providers.
    fn awaits_providers(&self) -> bool;
    /// Returns the first service whose key is greater than or equal to `key`.
    fn first_service_from(&self, key: &ServiceKey) -> Option<Arc<ServiceView>>;
    /// Returns the result of `make`, which may be kept for as long as the view is current.
    fn cached(&self, _view: &ServiceView, _kind: RecordKind, make: &dyn Fn() -> Bytes) -> Bytes {
        make()
    }
}

#[derive(Debug)]
pub(crate) enum Target {
    /// The domain itself.
    Apex,
    Service(Arc<ServiceView>),
    /// Target of an SRV record.
    Address(IpAddr),
    /// The name of a group. It has no records itself; its services are subdomains of it.
    Group,
    Missing,
    /// A name outside of the zone.
    Foreign,
}

impl Zone {
    pub(crate) fn find(&self, registry: &dyn Registry, labels: &[&str]) -> Target {
        let domain: Vec<&str> = self.domain.split('.').collect();
        let (front, suffix) = labels.split_at(labels.len().saturating_sub(domain.len()));
        if !suffix.join(".").eq_ignore_ascii_case(&self.domain) {
            return Target::Foreign;
        }
        let in_default_group = |name| self.service(registry, &self.default_group, name);
        match *front {
            [] => Target::Apex,
            [name] => (records::parse_target(name).map(Target::Address))
                .or_else(|| in_default_group(name))
                .or_else(|| self.groups(registry, name).first().map(|_| Target::Group))
                .unwrap_or(Target::Missing),
            [.., name, group] => (self.service(registry, group, name))
                // In a name like `_http._tcp.orders` (RFC 2782), the last label is a service of the
                // default group.
                .or_else(|| name.starts_with('_').then(|| in_default_group(group)).flatten())
                .unwrap_or(Target::Missing),
        }
    }

    /// Finds the service with exactly this group and name. Otherwise ignores letter case, and
    /// returns a service only if exactly one matches.
    fn service(&self, registry: &dyn Registry, group: &str, name: &str) -> Option<Target> {
        let exact = |group: &str, name: &str| {
            let view = self.first_from(registry, group, name)?;
            (*view.key.group == *group && *view.key.name == *name).then_some(view)
        };
        if let Some(view) = exact(group, name) {
            return Some(Target::Service(view));
        }
        let mut similar = self.groups(registry, group).into_iter().flat_map(|group| {
            let names = spellings(name, |prefix| {
                let view = self.first_from(registry, &group, prefix)?;
                (*view.key.group == *group).then(|| view.key.name.clone())
            });
            names.into_iter().filter_map(move |name| exact(&group, &name))
        });
        similar.next().filter(|_| similar.next().is_none()).map(Target::Service)
    }

    fn groups(&self, registry: &dyn Registry, group: &str) -> Vec<String> {
        spellings(group, |prefix| Some(self.first_from(registry, prefix, "")?.key.group.clone()))
    }

    fn first_from(
        &self,
        registry: &dyn Registry,
        group: &str,
        name: &str,
    ) -> Option<Arc<ServiceView>> {
        let namespace = self.namespace.clone();
        let key = ServiceKey { namespace, group: group.into(), name: name.into() };
        registry.first_service_from(&key).filter(|view| view.key.namespace == self.namespace)
    }
}

/// Entries of an ordered set that equal `text` apart from ASCII letter case. `first_from` returns
/// the smallest entry that is greater than or equal to its argument.
///
/// Tries each character of `text` in upper and lower case, and keeps only the prefixes with which
/// some entry starts. So the search needs neither a case-insensitive index nor a pass over all
/// entries.
fn spellings(text: &str, first_from: impl Fn(&str) -> Option<Arc<str>>) -> Vec<String> {
    let mut prefixes = vec![String::new()];
    for character in text.chars() {
        let mut cases = vec![character.to_ascii_uppercase(), character.to_ascii_lowercase()];
        cases.dedup();
        let longer = |prefix| cases.iter().map(move |case| format!("{prefix}{case}"));
        let exists = |prefix: &String| first_from(prefix).is_some_and(|it| it.starts_with(prefix));
        prefixes = prefixes.iter().flat_map(longer).filter(exists).collect();
        if prefixes.len() > SPELLINGS_MAX {
            return Vec::new();
        }
    }
    prefixes.retain(|prefix| first_from(prefix).is_some_and(|entry| *entry == **prefix));
    prefixes
}
