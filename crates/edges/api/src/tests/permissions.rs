//! Tests permissions: every kind of client sends the example request of every route in the OpenAPI
//! document.

use super::scripts::{Conversation, call_id};
use crate::{Input, Output};
use access::{Permission, User, View};
use base::NodeId;
use bytes::Bytes;
use edge::{CacheRequest, HostRequest, Login, NodeRead, NodeResponse, Request, SessionEvent};
use serde_json::{Map, Value};
use std::{collections::BTreeSet, path::Path, sync::Arc};

/// User names of the clients in `permissions.txt`. `-` is not logged in, and `guest` has no role.
const CLIENTS: [&str; 5] = ["-", "guest", "reader", "writer", "nacos"];

/// Name of a typical successful reply to a request, for `Conversation::answer`.
fn success(request: &Request) -> &'static str {
    match request {
        Request::Naming(naming::Request::Beat { .. }) => "beat",
        Request::Naming(naming::Request::Verify { .. }) => "verified",
        Request::Naming(naming::Request::SubscribingClients { .. }) => "own subscribers",
        Request::Naming(naming::Request::CountSubscribers { .. }) => "own counts",
        Request::Naming(naming::Request::Providers { .. }) => "providers",
        Request::Naming(naming::Request::Drains { .. }) => "no drains",
        Request::Naming(naming::Request::Preserved { .. }) => "unpreserved",
        Request::Naming(naming::Request::EditInstances { .. }) => "edited",
        Request::Naming(_) => "done",
        Request::Config(config::Request::Write(write)) => match write.action {
            config::Action::Purge { .. } => "purged",
            config::Action::Remove { .. }
            | config::Action::RemoveGray { .. }
            | config::Action::StopRollout { .. } => "config removed",
            _ => "published",
        },
        Request::Config(config::Request::History { .. }) => "rows",
        Request::Config(config::Request::Changes { .. }) => "recorded changes",
        Request::Config(config::Request::Deleted { .. }) => "no deletions",
        Request::Config(config::Request::Listeners { .. }) => "listeners",
        Request::Config(config::Request::CheckMany { .. }) => "accepted",
        Request::Config(config::Request::ReadRollout { .. }) => "rollout",
        Request::Config(_) => "published",
        Request::Access(access::Request::Attempt(_) | access::Request::DirectoryAttempt(_)) => {
            "proceed"
        }
        Request::Access(access::Request::Attempted { .. }) => "attempt-recorded",
        Request::Access(access::Request::Change(_)) => "changed",
        Request::Cluster(membership::Request::MakeToken { .. }) => "token",
        Request::Cluster(membership::Request::TransferLeader(_)) => "leads",
        Request::Cluster(_) => "removed",
        Request::Shards(shards::Request::Plan) => "shards steps",
        Request::Shards(shards::Request::Loads) => "shards loads",
        Request::Shards(shards::Request::RemoveCache(_)) => "shards removed",
        Request::Shards(_) => "shards begun",
        Request::Lock(lock::Request::Acquire { .. }) => "granted",
        Request::Lock(lock::Request::Renew { .. }) => "renewed",
        Request::Lock(lock::Request::Release { .. }) => "released",
        Request::Conditional { write, .. } => success(write),
        Request::Fresh(_) => "fresh",
        Request::Explain { .. } => "events",
        Request::Journal { .. } => "recorded",
        Request::Audit(_) => "no records",
        Request::Agreement => "differed",
        Request::CountClients { .. } => "spread",
        Request::Rebalance { .. } => "shifted",
        Request::Status => "status",
        Request::Backup => "backup",
        Request::Host(HostRequest::Verify { .. }) => "right",
        Request::Host(HostRequest::Hash(_) | HostRequest::Rehash { .. }) => "hashed",
        Request::Host(
            HostRequest::FindClients(_) | HostRequest::Clients { .. } | HostRequest::CloseClient(_),
        ) => "clients",
        Request::Host(HostRequest::Load) => "load",
        Request::Host(HostRequest::NewTokenKey) => "new key",
        Request::Host(HostRequest::AnonymousClients) => "anonymous",
        Request::Host(HostRequest::Reload) => "reloaded",
        Request::Host(HostRequest::Cache(request)) => match request {
            CacheRequest::Status => "cache status",
            CacheRequest::Keys { .. } => "cache keys",
            CacheRequest::Memory { .. } => "cache memory",
            CacheRequest::Key { .. } => "cache key",
            CacheRequest::Write { .. } => "cache set",
            CacheRequest::Export { .. } => "cache export",
            CacheRequest::Import { .. } => "cache import",
            CacheRequest::HotKeys { .. } => "cache hot keys",
            CacheRequest::Slots { .. } => "cache slots",
            CacheRequest::Explain(_) => "cache slot",
            CacheRequest::Restart { .. } => "cache status",
        },
        Request::Host(HostRequest::Pack(_)) => "packed",
        Request::Host(HostRequest::Inspect(_)) => "archive",
        Request::Lock(_) | Request::Host(_) | Request::Read { .. } | Request::Write { .. } => {
            panic!("`success` has no reply to {request:?}")
        }
    }
}

