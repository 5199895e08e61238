//! Writes the OpenAPI document of the API, `openapi.json`. This module is compiled only for tests;
//! the server embeds the generated file.
//!
//! Parameters and permissions are found by running each route's parser on an example request.
//! Schemas are derived from the types in `api`. So these parts always match the server. The
//! response type of each route is declared by hand in `route`, and the compiler does not check it
//! against the operation. The test in `tests/permissions.rs` checks the JSON response to each
//! example request against its schema.

mod names;
mod parameters;
mod tests;

use crate::{
    operation::{ARCHIVE, BINARY, HttpRequest, Plan},
    params::Params,
    problem,
    review::ReviewOptions,
    route::{ROUTES, Route, SchemaOf, TokenRule},
};
use access::{Action, Resource};
use api_types::Problem;
use bytes::Bytes;
use edge::{CallId, Right};
use http::HeaderMap;
use parameters::{PathParameter, QueryParameter};
use schemars::{
    Schema,
    generate::{SchemaGenerator, SchemaSettings},
    transform::RecursiveTransform,
};
use serde_json::{Map, Value, json};

const INTRODUCTION: &str = "Service registry and config center. Errors are `application/problem+json`. Every \
    response has headers that describe how fresh its data is: `X-Trine-Consistency`, `X-Trine-Staleness-Ms`, \
    `X-Trine-Index` and `X-Trine-Served-By`. If the leader has not confirmed a read that needed it, \
    `X-Trine-Consistency-Reason` is `no-leader`, `slow-leader`, `catching-up` or `overload`.";

/// OpenAPI 3.1 document of the API.
pub(crate) fn openapi() -> Value {
    let settings = SchemaSettings::draft2020_12().for_serialize().with(|settings| {
        settings.definitions_path = "/components/schemas".into();
        settings.meta_schema = None;
        settings.transforms.push(Box::new(RecursiveTransform(omit_instead_of_null)));
    });
    let mut schemas = settings.into_generator();
    let mut paths = Map::new();
    for route in ROUTES {
        let path = paths.entry(documented_path(route)).or_insert_with(|| json!({}));
        path[route.method.as_str().to_ascii_lowercase()] = operation(route, &mut schemas);
    }
    let problem = schemas.subschema_for::<Problem>();
    let problem = json!({
        "description": "The request failed. `code` is stable, the texts are for people.",
        "content": { "application/problem+json": { "schema": problem } },
    });
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Trine", "version": "1", "description": INTRODUCTION },
        "paths": paths,
        "components": {
            "schemas": names::name_nested_objects(schemas.take_definitions(true)),
            "responses": { "Problem": problem },
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
        },
        "security": [{ "token": [] }],
    })
}

/// Removes `null` from the optional fields of a response. `schemars` permits it for every `Option`,
/// but a field is optional only if the server omits it instead of sending `null`.
fn omit_instead_of_null(schema: &mut Schema) {
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten();
    for (_, field) in fields.filter(|(name, _)| !required.contains(&json!(name))) {
        let Some(field) = field.as_object_mut() else { continue };
        if let Some([kind, null]) = field.get("type").and_then(Value::as_array).map(Vec::as_slice)
            && null == "null"
        {
            field["type"] = kind.clone();
        }
        if let Some([Value::Object(some), none]) =
            field.get("anyOf").and_then(Value::as_array).map(Vec::as_slice)
            && none["type"] == "null"
        {
            field.extend(some.clone());
            field.remove("anyOf");
        }
    }
}

/// Parses the example request of a route. Returns the parsed request, and the parameters that the
/// parser has read.
fn parse_example(
    route: &Route,
    body: &'static str,
    headers: HeaderMap,
) -> Result<(Plan, Params), problem::Problem> {
    let segments = parameters::in_path(route.path).map(|found| found.example.to_owned());
    let mut request = HttpRequest {
        call: CallId(1),
        segments: segments.collect(),
        params: Params::parse(route.description.query)?,
        headers,
        body: Bytes::from_static(body.as_bytes()),
        uri: http::Uri::default(),
        node_only: true,
        is_part: false,
        conditions: Vec::new(),
    };
    let plan = route.plan(&mut request)?;
    request.params.finish()?;
    Ok((plan, request.params))
}

fn operation(route: &Route, schemas: &mut SchemaGenerator) -> Value {
    let description = &route.description;
    let example = description.body.as_ref().map_or("", |body| body.example);
    let (plan, params) = parse_example(route, example, HeaderMap::new())
        .expect("a test parses the examples of all routes");
    let mut parameters: Vec<Value> =
        parameters::in_path(route.path).map(PathParameter::document).collect();
    parameters.extend(params.known().filter_map(|(name, required)| {
        let example = parameters::example(description.query, name);
        Some(QueryParameter::find(name)?.document(required, example))
    }));
    if route.can_ask_node() {
        parameters.extend(QueryParameter::find("node").map(|node| node.document(false, None)));
    }
    if route.path.split('/').nth(2) == Some("cache") {
        parameters.extend(QueryParameter::find("cache").map(|cache| cache.document(false, None)));
    }
    let header = description.header.map(|(name, text)| (name, text.to_owned()));
    let creates = |object| ("If-None-Match", format!("`*` fails if the {object} exists"));
    for (name, text) in header.into_iter().chain(description.creates.map(creates)) {
        let schema = json!({ "type": "string" });
        parameters
            .push(json!({ "name": name, "in": "header", "description": text, "schema": schema }));
    }
    let mut operation = json!({
        "operationId": names::operation_id(route),
        "summary": description.summary,
        "description": permission(&plan.requirement.right, route.token),
        "tags": [route.path.split('/').nth(2).unwrap_or("probes")],
        "parameters": parameters,
        "responses": responses(route, &plan.requirement.right, schemas),
    });
    if description.body.is_some() {
        operation["requestBody"] = request_body(route);
    }
    match route.token {
        TokenRule::Required => {}
        TokenRule::Optional => operation["security"] = json!([{}, { "token": [] }]),
        TokenRule::Ignored => operation["security"] = json!([]),
    }
    operation
}

