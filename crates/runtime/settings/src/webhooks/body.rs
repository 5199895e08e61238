//! The JSON that a webhook posts.

use api_types::rfc3339;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::str::FromStr;
use webhook::Event;

/// Maximum size of a value in a template. Chat tools reject long messages, which would hold up all
/// later events. Three such values fit into the 2,048 bytes that WeCom allows.
const VALUE_BYTES_MAX: usize = 600;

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
pub fn standard(event: &Event) -> String {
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
pub struct Template {
    /// Each placeholder, with the text before it.
    parts: Vec<(String, Field)>,
    end: String,
}

impl Template {
    /// The body for an event.
    pub fn render(&self, event: &Event) -> String {
        let mut body = String::new();
        for (text, field) in &self.parts {
            let value = shortened(without_mentions(&field.of(event)), VALUE_BYTES_MAX);
            let quoted = Value::from(value).to_string();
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

/// Replaces the characters that begin a mention or a link with their full-width forms. Chat tools
/// act on `<@boss>`, `<!channel>`, `<at user_id="all">` and `@all` even in plain text, and have no
/// escape in common. `a < b` and `ann@example.com` stay as they are.
fn without_mentions(value: &str) -> String {
    let begins_no_tag = |next: char| next == ' ' || next == '=' || next.is_ascii_digit();
    let ends_word = |previous: char| previous.is_ascii_alphanumeric();
    let replace = |(at, character)| match character {
        '<' if !value[at + 1..].starts_with(begins_no_tag) => '＜',
        '@' if !value[..at].ends_with(ends_word) => '＠',
        other => other,
    };
    value.char_indices().map(replace).collect()
}

/// Cuts a longer text to at most `bytes_max` bytes, including a final `…`.
pub fn shortened(mut text: String, bytes_max: usize) -> String {
    if text.len() > bytes_max {
        let end = (0..=bytes_max - '…'.len_utf8()).rfind(|end| text.is_char_boundary(*end));
        text.truncate(end.expect("0 is a boundary"));
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(text: &str) -> Event {
        Event {
            index: base::LogIndex(1),
            part: 0,
            at_ms: 2,
            kind: "config.request.withdraw".into(),
            actor: text.into(),
            namespaces: [text.into()].into(),
            resource: text.into(),
            detail: text.into(),
        }
    }

    fn render(template: &str, event: &Event) -> Value {
        let template: Template = template.parse().expect("valid");
        serde_json::from_str(&template.render(event)).expect("JSON")
    }

    #[test]
    fn hostile_values_stay_inside_their_strings() {
        let hostile = "\",\"channel\":\"x\n{{type}}\\";
        let event = Event { resource: "订".repeat(9000).into(), ..event(hostile) };
        let body = render(r#"{"a":{"b":"{{ detail }}"},"c":"{{resource}}"}"#, &event);
        assert_eq!(body, json!({ "a": { "b": hostile }, "c": "订".repeat(199) + "…" }));
    }

    #[test]
    fn only_the_template_can_mention_people() {
        for (value, expected) in [
            ("<@boss>", "＜＠boss>"),
            ("<!channel> <#C1> <https://a|b>", "＜!channel> ＜#C1> ＜https://a|b>"),
            (r#"<at user_id="all"></at>"#, r#"＜at user_id="all">＜/at>"#),
            ("@all 请看@13800001111 <", "＠all 请看＠13800001111 ＜"),
            ("ann@example.com: a < b, c<=1, d<2", "ann@example.com: a < b, c<=1, d<2"),
        ] {
            let body = render(r#""<@oncall> {{detail}}""#, &event(value));
            assert_eq!(body, format!("<@oncall> {expected}"));
        }
    }

    /// WeCom has the lowest limit. Slack allows 3,000 characters.
    #[test]
    fn templates_of_the_manual_fit_into_a_chat_message() {
        const WECOM_BYTES_MAX: usize = 2_048;
        for (page, text_at) in [
            (include_str!("../../../../../docs/operate/webhooks.md"), "/blocks/0/text/text"),
            (include_str!("../../../../../docs/zh/operate/webhooks.md"), "/text/content"),
        ] {
            let line = page.lines().find_map(|line| line.strip_prefix("template = "));
            let template = line.expect("an example").trim_matches('\'');
            for character in ["x", "订", "😀", "<"] {
                let body = render(template, &event(&character.repeat(9000)));
                let text = body.pointer(text_at).and_then(Value::as_str).expect("a text");
                assert!(text.len() <= WECOM_BYTES_MAX, "{} bytes of {character}", text.len());
            }
        }
    }
}
