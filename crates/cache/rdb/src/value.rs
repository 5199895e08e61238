//! Reads values of all types and encodings.

use crate::{
    error::Error,
    form::Dialect,
    input::Input,
    packed::{Elements, Packing},
    stream::{StreamPart, StreamReader},
};

/// Type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// One string.
    String,
    /// Strings in a fixed order.
    List,
    /// Unordered strings without duplicates.
    Set,
    /// Strings without duplicates, each with a score.
    SortedSet,
    /// Fields with values.
    Hash,
    /// Entries with ids, and consumer groups.
    Stream,
}

/// A part of a value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Element<'a> {
    /// The whole string, an element of a list, or a member of a set.
    Text(&'a [u8]),
    /// A member of a sorted set, and its score, which is never NaN.
    Member(&'a [u8], f64),
    /// A part of a stream.
    Stream(&'a StreamPart<'a>),
    /// A field of a hash.
    Field {
        /// Name.
        name: &'a [u8],
        /// Value.
        value: &'a [u8],
        /// Unix time in milliseconds.
        expires_at: Option<u64>,
    },
}

/// Layout of an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Text,
    /// A member and its score. The score is text with a one-byte length prefix.
    TextScore,
    /// A member and its score. The score is an eight-byte float, or text in a packed collection.
    Score,
    Field,
    /// An expiry, a field and its value. The expiry is relative to the earliest one in the hash.
    RelativeExpiry,
    /// A field, its value and its expiry.
    Expiry,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    /// Each element is stored by itself.
    Plain,
    /// All elements are packed into one string.
    Packed(Packing),
    /// The elements are packed into several ziplists.
    Ziplists,
    /// The elements are packed into several listpacks. A very long element is stored by itself.
    Listpacks,
}

/// Reads one value, element by element.
#[derive(Clone, Debug)]
pub struct ValueReader {
    kind: Kind,
    encoding: Encoding,
    shape: Shape,
    /// Number of elements or packed strings that follow. `None` until the head of the value was
    /// read.
    left: Option<u64>,
    /// Earliest expiry of the fields of a hash.
    earliest_expiry: u64,
    /// Replaces all other fields if the value is a stream.
    stream: Option<Box<StreamReader>>,
}

impl ValueReader {
    /// Creates a reader for a value with this type number. Redis and Valkey use some numbers for
    /// different types.
    pub fn new(number: u8, dialect: Dialect) -> Result<Self, Error> {
        use Encoding::{Listpacks, Packed, Plain, Ziplists};
        use Kind::{Hash, List, Set, SortedSet, String};
        let is_valkey = dialect == Dialect::Valkey;
        let (kind, encoding, shape) = match number {
            0 => (String, Plain, Shape::Text),
            1 => (List, Plain, Shape::Text),
            2 => (Set, Plain, Shape::Text),
            3 => (SortedSet, Plain, Shape::TextScore),
            4 => (Hash, Plain, Shape::Field),
            5 => (SortedSet, Plain, Shape::Score),
            9 => (Hash, Packed(Packing::Zipmap), Shape::Field),
            10 => (List, Packed(Packing::Ziplist), Shape::Text),
            11 => (Set, Packed(Packing::Intset), Shape::Text),
            12 => (SortedSet, Packed(Packing::Ziplist), Shape::Score),
            13 => (Hash, Packed(Packing::Ziplist), Shape::Field),
            14 => (List, Ziplists, Shape::Text),
            15 | 19 | 21 => (Kind::Stream, Plain, Shape::Text),
            16 => (Hash, Packed(Packing::Listpack), Shape::Field),
            17 => (SortedSet, Packed(Packing::Listpack), Shape::Score),
            18 => (List, Listpacks, Shape::Text),
            20 => (Set, Packed(Packing::Listpack), Shape::Text),
            22 if is_valkey => (Hash, Plain, Shape::Expiry),
            24 if !is_valkey => (Hash, Plain, Shape::RelativeExpiry),
            25 if !is_valkey => (Hash, Packed(Packing::Listpack), Shape::Expiry),
            26 | 27 if !is_valkey => (Kind::Stream, Plain, Shape::Text),
            _ => return Err(Error::UnsupportedNumber(dialect, number)),
        };
        let stream = (kind == Kind::Stream).then(|| Box::new(StreamReader::new(number)));
        Ok(Self { kind, encoding, shape, left: None, earliest_expiry: 0, stream })
    }

