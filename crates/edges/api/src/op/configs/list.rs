//! GET /v1/configs: returns the configs of a namespace, without their contents. With
//! `listeners=true`, also counts the clients that listen to each config, on all nodes.

use super::listener_counts::count_all;
use crate::{
    op::{config_scope, listing::Visibility},
    operation::{Context, HttpRequest, Next, Plan, json},
    problem::Problem,
};
use api_types::{ConfigSummary, List, ListenerCounts};
use base::Consistency;
use config::Entry;
use edge::{Page, Right};
use std::{cmp::Reverse, str::FromStr, sync::Arc};

enum Order {
    Name,
    Changed,
}

impl FromStr for Order {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text {
            "name" => Ok(Self::Name),
            "changed" => Ok(Self::Changed),
            _ => Err(()),
        }
    }
}

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let namespace = params.namespace()?;
    let filter = params.filter()?;
    let (offset, limit) = params.page()?;
    let order = params.take_as("sort", "`name` or `changed`")?.unwrap_or(Order::Name);
    let listeners = params.take_as("listeners", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let scope = config_scope(&namespace, filter.group.as_ref());
    let plan = Plan::new(Right::List(scope), move |cx| {
        let visibility = Visibility::new(cx.views, cx.principal);
        let matches = |Entry { key, .. }: &Entry| {
            filter.matches(&key.group, &key.data_id) && visibility.shows_config(key)
        };
        let page = match order {
            Order::Name => cx.views.configs(Some(&namespace), &matches, offset, limit),
            Order::Changed => {
                let Page { count, mut items } =
                    cx.views.configs(Some(&namespace), &matches, 0, usize::MAX);
                items.sort_by_cached_key(|entry| Reverse(entry.revision));
                Page { count, items: items.into_iter().skip(offset).take(limit).collect() }
            }
        };
        list(cx, page, offset, listeners)
    });
    Ok(plan.with_consistency(consistency))
}

fn list(cx: &Context<'_>, page: Page<Arc<Entry>>, offset: usize, listeners: bool) -> Next {
    let counted = page.items.iter().filter(|_| listeners).map(|entry| entry.key.clone());
    count_all(cx, counted.collect(), ListenerCounts::default(), move |_, counts| {
        let summary = |entry: &Arc<Entry>| {
            let count = counts.items.iter().find(|count| count.is_of(&entry.key));
            ConfigSummary {
                listeners: count.map(|count| count.listeners),
                behind: count.map(|count| count.behind),
                ..ConfigSummary::from(&**entry)
            }
        };
        json(&List { count: page.count, offset, items: page.items.iter().map(summary).collect() })
    })
}
