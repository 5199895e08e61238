//! GET /v1/services: returns the services of a namespace, or of all namespaces.

use super::{differing::DifferingServices, subscriber_counts};
use crate::{
    all_nodes,
    filter::Filter,
    op::listing::Visibility,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
    stream::service_or_empty,
};
use access::Resource;
use api_types::{List, ServiceList, ServiceStates, ServiceSummary, SubscriberCounts};
use base::Consistency;
use edge::{Right, Views, ask};
use naming::{InstanceList, ServiceKey, ServiceView};
use std::{cell::Cell, cmp::Reverse, str::FromStr, sync::Arc};

/// Maximum size of the service names in one request for subscriber counts, in bytes.
/// Percent-encoding can triple the size, and a URI has at most 64 KiB.
const COUNTED_NAMES_BYTES_MAX: usize = 20_000;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let on_all_nodes = request.all_nodes().is_some();
    let params = &mut request.params;
    let namespace = params.namespace_or_all()?;
    let filter = params.filter()?;
    let page = params.page()?;
    let state = params.take_as("state", "`unhealthy`, `not-serving`, `empty` or `differs`")?;
    let order = params.take_as("sort", "`name`, `changed` or `instances`")?;
    let consistency = params.consistency(Consistency::Stale)?;
    let resource = Resource::Service {
        namespace: namespace.clone().unwrap_or_else(|| "*".into()),
        group: filter.group.clone().unwrap_or_else(|| "*".into()),
        name: "*".into(),
    };
    let order = order.unwrap_or(Order::Name);
    let differing = match (state, &namespace) {
        (Some(State::Differs), Some(namespace)) => {
            Some(DifferingServices::new(Arc::clone(namespace)))
        }
        (Some(State::Differs), None) => {
            return Err(Problem::invalid(
                "nothing was compared",
                "`state=differs` works on one namespace at a time",
                "name a namespace",
            ));
        }
        _ => None,
    };
    let selection = Selection { namespace, filter, state, order, page };
    let plan = Plan::new(Right::List(resource), move |cx| {
        let list = move |cx: &Context<'_>, differing: Option<&DifferingServices>| {
            let list = selection.list(cx, &Visibility::new(cx.views, cx.principal), differing);
            CountedList { list, counted: 0, on_all_nodes }.count(cx)
        };
        match differing {
            Some(differing) => differing.find(move |cx, differing| list(cx, Some(&differing))),
            None => list(cx, None),
        }
    });
    Ok(plan.with_consistency(consistency))
}

/// State of a service. It can be in several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// It has an unhealthy instance.
    Unhealthy,
    /// It has instances, but none of them takes traffic.
    NotServing,
    /// It has no instances.
    Empty,
    /// Its instance list differs on another node.
    Differs,
}

impl State {
    /// Whether the list of this node shows the state.
    fn applies_to(self, instances: &InstanceList) -> bool {
        match self {
            Self::Unhealthy => instances.healthy_len() < instances.len(),
            Self::NotServing => !instances.is_empty() && instances.serving_len() == 0,
            Self::Empty => instances.is_empty(),
            Self::Differs => false,
        }
    }
}

impl FromStr for State {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text {
            "unhealthy" => Ok(Self::Unhealthy),
            "not-serving" => Ok(Self::NotServing),
            "empty" => Ok(Self::Empty),
            "differs" => Ok(Self::Differs),
            _ => Err(()),
        }
    }
}

/// Order of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    /// By group and name.
    Name,
    /// Last change first.
    Changed,
    /// Most instances first.
    Instances,
}

impl FromStr for Order {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text {
            "name" => Ok(Self::Name),
            "changed" => Ok(Self::Changed),
            "instances" => Ok(Self::Instances),
            _ => Err(()),
        }
    }
}

/// Services that the client wants to see.
#[derive(Debug)]
struct Selection {
    /// `None` for all namespaces.
    namespace: Option<Arc<str>>,
    filter: Filter,
    state: Option<State>,
    order: Order,
    page: (usize, usize),
}

