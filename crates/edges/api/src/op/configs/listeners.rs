//! GET /v1/configs/{data_id}/listeners: returns the clients that listen to a config, and the
//! content that each one has, from all nodes.

use crate::{
    all_nodes::{self, Merge},
    op::config_right,
    operation::{Api, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{ConfigListener, ConfigListeners};
use config::{ConfigKey, KeyListener};
use edge::{Then, ask};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let right = config_right(Action::Read, &key);
    Ok(all_nodes::plan::<ConfigListeners>(request, right, |_| {
        own_listeners(key, |cx, listeners| {
            let node = cx.node_name();
            let items = listeners.into_iter().map(|(listener, gray)| ConfigListener {
                application: Arc::clone(&listener.audience.application),
                address: listener.address(),
                sdk: Arc::clone(&listener.audience.agent),
                node: node.clone(),
                md5: listener.md5,
                current: listener.is_current,
                gray,
            });
            json(&ConfigListeners { items: items.collect(), silent: Vec::new() })
        })
    }))
}

/// Finds the listeners on this node, each with the name of the gray version that is meant for it.
pub(crate) fn own_listeners(
    key: ConfigKey,
    then: impl Then<Api, Vec<(KeyListener, Option<String>)>>,
) -> Next {
    Step::ask(ask::config::Listeners { key: key.clone() }, move |cx, listeners| {
        let grays = cx.views.grays(&key);
        let with_gray = |listener: KeyListener| {
            let version = grays.as_ref().and_then(|grays| grays.of(&listener.audience));
            let gray = version.map(|version| version.rule.name().to_string());
            (listener, gray)
        };
        // Leaves out the watches of this API, which are the listeners without an address. They
        // never report an md5, because they receive each new content directly.
        let clients = listeners.into_iter().filter(|one| !one.audience.addresses.is_empty());
        then(cx, clients.map(with_gray).collect())
    })
}

impl Merge for ConfigListeners {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let items = parts.into_iter().flat_map(|part| part.items).collect();
        Self { items, silent }
    }
}
