//! Starts or stops watching the services whose names match a pattern: gRPC
//! `NamingFuzzyWatchRequest`.
//!
//! The naming plane first registers the watch. Only then are the matching names read from the
//! views, so a service that is created between the two steps is not missed.
//! `crate::session::fuzzy_watch` sends the names to the client.

use super::refusal_text::refusal_text;
use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, respond},
    session::fuzzy_watch::{
        HELD_NAMES_MAX, WATCHED_NAMES_MAX, exists_for_watchers, read_service_key,
    },
    wire::{
        error::{ApiError, ErrorFormat},
        form, json,
        request_json::RequestJson,
        response::Empty,
    },
};
use access::Resource;
use base::Consistency;
use edge::ask::{self, Failure};
use http::StatusCode;
use naming::{Pattern, Refusal, ServiceKey};
use serde::Deserialize;
use std::{collections::BTreeSet, sync::Arc};

/// Error code for too many watched patterns.
const TOO_MANY_PATTERNS: u16 = 50_310;
/// Error code for a pattern that matches too many names.
const TOO_MANY_MATCHES: u16 = 50_311;

/// State of a watching client: the service names that it already knows, and whether it still waits
/// for the initial list.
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

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let body: Body = json.read()?;
    let text = body.group_key_pattern.unwrap_or_default();
    let pattern = read(&text)?;
    let watch = match body.watch_type.as_deref() {
        None | Some("WATCH") => {
            // In an initial request, `receivedGroupKeys` is ignored, so the client is sent all
            // names.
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
    let Pattern { namespace, group, .. } = pattern.clone();
    let names = Resource::Service { namespace, group, name: "*".into() };
    Ok(Operation::new(Guard::read(names, Consistency::Stale), move |context| match watch {
        // Services whose providers have not returned would be reported as removed.
        Some(known) if !known.names.is_empty() && context.views.awaits_providers() => {
            Err(ApiError::awaiting_providers())
        }
        Some(known) => start(text.into(), pattern, known),
        None => cancel(context, &text),
    }))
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

/// `text` is the pattern as the client wrote it. The client identifies its watch by this text.
fn start(text: Arc<str>, pattern: Pattern, known: ClientState) -> Next {
    Step::try_ask(ask::naming::Watch { pattern: pattern.clone() }, move |context, watching| {
        let refuse = |code, text: &str| {
            respond(context.transport.grpc_response(500, code, Some(text), Empty {}))
        };
        if let Err(Failure::Naming(refusal @ Refusal::TooManyPatterns { .. })) = &watching {
            return refuse(TOO_MANY_PATTERNS, &refusal_text(refusal));
        }
        watching?;
        let matches =
            |view: &naming::ServiceView| exists_for_watchers(view) && pattern.matches(&view.key);
        let found =
            context.views.services(Some(&pattern.namespace), &matches, 0, WATCHED_NAMES_MAX + 1);
        let found: Vec<ServiceKey> = found.items.iter().map(|view| view.key.clone()).collect();
        let watched = &mut context.client.watched_services;
        if watched.watch(text, pattern, &found, known.names, known.is_initial) {
            return refuse(TOO_MANY_MATCHES, "fuzzy watch pattern matched count over limit");
        }
        respond(context.transport.ok(Empty {}))
    })
}

fn cancel(context: &mut Context<'_>, text: &str) -> Next {
    let watched = &mut context.client.watched_services;
    match watched.cancel(text) {
        Some(pattern) if !watched.watches(&pattern) => {
            Step::ask(ask::naming::Unwatch { pattern }, |context, ()| {
                respond(context.transport.ok(Empty {}))
            })
        }
        Some(_) | None => respond(context.transport.ok(Empty {})),
    }
}
