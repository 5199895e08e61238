//! GET /v1/config-listeners: counts the listeners of several configs, from all nodes.

use super::listeners::own_listeners;
use crate::{
    all_nodes::{self, Merge},
    names,
    operation::{Context, HttpRequest, Next, Plan, json},
    problem::Problem,
};
use access::Action;
use api_types::{GrayListeners, ListenerCount, ListenerCounts};
use config::ConfigKey;
use edge::Right;
use std::{collections::BTreeMap, sync::Arc, vec};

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
    Ok(all_nodes::plan::<ListenerCounts>(request, right, |_| {
        count_own(keys.into_iter(), Vec::new())
    }))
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
fn count_own(mut keys: vec::IntoIter<ConfigKey>, mut items: Vec<ListenerCount>) -> Next {
    let Some(key) = keys.next() else { return json(&ListenerCounts { items, silent: Vec::new() }) };
    let (mut count, mut grays) = (empty_count(&key), BTreeMap::<String, usize>::new());
    own_listeners(key, move |_, listeners| {
        for (listener, gray) in listeners {
            count.listeners += 1;
            count.behind += usize::from(!listener.is_current);
            if let Some(name) = gray {
                *grays.entry(name).or_default() += 1;
            }
        }
        let gray = grays.into_iter().map(|(name, listeners)| GrayListeners { name, listeners });
        items.push(ListenerCount { gray: gray.collect(), ..count });
        count_own(keys, items)
    })
}

/// Adds the listeners of any number of configs on all nodes to `counts`.
pub(crate) fn count_all(
    cx: &Context<'_>,
    mut keys: Vec<ConfigKey>,
    mut counts: ListenerCounts,
    then: impl FnOnce(&Context<'_>, ListenerCounts) -> Next + Send + 'static,
) -> Next {
    if keys.is_empty() {
        counts.silent.sort_unstable();
        counts.silent.dedup();
        return then(cx, counts);
    }
    // The names need no percent-encoding, because valid names contain only URI-safe characters.
    let names = keys.drain(keys.len().saturating_sub(CONFIGS_MAX)..).map(|key| key.to_string());
    let uri = format!("/v1/config-listeners?configs={}", names.collect::<Vec<_>>().join(","));
    all_nodes::read_merged(cx, uri.into(), move |cx, more: ListenerCounts| {
        counts.items.extend(more.items);
        counts.silent.extend(more.silent);
        count_all(cx, keys, counts, then)
    })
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
