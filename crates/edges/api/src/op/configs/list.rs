//! GET /v1/configs: returns the configs of a namespace, without their contents. With `listeners=true`, also counts the
//! clients that listen to each config, on all nodes.

use super::listener_counts::ListenerCounter;
use crate::op::config_scope;
use crate::{
    filter::Filter,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right},
    problem::Problem,
};
use access::Action;
use api_types::{ConfigSummary, List};
use base::Consistency;
use config::Entry;
use edge::Page;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let (namespace, filter, page) = (params.namespace()?, params.filter()?, params.page()?);
    let listeners = params.take_as("listeners", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, config_scope(&namespace, filter.group.as_ref()));
    let list = ConfigList { namespace, filter, page, listeners, counted: None };
    Ok(Plan::new(right, list).with_consistency(consistency))
}

#[derive(Debug)]
struct ConfigList {
    namespace: Arc<str>,
    filter: Filter,
    page: (usize, usize),
    /// Whether to count the listeners.
    listeners: bool,
    /// Page whose listeners are being counted.
    counted: Option<(Page<Arc<Entry>>, ListenerCounter)>,
}

impl ConfigList {
    fn read(&self, cx: &Context<'_>) -> (Page<Arc<Entry>>, ListenerCounter) {
        let (offset, limit) = self.page;
        let matches = |entry: &Entry| self.filter.matches(&entry.key.group, &entry.key.data_id);
        let page = cx.views.configs(Some(&self.namespace), &matches, offset, limit);
        let counted = page.items.iter().filter(|_| self.listeners).map(|entry| entry.key.clone());
        let counter = ListenerCounter::new(counted);
        (page, counter)
    }
}

impl Operation for ConfigList {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (page, mut counter) = self.counted.take().unwrap_or_else(|| self.read(cx));
        if let Some(next) = counter.resume(cx, reply) {
            self.counted = Some((page, counter));
            return Ok(next);
        }
        let summary = |entry: &Arc<Entry>| {
            let count = counter.count(&entry.key);
            ConfigSummary {
                listeners: count.map(|count| count.listeners),
                behind: count.map(|count| count.behind),
                ..ConfigSummary::from(&**entry)
            }
        };
        let items = page.items.iter().map(summary).collect();
        Ok(HttpResponse::json(&List { count: page.count, offset: self.page.0, items }))
    }
}
