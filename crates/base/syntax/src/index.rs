//! Finds names in a list without copying them.

use xxhash_rust::xxh3::xxh3_64;

/// The hashes and positions of names, sorted by hash, name and position. Comparing hashes is much
/// faster than comparing names, and names with one hash are still found by binary search.
///
/// Each method gets the same function, which returns the name at a position.
#[derive(Debug, Default)]
pub(crate) struct Index(Vec<(u64, usize)>);

impl Index {
    pub(crate) fn new<'n>(
        positions: impl Iterator<Item = usize>,
        name_at: impl Fn(usize) -> &'n str,
    ) -> Self {
        let mut slots: Vec<(u64, usize)> =
            Vec::with_capacity(positions.size_hint().1.unwrap_or_default());
        slots.extend(positions.map(|at| (xxh3_64(name_at(at).as_bytes()), at)));
        slots.sort_unstable_by_key(|(hash, _)| *hash);
        for same_hash in slots.chunk_by_mut(|a, b| a.0 == b.0).filter(|it| it.len() > 1) {
            same_hash.sort_unstable_by_key(|(_, at)| (name_at(*at), *at));
        }
        Self(slots)
    }

    /// The first position of a name.
    pub(crate) fn find<'n>(&self, name: &str, name_at: impl Fn(usize) -> &'n str) -> Option<usize> {
        let wanted = xxh3_64(name.as_bytes());
        let rest = &self.0[self.0.partition_point(|(hash, _)| *hash < wanted)..];
        let is_match = |(hash, at): &&(u64, usize)| *hash == wanted && name_at(*at) == name;
        let after_collisions =
            || rest.get(rest.partition_point(|(hash, at)| *hash == wanted && name_at(*at) < name));
        rest.first().filter(is_match).or_else(|| after_collisions().filter(is_match)).map(|it| it.1)
    }

    /// The first position whose name also occurs earlier.
    pub(crate) fn first_repeat<'n>(&self, name_at: impl Fn(usize) -> &'n str) -> Option<usize> {
        let neighbours = self.0.iter().zip(self.0.iter().skip(1));
        let repeats = neighbours.filter(|(a, b)| a.0 == b.0 && name_at(a.1) == name_at(b.1));
        repeats.map(|(_, (_, at))| *at).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #[test]
        fn index_agrees_with_a_linear_search(
            names in vec("[a-c]{0,2}", 0..12),
            name in "[a-c]{0,2}",
        ) {
            let name_at = |at: usize| names[at].as_str();
            let index = Index::new(0..names.len(), name_at);
            prop_assert_eq!(index.find(&name, name_at), names.iter().position(|it| *it == name));
            let repeat = (0..names.len()).find(|at| names[..*at].contains(&names[*at]));
            prop_assert_eq!(index.first_repeat(name_at), repeat);
        }
    }

    #[test]
    fn names_with_one_hash_are_told_apart() {
        let name_at = |at: usize| ["a", "b", "c"][at];
        let index = Index((0..3).map(|at| (xxh3_64(b"b"), at)).collect());
        assert_eq!((index.find("b", name_at), index.first_repeat(name_at)), (Some(1), None));
    }
}
