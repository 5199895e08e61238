//! Long poll of v1: `POST /v1/cs/configs/listener`.
//!
//! The client sends config keys, each with the md5 of its copy. The server delays the response
//! until the current md5 of a key differs from the client's md5, or until the hold time (the
//! maximum delay) expires.

use super::{
    fields::resource,
    listen::{held_md5, too_many},
    version::Version,
};
use crate::{
    LISTENED_KEYS_MAX,
    operation::{Context, End, Guard, Next, Operation, Step, check, respond},
    wire::{
        error::{ApiError, ErrorFormat},
        form::{self, Form},
        response::{self, Response},
    },
};
use access::Action;
use base::{Consistency, Duration};
use config::{Audience, ConfigKey, Request};
use edge::{CallId, ask};
use form_urlencoded::byte_serialize;
use http::StatusCode;
use std::{collections::BTreeSet, sync::Arc};

/// Separates the fields of a line.
const FIELD_SEPARATOR: char = '\u{2}';
const LINE_SEPARATOR: char = '\u{1}';
/// The response is sent this long before the client's timeout expires.
pub(crate) const RESPONSE_MARGIN: Duration = Duration::from_millis(500);
/// Minimum hold time, even if the client requests less. If `Limits::poll_hold_max` is smaller, that
/// limit applies.
pub(crate) const HOLD_MIN: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct LongPoll {
    items: Vec<Item>,
    /// Name and version of the SDK; empty if the client did not send them.
    agent: Arc<str>,
    /// Name of the application; empty if the client did not send it.
    application: Arc<str>,
    /// Time to hold the response while nothing changes; `None` means that the response is sent at
    /// once.
    hold: Option<Duration>,
    /// Whether the changed keys are returned in headers instead of the body. The oldest clients
    /// expect this; they are recognized by the missing `Long-Pulling-Timeout` header.
    in_headers: bool,
}

#[derive(Debug)]
struct Item {
    key: ConfigKey,
    /// Namespace as the client wrote it; empty if it is absent.
    tenant: String,
    md5: Arc<str>,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let Some(lines) = form.get("Listening-Configs").filter(|lines| !lines.is_empty()) else {
        return Err(ApiError::caused("invalid probeModify"));
    };
    let items = read(lines)?;
    let timeout = form.header("Long-Pulling-Timeout");
    let no_hold = form.header("Long-Pulling-Timeout-No-Hangup") == Some("true");
    let hold = timeout.filter(|_| !no_hold).map(|text| {
        let requested = Duration::from_millis(text.parse().unwrap_or(30_000));
        requested.saturating_sub(RESPONSE_MARGIN).max(HOLD_MIN)
    });
    let agent = form.header("user-agent").or_else(|| form.header("client-version"));
    Ok(LongPoll {
        items,
        agent: agent.unwrap_or_default().into(),
        application: form.header("client-appname").unwrap_or_default().into(),
        hold,
        in_headers: timeout.is_none(),
    }
    .into_operation())
}

/// Parses the lines of a long poll. Each has the form `dataId ^2 group ^2 md5 [^2 tenant] ^1`,
/// where `^2` is `FIELD_SEPARATOR` and `^1` is `LINE_SEPARATOR`.
fn read(lines: &str) -> Result<Vec<Item>, ApiError> {
    let malformed = || {
        let status = StatusCode::INTERNAL_SERVER_ERROR;
        ApiError::new(ErrorFormat::Framework, status, 500, "invalid probeModify")
    };
    let mut items = Vec::new();
    for line in lines.split(LINE_SEPARATOR).filter(|line| !line.trim().is_empty()) {
        if items.len() >= LISTENED_KEYS_MAX {
            return Err(too_many(LISTENED_KEYS_MAX));
        }
        let fields: Vec<&str> = line.split(FIELD_SEPARATOR).collect();
        let (data_id, group, md5, tenant) = match fields[..] {
            [data_id, group, md5] => (data_id, group, md5, ""),
            [data_id, group, md5, tenant] => (data_id, group, md5, tenant.trim()),
            _ => return Err(malformed()),
        };
        if data_id.is_empty() || group.is_empty() {
            return Err(malformed());
        }
        check::data_id(data_id)?;
        check::group(group)?;
        check::namespace(tenant)?;
        let namespace = form::canonical(Some(tenant));
        let key = ConfigKey { namespace, group: group.into(), data_id: data_id.into() };
        items.push(Item { key, tenant: tenant.into(), md5: held_md5(md5) });
    }
    if items.is_empty() { Err(malformed()) } else { Ok(items) }
}

