//! Lists the listeners of a config, each with the md5 that it holds: `GET /v1/cs/configs/listener`,
//! and `cs/config/listener` of v3. Also lists the configs that the clients at one address listen
//! to: `GET /v1/cs/listener?ip=`, `/v3/admin/cs/listener`, `/v3/console/cs/config/listener/ip`.
//!
//! With `aggregation=false`, both lists cover only the clients of this node.

use super::fields::{key_of_form, resource, tenant_of_form};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, all_nodes, respond},
    session::fuzzy_watch::group_key,
    wire::{
        api::Api,
        error::ApiError,
        form::{self, Form},
        paging,
        response::Response,
    },
};
use access::{PUBLIC_NAMESPACE, Resource};
use config::{ConfigKey, KeyListener, LISTENERS_SHOWN_MAX};
use edge::ask;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, btree_map},
    sync::Arc,
};

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let (key, of_all_nodes) = (key_of_form(form)?, form.flag("aggregation", true)?);
    let guard = Guard::read_node(resource(&key));
    Ok(Operation::new(guard, move |context| of_config(context, key, of_all_nodes)))
}

pub(crate) fn at_address(form: &Form) -> Result<Operation, ApiError> {
    let address = form.non_blank("ip").ok_or_else(|| ApiError::missing("ip"))?.into();
    let tenant = tenant_of_form(form).filter(|tenant| !tenant.trim().is_empty());
    let all = tenant.is_none() && form.flag("all", false)?;
    let namespace = (!all).then(|| form::canonical(tenant));
    let of_all_nodes = form.flag("aggregation", true)?;
    let any = || "*".into();
    let scope = Resource::Config {
        namespace: namespace.clone().unwrap_or_else(any),
        group: any(),
        data_id: any(),
    };
    Ok(Operation::new(Guard::read_node(scope), move |context| {
        of_address(context, address, namespace, of_all_nodes)
    }))
}

fn of_config(context: &Context<'_>, key: ConfigKey, of_all_nodes: bool) -> Next {
    let api = context.transport.api();
    if of_all_nodes && all_nodes::is_needed(context) {
        let ConfigKey { namespace, group, data_id } = &key;
        let request =
            all_nodes::read_list(context, "configs", [namespace, group, data_id], "listeners");
        return all_nodes::merge::<Vec<Listener>>(request, move |all| {
            response("config", by_address(all), api)
        });
    }
    Step::ask(ask::config::Listeners { key }, move |_, listeners| {
        respond(response("config", by_address(listeners.into_iter().map(Listener::from)), api))
    })
}

/// Lists the configs of `namespace`, or of all namespaces, that the clients at `address` listen to.
fn of_address(
    context: &Context<'_>,
    address: Arc<str>,
    namespace: Option<Arc<str>>,
    of_all_nodes: bool,
) -> Next {
    let api = context.transport.api();
    if of_all_nodes && all_nodes::is_needed(context) {
        let scope = namespace.as_deref().map_or(("all", "true"), |id| ("namespaceId", id));
        let request =
            all_nodes::read(context, "/nacos/v3/admin/cs/listener", &[("ip", &address), scope]);
        return all_nodes::merge::<NodeKeys>(request, move |all| {
            response("ip", by_key(all, api), api)
        });
    }
    Step::ask(ask::config::ListenersAt { address }, move |_, mut md5s| {
        if md5s.len() >= LISTENERS_SHOWN_MAX {
            let advice = "ask for the listeners of one config";
            return Err(paging::too_long(LISTENERS_SHOWN_MAX, "configs", advice));
        }
        md5s.retain(|(key, _)| namespace.as_ref().is_none_or(|id| *id == key.namespace));
        let md5s = md5s.into_iter().map(|(key, md5)| (group_key(&key), md5));
        respond(response("ip", by_key(md5s, api), api))
    })
}

/// `query_type` is the name of the list in v3.
fn response(query_type: &'static str, md5s: BTreeMap<String, Arc<str>>, api: Api) -> Response {
    /// Response before v3. The typo in `lisenters_groupkey_status` is part of Nacos's API.
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct V1 {
        collect_status: u16,
        lisenters_groupkey_status: BTreeMap<String, Arc<str>>,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct V3 {
        query_type: &'static str,
        listeners_status: BTreeMap<String, Arc<str>>,
    }
    if !api.is_v3() {
        return Response::json_utf8(&V1 { collect_status: 200, lisenters_groupkey_status: md5s });
    }
    Response::json(&V3 { query_type, listeners_status: md5s })
}

/// Response of one node, in the v3 format. Lists the configs that the clients at one address listen
/// to.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeKeys {
    listeners_status: BTreeMap<String, Arc<str>>,
}

impl IntoIterator for NodeKeys {
    type Item = (String, Arc<str>);
    type IntoIter = btree_map::IntoIter<String, Arc<str>>;

    fn into_iter(self) -> Self::IntoIter {
        self.listeners_status.into_iter()
    }
}

/// Maps each key (`dataId+group+namespace`) to its md5. Before v3, Nacos omits the public namespace
/// from the key.
fn by_key(
    md5s: impl IntoIterator<Item = (String, Arc<str>)>,
    api: Api,
) -> BTreeMap<String, Arc<str>> {
    let public = format!("+{PUBLIC_NAMESPACE}");
    let shown = |key: String| match key.strip_suffix(&public) {
        Some(short) if !api.is_v3() => short.to_owned(),
        Some(_) | None => key,
    };
    md5s.into_iter().map(|(key, md5)| (shown(key), md5)).collect()
}

/// A config listener, either on this node or reported by another node.
#[derive(Deserialize)]
struct Listener {
    address: Arc<str>,
    md5: Arc<str>,
    /// Connection id for a listener on this node; otherwise the name of the node that reported the
    /// listener.
    #[serde(rename = "node")]
    origin: String,
}

impl From<KeyListener> for Listener {
    fn from(listener: KeyListener) -> Self {
        Self {
            address: listener.address(),
            origin: listener.connection.to_string(),
            md5: listener.md5,
        }
    }
}

/// Maps each client address to the md5 that the client holds, as in Nacos. If clients at the same
/// address hold different md5s, `origin` is appended to the address to distinguish them.
fn by_address(listeners: impl IntoIterator<Item = Listener>) -> BTreeMap<String, Arc<str>> {
    let mut all: BTreeMap<String, Arc<str>> = BTreeMap::new();
    for Listener { address, md5, origin } in listeners {
        let name = match all.get(&*address) {
            Some(other) if *other != md5 => format!("{address} ({origin})"),
            Some(_) | None => address.to_string(),
        };
        all.insert(name, md5);
    }
    all
}
