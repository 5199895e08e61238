//! Recognizes the data of a cluster that is too old for a rolling upgrade to this build.
//!
//! This build applies entries as a cluster with `PROTOCOLS.min` does, and writes its formats.
//! In an older cluster, it would diverge from the other members, and end their way back. So a
//! node refuses such data, on its disk and from a leader. `trine data upgrade` converts it.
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
use base::{RecoveredLog, Row};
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
    /// The state tables that [`Self::of_disk`] needs. Both are small.
    #[must_use]
    pub fn tables() -> [u8; 2] {
        [Cluster::table_on_disk(PROTOCOLS_TABLE), Access::table_on_disk(TokenKeyRow::TABLE)]
    }

    /// Judges a disk by the rows of [`Self::tables`], and if necessary by its log.
    ///
    /// # Errors
    /// Those of `log`.
    pub fn of_disk<E>(
        rows: &[Row],
        log: impl FnOnce() -> Result<RecoveredLog, E>,
    ) -> Result<Self, E> {
        let age = Self::of_rows(rows);
        // A node that has crashed before its first checkpoint has everything in its log. If that is
        // blank, there is nothing to refuse, and if it is invalid, consensus says why.
        if age == Self::Uninitialized
            && let Ok(entries) = consensus::surviving_entries(log()?)
        {
            return Ok(Self::of_entries(entries.into_iter().map(|(_, data)| data)));
        }
        Ok(age)
    }

    /// Judges a checkpoint. A finalization that is only in the log does not count, because the
    /// entries before it would have to be applied.
    pub(crate) fn of_rows(rows: &[Row]) -> Self {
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
    pub(crate) fn of_entries(entries: impl Iterator<Item = Data>) -> Self {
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
            "the cluster is too old for a rolling upgrade to this release: stop all its nodes, and convert them with `trine data upgrade`".to_owned(),
        ));
    }
}
