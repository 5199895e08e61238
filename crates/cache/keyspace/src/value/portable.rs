//! Values in the RDB format: for `DUMP`, files and replicas.

use super::{Element, Hash, List, Set, Side, SortedSet, Stream, Text, Value};
use crate::{
    location::KeyHasher,
    object::Object,
    segment::{Content, INLINE_MAX, NEVER, Stored},
    strings::VALUE_BYTES_MAX,
    table::ReadCursor,
    value::Collection,
};
use rdb::{Dialect, Error, Form, Kind};
use triomphe::Arc;

/// `write_part` stops after it has written this many bytes. The last element can exceed the limit.
const PART_BYTES: usize = 64 * 1024;

impl Stored<'_, Value> {
    pub fn form(&self, dialect: Dialect) -> Form {
        match self {
            Self::Bytes(_) | Self::Object(Value::Text(_)) => Form::Plain(Kind::String),
            Self::Object(Value::List(_)) => Form::Plain(Kind::List),
            Self::Object(Value::Set(_)) => Form::Plain(Kind::Set),
            Self::Object(Value::SortedSet(_)) => Form::Plain(Kind::SortedSet),
            Self::Object(Value::Stream(_)) => Form::Plain(Kind::Stream),
            Self::Object(Value::Hash(hash)) => Form::hash(hash.expires_since(), dialect),
        }
    }

    /// Name of the type, as `TYPE` shows it.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Bytes(_) => "string",
            Self::Object(value) => value.type_name(),
        }
    }

    /// Number of elements. A string counts as one element.
    pub fn elements(&self) -> usize {
        match self {
            Self::Bytes(_) | Self::Object(Value::Text(_)) => 1,
            Self::Object(Value::List(list)) => list.len(),
            Self::Object(Value::Set(set)) => set.len(),
            Self::Object(Value::SortedSet(set)) => set.len(),
            Self::Object(Value::Hash(hash)) => hash.len(),
            Self::Object(Value::Stream(stream)) => stream.len(),
        }
    }

    /// The whole value, as `RESTORE` takes it. `None` if that is longer than an argument can be.
    pub fn payload(&self) -> Option<Vec<u8>> {
        let form = self.form(Dialect::Redis);
        let mut payload = vec![form.number()];
        form.begin(&mut payload, self.elements());
        let mut cursor = ReadCursor::default();
        while self.write_part(form, &mut cursor, &mut payload) {
            if payload.len() > VALUE_BYTES_MAX {
                return None;
            }
        }
        rdb::end_payload(&mut payload, 0, form);
        (payload.len() <= VALUE_BYTES_MAX).then_some(payload)
    }

    /// Writes elements, beginning at a cursor. Returns true if another call must write more
    /// elements.
    pub fn write_part(&self, form: Form, cursor: &mut ReadCursor, output: &mut Vec<u8>) -> bool {
        let end = output.len() + PART_BYTES;
        if let Self::Object(Value::Stream(stream)) = self {
            return stream.write_part(&mut cursor.stream, output, end);
        }
        self.visit(cursor, |element| {
            form.write(output, element);
            output.len() >= end
        })
    }

    /// Passes elements to `write`, beginning at a cursor, until it returns true. Returns true if
    /// there may be more.
    pub fn visit(
        &self,
        cursor: &mut ReadCursor,
        mut write: impl FnMut(rdb::Element<'_>) -> bool,
    ) -> bool {
        match *self {
            Self::Object(Value::Stream(_)) => unreachable!("streams have their own writers"),
            Self::Bytes(text) => {
                write(rdb::Element::Text(text));
                false
            }
            Self::Object(Value::Text(text)) => {
                write(rdb::Element::Text(text.bytes()));
                false
            }
            Self::Object(Value::List(list)) => {
                let first = cursor.position as usize;
                let mut elements = list.range(first..list.len());
                let is_full = elements.any(|element| write(rdb::Element::Text(&element)));
                cursor.position = (list.len() - elements.len()) as u64;
                is_full
            }
            Self::Object(Value::SortedSet(set)) => {
                let first = cursor.position as usize;
                let mut members = set.range(first..set.len());
                let is_full =
                    members.any(|(member, score)| write(rdb::Element::Member(&member, score)));
                cursor.position = (set.len() - members.len()) as u64;
                is_full
            }
            Self::Object(Value::Set(set)) => {
                set.read_from(cursor, |member| write(rdb::Element::Text(member)))
            }
            Self::Object(Value::Hash(hash)) => hash.read_from(cursor, |field| {
                let expires_at = (field.expires_at != NEVER).then_some(field.expires_at);
                write(rdb::Element::Field { name: &field.key, value: &field.value, expires_at })
            }),
        }
    }
}

impl Value {
    /// Creates a value without elements.
    pub fn empty(kind: Kind) -> Self {
        match kind {
            Kind::String => Self::Text(Text::new(Vec::new())),
            Kind::List => List::default().wrap(),
            Kind::Set => Set::default().wrap(),
            Kind::SortedSet => SortedSet::default().wrap(),
            Kind::Hash => Hash::default().wrap(),
            Kind::Stream => Stream::default().wrap(),
        }
    }

    /// Adds an element that was read from RDB data. Fails if the element is a duplicate or has the
    /// wrong type.
    pub fn add(&mut self, hasher: &KeyHasher, element: rdb::Element<'_>) -> Result<(), Error> {
        let is_new = match (self, element) {
            (Self::Text(text), rdb::Element::Text(bytes)) => {
                *text = Text::from_bytes(bytes);
                true
            }
            (Self::List(list), rdb::Element::Text(element)) => {
                list.push(Side::Right, element);
                true
            }
            (Self::Set(set), rdb::Element::Text(member)) => set.insert(hasher, member),
            (Self::SortedSet(set), rdb::Element::Member(member, score)) => {
                set.set(*hasher, member, score).is_none()
            }
            (Self::Hash(hash), rdb::Element::Field { name, value, expires_at }) => {
                let expires_at = expires_at.unwrap_or(NEVER);
                hash.set(hasher, Element::new(name, value, expires_at))
            }
            (Self::Stream(stream), rdb::Element::Stream(part)) => {
                return Arc::make_mut(stream).load(*part);
            }
            _ => return Err(Error::Corrupt("a value has elements of another type")),
        };
        if is_new { Ok(()) } else { Err(Error::Corrupt("an element occurs twice")) }
    }

    /// Whether this is a collection without elements, which must not be stored under a key. False
    /// for a string or stream.
    pub fn is_empty(&self) -> bool {
        !matches!(self, Self::Text(_) | Self::Stream(_)) && Stored::Object(self).elements() == 0
    }

    /// Returns this value in the form that a table stores: a short string as inline bytes, any
    /// other value as an object.
    pub fn content(&self) -> Content<'_, Self> {
        match self.as_bytes() {
            Some(bytes) if bytes.len() <= INLINE_MAX => Content::Bytes(bytes),
            _ => Content::Object(self.clone()),
        }
    }
}