/// Conversation with a node on which every service, config, lock and namespace in the example
/// requests exists.
fn conversation() -> Conversation {
    let mut conversation = Conversation::new(Login::Required);
    let views = &mut conversation.views;
    views.put_namespace("team");
    views.put_service(7, &["10.0.0.1:8080", "10.0.0.2:8080"]);
    views.put_config(7, "a: 1");
    views.put_grays("a: 2");
    views.put_lock();
    views.cluster = Some(super::fake::three_nodes().into());
    views.shards = super::fake_shards::view(&["1/1,2/2"]).into();
    let access: &mut View = Arc::make_mut(&mut views.access);
    super::fake_provider::add_user(access);
    for (user, action) in [("reader", "r"), ("writer", "rw")] {
        access.users.insert(user.into(), User::new("$2b$10$hash".into()));
        access.roles.insert(user.into(), BTreeSet::from([user.into()]));
        let permission =
            |resource: &str| Permission { resource: resource.into(), action: action.into() };
        let permissions = ["public:*:*", "grpc/lock", "cache/*"].map(permission);
        access.permissions.insert(user.into(), permissions.into());
    }
    conversation
}

/// Sends a request. Returns the response.
fn send(user: &str, request: http::request::Builder, body: Bytes) -> http::Response<Bytes> {
    let conversation = conversation();
    let (access, now_ms) = (&conversation.views.access, conversation.now.unix_ms);
    let token = access.issue(user, now_ms, access::TOKEN_TTL, "").expect("a key");
    let request = match user {
        "-" => request,
        _ => request.header("authorization", format!("Bearer {token}")),
    };
    let request = request.body(body).expect("well-formed");
    respond(conversation, Input::Http { call: call_id("1"), forwarded: None, request })
}

/// Gives the session a successful reply to each of its requests, until it responds.
fn respond(mut conversation: Conversation, mut input: Input) -> http::Response<Bytes> {
    loop {
        conversation.step(input);
        let (id, request) = match conversation.poll() {
            Some(Output::Http { response, .. }) => return response,
            Some(Output::StreamStart { head, .. }) => return head.map(|()| Bytes::new()),
            Some(Output::Request { id, request, .. }) => (id, request),
            other => panic!("neither a response nor a request: {other:?}"),
        };
        if matches!(request, Request::Naming(naming::Request::Deregister { .. })) {
            conversation.views.put_service(8, &[]);
        }
        let reply = match request {
            Request::Read { read, .. } => own_response(read),
            Request::Host(HostRequest::NewId) => edge::HostReply::NewId("secret".into()).into(),
            Request::Host(HostRequest::Identity(request, _)) => {
                super::fake_provider::answer(&request)
            }
            Request::Config(config::Request::Review(request)) => {
                super::fake_review::answer(&conversation.views.access, request)
            }
            request => conversation.answer(success(&request)),
        };
        input = SessionEvent::Reply { id, reply }.into();
    }
}

/// Answers a read that is sent to all nodes, as if this node were the only one.
fn own_response(read: NodeRead) -> edge::Reply {
    let response = respond(conversation(), Input::NodeRead { call: call_id("1"), read });
    let body = String::from_utf8(response.body().to_vec()).expect("JSON");
    let response = NodeResponse { status: response.status().as_u16(), headers: Vec::new(), body };
    edge::Reply::Responses { responses: vec![(NodeId(1), response)], silent: Vec::new() }
}

/// Example request of an operation in the document.
fn example(method: &str, path: &str, operation: &Value) -> (http::request::Builder, Bytes) {
    let mut path = path.to_owned();
    let mut query = form_urlencoded::Serializer::new(String::new());
    for parameter in operation["parameters"].as_array().expect("a list") {
        let text = |key: &str| parameter[key].as_str();
        match (text("in"), text("name"), text("example")) {
            (Some("path"), Some(name), Some(value)) => {
                path = path.replace(&format!("{{{name}}}"), value);
            }
            (Some("query"), Some(name), Some(value)) => {
                query.append_pair(name, value);
            }
            _ => {}
        }
    }
    let content = operation["requestBody"]["content"].as_object();
    let body = match content.and_then(|content| content.values().next()) {
        None => String::new(),
        Some(media) => match &media["example"] {
            Value::String(text) => text.clone(),
            json => json.to_string(),
        },
    };
    let uri = format!("{path}?{}", query.finish());
    let method = method.to_ascii_uppercase();
    (http::Request::builder().method(&*method).uri(uri), body.into())
}

