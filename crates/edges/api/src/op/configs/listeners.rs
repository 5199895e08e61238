//! GET /v1/configs/{data_id}/listeners: returns the clients that listen to a config, and the content that each one has,
//! from all nodes.

use crate::op::{config_reply, config_right};
use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{ConfigListener, ConfigListeners};
use config::{ConfigKey, KeyListener};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let right = config_right(Action::Read, &key);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<ConfigListeners>::new(uri)),
        None => Plan::new(right, OwnListeners { key }),
    })
}

/// Listeners that are connected to this node.
#[derive(Debug)]
struct OwnListeners {
    key: ConfigKey,
}

impl Operation for OwnListeners {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(request_listeners(self.key.clone())));
        }
        let node = cx.node_name();
        let items =
            listeners(cx, &self.key, reply)?.into_iter().map(|(listener, gray)| ConfigListener {
                application: Arc::clone(&listener.audience.application),
                address: listener.address(),
                sdk: Arc::clone(&listener.audience.agent),
                node: node.clone(),
                md5: listener.md5,
                current: listener.is_current,
                gray,
            });
        Ok(HttpResponse::json(&ConfigListeners { items: items.collect(), silent: Vec::new() }))
    }
}

/// Request for the listeners of a config on this node. `listeners` handles the reply.
pub(crate) fn request_listeners(key: ConfigKey) -> edge::Request {
    edge::Request::Config(config::Request::Listeners { key })
}

/// Listeners on this node, each with the name of the gray version that is meant for it.
pub(crate) fn listeners(
    cx: &Context<'_>,
    key: &ConfigKey,
    reply: Option<edge::Reply>,
) -> Result<Vec<(KeyListener, Option<String>)>, Problem> {
    let listeners = match config_reply(reply)? {
        config::Reply::Listeners(listeners) => listeners,
        other => unexpected_reply(&Some(edge::Reply::Config(other))),
    };
    let grays = cx.views.grays(key);
    let with_gray = |listener: KeyListener| {
        let version = grays.as_ref().and_then(|grays| grays.of(&listener.audience));
        let gray = version.map(|version| version.rule.name().to_string());
        (listener, gray)
    };
    // Leaves out the watches of this API, which are the listeners without an address. They never
    // report an md5, because they receive each new content directly.
    let clients = listeners.into_iter().filter(|one| !one.audience.addresses.is_empty());
    Ok(clients.map(with_gray).collect())
}

impl Merge for ConfigListeners {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let items = parts.into_iter().flat_map(|part| part.items).collect();
        Self { items, silent }
    }
}
