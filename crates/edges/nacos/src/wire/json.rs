//! Parser for untrusted JSON. Limits its structure, and is as lenient about types as Jackson, the
//! JSON library of Nacos.

use edge::JsonExcess;
use serde::{Deserialize, Deserializer, de::DeserializeOwned, de::Error};
use serde_json::value::RawValue;
use std::{collections::BTreeMap, sync::Arc};

/// Reason why a text is not the expected JSON.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JsonError {
    #[error(transparent)]
    Excess(#[from] JsonExcess),
    /// Not JSON, or of the wrong type.
    #[error("{0}")]
    Malformed(String),
}

pub(crate) fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    edge::check_json(bytes)?;
    serde_json::from_slice(bytes).map_err(|error| JsonError::Malformed(error.to_string()))
}

/// Reads an object whose keys may repeat. As in Jackson, the last value of a key counts.
///
/// Java clients can write the key `type` twice: once as a normal field, and once to name the
/// subclass of the object.
pub(crate) fn read_polymorphic<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    let fields: BTreeMap<String, Box<RawValue>> = read(bytes)?;
    read(&serde_json::to_vec(&fields).expect("the keys are strings"))
}

/// Reads a string field. As in Jackson, it can be absent, null, a number or a boolean.
pub(crate) fn text<'de, D: Deserializer<'de>>(source: D) -> Result<Option<String>, D::Error> {
    scalar(<&RawValue>::deserialize(source)?).map_err(D::Error::custom)
}

/// Reads a value without building the content of an object or array, which becomes an empty array.
fn shallow<'de, D: Deserializer<'de>>(source: D) -> Result<serde_json::Value, D::Error> {
    let json = <&RawValue>::deserialize(source)?.get();
    serde_json::from_str(if json.starts_with(['{', '[']) { "[]" } else { json })
        .map_err(D::Error::custom)
}

/// Reads a boolean field. It can be absent, null, an integer (only 0 is false), or one of the
/// strings that Jackson accepts.
pub(crate) fn boolean<'de, D: Deserializer<'de>>(source: D) -> Result<Option<bool>, D::Error> {
    match shallow(source)? {
        serde_json::Value::Null => return Ok(None),
        serde_json::Value::Bool(value) => return Ok(Some(value)),
        serde_json::Value::Number(number) if !number.is_f64() => {
            return Ok(Some(number.as_u64() != Some(0)));
        }
        serde_json::Value::String(text) => match text.trim() {
            "true" | "True" | "TRUE" => return Ok(Some(true)),
            "false" | "False" | "FALSE" | "null" | "" => return Ok(Some(false)),
            _ => {}
        },
        _ => {}
    }
    Err(D::Error::custom("not a boolean"))
}

/// Reads a number field. It can be absent, null, or a string that contains a number.
pub(crate) fn number<'de, D: Deserializer<'de>>(source: D) -> Result<Option<f64>, D::Error> {
    match shallow(source)? {
        serde_json::Value::Null => Ok(None),
        serde_json::Value::Number(number) => Ok(number.as_f64()),
        serde_json::Value::String(text) => {
            text.trim().parse().map(Some).map_err(|_| D::Error::custom("not a number"))
        }
        _ => Err(D::Error::custom("not a number")),
    }
}

/// Reads a map of strings. Null values are dropped.
pub(crate) fn texts<'de, D: Deserializer<'de>>(
    source: D,
) -> Result<BTreeMap<Arc<str>, Arc<str>>, D::Error> {
    let map = Option::<BTreeMap<String, &RawValue>>::deserialize(source)?;
    let mut texts = BTreeMap::new();
    for (key, value) in map.unwrap_or_default() {
        if let Some(value) = scalar(value).map_err(D::Error::custom)? {
            texts.insert(Arc::from(key), Arc::from(value));
        }
    }
    Ok(texts)
}

