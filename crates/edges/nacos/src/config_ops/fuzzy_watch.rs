//! Starts or stops watching the configs whose names match a pattern: gRPC `ConfigFuzzyWatchRequest`.
//!
//! The config plane first registers the watch. Only then are the matching names read from the views, so a config that is
//! created between the two steps is not missed. `crate::session::fuzzy_watch` sends the names to the client.

use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check, fail},
    session::fuzzy_watch::{HELD_NAMES_MAX, WATCHED_NAMES_MAX, read_group_key},
    wire::{error::ApiError, form, json, request_json::RequestJson, response::Empty},
};
use access::{Action, Resource};
use base::Consistency;
use config::{ConfigKey, Pattern, Refusal, Reply, Request};
use serde::Deserialize;
use std::{collections::BTreeSet, sync::Arc};

/// Nacos's error codes and texts for its limits.
const TOO_MANY_PATTERNS: (u16, &str) = (50_310, "fuzzy watch pattern over limit");
const TOO_MANY_NAMES: (u16, &str) = (50_311, "fuzzy watch pattern matched count over limit");

#[derive(Debug)]
pub(crate) struct WatchConfigs {
    /// Pattern as the client wrote it. The client identifies its watch by this text.
    text: Arc<str>,
    pattern: Pattern,
    /// State that the client sent to start the watch; `None` if the request cancels the watch.
    watch: Option<ClientState>,
}

/// State of a watching client: the config keys that it already knows, and whether it still waits for the first list of keys.
#[derive(Debug)]
struct ClientState {
    names: BTreeSet<ConfigKey>,
    is_initial: bool,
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

impl WatchConfigs {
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
        Ok(Self { text: text.into(), pattern, watch }.into())
    }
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

impl Operate for WatchConfigs {
    /// Requires a read permission for the pattern as a whole. That permission covers all matching names.
    fn requirement(&self) -> Requirement {
        let Pattern { namespace, group, data_id } = self.pattern.clone();
        Requirement::Permission {
            action: Action::Read,
            resources: vec![Resource::Config { namespace, group, data_id }],
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let pattern = self.pattern.clone();
        if self.watch.is_some() {
            return Step::Request(edge::Request::Config(Request::Watch { pattern }));
        }
        let watched = &mut context.client.watched_configs;
        match watched.cancel(&self.text) {
            Some(pattern) if !watched.watches(&pattern) => {
                Step::Request(edge::Request::Config(Request::Unwatch { pattern }))
            }
            Some(_) | None => Step::Respond(context.transport.ok(Empty {})),
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match (event, self.watch.take()) {
            (Event::Reply(edge::Reply::Config(Reply::Watching)), None) => {
                Step::Respond(context.transport.ok(Empty {}))
            }
            (
                Event::Reply(edge::Reply::Config(Reply::Watching)),
                Some(ClientState { names, is_initial }),
            ) => {
                let Pattern { namespace, .. } = &self.pattern;
                let matches = |entry: &config::Entry| self.pattern.takes(&entry.key);
                let limit = WATCHED_NAMES_MAX + 1;
                let found = context.views.configs(Some(namespace), &matches, 0, limit);
                let found: Vec<ConfigKey> = found.items.iter().map(|e| e.key.clone()).collect();
                let (text, pattern) = (self.text.clone(), self.pattern.clone());
                let watched = &mut context.client.watched_configs;
                let too_many = watched.watch(text, pattern, &found, names, is_initial);
                Step::Respond(if too_many {
                    context.transport.grpc_response(
                        500,
                        TOO_MANY_NAMES.0,
                        Some(TOO_MANY_NAMES.1),
                        Empty {},
                    )
                } else {
                    context.transport.ok(Empty {})
                })
            }
            (
                Event::Reply(edge::Reply::Config(Reply::Refused(Refusal::TooManyPatterns {
                    ..
                }))),
                _,
            ) => {
                let (code, text) = TOO_MANY_PATTERNS;
                Step::Respond(context.transport.grpc_response(500, code, Some(text), Empty {}))
            }
            (event, _) => fail(event),
        }
    }
}
