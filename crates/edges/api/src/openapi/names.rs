//! The names from which generators make functions and types. Programs depend on them, so a change
//! of these rules breaks the API.

use crate::route::Route;
use serde_json::{Map, Value, json};

/// Paths for which the rule of [`operation_id`] gives no name, or that of another path.
const EXCEPTIONS: [(&str, &str); 2] = [("/v1", "Root"), ("/v1/config-listeners", "ListenerCounts")];

/// The method and the words of the path. A word before a parameter is in the singular, so
/// `GET /v1/configs/{}/history` is `getConfigHistory`.
pub(super) fn operation_id(route: &Route) -> String {
    let method = route.method.as_str().to_ascii_lowercase();
    if let Some((_, name)) = EXCEPTIONS.iter().find(|(path, _)| *path == route.path) {
        return method + name;
    }
    let path = route.path.strip_prefix("/v1").unwrap_or(route.path);
    method + &pascal_case(&path.replace("s/{}", ""))
}

fn pascal_case(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(|word| word[..1].to_ascii_uppercase() + &word[1..]).collect()
}

/// Moves the object within each variant of an enum to a schema of its own, such as
/// `CallerCauseStaleSubscribers`. `openapi-python-client` drops a variant with a nameless object.
pub(super) fn name_nested_objects(mut schemas: Map<String, Value>) -> Map<String, Value> {
    let mut nested = Vec::new();
    for (name, schema) in &mut schemas {
        for variant in schema.get_mut("oneOf").and_then(Value::as_array_mut).into_iter().flatten() {
            let Some(fields) = variant.get_mut("properties").and_then(Value::as_object_mut) else {
                continue;
            };
            let tag = fields.values().find_map(|field| field["const"].as_str()).unwrap_or_default();
            let name = format!("{name}{}", pascal_case(tag));
            for field in fields.values_mut().filter(|field| field["type"] == "object") {
                let reference = json!({ "$ref": format!("#/components/schemas/{name}") });
                nested.push((name.clone(), std::mem::replace(field, reference)));
            }
        }
    }
    for (name, schema) in nested {
        assert!(schemas.insert(name.clone(), schema).is_none(), "two schemas are named {name}");
    }
    schemas
}
