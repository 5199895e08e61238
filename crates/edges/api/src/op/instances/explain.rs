//! GET /v1/services/{name}/instances/{ip:port}/explain: explains why an instance is listed, missing
//! or not used. Also returns the state of the instance on each node. With `at=`, explains the state
//! at this time.

use super::get::InstanceKey;
use crate::{
    all_nodes,
    explanation::{Arguments, Explanation, InstanceFacts, Timeline, explain_instance},
    op::{
        explain::{Events, respond},
        service_resource, service_right,
        services::subscribers::subscribers_uri,
    },
    operation::{Context, HttpRequest, Next, Plan, Step},
    past,
    problem::Problem,
};
use access::Action;
use api_types::{
    CallerCause, Instance, ListedCause, MissingCause, NodeState, Subscriber, Subscribers, Time,
};
use base::{Consistency, NodeId};
use edge::{
    Disagreement, NodeResponse,
    ask::{self, Gathered},
};
use naming::{InstanceAddress, Preserved, ServiceKey, ServiceView};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of same-named services that are searched for a missing instance.
const NAMESAKES_MAX: usize = 100;
/// Time within which a working subscriber confirms a new list.
const CONFIRMATION_MS_MAX: u64 = 3_000;
/// Number of stale subscribers that are named.
const STALE_SHOWN: usize = 3;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    let consistency = request.params.consistency(Consistency::Stale)?;
    let at_ms = request.params.time("at")?;
    let right = service_right(Action::Read, &instance.service);
    let state_uri = request.all_nodes().and_then(|uri| state_uri(&uri));
    let subscribers_uri = subscribers_uri(request, &instance);
    Ok(Plan::new(right, move |cx| {
        Events::read(cx, instance.subject(), at_ms, move |cx, events| {
            let (states, cut_off_from) = Default::default();
            let explain = ExplainInstance { instance, at_ms, events, states, cut_off_from };
            // Without the URI, the client wants the state of this node only.
            let Some(uri) = state_uri else { return explain.explain(cx, None) };
            all_nodes::read(cx, uri, |cx, states| explain.with_states(cx, &states, subscribers_uri))
        })
    })
    .with_consistency(consistency))
}

/// Converts the URI of this request to the URI of the instance, by removing `/explain` from the
/// path.
fn state_uri(uri: &str) -> Option<Arc<str>> {
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    Some(format!("{}?{query}", path.strip_suffix("/explain")?).into())
}

#[derive(Debug)]
struct ExplainInstance {
    instance: InstanceKey,

    /// Time whose state is explained; `None` for the current state.
    at_ms: Option<u64>,

    /// Events from the journals of all nodes.
    events: Events,
    /// The instance as each other node lists it.
    states: BTreeMap<NodeId, Option<Instance>>,
    /// Nodes that this node cannot reach. Empty unless they are a majority of the other nodes.
    cut_off_from: Vec<NodeId>,
}

/// Finds the subscribers that have not confirmed their node's newest list within
/// `CONFIRMATION_MS_MAX`. `None` if there are none.
fn stale_subscribers(now_ms: u64, found: &Subscribers) -> Option<CallerCause> {
    let changed_ms = |subscriber: &Subscriber| {
        let list = found.lists.iter().find(|list| list.node == subscriber.node)?;
        let is_late = list.version.saturating_add(CONFIRMATION_MS_MAX) <= now_ms;
        // UDP subscribers are left out, because these old SDKs also poll the list, and a poll is
        // not recorded as a confirmation.
        (is_late && !subscriber.current && subscriber.by != "udp").then_some(list.version)
    };
    let stale = found.items.iter().filter_map(|one| Some((one, changed_ms(one)?)));
    let stale: Vec<(&Subscriber, u64)> = stale.collect();
    let since = Time { unix_ms: stale.iter().map(|(_, changed_ms)| *changed_ms).min()? };
    let name = |one: &Subscriber| format!("{} {}", one.application, one.address).trim().to_owned();
    let subscribers = stale.iter().take(STALE_SHOWN).map(|(one, _)| name(one)).collect();
    Some(CallerCause::StaleSubscribers { count: stale.len(), subscribers, since })
}

