//! Compares the generated document with the golden file `openapi.json`, and checks the description
//! of every route.

use super::{
    openapi,
    parameters::{self, QueryParameter},
    parse_example,
};
use crate::route::{ROUTES, Route};
use http::{HeaderMap, header};
use std::path::Path;

/// Lists the missing parts of a route's description, and how to add them.
fn missing(route: &Route) -> Vec<String> {
    let description = &route.description;
    let mut missing = Vec::new();
    if description.summary.is_empty() || description.summary.ends_with('.') {
        missing.push("a `.summary(\"…\")` in the imperative, without a full stop".to_owned());
    }
    if description.response.is_none() && description.events.is_none() {
        missing.push("the type of the response: `.returns::<T>()` or `.streams::<T>()`".to_owned());
    }
    if parameters::in_path(route.path).count() != route.path.matches("{}").count() {
        missing.push("a line for the segment in `PATH` of openapi/parameters.rs".to_owned());
        return missing;
    }
    let example = description.body.as_ref().map_or("", |body| body.example);
    match parse_example(route, example, HeaderMap::new()) {
        Ok((_, params)) => {
            let query: Vec<&str> = params.known().map(|(name, _)| name).collect();
            if query.contains(&"watch") && description.events.is_none() {
                missing.push("the type of the events: `.streams::<T>()`".to_owned());
            }
            let unknown = query.into_iter().filter(|name| QueryParameter::find(name).is_none());
            missing.extend(unknown.map(|name| {
                format!("a line for the parameter `{name}` in `QUERY` of openapi/parameters.rs")
            }));
        }
        Err(problem) => missing.push(format!(
            "an example that its parser accepts: `.query(\"…\")` with the required parameters, or \
             `.body::<T>(\"…\")`. It says: {problem:?}"
        )),
    }
    missing
}

#[test]
fn recorded_document_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("openapi.json");
    let text = serde_json::to_string_pretty(&openapi()).expect("the keys are texts");
    testkit::golden(&path, &(text + "\n"));
}

#[test]
fn every_route_is_described() {
    let all = ROUTES.iter().flat_map(|route| {
        let name = format!("{} {}", route.method, route.path);
        missing(route).into_iter().map(move |what| format!("{name} in route.rs needs {what}"))
    });
    let all: Vec<String> = all.collect();
    assert!(all.is_empty(), "{}", all.join("\n"));
}

/// A write must either describe a condition and pass it on, or refuse it.
#[test]
fn no_write_ignores_a_condition() {
    for route in ROUTES.iter().filter(|route| !route.method.is_safe()) {
        let description = &route.description;
        let example = description.body.as_ref().map_or("", |body| body.example);
        for (name, value, is_described) in [
            (header::IF_MATCH, "\"0000000000000007\"", description.header.is_some()),
            (header::IF_NONE_MATCH, "*", description.creates.is_some()),
        ] {
            // The registry has a command for this creation, and the cache for both conditions.
            let is_command = name == header::IF_NONE_MATCH && route.path == "/v1/services/{}"
                || route.path == "/v1/cache/keys/{}";
            let headers = HeaderMap::from_iter([(name, value.parse().expect("plain"))]);
            let taken =
                parse_example(route, example, headers).map(|(plan, _)| plan.conditions.len());
            let expected = is_described.then_some(usize::from(!is_command));
            assert_eq!(taken.ok(), expected, "{} {} with {value}", route.method, route.path);
        }
    }
}

#[test]
fn document_has_each_route_and_no_dangling_reference() {
    let document = openapi();
    let paths = document["paths"].as_object().expect("an object");
    let operations: usize =
        paths.values().map(|path| path.as_object().map_or(0, serde_json::Map::len)).sum();
    assert_eq!(operations, ROUTES.len());
    let text = document.to_string();
    for reference in text.split("\"$ref\":\"#").skip(1) {
        let pointer = reference.split('"').next().expect("a text ends");
        assert!(document.pointer(pointer).is_some(), "{pointer} is missing");
    }
    let registration = &document["paths"]["/v1/services/{service}/instances"]["post"];
    let body = &registration["requestBody"]["content"]["application/json"]["schema"];
    assert_eq!(body["required"], serde_json::json!(["ip", "port"]));
    assert_eq!(registration["description"], "Requires permission to write services.");
}
