//! GET /v1/gray-versions: returns the gray versions of a namespace, without their contents.

use crate::{
    op::{config_scope, listing::Visibility},
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use api_types::{GraySummary, List};
use base::Consistency;
use config::ConfigKey;
use edge::Right;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let namespace = params.namespace()?;
    let filter = params.filter()?;
    let without_config = params.take_as("without_config", "`true` or `false`")?.unwrap_or(false);
    let (offset, limit) = params.page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let scope = config_scope(&namespace, filter.group.as_ref());
    let plan = Plan::new(Right::List(scope), move |cx| {
        let visibility = Visibility::new(cx.views, cx.principal);
        let has_config = |key: &ConfigKey| cx.views.config(key).is_some();
        let mut configs = cx.views.all_grays();
        configs.retain(|grays| {
            let key = &grays.key;
            key.namespace == namespace
                && filter.matches(&key.group, &key.data_id)
                && visibility.shows_config(key)
                && !(without_config && has_config(key))
        });
        configs.sort_by(|one, other| one.key.cmp(&other.key));
        let versions = || configs.iter().flat_map(|grays| grays.without_rollout());
        let page = versions().skip(offset).take(limit);
        let items = page.map(|gray| GraySummary::of(gray, has_config(&gray.entry.key))).collect();
        json(&List { count: versions().count(), offset, items })
    });
    Ok(plan.with_consistency(consistency))
}
