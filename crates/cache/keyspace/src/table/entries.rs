//! Iterates over a table, and draws random entries.

use super::Table;
use crate::{
    location::POSITION_BITS,
    object::Object,
    segment::{Entry, Segment},
};
use base::Rng;

impl<V: Object> Table<V> {
    /// Iterates over the segments, starting with the segment that contains `position`. Each item
    /// also has the start position of the following segment, if there is one.
    pub fn segments(&self, position: u64) -> impl Iterator<Item = (&Segment<V>, Option<u64>)> {
        std::iter::successors(self.segment_at(position), |(_, end)| self.segment_at((*end)?))
    }

    /// Returns all entries.
    pub fn iter(&self) -> impl Iterator<Item = Entry<'_, V>> {
        self.segments(0)
            .flat_map(|(segment, _)| (0..segment.len()).map(|number| segment.entry(number)))
    }

    /// Returns a random entry. All entries are about equally likely, because the hash function
    /// spreads the keys evenly over the segments.
    pub fn random(&self, rng: &mut Rng) -> Option<Entry<'_, V>> {
        let position = rng.next_u64() >> (u64::BITS - POSITION_BITS);
        let (segment, _) = self
            .segments(position)
            .chain(self.segments(0))
            .find(|(segment, _)| segment.len() > 0)?;
        Some(segment.entry(rng.below(segment.len() as u64) as usize))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        access::Access,
        location::KeyHasher,
        segment::{Content, NEVER},
        value::Text,
    };
    use std::collections::BTreeMap;

    fn key(number: u64) -> Vec<u8> {
        format!("key{number}").into_bytes()
    }

    /// A key that exists during the whole scan is returned exactly once. Other keys are added and
    /// removed between the calls, so that segments split and merge at the cursor.
    #[test]
    fn scan_finds_lasting_keys_once() {
        let mut rng = Rng::from_seed([8; 32]);
        let hasher = KeyHasher::new(&mut rng);
        let mut table = Table::<Text>::default();
        let set = |table: &mut Table<Text>, number| {
            let key = key(number);
            table.set(
                hasher.locate(&key),
                &key,
                Content::Bytes(b""),
                NEVER,
                Access::default(),
                &hasher,
            );
        };
        (0..5_000).for_each(|number| set(&mut table, number));
        let mut found = BTreeMap::<Vec<u8>, usize>::new();
        let (mut cursor, mut step) = (Some(0), 0);
        while let Some(position) = cursor {
            let before = found.values().sum::<usize>();
            cursor = table.scan(position, 7, &hasher, |entry| {
                *found.entry(entry.key.to_vec()).or_default() += 1;
            });
            assert!(cursor.is_none() || found.values().sum::<usize>() >= before + 7);
            for number in 0..40 {
                let number = 5_000 + (step * 40 + number) % 10_000;
                if step / 250 % 2 == 0 {
                    set(&mut table, number);
                } else {
                    table.remove(hasher.locate(&key(number)), &key(number));
                }
            }
            step += 1;
        }
        assert!((0..5_000).all(|number| found[&key(number)] == 1));
    }

    #[test]
    fn random_entries_are_about_equally_likely() {
        let mut rng = Rng::from_seed([9; 32]);
        let hasher = KeyHasher::new(&mut rng);
        let mut table = Table::<Text>::default();
        assert!(table.random(&mut rng).is_none());
        for number in 0..1_000 {
            let key = key(number);
            table.set(
                hasher.locate(&key),
                &key,
                Content::Bytes(b""),
                NEVER,
                Access::default(),
                &hasher,
            );
        }
        let mut drawn = BTreeMap::<Vec<u8>, u32>::new();
        for _ in 0..200_000 {
            let entry = table.random(&mut rng).expect("the table has entries");
            *drawn.entry(entry.key.to_vec()).or_default() += 1;
        }
        assert_eq!(drawn.len(), 1_000);
        assert!(drawn.values().all(|times| (100..=400).contains(times)));
    }
}