    /// Type of the value.
    #[must_use]
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Reads a part of the value: at most one element, or one packed string. Returns false after
    /// the last part. If the input ends too early, nothing is consumed.
    pub fn read(
        &mut self,
        input: &mut Input<'_>,
        accept: &mut dyn FnMut(Element<'_>) -> Result<(), Error>,
    ) -> Result<bool, Error> {
        if let Some(stream) = &mut self.stream {
            return stream.read(input, &mut |part| accept(Element::Stream(&part)));
        }
        let mut rest = *input;
        let left = match self.left {
            Some(left) => left,
            None => self.read_head(&mut rest)?,
        };
        if left > 0 {
            match self.encoding {
                Encoding::Plain => self.read_element(&mut rest, accept)?,
                Encoding::Packed(packing) => self.unpack(packing, &rest.string()?, accept)?,
                Encoding::Ziplists => self.unpack(Packing::Ziplist, &rest.string()?, accept)?,
                Encoding::Listpacks => self.read_listpack(&mut rest, accept)?,
            }
        }
        *input = rest;
        self.left = Some(left.saturating_sub(1));
        Ok(left > 1)
    }

    /// Reads the header of the value. Returns the number of parts that follow.
    fn read_head(&mut self, input: &mut Input<'_>) -> Result<u64, Error> {
        let is_relative = self.shape == Shape::RelativeExpiry;
        if is_relative || self.shape == Shape::Expiry && self.encoding != Encoding::Plain {
            self.earliest_expiry = u64::from_le_bytes(input.array()?);
        }
        let is_single = self.kind == Kind::String || matches!(self.encoding, Encoding::Packed(_));
        if is_single { Ok(1) } else { input.length() }
    }

    fn read_element(
        &self,
        input: &mut Input<'_>,
        accept: &mut dyn FnMut(Element<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let expiry = if self.shape == Shape::RelativeExpiry { input.length()? } else { 0 };
        let text = input.string()?;
        match self.shape {
            Shape::Text => accept(Element::Text(&text)),
            Shape::TextScore => accept(Element::Member(&text, read_text_score(input)?)),
            Shape::Score => {
                let score = f64::from_le_bytes(input.array()?);
                accept(Element::Member(&text, check_score(score)?))
            }
            Shape::Field => {
                let value = input.string()?;
                accept(Element::Field { name: &text, value: &value, expires_at: None })
            }
            Shape::RelativeExpiry => {
                let value = input.string()?;
                let expires_at = match expiry {
                    0 => None,
                    // The stored number is the time after the earliest expiry, plus one. The value
                    // 0 is reserved for a field that does not expire.
                    _ => Some(self.earliest_expiry.checked_add(expiry - 1).ok_or(EXPIRY)?),
                };
                accept(Element::Field { name: &text, value: &value, expires_at })
            }
            Shape::Expiry => {
                let value = input.string()?;
                let expires_at = u64::try_from(i64::from_le_bytes(input.array()?)).ok();
                accept(Element::Field { name: &text, value: &value, expires_at })
            }
        }
    }

    /// Reads a part of a list: a listpack, or a single long element.
    fn read_listpack(
        &self,
        input: &mut Input<'_>,
        accept: &mut dyn FnMut(Element<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        const PLAIN: u64 = 1;
        const PACKED: u64 = 2;
        let container = input.length()?;
        let text = input.string()?;
        match container {
            PLAIN => accept(Element::Text(&text)),
            PACKED => self.unpack(Packing::Listpack, &text, accept),
            _ => Err(Error::Corrupt("a part of a list has an unknown encoding")),
        }
    }

    fn unpack(
        &self,
        packing: Packing,
        bytes: &[u8],
        accept: &mut dyn FnMut(Element<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        const INCOMPLETE: Error = Error::Corrupt("an element of a packed collection is incomplete");
        let mut elements = Elements::new(packing, bytes)?;
        while let Some(text) = elements.next()? {
            if self.shape == Shape::Text {
                accept(Element::Text(&text))?;
                continue;
            }
            let value = elements.next()?.ok_or(INCOMPLETE)?;
            let element = match self.shape {
                Shape::Score | Shape::TextScore => Element::Member(&text, parse_score(&value)?),
                Shape::Expiry => {
                    let expiry = elements.next()?.ok_or(INCOMPLETE)?;
                    let expiry: u64 = parse(&expiry).ok_or(EXPIRY)?;
                    let expires_at = (expiry > 0).then_some(expiry);
                    Element::Field { name: &text, value: &value, expires_at }
                }
                _ => Element::Field { name: &text, value: &value, expires_at: None },
            };
            accept(element)?;
        }
        Ok(())
    }
}

const EXPIRY: Error = Error::Corrupt("the expiry of a field is out of range");
const SCORE: Error = Error::Corrupt("a score is not a number");

fn parse<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

fn parse_score(text: &[u8]) -> Result<f64, Error> {
    check_score(parse(text).ok_or(SCORE)?)
}

fn check_score(score: f64) -> Result<f64, Error> {
    if score.is_nan() { Err(SCORE) } else { Ok(score) }
}

/// Reads a score in the text format of Redis 3.2 and earlier.
fn read_text_score(input: &mut Input<'_>) -> Result<f64, Error> {
    match input.byte()? {
        0xff => Ok(f64::NEG_INFINITY),
        0xfe => Ok(f64::INFINITY),
        0xfd => Err(SCORE),
        length => parse_score(input.bytes(length.into())?),
    }
}