/// Compares the table of all routes and clients with the golden file `permissions.txt`. Check each
/// new line: it says who may use the route.
#[test]
fn every_route_permits_exactly_the_recorded_clients() {
    let document = crate::openapi::openapi();
    let row = |name: &str, cells: [String; 5]| {
        let cells = cells.map(|cell| format!("{cell:<7}")).concat();
        format!("{name:<62}{}\n", cells.trim_end())
    };
    let mut table = row("", CLIENTS.map(str::to_owned));
    for (path, operations) in document["paths"].as_object().expect("an object") {
        for (method, operation) in operations.as_object().expect("an object") {
            let name = format!("{} {path}", method.to_ascii_uppercase());
            table += &row(
                &name,
                CLIENTS.map(|user| {
                    let (request, body) = example(method, path, operation);
                    let response = send(user, request, body);
                    check_response(&document, operation, &response, &format!("{name} by {user}"));
                    response.status().as_u16().to_string()
                }),
            );
        }
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/permissions.txt");
    testkit::golden(&path, &table);
}

/// Checks that a response is a success with the documented content, or a denial.
fn check_response(
    document: &Value,
    operation: &Value,
    response: &http::Response<Bytes>,
    place: &str,
) {
    let (status, body) = (response.status().as_u16(), String::from_utf8_lossy(response.body()));
    // A change or a change request does not exist for those who may not read it.
    let is_hidden = status == 404
        && (place.contains("/change-requests/") || place.contains("/config-changes/"));
    assert!(is_hidden || [200, 401, 403].contains(&status), "{place}: {status} {body}");
    let json = &operation["responses"]["200"]["content"]["application/json"];
    // Skips archives, which are not JSON, and streams, whose body is still empty.
    if status == 200 && !body.is_empty() && !json.is_null() {
        let value = serde_json::from_str(&body).expect("JSON");
        check_schema(document, &json["schema"], &value, place);
    }
}

/// Alternatives of a schema. A value must match one of them.
fn variants(schema: &Value) -> impl Iterator<Item = &Value> {
    ["anyOf", "oneOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten()
}

/// Finds the schema of a field: in the schema of the object, or in the alternative whose constants
/// match the object.
fn property<'a>(
    document: &'a Value,
    schema: &'a Value,
    fields: &Map<String, Value>,
    name: &str,
) -> Option<&'a Value> {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(reference.trim_start_matches('#')).expect("a known schema");
        return property(document, target, fields, name);
    }
    let properties = schema["properties"].as_object();
    let is_other = |(name, property): (&String, &Value)| {
        property.get("const").is_some_and(|constant| fields.get(name) != Some(constant))
    };
    if properties.into_iter().flatten().any(is_other) {
        return None;
    }
    let own = properties.and_then(|properties| properties.get(name));
    own.or_else(|| variants(schema).find_map(|variant| property(document, variant, fields, name)))
}

/// Checks a value against its schema. Supports only the schema keywords of this API. An
/// undocumented field is an error.
fn check_schema(document: &Value, schema: &Value, value: &Value, place: &str) {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(reference.trim_start_matches('#')).expect("a known schema");
        return check_schema(document, target, value, place);
    }
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let fits = |name: &Value| name == kind || (name == "integer" && value.is_u64());
    let permitted = match &schema["type"] {
        Value::Null => true,
        Value::Array(names) => names.iter().any(fits),
        name => fits(name),
    };
    assert!(permitted, "{place} is {value}, not {}", schema["type"]);
    for item in value.as_array().into_iter().flatten() {
        check_schema(document, &schema["items"], item, &format!("{place}[]"));
    }
    let is_described = schema["properties"].is_object() || variants(schema).next().is_some();
    let Some(fields) = value.as_object().filter(|_| is_described) else { return };
    for (name, field) in fields {
        let property = property(document, schema, fields, name)
            .unwrap_or_else(|| panic!("{place}.{name} is undocumented"));
        check_schema(document, property, field, &format!("{place}.{name}"));
    }
    for name in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        assert!(fields.contains_key(name), "{place}.{name} is missing");
    }
}