/// Returns the number that identifies a long poll as a listener in the config plane. It is unique
/// within the connection, and never 0, which is reserved for the gRPC stream (`STREAM_LISTENER`).
pub(crate) fn listener_of(call: CallId) -> u64 {
    call.0 + 1
}

impl LongPoll {
    fn into_operation(self) -> Operation {
        let resources = self.items.iter().map(|item| resource(&item.key)).collect();
        let guard = Guard::all(Action::Read, resources, Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(self, context: &mut Context<'_>) -> Next {
        let limit = context.facts.limits.listened_keys_max;
        if self.items.len() > limit {
            return Err(too_many(limit));
        }
        let Some(hold) = self.hold else {
            return respond(self.response(&self.changed_keys(context)));
        };
        let listener = listener_of(context.call.id);
        let items = self.items.iter().map(|item| (item.key.clone(), item.md5.clone())).collect();
        let (agent, application) = (self.agent.clone(), self.application.clone());
        let audience = Audience { agent, application, ..context.audience() };
        let poll = Arc::new(self);
        context.call.poll = Some(Arc::clone(&poll));
        context.call.release = Some(Request::Unlisten { listener, keys: Vec::new() });
        let is_confirmed = context.is_current();
        let listen = ask::config::Listen { listener, items, audience, is_confirmed };
        Step::ask(listen, move |context, changed| {
            if !changed.is_empty() {
                return respond(poll.response(&changed));
            }
            let hold = hold.min(context.facts.limits.poll_hold_max);
            Ok(Step::Done(End::Hold(context.now.instant.after(hold))))
        })
    }

    fn changed_keys(&self, context: &Context<'_>) -> Vec<ConfigKey> {
        if !context.is_current() {
            return Vec::new();
        }
        let audience = context.audience();
        let is_changed = |item: &&Item| {
            let is_kept =
                config::has_content(&item.md5) && context.views.is_config_unknown(&item.key);
            if is_kept {
                return false;
            }
            let current = Version::visible(context.views, &item.key, &audience);
            current.as_ref().map_or("", |version| &version.entry().md5) != &*item.md5
        };
        self.items.iter().filter(is_changed).map(|item| item.key.clone()).collect()
    }

    pub(crate) fn response(&self, changed: &[ConfigKey]) -> Response {
        let changed: BTreeSet<&ConfigKey> = changed.iter().collect();
        let mut lines = String::new();
        let mut old_lines = String::new();
        for item in self.items.iter().filter(|item| changed.contains(&item.key)) {
            let Item { key: ConfigKey { group, data_id, .. }, tenant, .. } = item;
            lines.push_str(&format!("{data_id}{FIELD_SEPARATOR}{group}"));
            if !tenant.is_empty() {
                lines.push_str(&format!("{FIELD_SEPARATOR}{tenant}"));
            }
            lines.push(LINE_SEPARATOR);
            old_lines.push_str(&format!("{data_id}:{group};"));
        }
        let encoded: String = byte_serialize(lines.as_bytes()).collect();
        // Nacos ends the body with a line break, which clients remove.
        let in_body = !self.in_headers && !lines.is_empty();
        let body = if in_body { format!("{encoded}\n") } else { String::new() };
        let mut response = response::http(StatusCode::OK, Some(response::JSON_UTF8), body);
        if self.in_headers && !lines.is_empty() {
            response::add_header(&mut response, "probe-modify-response", &old_lines);
            response::add_header(&mut response, "probe-modify-response-new", &encoded);
        }
        response::add_header(&mut response, "cache-control", "no-cache,no-store");
        Response::Http(response)
    }
}
