//! Hashes: fields with values.

use super::{Dictionary, Element, Text};
use crate::location::KeyHasher;
use base::Rng;

/// The fields of a hash. Each field can expire on its own.
pub(crate) type Hash = Dictionary<Text>;

/// The fields of a hash that have not expired. A missing key has no fields.
#[derive(Clone, Copy)]
pub(crate) struct Fields<'a> {
    pub hash: Option<&'a Hash>,
    pub hasher: KeyHasher,
    /// Unix time in milliseconds.
    pub now: u64,
}

impl<'a> Fields<'a> {
    pub fn get(&self, name: &[u8]) -> Option<Element<'a>> {
        self.hash?.get(&self.hasher, name).filter(|field| self.is_live(field))
    }

    pub fn iter(self) -> impl Iterator<Item = Element<'a>> {
        self.hash.into_iter().flat_map(Hash::iter).filter(move |field| self.is_live(field))
    }

    pub fn is_live(&self, field: &Element<'_>) -> bool {
        field.expires_at > self.now
    }

    /// Passes about `count` fields to `accept`, see [`Dictionary::scan`].
    pub fn scan(&self, cursor: u64, count: usize, mut accept: impl FnMut(Element<'a>)) -> u64 {
        let Some(hash) = self.hash else { return 0 };
        hash.scan(cursor, count, &self.hasher, |field| {
            if self.is_live(&field) {
                accept(field);
            }
        })
    }

    /// Returns a random field.
    pub fn random(&self, rng: &mut Rng) -> Option<Element<'a>> {
        self.hash?.random(rng, |field| self.is_live(field))
    }

    /// Returns `count` different random fields, or all if there are fewer.
    pub fn sample(&self, count: usize, rng: &mut Rng) -> Vec<Element<'a>> {
        self.hash.map_or(Vec::new(), |hash| hash.sample(count, rng, |field| self.is_live(field)))
    }
}
