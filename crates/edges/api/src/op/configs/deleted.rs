//! GET /v1/deleted-configs: returns the deleted configs of a namespace that can still be restored,
//! newest first.

use crate::{
    filter::Filter,
    op::{config_scope, listing::Visibility},
    operation::{HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use api_types::{DeletedConfig, List};
use base::Consistency;
use config::{ConfigKey, Deletion};
use edge::{Right, ask};
use std::cmp::Reverse;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let namespace = params.namespace()?;
    let filter = params.filter()?;
    let (offset, limit) = params.page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = Right::List(config_scope(&namespace, filter.group.as_ref()));
    let start = ConfigKey { namespace, group: "".into(), data_id: "".into() };
    let search = Search { filter, offset, limit, found: Vec::new() };
    Ok(Plan::new(right, move |_| search.continue_after(start)).with_consistency(consistency))
}

struct Search {
    filter: Filter,
    offset: usize,
    limit: usize,
    /// The history's limit on the rows of deleted configs bounds this list.
    found: Vec<Deletion>,
}

impl Search {
    fn continue_after(mut self, after: ConfigKey) -> Next {
        Step::ask(ask::config::Deleted { after }, move |cx, deletions| {
            let Some(last) = deletions.last() else { return self.respond() };
            let last = ConfigKey::clone(&last.key);
            let visibility = Visibility::new(cx.views, cx.principal);
            self.found.extend(deletions.into_iter().filter(|Deletion { key, .. }| {
                self.filter.matches(&key.group, &key.data_id) && visibility.shows_config(key)
            }));
            self.continue_after(last)
        })
    }

    fn respond(self) -> Next {
        let Self { mut found, offset, limit, filter: _ } = self;
        found.sort_by_key(|deletion| Reverse(deletion.revision));
        let items = found.iter().skip(offset).take(limit).map(DeletedConfig::from).collect();
        json(&List { count: found.len(), offset, items })
    }
}
