//! The contents of a backup or a data directory, as a report shows them.

use host::BackupCounts;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(crate) struct Counts {
    configs: usize,
    gray_versions: usize,
    config_changes: usize,
    users: usize,
    api_tokens: usize,
    namespaces: usize,
    services: usize,
    persistent_instances: usize,
    locks: usize,
}

impl From<BackupCounts> for Counts {
    fn from(counts: BackupCounts) -> Self {
        Self {
            configs: counts.configs,
            gray_versions: counts.gray_versions,
            config_changes: counts.config_changes,
            users: counts.users,
            api_tokens: counts.api_tokens,
            namespaces: counts.namespaces,
            services: counts.services,
            persistent_instances: counts.persistent_instances,
            locks: counts.locks,
        }
    }
}

impl Counts {
    pub(crate) fn named(&self) -> [(&'static str, usize); 9] {
        [
            ("configs", self.configs),
            ("gray versions", self.gray_versions),
            ("changes of configs", self.config_changes),
            ("users", self.users),
            ("API tokens", self.api_tokens),
            ("namespaces", self.namespaces),
            ("services", self.services),
            ("persistent instances", self.persistent_instances),
            ("locks", self.locks),
        ]
    }
}