/// Path with names instead of `{}`.
fn documented_path(route: &Route) -> String {
    let mut parts = route.path.split("{}");
    let mut path = parts.next().unwrap_or_default().to_owned();
    for (parameter, rest) in parameters::in_path(route.path).zip(parts) {
        path += &format!("{{{}}}{rest}", parameter.name);
    }
    path
}

/// Sentence about the right that a route requires.
fn permission(right: &Right, token: TokenRule) -> String {
    let (action, resource) = match right {
        Right::Everyone if token == TokenRule::Required => {
            return "Permitted to every user.".into();
        }
        Right::Everyone => return "Requires no login.".into(),
        Right::To(action, resource) => (*action, Some(resource)),
        Right::ToAll(action, resources) => (*action, resources.first()),
        Right::List(_) => return "Returns only the items that the user may read.".into(),
        Right::Cache(usage) => (usage.action(), None),
    };
    let verb = match action {
        Action::Read => "read",
        Action::Write => "write",
    };
    let object = match resource {
        Some(Resource::Service { .. }) => "services",
        Some(Resource::Config { .. }) => "configs",
        Some(Resource::Lock(_)) => "locks",
        Some(Resource::Namespaces) => "namespaces",
        Some(Resource::Password(_) | Resource::Accounts) => "users and roles",
        Some(Resource::Server) => "the server",
        Some(Resource::Backup) => "backups",
        None if matches!(right, Right::Cache(_)) => "cache",
        None => return "The required permission depends on the item.".into(),
    };
    format!("Requires permission to {verb} {object}.")
}

fn request_body(route: &Route) -> Value {
    let Some(body) = &route.description.body else { return Value::Null };
    let (schema, example) = match body.schema {
        // The schema is inlined instead of shared, because a type can have different optional
        // fields in a request and in a response.
        Some(schema) => {
            let settings = SchemaSettings::draft2020_12().with(|settings| {
                settings.inline_subschemas = true;
                settings.meta_schema = None;
            });
            let example = serde_json::from_str(body.example).unwrap_or_default();
            (json!((schema.add_to)(&mut settings.into_generator())), example)
        }
        None if body.media_type == ARCHIVE => (bytes_schema(), Value::from(body.example)),
        None => (json!({ "type": "string" }), Value::from(body.example)),
    };
    let required = parse_example(route, "", HeaderMap::new()).is_err();
    let mut content = json!({ body.media_type: { "schema": schema, "example": example } });
    if body.schema.is_none() {
        // The server ignores the media type, and some generators send bytes only with this one.
        content[BINARY] = json!({ "schema": bytes_schema(), "example": example });
    }
    json!({ "required": required, "content": content })
}

fn bytes_schema() -> Value {
    json!({ "type": "string", "format": "binary" })
}

fn responses(route: &Route, right: &Right, schemas: &mut SchemaGenerator) -> Value {
    let mut content = Map::new();
    let mut add = |media_type: &str, schema: Option<SchemaOf>| {
        let Some(schema) = schema else { return };
        let schema = match json!((schema.add_to)(schemas)) {
            _ if [ARCHIVE, BINARY].contains(&media_type) => bytes_schema(),
            // Generators reject `true`, the schema of any JSON.
            Value::Bool(_) => json!({ "type": "object" }),
            schema => schema,
        };
        content.insert(media_type.to_owned(), json!({ "schema": schema }));
        if media_type == ARCHIVE {
            // Some generators return bytes only for this media type.
            content.insert(BINARY.to_owned(), json!({ "schema": schema }));
        }
    };
    add(route.description.response_media_type, route.description.response);
    add(route.description.stream_media_type, route.description.events);
    let mut responses = json!({
        "200": { "description": "Done.", "content": content },
        "default": { "$ref": "#/components/responses/Problem" },
    });
    if route.review == ReviewOptions::RequestOrBypass {
        let schema = schemas.subschema_for::<api_types::ChangeRequestSummary>();
        responses["202"] = json!({
            "description": "With `request`: the change waits for a review.",
            "content": { "application/json": { "schema": schema } },
        });
    }
    if route.token != TokenRule::Ignored {
        responses["401"] = json!({ "$ref": "#/components/responses/Problem" });
    }
    if !matches!(right, Right::Everyone) {
        responses["403"] = json!({ "$ref": "#/components/responses/Problem" });
    }
    responses
}