/// Estimates which nodes this node could not reach at `at_ms`: those whose registry differed from
/// the local registry then. Returns an empty list unless they are a majority of the other nodes.
fn cut_off_from(peers: &BTreeMap<NodeId, Vec<Disagreement>>, at_ms: u64) -> Vec<NodeId> {
    let lasted =
        |one: &Disagreement| one.from_ms <= at_ms && one.to_ms.is_none_or(|to_ms| at_ms < to_ms);
    let differed = peers.iter().filter(|(_, disagreements)| disagreements.iter().any(lasted));
    let differed: Vec<NodeId> = differed.map(|(node, _)| *node).collect();
    if 2 * differed.len() > peers.len() { differed } else { Vec::new() }
}

impl ExplainInstance {
    /// Adds the instance as each other node lists it. Then asks about the callers, or about the
    /// cuts of the past.
    fn with_states(
        mut self,
        cx: &Context<'_>,
        Gathered { found: responses, silent }: &all_nodes::Responses,
        subscribers_uri: Arc<str>,
    ) -> Next {
        let this = cx.facts.connection.node;
        let others = listed_by_others(this, responses);
        if silent.len() > others.len() {
            self.cut_off_from = silent.to_vec();
        }
        // Another node can also answer with a problem, for example because it has just started.
        // Then its state is unknown.
        let answered = responses.iter().map(|(node, _)| *node);
        let unknown = answered.filter(|node| *node != this && !others.contains_key(node));
        self.events.add_silent(unknown.chain(silent.iter().copied()));
        self.states = others;
        match self.at_ms {
            Some(at_ms) => Step::ask(ask::Agreement {}, move |cx, peers| {
                self.cut_off_from = cut_off_from(&peers, at_ms);
                self.explain(cx, None)
            }),
            None => all_nodes::read(cx, subscribers_uri, move |cx, responses| {
                let found = all_nodes::merge::<Subscribers>(cx.views, this, responses).ok();
                self.explain(cx, found.and_then(|found| stale_subscribers(cx.now.unix_ms, &found)))
            }),
        }
    }

    /// Asks whether the instance is preserved, unless the question is about the past. Then
    /// responds.
    fn explain(self, cx: &Context<'_>, callers: Option<CallerCause>) -> Next {
        if self.at_ms.is_some() {
            return self.respond(cx, callers, None);
        }
        let InstanceKey { service, ip, port, cluster: cluster_name } = self.instance.clone();
        let address = InstanceAddress { ip, port, cluster_name };
        Step::ask(ask::naming::Preserved { service, address }, move |cx, preserved| {
            self.respond(cx, callers, preserved)
        })
    }

    fn respond(
        &self,
        cx: &Context<'_>,
        callers: Option<CallerCause>,
        preserved: Option<Preserved>,
    ) -> Next {
        let this = cx.facts.connection.node;
        let timeline = self.events.timeline(cx);
        // With `node=`, the other nodes were not asked for the instance.
        let others = self.states.iter();
        let view = past::service(cx, &self.instance.service, self.at_ms)?;
        let listed = view.as_ref().and_then(|view| self.instance.find_in(view));
        let facts = InstanceFacts {
            elsewhere: if listed.is_none() { self.find_elsewhere(cx) } else { None },
            listed: listed.map(|instance| Instance::from(&**instance)),
            is_service_unknown: view.is_none(),
            protection: view.and_then(|view| protection(&view)),
            listed_by: others
                .clone()
                .filter(|(_, one)| one.is_some())
                .map(|(node, _)| *node)
                .collect(),
            cut_off_from: self.cut_off_from.clone(),
            callers,
            preserved,
        };
        let name = format!("{} of {}", self.instance.address(), self.instance.service);
        let explanation = explain_instance(&timeline, &name, &facts);
        let own = node_state(timeline.node_name(), facts.listed.as_ref(), &explanation);
        let mut nodes = BTreeMap::from([(this, own)]);
        for (&node, listed) in others {
            let timeline = Timeline { node, ..timeline };
            let facts = InstanceFacts { listed: listed.clone(), ..InstanceFacts::default() };
            let explanation = explain_instance(&timeline, &name, &facts);
            nodes.insert(
                node,
                node_state(timeline.node_name(), facts.listed.as_ref(), &explanation),
            );
        }
        let arguments = Arguments::of_instance(&self.instance.service, &self.instance.address());
        respond(cx, &timeline, &explanation, &arguments, nodes.into_values().collect())
    }

