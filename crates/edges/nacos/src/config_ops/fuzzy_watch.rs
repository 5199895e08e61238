//! Starts or stops watching the configs whose names match a pattern: gRPC
//! `ConfigFuzzyWatchRequest`.
//!
//! The config plane first registers the watch. Only then are the matching names read from the
//! views, so a config that is created between the two steps is not missed.
//! `crate::session::fuzzy_watch` sends the names to the client.

use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, respond},
    session::fuzzy_watch::{HELD_NAMES_MAX, WATCHED_NAMES_MAX, read_group_key},
    wire::{error::ApiError, form, json, request_json::RequestJson, response::Empty},
};
use access::Resource;
use base::Consistency;
use config::{ConfigKey, Pattern, Refusal};
use edge::ask::{self, Failure};
use serde::Deserialize;
use std::{collections::BTreeSet, sync::Arc};

/// Nacos's error codes and texts for its limits.
const TOO_MANY_PATTERNS: (u16, &str) = (50_310, "fuzzy watch pattern over limit");
const TOO_MANY_NAMES: (u16, &str) = (50_311, "fuzzy watch pattern matched count over limit");

/// State of a watching client: the config keys that it already knows, and whether it still waits
/// for the first list of keys.
#[derive(Debug)]
struct ClientState {
    names: BTreeSet<ConfigKey>,
    is_initial: bool,
}

impl ClientState {
    fn is_new(&self) -> bool {
        self.is_initial && self.names.is_empty()
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    #[serde(deserialize_with = "json::text")]
    group_key_pattern: Option<String>,
    #[serde(deserialize_with = "json::text")]
    watch_type: Option<String>,
    received_group_keys: Option<Vec<String>>,
    #[serde(deserialize_with = "json::boolean")]
    initializing: Option<bool>,
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let body: Body = json.read()?;
    let text = body.group_key_pattern.unwrap_or_default();
    let pattern = pattern(&text)?;
    let watch = match body.watch_type.as_deref() {
        Some("WATCH") => {
            let received = body.received_group_keys.unwrap_or_default();
            if received.len() > HELD_NAMES_MAX {
                let error_text = format!("more than {HELD_NAMES_MAX} receivedGroupKeys");
                return Err(ApiError::caused(error_text));
            }
            let names = received.iter().filter_map(|text| read_group_key(text));
            let names = names.filter(|key| pattern.takes(key)).collect();
            Some(ClientState { names, is_initial: body.initializing.unwrap_or(false) })
        }
        Some("CANCEL_WATCH") => None,
        other => {
            let other = other.unwrap_or_default();
            return Err(ApiError::caused(format!("invalid watchType : {other}")));
        }
    };
    // Requires a read permission for the pattern as a whole. That permission covers all matching
    // names.
    let Pattern { namespace, group, data_id } = pattern.clone();
    let names = Resource::Config { namespace, group, data_id };
    Ok(Operation::new(Guard::read(names, Consistency::Linearizable), move |context| match watch {
        // A node that may be behind would report newer configs as removed, and deleted ones as
        // added. The client keeps its names, and tries again.
        Some(known) if !known.is_new() && !context.is_current() => Err(ApiError::starting()),
        Some(known) => start(text.into(), pattern, known),
        None => cancel(context, &text),
    }))
}

/// Parses `namespace>>group>>dataId`.
fn pattern(text: &str) -> Result<Pattern, ApiError> {
    let parts: Vec<&str> = text.split(">>").map(str::trim).collect();
    let [namespace, group, data_id] = parts[..] else {
        let error_text =
            format!("invalid groupKeyPattern : {text}: namespace>>group>>dataId is taken");
        return Err(ApiError::caused(error_text));
    };
    check::namespace(namespace)?;
    check::group(&group.replace('*', ""))?;
    check::data_id(&data_id.replace('*', ""))?;
    if group.is_empty() || data_id.is_empty() {
        return Err(ApiError::caused(format!("invalid groupKeyPattern : {text}: a part is blank")));
    }
    let namespace = form::canonical(Some(namespace));
    Ok(Pattern { namespace, group: group.into(), data_id: data_id.into() })
}

/// `text` is the pattern as the client wrote it. The client identifies its watch by this text.
fn start(text: Arc<str>, pattern: Pattern, known: ClientState) -> Next {
    Step::try_ask(ask::config::Watch { pattern: pattern.clone() }, move |context, watching| {
        let refuse = |(code, text)| {
            respond(context.transport.grpc_response(500, code, Some(text), Empty {}))
        };
        if let Err(Failure::Config(Refusal::TooManyPatterns { .. })) = watching {
            return refuse(TOO_MANY_PATTERNS);
        }
        watching?;
        let matches = |entry: &config::Entry| pattern.takes(&entry.key);
        let found =
            context.views.configs(Some(&pattern.namespace), &matches, 0, WATCHED_NAMES_MAX + 1);
        let mut found: Vec<ConfigKey> = found.items.iter().map(|entry| entry.key.clone()).collect();
        // The client keeps the names that this cluster has never seen.
        found
            .extend(known.names.iter().filter(|key| context.views.is_config_unknown(key)).cloned());
        let watched = &mut context.client.watched_configs;
        if watched.watch(text, pattern, &found, known.names, known.is_initial) {
            return refuse(TOO_MANY_NAMES);
        }
        respond(context.transport.ok(Empty {}))
    })
}

fn cancel(context: &mut Context<'_>, text: &str) -> Next {
    let watched = &mut context.client.watched_configs;
    match watched.cancel(text) {
        Some(pattern) if !watched.watches(&pattern) => {
            Step::ask(ask::config::Unwatch { pattern }, |context, ()| {
                respond(context.transport.ok(Empty {}))
            })
        }
        Some(_) | None => respond(context.transport.ok(Empty {})),
    }
}
