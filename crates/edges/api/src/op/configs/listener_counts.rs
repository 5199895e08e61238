//! GET /v1/config-listeners: counts the listeners of several configs, from all nodes.

use super::listeners::{listeners, request_listeners};
use crate::{
    all_nodes::{self, AllNodes, Merge},
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::Action;
use api_types::{GrayListeners, ListenerCount, ListenerCounts};
use config::ConfigKey;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of configs in one request. That many names fit into a URI, even if each has the
/// maximum length.
const CONFIGS_MAX: usize = 100;
const CONFIGS_FORM: &str = "up to 100 names NAMESPACE/GROUP/DATA_ID, separated by commas";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let names = request.params.required("configs", CONFIGS_FORM)?;
    let keys: Vec<ConfigKey> = names.split(',').map(parse_key).collect::<Result<_, Problem>>()?;
    if keys.len() > CONFIGS_MAX {
        return Err(Problem::invalid(
            format!("parameter `configs` has {} names", keys.len()),
            format!("it must be {CONFIGS_FORM}"),
            "send several requests",
        ));
    }
    let right = Right::ToAll(Action::Read, keys.iter().map(crate::op::config_resource).collect());
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<ListenerCounts>::new(uri)),
        None => Plan::new(right, OwnListenerCounts { keys, items: Vec::new() }),
    })
}

fn parse_key(name: &str) -> Result<ConfigKey, Problem> {
    let parts: Vec<&str> = name.split('/').collect();
    let [namespace, group, data_id] = parts[..] else {
        return Err(Problem::invalid(
            format!("`{name:.80}` is not the full name of a config"),
            format!("parameter `configs` must be {CONFIGS_FORM}"),
            "correct it",
        ));
    };
    Ok(ConfigKey {
        namespace: names::namespace(namespace)?,
        group: names::group(group)?,
        data_id: names::data_id(data_id)?,
    })
}

/// Counts the listeners that are connected to this node, one config after another.
#[derive(Debug)]
struct OwnListenerCounts {
    keys: Vec<ConfigKey>,
    items: Vec<ListenerCount>,
}

impl Operation for OwnListenerCounts {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_some() {
            let key = &self.keys[self.items.len()];
            let (mut count, mut grays) = (empty_count(key), BTreeMap::<String, usize>::new());
            for (listener, gray) in listeners(cx, key, reply)? {
                count.listeners += 1;
                count.behind += usize::from(!listener.is_current);
                if let Some(name) = gray {
                    *grays.entry(name).or_default() += 1;
                }
            }
            let gray = grays.into_iter().map(|(name, listeners)| GrayListeners { name, listeners });
            count.gray = gray.collect();
            self.items.push(count);
        }
        Ok(match self.keys.get(self.items.len()) {
            Some(key) => Next::Request(request_listeners(key.clone())),
            None => {
                let items = std::mem::take(&mut self.items);
                HttpResponse::json(&ListenerCounts { items, silent: Vec::new() })
            }
        })
    }
}

fn empty_count(key: &ConfigKey) -> ListenerCount {
    ListenerCount {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        data_id: Arc::clone(&key.data_id),
        listeners: 0,
        behind: 0,
        gray: Vec::new(),
    }
}

impl Merge for ListenerCounts {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut parts = parts.into_iter().map(|part| part.items);
        let mut items = parts.next().unwrap_or_default();
        for other in parts {
            // All nodes count the same configs in the same order.
            items.iter_mut().zip(other).for_each(|(sum, count)| sum.add(count));
        }
        Self { items, silent }
    }
}

/// Counts the listeners of any number of configs on all nodes, as a part of another operation.
#[derive(Debug, Default)]
pub(crate) struct ListenerCounter {
    remaining: Vec<ConfigKey>,
    counts: Vec<ListenerCount>,
    silent: BTreeSet<String>,
}

impl ListenerCounter {
    pub(crate) fn new(keys: impl IntoIterator<Item = ConfigKey>) -> Self {
        Self { remaining: keys.into_iter().collect(), ..Self::default() }
    }

    /// Handles the reply to the last request. Returns the next step, or `None` if all listeners are counted.
    pub(crate) fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Option<Next> {
        match reply {
            None => {}
            Some(edge::Reply::Responses { responses, silent }) => {
                match all_nodes::merge::<ListenerCounts>(
                    cx.views,
                    cx.facts.connection.node,
                    responses,
                    silent,
                ) {
                    Ok(ListenerCounts { items, silent }) => {
                        self.counts.extend(items);
                        self.silent.extend(silent);
                    }
                    Err(response) => return Some(Next::Relay(response)),
                }
            }
            other => unexpected_reply(&other),
        }
        if self.remaining.is_empty() {
            return None;
        }
        let first = self.remaining.len().saturating_sub(CONFIGS_MAX);
        // The names need no percent-encoding, because valid names contain only URI-safe characters.
        let names = self.remaining.drain(first..).map(|key| key.to_string());
        let names = names.collect::<Vec<_>>().join(",");
        let uri = format!("/v1/config-listeners?configs={names}").into();
        Some(Next::Request(all_nodes::request(cx.principal, cx.quota_owner(), uri)))
    }

    /// Listeners of a config.
    pub(crate) fn count(&self, key: &ConfigKey) -> Option<&ListenerCount> {
        self.counts.iter().find(|count| count.is_of(key))
    }

    /// Nodes that did not answer.
    pub(crate) fn silent(&self) -> Vec<String> {
        self.silent.iter().cloned().collect()
    }
}