impl Selection {
    /// Builds the requested page. For `State::Differs`, `differing` contains the services to list.
    fn list(
        &self,
        cx: &Context<'_>,
        visibility: &Visibility,
        differing: Option<&DifferingServices>,
    ) -> ServiceList {
        let views = cx.views;
        let states = Cell::new(ServiceStates::default());
        let matches = |view: &ServiceView| {
            if !self.filter.matches(&view.key.group, &view.key.name)
                || !visibility.shows_service(&view.key)
            {
                return false;
            }
            let is_in = |state: State| state.applies_to(&view.instances);
            let mut counts = states.get();
            counts.all += 1;
            counts.unhealthy += usize::from(is_in(State::Unhealthy));
            counts.not_serving += usize::from(is_in(State::NotServing));
            counts.empty += usize::from(is_in(State::Empty));
            states.set(counts);
            self.state.is_none_or(is_in)
        };
        let (offset, limit) = self.page;
        let is_sorted = self.order == Order::Name && differing.is_none();
        let (first, count) = if is_sorted { (offset, limit) } else { (0, usize::MAX) };
        let mut found = views.services(self.namespace.as_deref(), &matches, first, count);
        if let Some(differing) = differing {
            found.items = self.differing_views(views, differing);
            found.items.retain(|view| visibility.shows_service(&view.key));
            found.count = found.items.len();
        }
        match self.order {
            Order::Name => {}
            Order::Changed => found.items.sort_by_key(|view| Reverse(view.version)),
            Order::Instances => found.items.sort_by_key(|view| Reverse(view.instances.len())),
        }
        let node_names = crate::names::of_nodes(views);
        let skipped = if is_sorted { 0 } else { offset };
        let items = found.items.iter().skip(skipped).take(limit);
        let items = items.map(|view| ServiceSummary {
            differs_on: differing
                .map_or_else(Vec::new, |differing| differing.nodes(&view.key, &node_names)),
            ..ServiceSummary::of(view, cx.now.unix_ms)
        });
        let page = List { count: found.count, offset, items: items.collect() };
        let silent = differing.iter().flat_map(|differing| &differing.silent);
        let silent = silent.map(|node| node_names.of(*node)).collect();
        let more_differences = differing.is_some_and(|differing| differing.is_truncated);
        ServiceList { page, states: states.get(), silent, more_differences }
    }

    /// Views of the differing services that match the filter. A service that only other nodes list
    /// is shown as empty.
    fn differing_views(
        &self,
        views: &dyn Views,
        differing: &DifferingServices,
    ) -> Vec<Arc<ServiceView>> {
        let keys = differing.found.keys();
        let keys = keys.filter(|key| self.filter.matches(&key.group, &key.name));
        keys.map(|key| service_or_empty(views, key)).collect()
    }
}

/// List whose subscribers are being counted.
#[derive(Debug)]
struct CountedList {
    list: ServiceList,
    /// Number of services whose subscribers were counted.
    counted: usize,
    /// Whether to count the subscribers of all nodes, or only those of this node.
    on_all_nodes: bool,
}

impl CountedList {
    /// Counts the subscribers of the remaining services, and responds.
    fn count(mut self, cx: &Context<'_>) -> Next {
        let services = self.next();
        if services.is_empty() {
            return json(&self.list);
        }
        if !self.on_all_nodes {
            return Step::ask(ask::naming::CountSubscribers { services }, move |cx, counts| {
                self.add(&counts);
                self.count(cx)
            });
        }
        all_nodes::read(cx, subscriber_counts::uri(&services).into(), move |cx, responses| {
            let merged = all_nodes::merge(cx.views, cx.facts.connection.node, responses);
            // The merge only fails if this node answered with a problem. Then no subscribers are
            // counted.
            let own = SubscriberCounts { counts: Vec::new(), silent: vec![cx.node_name()] };
            let SubscriberCounts { counts, silent } = merged.unwrap_or(own);
            self.add(&counts);
            self.list.silent.extend(silent);
            self.count(cx)
        })
    }

    /// Next services whose subscribers are to be counted: as many of one namespace as fit into one
    /// request.
    fn next(&self) -> Vec<ServiceKey> {
        let mut bytes = 0;
        let rest = &self.list.page.items[self.counted..];
        let fitting = rest.iter().take_while(|service| {
            bytes += service.group.len() + service.name.len() + 3;
            bytes <= COUNTED_NAMES_BYTES_MAX && service.namespace == rest[0].namespace
        });
        let key = |service: &ServiceSummary| ServiceKey {
            namespace: Arc::clone(&service.namespace),
            group: Arc::clone(&service.group),
            name: Arc::clone(&service.name),
        };
        fitting.map(key).collect()
    }

    /// Adds the counts of the services that `next` returned. Services without a count keep 0.
    fn add(&mut self, counts: &[usize]) {
        let asked = self.next().len();
        let services = self.list.page.items.iter_mut().skip(self.counted);
        services.zip(counts).for_each(|(service, count)| service.callers = *count);
        self.counted += asked;
    }
}
