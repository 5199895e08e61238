//! Content of a backup: the replicated state without the parts that belong to the old cluster and
//! its connections.

use crate::{
    OfflineState,
    planes::{ListedPlane, table_of},
};
use base::Row;
use std::sync::Arc;

/// Whether a row belongs to a backup. Unknown tables, which a newer version wrote, belong to it.
///
/// Four kinds of tables are excluded. The tables of the cluster plane contain removed node ids and
/// the secret keys of join tokens. The map of the cache names the old nodes. The table of lock
/// waiters contains requests that end with their connections. The backlogs of webhooks would make a
/// restored cluster announce old changes again.
///
/// The records of finalizations are included, because they say which releases can use the rows.
#[must_use]
pub fn is_backed_up(table: u8, key: &[u8]) -> bool {
    let (plane, table) = table_of(table);
    if plane == membership::Cluster::NUMBER {
        return membership::finalized_protocol(table, key).is_some();
    }
    ![shards::Shards::NUMBER, webhook::Webhooks::NUMBER].contains(&plane)
        && (plane, table) != (lock::Lock::NUMBER, lock::WAITERS_TABLE)
}

/// Identifies the rows that a backup must not contain in plain text.
#[must_use]
pub fn token_key_row(table: u8, key: &[u8]) -> Option<access::TokenKeyRow> {
    let (plane, table) = table_of(table);
    if plane == access::Access::NUMBER { access::TokenKeyRow::of(table, key) } else { None }
}

/// Numbers of the items in a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BackupCounts {
    pub configs: usize,
    pub gray_versions: usize,
    /// Versions of configs in the history.
    pub config_changes: usize,
    /// Local and external users.
    pub users: usize,
    pub api_tokens: usize,
    /// Namespaces besides `public`.
    pub namespaces: usize,
    /// Services with settings or persistent instances.
    pub services: usize,
    pub persistent_instances: usize,
    pub locks: usize,
}

/// Checks the rows of a backup by restoring them into a node, as at the start of a node.
#[derive(Default)]
pub struct BackupCheck {
    state: OfflineState,
    gray_versions: usize,
    config_changes: usize,
}

impl BackupCheck {
    /// Checks the next rows.
    ///
    /// # Errors
    /// If a row is unreadable, or a newer version wrote it.
    pub fn restore(&mut self, rows: Vec<Row>) -> Result<(), String> {
        if let Some(row) = rows.iter().find(|row| !is_backed_up(row.table, &row.key)) {
            return Err(format!("state table {} does not belong to a backup", row.table));
        }
        self.restore_of_node(rows)
    }

    /// Like [`Self::restore`], for all tables of a node.
    ///
    /// # Errors
    /// As [`Self::restore`].
    pub fn restore_of_node(&mut self, rows: Vec<Row>) -> Result<(), String> {
        let count = |table: u8| {
            let table = (config::Config::NUMBER, table);
            rows.iter().filter(|row| table_of(row.table) == table).count()
        };
        self.gray_versions += count(config::GRAYS_TABLE);
        self.config_changes += count(config::HISTORY_TABLE);
        self.state.restore(rows)
    }

    /// Returns the rows that a node needs besides, if all those so far are
    /// [outdated](crate::DataAge). A newer backup stays as it is, for the previous release.
    pub fn finalize_if_outdated(&mut self) -> Vec<Row> {
        if self.state.node.planes.is_outdated() { self.state.finalize() } else { Vec::new() }
    }

    /// Checks that the rows do not contradict each other. Returns the number of items of each kind,
    /// and the configs.
    ///
    /// # Errors
    /// If the rows contradict each other.
    pub fn finish(mut self) -> Result<(BackupCounts, Vec<Arc<config::Entry>>), String> {
        self.state.finish_restore()?;
        let Self { state: OfflineState { node }, gray_versions, config_changes } = self;
        let access = node.planes.access.view();
        if access.token_key.is_none() {
            return Err("the key of the login tokens is missing".to_owned());
        }
        let naming = node.planes.naming.counts();
        let counts = BackupCounts {
            configs: node.planes.config.entries_count(),
            gray_versions,
            config_changes,
            users: access.user_names().count(),
            api_tokens: access.api_tokens().count(),
            namespaces: access.namespaces.len(),
            services: naming.services,
            persistent_instances: naming.responsible_instances,
            locks: node.planes.lock.len().0,
        };
        Ok((counts, node.planes.config.entries().cloned().collect()))
    }
}
