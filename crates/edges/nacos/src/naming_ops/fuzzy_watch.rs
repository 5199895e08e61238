//! Starts or stops watching the services whose names match a pattern: gRPC `NamingFuzzyWatchRequest`.
//!
//! The naming plane first registers the watch. Only then are the matching names read from the views, so a service that is
//! created between the two steps is not missed. `crate::session::fuzzy_watch` sends the names to the client.

use super::refusal_text::refusal_text;
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check, fail},
    session::fuzzy_watch::{HELD_NAMES_MAX, WATCHED_NAMES_MAX, read_service_key},
    wire::{
        error::{ApiError, ErrorFormat},
        form, json,
        request_json::RequestJson,
        response::Empty,
    },
};
use access::Resource;
use base::Consistency;
use http::StatusCode;
use naming::{Pattern, Refusal, Reply, Request, ServiceKey};
use serde::Deserialize;
use std::{collections::BTreeSet, sync::Arc};

/// Error code for too many watched patterns.
const TOO_MANY_PATTERNS: u16 = 50_310;
/// Error code for a pattern that matches too many names.
const TOO_MANY_MATCHES: u16 = 50_311;

#[derive(Debug)]
pub(crate) struct WatchServices {
    /// Pattern as the client wrote it. The client identifies its watch by this text.
    text: Arc<str>,
    pattern: Pattern,
    /// State that the client sent to start the watch; `None` if the request cancels the watch.
    watch: Option<ClientState>,
}

/// State of a watching client: the service names that it already knows, and whether it still waits for the initial list.
#[derive(Debug)]
struct ClientState {
    names: BTreeSet<ServiceKey>,
    is_initial: bool,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    #[serde(deserialize_with = "json::text")]
    group_key_pattern: Option<String>,
    #[serde(deserialize_with = "json::text")]
    watch_type: Option<String>,
    #[serde(deserialize_with = "json::boolean")]
    initializing: Option<bool>,
    received_group_keys: Option<Vec<String>>,
}

impl WatchServices {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        let body: Body = json.read()?;
        let text = body.group_key_pattern.unwrap_or_default();
        let pattern = read(&text)?;
        let watch = match body.watch_type.as_deref() {
            None | Some("WATCH") => {
                // In an initial request, `receivedGroupKeys` is ignored, so the client is sent all names.
                let is_initial = body.initializing.unwrap_or(true);
                let received = body.received_group_keys.filter(|_| !is_initial).unwrap_or_default();
                let received = received.iter().take(HELD_NAMES_MAX);
                let names = received.filter_map(|text| read_service_key(text));
                Some(ClientState {
                    names: names.filter(|key| pattern.matches(key)).collect(),
                    is_initial,
                })
            }
            Some("CANCEL_WATCH") => None,
            Some(other) => {
                let format = ErrorFormat::ErrorResponse { result_code: 400 };
                let text = format!("Unsupported request type {other}");
                return Err(ApiError::new(format, StatusCode::BAD_REQUEST, 400, text));
            }
        };
        Ok(Self { text: text.into(), pattern, watch }.into())
    }
}

/// Parses `namespace>>group>>name`. The last two parts can contain `*`.
fn read(text: &str) -> Result<Pattern, ApiError> {
    let parts: Vec<&str> = text.split(">>").collect();
    let [namespace, group, name] = parts[..] else {
        return Err(ApiError::plain(
            "Param 'groupKeyPattern' is illegal, it should be format as 'namespace>>group>>service'",
        ));
    };
    check::namespace(namespace)?;
    check::group(&group.replace('*', ""))?;
    check::service(&name.replace('*', ""))?;
    if group.is_empty() || name.is_empty() {
        return Err(ApiError::plain("Param 'groupKeyPattern' is illegal, a part of it is blank"));
    }
    Ok(Pattern {
        namespace: form::canonical(Some(namespace)),
        group: group.into(),
        name: name.into(),
    })
}

impl Operate for WatchServices {
    fn requirement(&self) -> Requirement {
        let Pattern { namespace, group, .. } = self.pattern.clone();
        let names = Resource::Service { namespace, group, name: "*".into() };
        Requirement::read(names, Consistency::Stale)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let pattern = self.pattern.clone();
        if self.watch.is_some() {
            return Step::Request(edge::Request::Naming(Request::Watch { pattern }));
        }
        let watched = &mut context.client.watched_services;
        match watched.cancel(&self.text) {
            Some(pattern) if !watched.watches(&pattern) => {
                Step::Request(edge::Request::Naming(Request::Unwatch { pattern }))
            }
            Some(_) | None => Step::Respond(context.transport.ok(Empty {})),
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let transport = context.transport;
        match (event, self.watch.take()) {
            (Event::Reply(edge::Reply::Naming(Reply::Done)), None) => {
                Step::Respond(transport.ok(Empty {}))
            }
            (
                Event::Reply(edge::Reply::Naming(Reply::Done)),
                Some(ClientState { names, is_initial }),
            ) => {
                let pattern = &self.pattern;
                let matches = |view: &naming::ServiceView| pattern.matches(&view.key);
                let (namespace, limit) = (Some(&*pattern.namespace), WATCHED_NAMES_MAX + 1);
                let found = context.views.services(namespace, &matches, 0, limit);
                let found: Vec<ServiceKey> = found.items.iter().map(|v| v.key.clone()).collect();
                let (text, pattern) = (self.text.clone(), pattern.clone());
                let watched = &mut context.client.watched_services;
                if watched.watch(text, pattern, &found, names, is_initial) {
                    let text = "fuzzy watch pattern matched count over limit";
                    return Step::Respond(transport.grpc_response(
                        500,
                        TOO_MANY_MATCHES,
                        Some(text),
                        Empty {},
                    ));
                }
                Step::Respond(transport.ok(Empty {}))
            }
            (
                Event::Reply(edge::Reply::Naming(Reply::Refused(
                    refusal @ Refusal::TooManyPatterns { .. },
                ))),
                _,
            ) => {
                let text = refusal_text(&refusal);
                Step::Respond(transport.grpc_response(
                    500,
                    TOO_MANY_PATTERNS,
                    Some(&text),
                    Empty {},
                ))
            }
            (event, _) => fail(event),
        }
    }
}
