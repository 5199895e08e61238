//! Starts or stops listening to configs: gRPC `ConfigBatchListenRequest`.
//!
//! The config plane registers the listener before it compares the client's md5s with the current md5s. So a change between the
//! two steps is not missed.

use super::fields::{config_error, request_of_config, resource};
use crate::{
    LISTENED_KEYS_MAX,
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{error::ApiError, json, request_json::RequestJson, response::Response},
};
use access::Action;
use base::Consistency;
use config::{ConfigKey, Refusal, Reply, Request};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Number that identifies a connection's gRPC stream as a listener in the config plane. Long polls use other numbers.
pub(crate) const STREAM_LISTENER: u64 = 0;
const MD5_CHARS: usize = 32;

#[derive(Debug)]
pub(crate) struct BatchListen {
    listen: bool,
    items: Vec<Item>,
}

#[derive(Debug)]
struct Item {
    key: ConfigKey,
    /// Namespace as the client wrote it; `None` if it is absent.
    tenant: Option<String>,
    md5: Arc<str>,
    /// Whether the connection did not listen to the key before this request.
    is_new: bool,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    #[serde(deserialize_with = "json::boolean")]
    listen: Option<bool>,
    config_listen_contexts: Option<Vec<ListenContext>>,
}

request_of_config! {
    struct ListenContext {
        #[serde(deserialize_with = "json::text")]
        md5: Option<String>,
    }
}

impl BatchListen {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        let body: Body = json.read()?;
        let contexts = body.config_listen_contexts.unwrap_or_default();
        if contexts.len() > LISTENED_KEYS_MAX {
            return Err(too_many(LISTENED_KEYS_MAX));
        }
        let mut items = Vec::with_capacity(contexts.len());
        for mut context in contexts {
            let config = context.config();
            config.filter()?;
            let key = config.key_or_error()?;
            let md5 = held_md5(&context.md5.unwrap_or_default());
            items.push(Item { key, tenant: config.tenant, md5, is_new: false });
        }
        Ok(Self { listen: body.listen.unwrap_or(true), items }.into())
    }
}

/// The md5 that a listener has sent, in the form in which it is kept. A text that is too long for an md5 is replaced by a short
/// one, which also differs from every md5.
pub(super) fn held_md5(text: &str) -> Arc<str> {
    if text.len() <= MD5_CHARS { text } else { "invalid" }.into()
}

pub(super) fn too_many(limit: usize) -> ApiError {
    config_error(&Refusal::TooManyListeners { limit }).at_limit(config::limits::LISTENERS)
}

/// Tenant as it appears in notifications to the client. Both a blank and an absent tenant become the empty string.
fn tenant_spelling(tenant: &Option<String>) -> Arc<str> {
    tenant.as_deref().unwrap_or_default().trim().into()
}

impl Operate for BatchListen {
    fn requirement(&self) -> Requirement {
        if self.items.is_empty() {
            return Requirement::Ready;
        }
        Requirement::Permission {
            action: Action::Read,
            resources: self.items.iter().map(|item| resource(&item.key)).collect(),
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        if self.listen {
            let listening = &mut context.client.listening;
            let new: BTreeSet<&ConfigKey> =
                self.items.iter().map(|i| &i.key).filter(|key| !listening.contains(key)).collect();
            let limit = context.facts.limits.listened_keys_max;
            if listening.len() + new.len() > limit {
                return Step::Fail(too_many(limit));
            }
            for item in &mut self.items {
                item.is_new = !listening.contains(&item.key);
                listening.add(item.key.clone(), tenant_spelling(&item.tenant));
            }
            if self.items.is_empty() {
                return Step::Respond(self.listen_response(context, &[]));
            }
            let items = self.items.iter().map(|i| (i.key.clone(), i.md5.clone())).collect();
            let (listener, audience) = (STREAM_LISTENER, context.audience());
            return Step::Request(edge::Request::Config(Request::Listen {
                listener,
                items,
                audience,
            }));
        }
        let listening = &mut context.client.listening;
        let keys: Vec<ConfigKey> = self
            .items
            .iter()
            .filter(|item| listening.remove(&item.key, &tenant_spelling(&item.tenant)))
            .map(|item| item.key.clone())
            .collect();
        if keys.is_empty() {
            // Sends no `Unlisten`, because the plane would treat an empty list of keys as all keys.
            return Step::Respond(self.listen_response(context, &[]));
        }
        Step::Request(edge::Request::Config(Request::Unlisten { listener: STREAM_LISTENER, keys }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        if self.listen {
            let is_accepted =
                matches!(event, Event::Reply(edge::Reply::Config(Reply::Listening(_))));
            self.settle(context, is_accepted);
        }
        match event {
            Event::Reply(edge::Reply::Config(Reply::Listening(changed))) => Step::Respond(
                self.listen_response(context, if self.listen { &changed } else { &[] }),
            ),
            event => fail(event),
        }
    }
}

impl BatchListen {
    /// Removes the new keys of a refused request from the connection. An accepted request adds its keys again, because a
    /// concurrent request with the same keys may have been refused.
    fn settle(&self, context: &mut Context<'_>, is_accepted: bool) {
        for item in &self.items {
            let tenant = tenant_spelling(&item.tenant);
            if is_accepted {
                context.client.listening.add(item.key.clone(), tenant);
            } else if item.is_new {
                context.client.listening.remove(&item.key, &tenant);
            }
        }
    }

    /// Response with the changed configs. Each tenant is spelled as in the request, because the client uses that
    /// spelling to identify its configs.
    fn listen_response(&self, context: &Context<'_>, changed: &[ConfigKey]) -> Response {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct ListenResponse<'a> {
            changed_configs: Vec<ChangedConfig<'a>>,
        }
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct ChangedConfig<'a> {
            group: &'a str,
            data_id: &'a str,
            #[serde(skip_serializing_if = "Option::is_none")]
            tenant: Option<&'a str>,
        }
        let changed: BTreeSet<&ConfigKey> = changed.iter().collect();
        let changed_configs = self
            .items
            .iter()
            .filter(|item| changed.contains(&item.key))
            .map(|item| ChangedConfig {
                group: &item.key.group,
                data_id: &item.key.data_id,
                tenant: item.tenant.as_deref(),
            })
            .collect();
        context.transport.ok(ListenResponse { changed_configs })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_keeps_no_long_md5() {
        let md5 = "a".repeat(MD5_CHARS);
        assert_eq!(*held_md5(&md5), md5);
        assert_eq!(&*held_md5(&format!("{md5}a")), "invalid");
    }
}
