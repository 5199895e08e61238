//! Starts or stops listening to configs: gRPC `ConfigBatchListenRequest`.
//!
//! The config plane registers the listener before it compares the client's md5s with the current
//! md5s. So a change between the two steps is not missed.

use super::fields::{config_error, request_of_config, resource};
use crate::{
    LISTENED_KEYS_MAX,
    operation::{Context, Guard, Next, Operation, Step, respond},
    wire::{error::ApiError, json, request_json::RequestJson, response::Response},
};
use access::Action;
use base::Consistency;
use config::{ConfigKey, Refusal};
use edge::ask;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Number that identifies a connection's gRPC stream as a listener in the config plane. Long polls
/// use other numbers.
pub(crate) const STREAM_LISTENER: u64 = 0;
const MD5_CHARS: usize = 32;

#[derive(Debug)]
struct Item {
    key: ConfigKey,
    /// Namespace as the client wrote it; `None` if it is absent.
    tenant: Option<String>,
    md5: Arc<str>,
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
        items.push(Item { key, tenant: config.tenant, md5 });
    }
    let guard = if items.is_empty() {
        Guard::Ready
    } else {
        let resources = items.iter().map(|item| resource(&item.key)).collect();
        Guard::all(Action::Read, resources, Consistency::Linearizable)
    };
    let run = if body.listen.unwrap_or(true) { listen } else { unlisten };
    Ok(Operation::new(guard, move |context| run(context, items)))
}

/// The md5 that a listener has sent, in the form in which it is kept. A text that is too long for
/// an md5 is replaced by a short one, which also differs from every md5.
pub(super) fn held_md5(text: &str) -> Arc<str> {
    if text.len() <= MD5_CHARS { text } else { "invalid" }.into()
}

pub(super) fn too_many(limit: usize) -> ApiError {
    config_error(&Refusal::TooManyListeners { limit }).at_limit(config::limits::LISTENERS)
}

/// Tenant as it appears in notifications to the client. Both a blank and an absent tenant become
/// the empty string.
fn tenant_spelling(tenant: &Option<String>) -> Arc<str> {
    tenant.as_deref().unwrap_or_default().trim().into()
}

fn listen(context: &mut Context<'_>, items: Vec<Item>) -> Next {
    if items.is_empty() {
        return respond(listen_response(context, &[], &[]));
    }
    let listening = &mut context.client.listening;
    let keys = items.iter().map(|item| &item.key);
    let new: BTreeSet<ConfigKey> = keys.filter(|key| !listening.contains(key)).cloned().collect();
    let limit = context.facts.limits.listened_keys_max;
    if listening.len() + new.len() > limit {
        return Err(too_many(limit));
    }
    for item in &items {
        listening.add(item.key.clone(), tenant_spelling(&item.tenant));
        let is_kept = config::has_content(&item.md5) && context.views.is_config_unknown(&item.key);
        listening.set_kept(&item.key, is_kept);
    }
    let md5s = items.iter().map(|item| (item.key.clone(), item.md5.clone())).collect();
    let request = ask::config::Listen {
        listener: STREAM_LISTENER,
        items: md5s,
        audience: context.audience(),
        is_confirmed: context.is_current(),
    };
    Step::try_ask(request, move |context, changed| {
        // Removes the new keys of a refused request from the connection. An accepted request adds
        // its keys again, because a concurrent request with the same keys may have been refused.
        for item in &items {
            let tenant = tenant_spelling(&item.tenant);
            if changed.is_ok() {
                context.client.listening.add(item.key.clone(), tenant);
            } else if new.contains(&item.key) {
                context.client.listening.remove(&item.key, &tenant);
            }
        }
        respond(listen_response(context, &items, &changed?))
    })
}

fn unlisten(context: &mut Context<'_>, mut items: Vec<Item>) -> Next {
    items.retain(|item| context.client.listening.remove(&item.key, &tenant_spelling(&item.tenant)));
    if items.is_empty() {
        // Sends no `Unlisten`, because the plane would treat an empty list of keys as all keys.
        return respond(listen_response(context, &[], &[]));
    }
    let keys = items.into_iter().map(|item| item.key).collect();
    Step::ask(ask::config::Unlisten { listener: STREAM_LISTENER, keys }, |context, ()| {
        respond(listen_response(context, &[], &[]))
    })
}

/// Response with the changed configs. Each tenant is spelled as in the request, because the client
/// uses that spelling to identify its configs.
fn listen_response(context: &Context<'_>, items: &[Item], changed: &[ConfigKey]) -> Response {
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
    let changed_configs = items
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