    /// Looks for the instance's address under another cluster name, group or namespace, with the
    /// service name unchanged. Prefers the most likely mistake: a wrong cluster name, then a wrong
    /// group, then a wrong namespace.
    fn find_elsewhere(&self, cx: &Context<'_>) -> Option<MissingCause> {
        let wanted = &self.instance.service;
        let access = cx.views.access();
        let cluster_in = |key: &ServiceKey| {
            let view = past::service(cx, key, self.at_ms).ok()??;
            self.instance.cluster_in(&view).map(ToString::to_string)
        };
        let matches = |view: &ServiceView| {
            view.key.name == wanted.name
                && cluster_in(&view.key).is_some()
                && access.allows(cx.principal, Action::Read, &service_resource(&view.key)).is_ok()
        };
        let namesakes = cx.views.services(None, &matches, 0, NAMESAKES_MAX).items;
        let distance =
            |key: &ServiceKey| (key.namespace != wanted.namespace, key.group != wanted.group);
        let nearest = namesakes.iter().min_by_key(|view| distance(&view.key))?;
        let (key, cluster) = (&nearest.key, cluster_in(&nearest.key)?);
        let (namespace, group) = (key.namespace.to_string(), key.group.to_string());
        Some(match distance(key) {
            (true, _) => MissingCause::OtherNamespace { namespace, group, cluster },
            (false, true) => MissingCause::OtherGroup { group, cluster },
            (false, false) => MissingCause::OtherCluster { cluster },
        })
    }
}

impl InstanceKey {
    /// Cluster name under which a service lists the address.
    fn cluster_in<'a>(&self, view: &'a ServiceView) -> Option<&'a Arc<str>> {
        let mut instances = view.instances.iter();
        let found = instances.find(|one| one.ip == self.ip && one.port == self.port);
        found.map(|instance| &instance.cluster_name)
    }
}

/// The instance as each other node lists it. Nodes that answer with a problem are left out.
fn listed_by_others(
    this: NodeId,
    responses: &[(NodeId, NodeResponse)],
) -> BTreeMap<NodeId, Option<Instance>> {
    let others = responses.iter().filter(|(node, _)| *node != this);
    let listed = others.filter_map(|(node, response)| match response.status {
        200 => Some((*node, Some(serde_json::from_slice(response.body.as_bytes()).ok()?))),
        404 => Some((*node, None)),
        _ => None,
    });
    listed.collect()
}

fn node_state(node: String, listed: Option<&Instance>, explanation: &Explanation) -> NodeState {
    NodeState {
        node,
        lists: listed.is_some(),
        healthy: listed.map(|instance| instance.healthy),
        cause: explanation.main_cause().clone(),
    }
}

/// Returns `Protected` if the service has reached its protect threshold. Callers then receive
/// all instances as healthy.
fn protection(view: &ServiceView) -> Option<ListedCause> {
    let selected = view.select(&[]);
    let instances = selected.instances().count();
    let healthy = selected.instances().filter(|(instance, _)| instance.healthy).count();
    let protect_threshold = view.protect_threshold;
    selected.is_protected().then_some(ListedCause::Protected {
        instances,
        healthy,
        protect_threshold,
    })
}
