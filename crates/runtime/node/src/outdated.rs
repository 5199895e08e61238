//! Recognizes the data of a cluster that has not finalized its upgrade to the previous release.
//!
//! This build applies entries as a cluster with `PROTOCOLS.min` does, and writes its formats.
//! In an older cluster, it would diverge from the other members, and end their way back. So it
//! refuses such data wherever it arrives: on the disk, in a backup, or from a leader.
//!
//! A new cluster is also below that version, until the entry with its initial secrets. Therefore
//! only data with a token key can be outdated.

use crate::{
    Halt, Node,
    command::Entry,
    planes::{Command, ListedPlane, Planes, table_of},
    token_key_row,
};
use access::{Access, Change, TokenKeyRow};
use base::Row;
use consensus::Data;
use membership::{Cluster, PROTOCOLS, PROTOCOLS_TABLE, finalized_protocol};

/// What a part of a node's disk says about its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataAge {
    /// It has no initial secrets.
    Uninitialized,
    Outdated,
    Supported,
}

impl DataAge {
    /// The state tables that [`Self::of_rows`] needs. Both are small.
    #[must_use]
    pub fn tables() -> [u8; 2] {
        [Cluster::table_on_disk(PROTOCOLS_TABLE), Access::table_on_disk(TokenKeyRow::TABLE)]
    }

    /// Judges a checkpoint. A finalization that is only in the log does not count, because the
    /// entries before it would have to be applied.
    #[must_use]
    pub fn of_rows(rows: &[Row]) -> Self {
        let is_finalization = |row: &Row| {
            let (plane, table) = table_of(row.table);
            plane == Cluster::NUMBER
                && finalized_protocol(table, &row.key).is_some_and(|it| it >= PROTOCOLS.min.into())
        };
        if rows.iter().any(is_finalization) {
            Self::Supported
        } else if rows.iter().any(|row| token_key_row(row.table, &row.key).is_some()) {
            Self::Outdated
        } else {
            Self::Uninitialized
        }
    }

    /// Judges the log entries that follow an uninitialized checkpoint.
    #[must_use]
    pub fn of_entries(entries: impl Iterator<Item = Data>) -> Self {
        let first = entries.map_while(|data| Entry::decode(&data).ok()).find(|entry| {
            matches!(&entry.command, Command::Access(it) if matches!(it.change, Change::Initialize { .. }))
        });
        match first {
            None => Self::Uninitialized,
            Some(entry) if entry.protocol < PROTOCOLS.min => Self::Outdated,
            Some(_) => Self::Supported,
        }
    }
}

impl Planes {
    pub(crate) fn is_outdated(&self) -> bool {
        let oldest = self.membership.introduction().protocols.min;
        self.membership.protocol_in_use() < oldest && self.access.view().token_key.is_some()
    }
}

impl Node {
    /// Stops a node that has started empty. It cannot have been ready, which needs a token key.
    pub(crate) fn refuse_outdated_cluster(&mut self) {
        self.halt(Halt::permanent(
            "the cluster has not finalized its upgrade to 0.3.0, and an upgrade cannot skip a release: start this node with 0.3.0, run `trine cluster finalize-upgrade`, and then upgrade it".to_owned(),
        ));
    }
}
