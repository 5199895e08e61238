//! Listeners of a config, with the md5 that each one holds: `GET /v1/cs/configs/listener`, and `cs/config/listener` of
//! v3. With `aggregation=false`, only those of this node.
//!
//! Also the configs that the clients at an address listen to on this node: `GET /v1/cs/listener?ip=`,
//! `/v3/admin/cs/listener`, `/v3/console/cs/config/listener/ip`.

use super::fields::{key_of_form, resource, tenant_of_form};
use crate::{
    all_nodes,
    api::Api,
    error::ApiError,
    form::{self, Form},
    fuzzy_watch::group_key,
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    response::Response,
};
use access::{PUBLIC_NAMESPACE, Resource};
use base::Consistency;
use config::{ConfigKey, KeyListener, Reply, Request};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug)]
pub(crate) enum ListListeners {
    /// Listeners of this config.
    OfConfig { key: ConfigKey, of_all_nodes: bool },
    /// Configs that the clients at this address listen to.
    OfAddress {
        address: Arc<str>,
        /// Only configs of this namespace; `None` means all.
        namespace: Option<Arc<str>>,
    },
}

impl ListListeners {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self::OfConfig {
            key: key_of_form(form)?,
            of_all_nodes: form.flag("aggregation", true)?,
        }
        .into())
    }

    pub(crate) fn at_address(form: &Form) -> Result<Operation, ApiError> {
        let address = form.non_blank("ip").ok_or_else(|| ApiError::missing("ip"))?.into();
        let tenant = tenant_of_form(form).filter(|tenant| !tenant.trim().is_empty());
        let all = tenant.is_none() && form.flag("all", false)?;
        let namespace = (!all).then(|| form::canonical(tenant));
        Ok(Self::OfAddress { address, namespace }.into())
    }
}

impl Operate for ListListeners {
    fn requirement(&self) -> Requirement {
        let all = || "*".into();
        let scope = match self {
            Self::OfConfig { key, .. } => resource(key),
            Self::OfAddress { namespace, .. } => Resource::Config {
                namespace: namespace.clone().unwrap_or_else(all),
                group: all(),
                data_id: all(),
            },
        };
        Requirement::read(scope, Consistency::Stale)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        Step::Request(edge::Request::Config(match self {
            Self::OfConfig { key, of_all_nodes: true } if all_nodes::has_other_nodes(context) => {
                let ConfigKey { namespace, group, data_id } = key;
                return all_nodes::request(
                    context,
                    "configs",
                    [namespace, group, data_id],
                    "listeners",
                );
            }
            Self::OfConfig { key, .. } => Request::Listeners { key: key.clone() },
            Self::OfAddress { address, .. } => Request::ListenersAt { address: address.clone() },
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let api = context.transport.api();
        match event {
            Event::Reply(edge::Reply::Config(Reply::Listeners(listeners))) => {
                let listeners = listeners.into_iter().map(Listener::from);
                Step::Respond(self.response(by_address(listeners), api))
            }
            Event::Reply(edge::Reply::Responses { responses, silent }) => {
                all_nodes::respond(responses, silent, |all: Vec<Listener>| {
                    self.response(by_address(all), api)
                })
            }
            Event::Reply(edge::Reply::Config(Reply::ListenersAt(md5s))) => {
                Step::Respond(self.response(self.by_key(md5s, api), api))
            }
            event => fail(event),
        }
    }
}

impl ListListeners {
    /// Converts the keys to Nacos's format, which omits the public namespace before v3.
    fn by_key(&self, md5s: Vec<(ConfigKey, Arc<str>)>, api: Api) -> BTreeMap<String, Arc<str>> {
        let selected_namespace = match self {
            Self::OfAddress { namespace, .. } => namespace.as_ref(),
            Self::OfConfig { .. } => None,
        };
        let selected = md5s
            .into_iter()
            .filter(|(key, _)| selected_namespace.is_none_or(|n| *n == key.namespace));
        selected
            .map(|(key, md5)| {
                let text = group_key(&key);
                let public = text.strip_suffix(&format!("+{PUBLIC_NAMESPACE}")).map(str::to_owned);
                (public.filter(|_| !api.is_v3()).unwrap_or(text), md5)
            })
            .collect()
    }

    fn response(&self, md5s: BTreeMap<String, Arc<str>>, api: Api) -> Response {
        /// The misspelled field is part of Nacos's API.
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
            return Response::json_utf8(&V1 {
                collect_status: 200,
                lisenters_groupkey_status: md5s,
            });
        }
        let query_type = match self {
            Self::OfConfig { .. } => "config",
            Self::OfAddress { .. } => "ip",
        };
        Response::json(&V3 { query_type, listeners_status: md5s })
    }
}

/// Listener of this node, or as another node reports it.
#[derive(Deserialize)]
struct Listener {
    address: Arc<str>,
    md5: Arc<str>,
    /// Connection on this node, or name of the reporting node.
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

/// Md5s by client address, as in Nacos. Clients with the same address and different md5s are distinguished by their
/// origin.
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
