//! Sample values of serializable types.

use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, MapAccess,
    SeqAccess, VariantAccess, Visitor, value::Error,
};
use std::collections::{BTreeSet, VecDeque};

/// Nested values end at this depth, because a type can contain itself.
const DEPTH_MAX: usize = 16;

/// Returns values that together contain every variant of every enum in `T`. New variants at the end
/// of an enum do not change the samples of the others.
///
/// # Panics
/// If `T` rejects the values.
#[must_use]
pub fn samples<T: DeserializeOwned>() -> Vec<T> {
    let mut seen = BTreeSet::new();
    // A plan chooses the variant of each enum in a sample, in order of appearance. Enums beyond the
    // end of the plan get their first variant.
    let mut plans = VecDeque::from([Vec::new()]);
    let mut samples = Vec::new();
    while let Some(plan) = plans.pop_front() {
        let mut source = Source { plan, choices: Vec::new(), last_number: 0, depth: 0 };
        let sample = T::deserialize(&mut source);
        samples.push(sample.unwrap_or_else(|why| panic!("no sample for {:?}: {why}", source.plan)));
        for (at, choice) in source.choices.iter().enumerate() {
            seen.insert((choice.of, choice.chosen));
            for variant in 0..choice.of.variants.len() {
                if seen.insert((choice.of, variant)) {
                    let before = source.choices[..at].iter().map(|choice| choice.chosen);
                    plans.push_back(before.chain([variant]).collect());
                }
            }
        }
    }
    samples
}

/// Deserializer that invents its data.
struct Source {
    plan: Vec<usize>,
    choices: Vec<Choice>,
    /// Last generated number. Each number or string in a sample uses the next number, so swapped
    /// fields change the encoding.
    last_number: u8,
    depth: usize,
}

/// Variant of an enum in a sample.
struct Choice {
    of: Enum,
    chosen: usize,
}

/// Identity of an enum. It includes the variants, because different enums can have the same name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Enum {
    name: &'static str,
    variants: &'static [&'static str],
}

impl Source {
    fn number(&mut self) -> u8 {
        self.last_number = self.last_number % 127 + 1;
        self.last_number
    }

    /// Number of items in a list: one, or none if the value is too deep.
    fn items(&self) -> usize {
        usize::from(self.depth < DEPTH_MAX)
    }
}

macro_rules! numbers {
    ($($deserialize:ident $visit:ident $type:ty)*) => {
        $(fn $deserialize<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(<$type>::from(self.number()))
        })*
    };
}

impl<'de> Deserializer<'de> for &mut Source {
    type Error = Error;

    numbers! {
        deserialize_u8 visit_u8 u8
        deserialize_u16 visit_u16 u16
        deserialize_u32 visit_u32 u32
        deserialize_u64 visit_u64 u64
        deserialize_u128 visit_u128 u128
        deserialize_i16 visit_i16 i16
        deserialize_i32 visit_i32 i32
        deserialize_i64 visit_i64 i64
        deserialize_i128 visit_i128 i128
        deserialize_f32 visit_f32 f32
        deserialize_f64 visit_f64 f64
        deserialize_char visit_char char
    }

    fn deserialize_i8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_i8(self.number().cast_signed())
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(de::Error::custom("the encoding must state the type of each value"))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bool(true)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_string(format!("t{}", self.number()))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bytes(&[self.number(), self.number()])
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.items() == 0 { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let left = self.items();
        visitor.visit_seq(Items { source: self, left })
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        left: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Items { source: self, left })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let left = self.items();
        visitor.visit_map(Items { source: self, left })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let chosen = self.plan.get(self.choices.len()).copied().unwrap_or_default();
        self.choices.push(Choice { of: Enum { name, variants }, chosen });
        visitor.visit_enum(self)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Items of a list, struct or map.
struct Items<'a> {
    source: &'a mut Source,
    left: usize,
}

impl Items<'_> {
    fn next<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.source.depth += 1;
        let item = seed.deserialize(&mut *self.source);
        self.source.depth -= 1;
        item
    }
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        self.next(seed).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> MapAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.next(seed)
    }
}

impl<'de> EnumAccess<'de> for &mut Source {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let chosen = self.choices.last().expect("`deserialize_enum` added it").chosen;
        let index = u32::try_from(chosen).expect("an enum has few variants");
        Ok((seed.deserialize(IntoDeserializer::<Error>::into_deserializer(index))?, self))
    }
}

impl<'de> VariantAccess<'de> for &mut Source {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}
