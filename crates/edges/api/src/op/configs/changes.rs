//! GET /v1/config-changes: returns what has changed in a namespace since a time, newest first.
//! Configs that have changed together form one item.

use super::history::read_row;
use crate::{
    filter::Filter,
    op::{config_scope, listing::Visibility},
    operation::{HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use api_types::{ChangeSet, ChangeSets};
use base::{Consistency, Revision};
use config::{ChangeQuery, ConfigKey, RecordedChange};
use edge::{Right, ask};
use std::collections::{BTreeMap, VecDeque};

const PERIOD_DEFAULT_MS: u64 = 3_600_000;
const SETS_DEFAULT: usize = 50;
/// Maximum number of change sets per page. Each costs one read from disk.
const SETS_MAX: usize = 100;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let namespace = params.namespace()?;
    let filter = params.filter()?;
    let since_ms = params.time("since")?;
    let before = params.take_as("before", "a revision")?.map(Revision);
    let limit = params.limit(SETS_DEFAULT, SETS_MAX)?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let scope = config_scope(&namespace, filter.group.as_ref());
    let plan = Plan::new(Right::List(scope), move |cx| {
        let since_ms = since_ms.unwrap_or(cx.now.unix_ms.saturating_sub(PERIOD_DEFAULT_MS));
        let search = Search { filter, limit, newest: BTreeMap::new() };
        search.run(ChangeQuery::since(namespace, since_ms, before))
    });
    Ok(plan.with_consistency(consistency))
}

struct Search {
    filter: Filter,
    limit: usize,
    /// Holds one revision more than the page, to tell whether another page follows.
    newest: BTreeMap<Revision, Vec<RecordedChange>>,
}

impl Search {
    fn run(mut self, query: ChangeQuery) -> Next {
        Step::ask(ask::config::Changes { query }, move |cx, page| {
            let visibility = Visibility::new(cx.views, cx.principal);
            for change in page.changes {
                let key = &change.key;
                if self.filter.matches(&key.group, &key.data_id) && visibility.shows_config(key) {
                    self.add(change);
                }
            }
            match page.next {
                Some(query) => self.run(query),
                None => self.respond(),
            }
        })
    }

    fn add(&mut self, change: RecordedChange) {
        self.newest.entry(change.revision).or_default().push(change);
        if self.newest.len() > self.limit + 1 {
            self.newest.pop_first();
        }
    }

    fn respond(mut self) -> Next {
        let mut sets = VecDeque::new();
        let mut before = None;
        while sets.len() < self.limit
            && let Some((revision, changes)) = self.newest.pop_last()
        {
            // Versions that were imported together have their own times and authors.
            sets.extend(changes.chunk_by(|a, b| a.at_ms == b.at_ms).map(<[_]>::to_vec));
            before = (!self.newest.is_empty()).then_some(revision.0);
        }
        describe(sets, ChangeSets { items: Vec::new(), before })
    }
}

/// Reads the author and the note of each set, which only the disk has.
fn describe(mut sets: VecDeque<Vec<RecordedChange>>, mut page: ChangeSets) -> Next {
    let Some(changes) = sets.pop_front() else { return json(&page) };
    read_row(ConfigKey::clone(&changes[0].key), changes[0].revision, move |_, row| {
        match row {
            Some(row) => page.items.push(ChangeSet::new(row, &changes)),
            None if changes.len() > 1 => sets.push_front(changes[1..].to_vec()),
            None => {}
        }
        describe(sets, page)
    })
}
