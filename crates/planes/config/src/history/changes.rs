//! Finds the changes of many configs by time or revision.
//!
//! Such searches are rare, so they walk the index in short steps. A second index would cost memory
//! for every row, and time for every write.

use super::{History, RowSummary};
use crate::{Config, ConfigKey, GrayName, Operation, Refusal, Reply};
use base::Revision;
use std::{ops::RangeInclusive, sync::Arc};

/// Number of examined rows after which a step begins no further config.
const ROWS_PER_STEP_MAX: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeQuery {
    namespace: Option<Arc<str>>,
    revisions: RangeInclusive<Revision>,
    since_ms: u64,
    /// The search continues with this config.
    from: Arc<ConfigKey>,
}

/// The changes that one step has found, ordered by config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangePage {
    pub changes: Vec<RecordedChange>,
    /// The query for the remaining configs, if there are any.
    pub next: Option<ChangeQuery>,
}

/// What the index knows about a [`HistoryRow`](crate::HistoryRow).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedChange {
    pub key: Arc<ConfigKey>,
    pub revision: Revision,
    pub at_ms: u64,
    pub operation: Operation,
    pub gray: Option<GrayName>,
    pub batch_size: Option<u16>,
    /// The version that an update has replaced, if the history still has it.
    pub previous: Option<Revision>,
    /// Whether this version of the config has changed again.
    pub is_superseded: bool,
    /// The last change of this version.
    pub latest: Revision,
}

impl ChangeQuery {
    /// The changes in a namespace since a time, in milliseconds since 1970.
    #[must_use]
    pub fn since(namespace: Arc<str>, since_ms: u64, before: Option<Revision>) -> Self {
        let last = Revision(before.map_or(u64::MAX, |before| before.0.saturating_sub(1)));
        Self::new(Some(namespace), Revision(0)..=last, since_ms)
    }

    /// The changes of one command, which may span namespaces.
    #[must_use]
    pub fn of(revision: Revision) -> Self {
        Self::new(None, revision..=revision, 0)
    }

    fn new(
        namespace: Option<Arc<str>>,
        revisions: RangeInclusive<Revision>,
        since_ms: u64,
    ) -> Self {
        let from = Arc::new(ConfigKey {
            namespace: namespace.clone().unwrap_or_default(),
            group: Arc::default(),
            data_id: Arc::default(),
        });
        Self { namespace, revisions, since_ms, from }
    }
}

impl Config {
    pub(crate) fn changes(&self, mut query: ChangeQuery) -> Result<Reply, Refusal> {
        self.require_whole_history()?;
        // A command between two steps would otherwise appear with only some of its configs.
        let (first, last) = query.revisions.into_inner();
        query.revisions = first..=last.min(self.newest_revision);
        Ok(Reply::Changes(Box::new(self.history.changes(&query))))
    }
}

impl History {
    fn changes(&self, query: &ChangeQuery) -> ChangePage {
        let mut page = ChangePage { changes: Vec::new(), next: None };
        let mut examined = 0;
        for (key, versions) in self.by_key.range(Arc::clone(&query.from)..) {
            if query.namespace.as_ref().is_some_and(|id| *id != key.namespace) {
                break;
            }
            if examined >= ROWS_PER_STEP_MAX {
                page.next = Some(ChangeQuery { from: Arc::clone(key), ..query.clone() });
                break;
            }
            let rows = versions.rows();
            examined += rows.len();
            for (at, row) in rows.iter().enumerate() {
                if row.at_ms >= query.since_ms && query.revisions.contains(&row.revision) {
                    page.changes.push(describe(key, rows, at));
                }
            }
        }
        page
    }
}

fn describe(key: &Arc<ConfigKey>, rows: &[RowSummary], at: usize) -> RecordedChange {
    let row = &rows[at];
    let previous = match row.operation {
        Operation::Update | Operation::PublishRollout => {
            rows[..at].iter().rfind(|other| other.gray == row.gray)
        }
        Operation::Insert | Operation::Delete => None,
    };
    let latest = rows.iter().rfind(|other| other.gray == row.gray).unwrap_or(row).revision;
    let is_superseded = if row.is_removal() { latest != row.revision } else { !row.is_current };
    RecordedChange {
        key: Arc::clone(key),
        revision: row.revision,
        at_ms: row.at_ms,
        operation: row.operation,
        gray: row.gray.as_deref().cloned(),
        batch_size: row.batch_size,
        previous: previous.map(|row| row.revision),
        is_superseded,
        latest,
    }
}
