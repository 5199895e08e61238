//! JSON body of a gRPC request.
//!
//! Every body can contain a `requestId`, which the response repeats. The other fields depend on the
//! request type. Both are read in one pass, because parsing is a large part of a request's cost.

use crate::{
    Payload, limits,
    routes::grpc,
    wire::{
        error::ApiError,
        json::{self, JsonError},
    },
};
use serde::{
    Deserialize, Deserializer,
    de::{
        DeserializeOwned, DeserializeSeed, Error, IgnoredAny, IntoDeserializer, MapAccess, Visitor,
        value::MapAccessDeserializer,
    },
};
use std::{borrow::Cow, fmt, marker::PhantomData};

const REQUEST_ID: &str = "requestId";
/// Maximum length of a request id. Even the response to a client without a login repeats it.
const REQUEST_ID_BYTES_MAX: usize = 256;

pub(crate) struct RequestJson<'a> {
    json: &'a [u8],
    /// Set when `read` has succeeded.
    request_id: Option<RequestId>,
}

impl<'a> RequestJson<'a> {
    pub(crate) fn of(payload: &'a Payload) -> Self {
        Self { json: grpc::body(payload), request_id: None }
    }

    /// Parses the fields of a request type.
    pub(crate) fn read<T: DeserializeOwned>(&mut self) -> Result<T, ApiError> {
        let WithRequestId { request_id, fields } = json::read(self.json).map_err(parse_error)?;
        if request_id.0.as_ref().is_some_and(|id| id.len() > REQUEST_ID_BYTES_MAX) {
            return Err(ApiError::deserialize().at_limit(plane::limits::NAME_LENGTH));
        }
        self.request_id = Some(request_id);
        Ok(fields)
    }

    /// Returns the request id, if the body has one. Parses the body unless `read` has succeeded.
    ///
    /// # Errors
    /// If the body is not a valid JSON object.
    pub(crate) fn into_request_id(mut self) -> Result<Option<String>, ApiError> {
        if self.request_id.is_none() {
            self.read::<IgnoredAny>()?;
        }
        Ok(self.request_id.and_then(|id| id.0))
    }
}

fn parse_error(error: JsonError) -> ApiError {
    match error {
        JsonError::Excess(excess) => ApiError::deserialize().at_limit(limits::of_json(excess)),
        JsonError::Malformed(_) => ApiError::deserialize(),
    }
}

#[derive(Default, Deserialize)]
#[serde(transparent)]
struct RequestId(#[serde(deserialize_with = "json::text")] Option<String>);

/// Key of a JSON object. It is copied only if it contains escapes.
#[derive(Deserialize)]
#[serde(transparent)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

/// A JSON object, split into its request id and its other fields. `#[serde(flatten)]` cannot do
/// this, because it does not support the raw values that `json::text` reads.
struct WithRequestId<T> {
    request_id: RequestId,
    fields: T,
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for WithRequestId<T> {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_map(ObjectVisitor(PhantomData))
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = WithRequestId<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(self, object: M) -> Result<Self::Value, M::Error> {
        let mut other_fields = OtherFields { object, request_id: None };
        let fields = T::deserialize(MapAccessDeserializer::new(&mut other_fields))?;
        Ok(WithRequestId { request_id: other_fields.request_id.unwrap_or_default(), fields })
    }
}

/// Yields the fields of an object, except the request id, which it stores.
struct OtherFields<M> {
    object: M,
    request_id: Option<RequestId>,
}

impl<'de, M: MapAccess<'de>> OtherFields<M> {
    fn next_other_key(&mut self) -> Result<Option<Cow<'de, str>>, M::Error> {
        while let Some(Key(key)) = self.object.next_key()? {
            if key != REQUEST_ID {
                return Ok(Some(key));
            }
            if self.request_id.replace(self.object.next_value()?).is_some() {
                return Err(M::Error::duplicate_field(REQUEST_ID));
            }
        }
        Ok(None)
    }
}

impl<'de, M: MapAccess<'de>> MapAccess<'de> for OtherFields<M> {
    type Error = M::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, M::Error> {
        let Some(key) = self.next_other_key()? else { return Ok(None) };
        seed.deserialize((*key).into_deserializer()).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, M::Error> {
        self.object.next_value_seed(seed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Deserialize)]
    struct Fields {
        count: u32,
    }

    /// Returns the field `count`, and the request id or `"invalid"`.
    fn read(json: &str) -> (Option<u32>, Option<String>) {
        let mut body = RequestJson { json: json.as_bytes(), request_id: None };
        let count = body.read::<Fields>().ok().map(|fields| fields.count);
        (count, body.into_request_id().unwrap_or_else(|_| Some("invalid".into())))
    }

    #[test]
    fn request_id_is_read_only_at_top_level() {
        for (json, id) in [
            (r#"{"requestId":"7","count":1}"#, Some("7")),
            (r#"{"count":1,"requestId":7}"#, Some("7")),
            (r#"{"\u0063ount":1,"request\u0049d":"7"}"#, Some("7")),
            (r#"{"count":1,"requestId":null}"#, None),
            (r#"{"count":1,"headers":{"requestId":"7"}}"#, None),
        ] {
            assert_eq!(read(json), (Some(1), id.map(str::to_owned)), "{json}");
        }
    }

    #[test]
    fn request_id_is_read_despite_invalid_field() {
        assert_eq!(read(r#"{"count":"x","requestId":"7"}"#), (None, Some("7".into())));
    }

    #[test]
    fn malformed_body_has_no_fields_and_no_request_id() {
        for json in [
            r#"{"count":1,"requestId":"7""#,
            r#"{"count":1,"requestId":{}}"#,
            r#"{"count":1,"requestId":"7","requestId":"8"}"#,
            "[1]",
            "",
        ] {
            assert_eq!(read(json), (None, Some("invalid".into())), "{json}");
        }
    }
}
