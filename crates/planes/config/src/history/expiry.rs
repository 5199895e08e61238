//! Decides which history rows expire by age.
//!
//! The formal version of a config and each of its gray versions form a *series* of changes. The age of a row counts from
//! the next change of its series, which replaced it. The last [`HISTORY_VERSIONS_KEPT`] rows of a series do not age until
//! the series ends with a removal. Rows expire in their order, so a series has no gaps.

use super::HISTORY_VERSIONS_KEPT;
use crate::{ConfigKey, GrayName};
use base::Revision;
use std::collections::{BTreeMap, BTreeSet};

/// A config, and the name of one of its gray versions, or `None` for its formal version.
pub(super) type Series = (ConfigKey, Option<GrayName>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub at_ms: u64,
    pub is_removal: bool,
}

type Changes = BTreeMap<Revision, Change>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Expiry {
    series: BTreeMap<Series, Changes>,
    /// Each series whose first row ages, by [`aging_since_ms`].
    aging: BTreeSet<(u64, Series)>,
}

impl Expiry {
    pub fn insert(&mut self, series: Series, revision: Revision, change: Change) {
        self.update(series, |changes| {
            changes.insert(revision, change);
        });
    }

    pub fn remove(&mut self, series: Series, revision: Revision) {
        self.update(series, |changes| {
            changes.remove(&revision);
        });
    }

    /// The row that expires first, if it began to age before this time.
    pub fn first_before(&self, before_ms: u64) -> Option<(ConfigKey, Revision)> {
        let (_, series) = self.aging.first().filter(|(since_ms, _)| *since_ms < before_ms)?;
        let (revision, _) = self.series[series].first_key_value().expect("a series has a row");
        Some((series.0.clone(), *revision))
    }

    fn update(&mut self, series: Series, edit: impl FnOnce(&mut Changes)) {
        let changes = self.series.entry(series.clone()).or_default();
        if let Some(since_ms) = aging_since_ms(changes) {
            self.aging.remove(&(since_ms, series.clone()));
        }
        edit(changes);
        if let Some(since_ms) = aging_since_ms(changes) {
            self.aging.insert((since_ms, series));
        } else if changes.is_empty() {
            self.series.remove(&series);
        }
    }
}

/// Time from which the age of the first row counts. `None` if the row does not age.
fn aging_since_ms(changes: &Changes) -> Option<u64> {
    let cause = if changes.len() > HISTORY_VERSIONS_KEPT {
        changes.values().nth(1)
    } else {
        changes.values().next_back().filter(|last| last.is_removal)
    };
    cause.map(|change| change.at_ms)
}