/// Converts a value to a string; `None` for null. A number keeps its original text, so that a
/// version number such as `1.10` does not become `1.1`.
fn scalar(value: &RawValue) -> Result<Option<String>, JsonError> {
    let json = value.get();
    match json.as_bytes().first() {
        // A raw value is valid JSON, so a string without escapes is the text between its quotes.
        Some(b'"') if !json.as_bytes().contains(&b'\\') => {
            Ok(Some(json[1..json.len() - 1].to_owned()))
        }
        Some(b'"') => serde_json::from_str(json)
            .map(Some)
            .map_err(|error| JsonError::Malformed(error.to_string())),
        Some(b'{' | b'[') => Err(JsonError::Malformed("not a text".to_owned())),
        Some(b'n') => Ok(None),
        _ => Ok(Some(json.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_over_depth_limit_is_refused() {
        let nested = |n: usize| format!("{}{}", "[".repeat(n), "]".repeat(n));
        assert!(read::<serde_json::Value>(nested(64).as_bytes()).is_ok());
        assert_eq!(read::<serde_json::Value>(nested(65).as_bytes()), Err(JsonExcess::Depth.into()));
        let texts = format!("[\"{}\\\"[\"]", "[".repeat(100));
        assert!(read::<serde_json::Value>(texts.as_bytes()).is_ok());
        assert_eq!(read::<serde_json::Value>(&b"[".repeat(100_000)), Err(JsonExcess::Depth.into()));
    }

    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Fields {
        #[serde(deserialize_with = "texts")]
        texts: BTreeMap<Arc<str>, Arc<str>>,
        #[serde(deserialize_with = "text")]
        text: Option<String>,
        #[serde(deserialize_with = "boolean")]
        boolean: Option<bool>,
    }

    #[test]
    fn number_read_as_text_keeps_its_characters() {
        for (value, expected) in [
            ("1.10", Some("1.10")),
            ("2.0", Some("2.0")),
            ("1e3", Some("1e3")),
            ("-0", Some("-0")),
            ("12345678901234567890123", Some("12345678901234567890123")),
            ("true", Some("true")),
            (r#""\u0061\n""#, Some("a\n")),
            ("null", None),
        ] {
            let fields = format!(r#"{{"text": {value} , "texts":{{"k" : {value} }}}}"#);
            let fields: Fields = read(fields.as_bytes()).unwrap();
            assert_eq!(fields.text.as_deref(), expected, "{value}");
            assert_eq!(fields.texts.get("k").map(|text| &**text), expected, "{value}");
        }
        for value in ["[]", "{}", "01", "1.", "+1", r#""\ud800""#, "nul"] {
            assert!(read::<Fields>(format!(r#"{{"text":{value}}}"#).as_bytes()).is_err());
            assert!(read::<Fields>(format!(r#"{{"texts":{{"k":{value}}}}}"#).as_bytes()).is_err());
        }
    }

    #[test]
    fn last_value_of_repeated_key_counts() {
        #[derive(Deserialize)]
        struct Selector {
            r#type: String,
        }
        let text = br#"{"type":"NoneSelector","type":"none"}"#;
        assert_eq!(read_polymorphic::<Selector>(text).unwrap().r#type, "none");
    }

    #[test]
    fn boolean_is_read_as_by_jackson() {
        let read = |value| read::<Fields>(format!(r#"{{"boolean":{value}}}"#).as_bytes());
        for value in ["true", r#""true""#, r#""True""#, r#"" TRUE ""#, "1", "-1", "2"] {
            assert_eq!(read(value).unwrap().boolean, Some(true), "{value}");
        }
        for value in ["false", r#""false""#, r#""False""#, r#""""#, r#"" ""#, r#""null""#, "0"] {
            assert_eq!(read(value).unwrap().boolean, Some(false), "{value}");
        }
        assert_eq!(read("null").unwrap().boolean, None);
        for value in [r#""yes""#, r#""tRUE""#, r#""1""#, "0.0", "1.5", "[]", "{}"] {
            assert!(read(value).is_err(), "{value}");
        }
    }
}
