//! GET /v1/warnings: returns the conditions that need the attention of an operator, as all nodes see them.

use crate::op::{cache, naming_reply, service_resource};
use crate::{
    all_nodes::{self, Merge},
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Warning, Warnings};
use naming::{ServiceKey, ServiceView};
use std::sync::Arc;

/// Maximum number of services in the response of one node.
const SERVICES_MAX: usize = 100;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllWarnings { uri, of_nodes: None }),
        None => Plan::new(right, OwnWarnings::default()),
    })
}

/// Collects the warnings of all nodes, and then those of the cache. The stores are queried
/// in a separate request, so that a busy store cannot hide the other warnings of its node.
#[derive(Debug)]
struct AllWarnings {
    uri: Arc<str>,
    of_nodes: Option<Warnings>,
}

impl Operation for AllWarnings {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (responses, silent) = match reply {
            None => return Ok(cache::ask_all_nodes(cx, Arc::clone(&self.uri))),
            Some(edge::Reply::Responses { responses, silent }) => (responses, silent),
            other => unexpected_reply(&other),
        };
        if let Some(mut warnings) = self.of_nodes.take() {
            cache::status::add_warnings(cx, responses, &silent, &mut warnings);
            warnings.report_silent();
            return Ok(HttpResponse::json(&warnings));
        }
        Ok(
            match all_nodes::merge::<Warnings>(
                cx.views,
                cx.facts.connection.node,
                responses,
                silent,
            ) {
                Err(response) => Next::Relay(response),
                Ok(warnings) => {
                    self.of_nodes = Some(warnings);
                    cache::ask_all_nodes(cx, cache::status::PATH.into())
                }
            },
        )
    }
}

/// Conditions that this node sees.
#[derive(Debug, Default)]
struct OwnWarnings {
    items: Vec<Warning>,
    /// Services without an instance that gets traffic. They only need attention if they have subscribers.
    unused: Vec<Arc<ServiceView>>,
}

impl Operation for OwnWarnings {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => return Ok(Next::Request(edge::Request::Status)),
            Some(edge::Reply::Status(status)) => {
                self.items = Warning::of_status(&status);
                self.add_services(cx);
                if !self.unused.is_empty() {
                    let services = self.unused.iter().map(|view| view.key.clone()).collect();
                    let request = naming::Request::CountSubscribers { services };
                    return Ok(Next::Request(edge::Request::Naming(request)));
                }
            }
            reply => match naming_reply(reply)? {
                naming::Reply::SubscriberCounts(counts) => {
                    let counted = self.unused.iter().zip(counts);
                    let called = counted.filter(|(_, subscribers)| *subscribers > 0);
                    self.items.extend(called.map(|(view, _)| Warning::disabled(view)));
                }
                other => unexpected_reply(&Some(edge::Reply::Naming(other))),
            },
        }
        let items = std::mem::take(&mut self.items);
        Ok(HttpResponse::json(&Warnings { items, silent: Vec::new() }))
    }
}

impl OwnWarnings {
    /// Finds the services that have instances, but none that gets traffic.
    fn add_services(&mut self, cx: &Context<'_>) {
        let access = cx.views.access();
        let is_readable = |key: &ServiceKey| {
            access.allows(cx.principal, Action::Read, &service_resource(key)).is_ok()
        };
        let matches = |view: &ServiceView| {
            !view.instances.is_empty()
                && !view.instances.iter().any(|instance| instance.takes_traffic())
                && is_readable(&view.key)
        };
        for view in cx.views.services(None, &matches, 0, SERVICES_MAX).items {
            if view.instances.iter().any(|instance| instance.healthy) {
                self.unused.push(view);
            } else {
                self.items.push(Warning::unhealthy(&view));
            }
        }
    }
}

impl Merge for Warnings {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}
