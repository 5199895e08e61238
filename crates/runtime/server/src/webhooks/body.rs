//! The JSON that a webhook posts.

use api_types::rfc3339;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::str::FromStr;
use webhook::Event;

/// Maximum length of a value in a template. Chat tools reject long messages, which would hold up
/// all later events.
const VALUE_CHARS_MAX: usize = 500;

const FIELDS: [(&str, Field); 7] = [
    ("type", Field::Type),
    ("timestamp", Field::Timestamp),
    ("actor", Field::Actor),
    ("namespaces", Field::Namespaces),
    ("resource", Field::Resource),
    ("detail", Field::Detail),
    ("revision", Field::Revision),
];

/// The body without a template, in the shape that Standard Webhooks recommends.
pub(super) fn standard(event: &Event) -> String {
    let data = json!({
        "actor": event.actor,
        "namespaces": event.namespaces,
        "resource": event.resource,
        "detail": event.detail,
        "revision": event.index.0,
    });
    json!({ "type": event.kind, "timestamp": rfc3339(event.at_ms), "data": data }).to_string()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Field {
    Type,
    Timestamp,
    Actor,
    Namespaces,
    Resource,
    Detail,
    Revision,
}

impl Field {
    fn named(name: &str) -> Result<Self, String> {
        let found = FIELDS.into_iter().find(|(known, _)| *known == name);
        found.map(|(_, field)| field).ok_or_else(|| {
            let known = FIELDS.map(|(known, _)| known).join(", ");
            format!("`{{{{{name}}}}}` is unknown: use one of {known}")
        })
    }

    fn of(self, event: &Event) -> String {
        match self {
            Self::Type => event.kind.to_string(),
            Self::Timestamp => rfc3339(event.at_ms),
            Self::Actor => event.actor.to_string(),
            Self::Namespaces => Vec::from_iter(event.namespaces.iter().cloned()).join(", "),
            Self::Resource => event.resource.to_string(),
            Self::Detail => event.detail.to_string(),
            Self::Revision => event.index.0.to_string(),
        }
    }
}

/// JSON with placeholders such as `{{actor}}`. All are inside strings, so no value can change its
/// structure.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Template {
    /// Each placeholder, with the text before it.
    parts: Vec<(String, Field)>,
    end: String,
}

impl Template {
    pub(super) fn render(&self, event: &Event) -> String {
        let mut body = String::new();
        for (text, field) in &self.parts {
            let quoted = Value::from(shortened(field.of(event))).to_string();
            body.push_str(text);
            body.push_str(&quoted[1..quoted.len() - 1]);
        }
        body + &self.end
    }
}

impl FromStr for Template {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // Valid JSON can contain `{{` only inside a string, and never in an escape sequence.
        serde_json::from_str::<IgnoredAny>(text).map_err(|why| {
            format!("{why}: write JSON, with each placeholder inside a JSON string")
        })?;
        let mut parts = Vec::new();
        let mut rest = text;
        while let Some((before, opened)) = rest.split_once("{{") {
            let (name, after) = opened.split_once("}}").ok_or("a placeholder lacks its `}}`")?;
            parts.push((before.to_owned(), Field::named(name.trim())?));
            rest = after;
        }
        Ok(Self { parts, end: rest.to_owned() })
    }
}

fn shortened(mut value: String) -> String {
    if let Some((end, _)) = value.char_indices().nth(VALUE_CHARS_MAX) {
        value.truncate(end);
        value.push('…');
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_values_stay_inside_their_strings() {
        let hostile = "\",\"channel\":\"x\n{{type}}\\";
        let event = Event {
            detail: hostile.into(),
            resource: "订".repeat(9000).into(),
            index: base::LogIndex(1),
            part: 0,
            at_ms: 2,
            kind: "config.publish".into(),
            actor: "ann".into(),
            namespaces: ["prod".into()].into(),
        };
        let template: Template =
            r#"{"a":{"b":"{{ detail }}"},"c":"{{resource}}"}"#.parse().expect("valid");
        let body: Value = serde_json::from_str(&template.render(&event)).expect("JSON");
        assert_eq!(body, json!({ "a": { "b": hostile }, "c": "订".repeat(VALUE_CHARS_MAX) + "…" }));
    }
}
