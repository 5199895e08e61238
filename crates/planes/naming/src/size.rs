//! Estimated sizes of the registry's data in memory, for quotas.
//!
//! `apply` decides by these numbers, so they are the same on every node. Shared texts count each
//! time they are used, because rows, messages and responses repeat them.

use crate::{
    Checker, ClusterSettings, Edit, Instance, InstanceAddress, ServiceKey, ServiceMetadata,
};
use std::{collections::BTreeMap, sync::Arc};

/// Size of a metadata entry without its texts: its place in the map, and two allocations.
const PAIR_BYTES: u64 = 96;

/// Data whose size a client chooses.
pub trait Size {
    /// Estimated size in bytes. Parts of a fixed size are left out, because limits on the number of
    /// items cover them.
    fn size(&self) -> u64;
}

impl Size for str {
    fn size(&self) -> u64 {
        self.len() as u64
    }
}

impl<T: Size + ?Sized> Size for &T {
    fn size(&self) -> u64 {
        T::size(self)
    }
}

impl<T: Size + ?Sized> Size for Arc<T> {
    fn size(&self) -> u64 {
        T::size(self)
    }
}

impl<T: Size> Size for Option<T> {
    fn size(&self) -> u64 {
        self.as_ref().map_or(0, T::size)
    }
}

impl Size for BTreeMap<Arc<str>, Arc<str>> {
    fn size(&self) -> u64 {
        self.iter().map(|(key, value)| PAIR_BYTES + key.size() + value.size()).sum()
    }
}

impl Size for ServiceKey {
    fn size(&self) -> u64 {
        self.namespace.size() + self.group.size() + self.name.size()
    }
}

impl Size for InstanceAddress {
    fn size(&self) -> u64 {
        self.ip.size() + self.cluster_name.size()
    }
}

impl Size for Instance {
    fn size(&self) -> u64 {
        self.ip.size() + self.cluster_name.size() + self.instance_id.size() + self.metadata.size()
    }
}

impl Size for ServiceMetadata {
    fn size(&self) -> u64 {
        self.metadata.size() + self.selector.kind.size() + self.selector.expression.size()
    }
}

impl Size for ClusterSettings {
    fn size(&self) -> u64 {
        let checker = match &self.checker {
            Checker::None | Checker::Tcp => 0,
            Checker::Http { path, headers, expected_code: _ } => path.size() + headers.size(),
        };
        checker + self.metadata.size()
    }
}

impl Size for Edit {
    fn size(&self) -> u64 {
        match self {
            Self::Replace { metadata, .. } | Self::AddMetadata(metadata) => metadata.size(),
            Self::Patch { metadata, .. } | Self::Fields { metadata, .. } => metadata.size(),
            Self::RemoveMetadata(keys) => keys.iter().map(|key| PAIR_BYTES + key.size()).sum(),
            Self::DisableUntilEnabled => 0,
        }
    }
}
