//! The JSON of an agent card. Fields that Trine does not interpret are kept unchanged.

use serde::Serialize;
use serde_json::{Map, Value, json};
use std::mem::discriminant;

/// Registration type of a card whose addresses are those of the registered endpoints.
pub(super) const SERVICE: &str = "SERVICE";
/// Registration type of a card whose addresses are returned as they were released.
pub(super) const URL: &str = "URL";

/// The fields with a card's main address, and their names in an interface.
const ADDRESS_FIELDS: [(&str, &str); 3] = [
    ("url", "url"),
    ("preferredTransport", "protocolBinding"),
    ("protocolVersion", "protocolVersion"),
];
const INTERFACE_LISTS: [&str; 2] = ["supportedInterfaces", "additionalInterfaces"];

/// A card with all the fields that clients cannot do without.
#[derive(Debug, Serialize)]
pub(super) struct Card(Map<String, Value>);

/// The fields of A2A 0.3 that clients parse, each with an example of its type.
///
/// An absent field gets its example, or an empty list, unless its name ends with `?`.
fn shape() -> Value {
    let texts = json!([""]);
    json!({
        "name": "", "version": "", "description": "", "iconUrl?": "", "documentationUrl?": "",
        "defaultInputModes": texts, "defaultOutputModes": texts,
        "provider?": {"organization": "", "url": ""},
        "capabilities": {
            "streaming": false, "pushNotifications": false, "stateTransitionHistory": false,
            "extensions?": [{"uri": "", "description?": "", "required?": false, "params?": {}}],
        },
        "skills": [{
            "id": "", "name": "", "description": "", "tags": texts,
            "examples?": texts, "inputModes?": texts, "outputModes?": texts, "security?": [{}],
        }],
        "additionalInterfaces?": [{"transport": ""}],
        "security?": [{}], "securitySchemes?": {},
        "signatures?": [{"protected": "", "signature": "", "header?": {}}],
    })
}

/// Adds the absent fields of `shape` at any depth. Fails if a value has another JSON type.
fn complete(name: &str, value: &mut Value, shape: &Value) -> Result<(), String> {
    match (value, shape) {
        (Value::Object(fields), Value::Object(shapes)) => complete_fields(fields, shapes),
        (Value::Array(items), Value::Array(shapes)) => {
            let name = format!("each item of {name}");
            items.iter_mut().try_for_each(|item| complete(&name, item, &shapes[0]))
        }
        (value, shape) if discriminant(value) == discriminant(shape) => Ok(()),
        _ => Err(format!("{name} must be {}", type_name(shape))),
    }
}

fn complete_fields(
    fields: &mut Map<String, Value>,
    shapes: &Map<String, Value>,
) -> Result<(), String> {
    // The content of an object without known fields is none of our business.
    fields.retain(|_, value| shapes.is_empty() || !value.is_null());
    for (marked, shape) in shapes {
        let name = marked.trim_end_matches('?');
        if name == marked || fields.contains_key(name) {
            let value = fields.entry(name).or_insert_with(|| match shape {
                Value::Array(_) => json!([]),
                Value::Object(_) => json!({}),
                example => example.clone(),
            });
            complete(&format!("`{name}`"), value, shape)?;
        }
    }
    Ok(())
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Object(_) => "an object",
        Value::Array(_) => "a list",
        Value::Bool(_) => "true or false",
        _ => "a string",
    }
}

impl Card {
    /// Fills in absent fields, because Python and AgentScope require some that other SDKs omit.
    /// The error says which field is wrong.
    pub(super) fn new(mut card: Value) -> Result<Self, String> {
        let has_extended_card = card["capabilities"]["extendedAgentCard"] == true;
        let mut shape = shape();
        shape["supportsAuthenticatedExtendedCard"] = has_extended_card.into();
        // A card of A2A 1.0 has only `supportedInterfaces`, which older clients do not read.
        for (field, source) in ADDRESS_FIELDS {
            shape[field] = card["supportedInterfaces"][0][source].as_str().unwrap_or("").into();
        }
        complete("it", &mut card, &shape)?;
        let Value::Object(fields) = card else { unreachable!("the shape is an object") };
        for list in INTERFACE_LISTS {
            let are_interfaces = |items: &Vec<Value>| items.iter().all(|it| it["url"].is_string());
            if fields.get(list).is_some_and(|it| !it.as_array().is_some_and(are_interfaces)) {
                return Err(format!("`{list}` must be a list of objects with a `url`"));
            }
        }
        Ok(Self(fields))
    }

    /// Checks that a new card names its agent and version, and has an address.
    pub(super) fn check_required(&self) -> Result<(), String> {
        let required = ["name", "version"].into_iter().chain(ADDRESS_FIELDS.map(|it| it.0));
        let missing: Vec<&str> = required.filter(|it| self.text(it).trim().is_empty()).collect();
        if missing.is_empty() { Ok(()) } else { Err(format!("set `{}`", missing.join("`, `"))) }
    }

    /// Value of a string field; empty if there is none.
    pub(super) fn text(&self, field: &str) -> &str {
        self.0.get(field).and_then(Value::as_str).unwrap_or_default()
    }

    pub(super) fn set(&mut self, field: &str, value: impl Into<Value>) {
        self.0.insert(field.to_owned(), value.into());
    }

    /// Replaces all addresses. Callers that know only one use `main`.
    pub(super) fn set_interfaces(&mut self, all: &[Value], main: &Value) {
        for (field, source) in ADDRESS_FIELDS {
            self.set(field, main[source].clone());
        }
        for list in INTERFACE_LISTS {
            self.set(list, all);
        }
    }
}
