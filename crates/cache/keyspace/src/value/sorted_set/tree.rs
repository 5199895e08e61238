//! A sorted set of any size.

use crate::{compact::Item, location::KeyHasher, sequence::Sequence};
use std::ops::Range;

const SCORE: usize = size_of::<u64>();
/// Number of bytes that store a member's hash position (38 bits) in the index.
const POSITION: usize = 5;

type Position = [u8; POSITION];

/// Members with their scores, ordered by score and then by member.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tree {
    /// The members in their sorted order. Each element is an encoded score ([`encode_score`])
    /// followed by the member, so comparing bytes gives the right order.
    ordered: Sequence,
    /// Index from member to score. Each element contains the member's hash position, its score and
    /// the member. Only the positions are in order. A small set has no index, and is searched
    /// linearly.
    by_member: Option<Box<Sequence>>,
}

/// Encodes a score in eight bytes, so that encodings sort in the same order as scores. `-0` and `0`
/// have the same encoding.
fn encode_score(score: f64) -> [u8; SCORE] {
    let bits = (score + 0.0).to_bits();
    let is_negative = bits >> 63 == 1;
    (if is_negative { !bits } else { bits | 1 << 63 }).to_be_bytes()
}

fn decode_score(bytes: &[u8]) -> f64 {
    let mut encoded = [0; SCORE];
    encoded.copy_from_slice(bytes);
    let bits = u64::from_be_bytes(encoded);
    f64::from_bits(if bits >> 63 == 1 { bits & !(1 << 63) } else { !bits })
}

fn encode(score: f64, member: &[u8]) -> Vec<u8> {
    [&encode_score(score)[..], member].concat()
}

fn decode(element: &[u8]) -> (&[u8], f64) {
    let (score, member) = element.split_at(SCORE);
    (member, decode_score(score))
}

fn encode_position(position: u64) -> Position {
    let [_, _, _, bytes @ ..] = position.to_be_bytes();
    bytes
}

fn decode_position(element: &[u8]) -> u64 {
    let mut bytes = [0; size_of::<u64>()];
    bytes[size_of::<u64>() - POSITION..].copy_from_slice(&element[..POSITION]);
    u64::from_be_bytes(bytes)
}

fn position_of(hasher: KeyHasher, member: &[u8]) -> Position {
    encode_position(hasher.locate(member).position)
}

fn index_entry(position: Position, score: f64, member: &[u8]) -> Vec<u8> {
    [&position[..], &encode_score(score), member].concat()
}

/// Looks up a member in `by_member`. Returns the index of its entry and its score, or else the
/// index at which its entry belongs.
fn find(by_member: &Sequence, position: Position, member: &[u8]) -> (usize, Option<f64>) {
    let (mut index, entries) = by_member.seek(&position);
    for entry in entries.take_while(|entry| entry.starts_with(&position)) {
        let (other, score) = decode(&entry[POSITION..]);
        if other == member {
            return (index, Some(score));
        }
        index += 1;
    }
    (index, None)
}

impl Tree {
    /// Creates a set from different members in the order of their ranks.
    pub fn from_sorted<'a>(
        hasher: KeyHasher,
        members: impl Iterator<Item = (Item<'a>, f64)>,
    ) -> Self {
        let mut tree = Self::default();
        for (rank, (member, score)) in members.enumerate() {
            tree.ordered.insert(rank, &encode(score, &member));
        }
        tree.update_index(hasher);
        tree
    }

    pub fn len(&self) -> usize {
        self.ordered.len()
    }

    pub fn heap_size(&self) -> usize {
        /// Bytes that the `Box` of the index takes: the `Sequence` struct, plus 8 of allocator
        /// overhead.
        const BOX: usize = size_of::<Sequence>() + 8;
        let index = self.by_member.as_ref();
        self.ordered.heap_size() + index.map_or(0, |index| BOX + index.heap_size())
    }

    /// Takes the set apart into its sequences, so that they can be freed step by step.
    pub fn into_sequences(self) -> impl Iterator<Item = Sequence> {
        [Some(self.ordered), self.by_member.map(|by_member| *by_member)].into_iter().flatten()
    }

    pub fn score(&self, hasher: KeyHasher, member: &[u8]) -> Option<f64> {
        match &self.by_member {
            Some(by_member) => find(by_member, position_of(hasher, member), member).1,
            None => self.iter().find(|(other, _)| *other == member).map(|(_, score)| score),
        }
    }

    /// See [`super::SortedSet::update`].
    pub fn update(
        &mut self,
        hasher: KeyHasher,
        member: &[u8],
        choose: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> Option<f64> {
        let position = position_of(hasher, member);
        let (index, former) = match &self.by_member {
            Some(by_member) => find(by_member, position, member),
            None => (0, self.score(hasher, member)),
        };
        let Some(score) = choose(former).filter(|score| Some(*score) != former) else {
            return former;
        };
        let entry = index_entry(position, score, member);
        match &mut self.by_member {
            Some(by_member) if former.is_some() => by_member.set(index, &entry),
            Some(by_member) => by_member.insert(index, &entry),
            None => {}
        }
        if let Some(former) = former {
            let rank = self.rank(member, former);
            self.ordered.remove(rank..rank + 1);
        }
        let element = &entry[POSITION..];
        self.ordered.insert(self.ordered.lower_bound(element), element);
        self.update_index(hasher);
        former
    }

    /// Creates the index `by_member` when the set is no longer small (`Sequence::is_small`).
    /// Removes it when the set is small.
    fn update_index(&mut self, hasher: KeyHasher) {
        if self.ordered.is_small() {
            self.by_member = None;
        } else if self.by_member.is_none() {
            let mut by_member = Sequence::default();
            for (member, score) in self.iter() {
                let entry = index_entry(position_of(hasher, member), score, member);
                by_member.insert(by_member.lower_bound(&entry), &entry);
            }
            self.by_member = Some(Box::new(by_member));
        }
    }

    /// Removes a member. Returns its score.
    pub fn remove(&mut self, hasher: KeyHasher, member: &[u8]) -> Option<f64> {
        let score = self.score(hasher, member)?;
        let rank = self.rank(member, score);
        self.remove_range(hasher, rank..rank + 1);
        Some(score)
    }

    /// Removes the members with these ranks.
    pub fn remove_range(&mut self, hasher: KeyHasher, range: Range<usize>) {
        if let Some(by_member) = &mut self.by_member {
            for (member, _) in self.ordered.range(range.clone()).map(decode) {
                if let (found, Some(_)) = find(by_member, position_of(hasher, member), member) {
                    by_member.remove(found..found + 1);
                }
            }
        }
        self.ordered.remove(range);
        self.update_index(hasher);
    }

    /// Rank of a member with this score: the number of members that sort before it.
    pub fn rank(&self, member: &[u8], score: f64) -> usize {
        self.ordered.lower_bound(&encode(score, member))
    }

    /// Number of members with a lesser score.
    pub fn count_below(&self, score: f64) -> usize {
        self.ordered.lower_bound(&encode_score(score))
    }

    /// Number of members with a lesser or equal score.
    pub fn count_up_to(&self, score: f64) -> usize {
        let next = u64::from_be_bytes(encode_score(score)) + 1;
        self.ordered.lower_bound(&next.to_be_bytes())
    }

    /// Returns the members with these ranks, and their scores.
    pub fn range(
        &self,
        range: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = (&[u8], f64)> + ExactSizeIterator {
        self.ordered.range(range).map(decode)
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&[u8], f64)> + ExactSizeIterator {
        self.range(0..self.len())
    }

    /// Passes about `count` members to `accept`, in the order of their hash positions, starting at
    /// the position `cursor`. Returns the cursor for the next call, or 0 at the end. A small set is
    /// passed in one call.
    pub fn scan<'a>(
        &'a self,
        cursor: u64,
        count: usize,
        mut accept: impl FnMut(&'a [u8], f64),
    ) -> u64 {
        let Some(by_member) = &self.by_member else {
            self.iter().for_each(|(member, score)| accept(member, score));
            return 0;
        };
        if cursor >> (8 * POSITION) != 0 {
            return 0;
        }
        let (_, entries) = by_member.seek(&encode_position(cursor));
        let mut last = cursor;
        for (number, entry) in entries.enumerate() {
            let position = decode_position(entry);
            // Members with equal positions are passed together, because a cursor cannot separate
            // them.
            if number >= count && position != last {
                return position;
            }
            last = position;
            let (member, score) = decode(&entry[POSITION..]);
            accept(member, score);
        }
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Rng;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    #[test]
    fn encoded_scores_keep_their_order() {
        let scores = [f64::NEG_INFINITY, -1e300, -1.5, -1e-300, 0.0, 1e-300, 1.5, f64::INFINITY];
        for pair in scores.windows(2) {
            assert!(encode_score(pair[0]) < encode_score(pair[1]), "{pair:?}");
        }
        for score in scores {
            assert_eq!(decode_score(&encode_score(score)), score);
        }
        assert_eq!(encode_score(-0.0), encode_score(0.0));
    }

    #[test]
    fn members_with_equal_positions_are_found() {
        let member = |number: usize| number.to_string().into_bytes();
        let position = |number: usize| encode_position(number as u64 % 3);
        let mut by_member = Sequence::default();
        for number in 0..500 {
            let (index, score) = find(&by_member, position(number), &member(number));
            assert_eq!(score, None);
            by_member
                .insert(index, &index_entry(position(number), -(number as f64), &member(number)));
        }
        for number in 0..500 {
            let (index, score) = find(&by_member, position(number), &member(number));
            let entry = index_entry(position(number), -(number as f64), &member(number));
            assert_eq!(score, Some(-(number as f64)));
            assert_eq!(by_member.get(index), Some(&entry[..]));
        }
    }

    /// Asserts that a scan returns every member exactly once.
    fn assert_scanned(set: &Tree) {
        let (mut found, mut cursor) = (BTreeMap::new(), 0);
        loop {
            cursor = set.scan(cursor, 10, |member, score| {
                assert!(found.insert(member, score).is_none(), "{member:?} twice");
            });
            if cursor == 0 {
                break;
            }
        }
        assert!(found.into_iter().eq(set.iter().collect::<BTreeMap<_, _>>()));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(testkit::cases(2, 16)))]

        #[test]
        fn sorted_set_behaves_like_a_map(
            changes in prop::collection::vec((0..3000_u32, 0..40_i32, 0..10_u8), 1..8000)
        ) {
            let hasher = KeyHasher::new(&mut Rng::from_seed([1; 32]));
            let (mut set, mut model) = (Tree::default(), BTreeMap::<Vec<u8>, f64>::new());
            for (member, score, kind) in changes {
                let member = format!("member {member}").into_bytes();
                if kind < 7 {
                    let score = f64::from(score - 20) / 2.0;
                    let former = set.update(hasher, &member, |_| Some(score));
                    prop_assert_eq!(former, model.insert(member, score));
                } else {
                    prop_assert_eq!(set.remove(hasher, &member), model.remove(&member));
                }
            }
            let mut ordered: Vec<_> =
                model.iter().map(|(member, score)| (member.as_slice(), *score)).collect();
            ordered.sort_by(|a, b| a.1.total_cmp(&b.1).then(a.0.cmp(b.0)));
            prop_assert!(set.iter().eq(ordered.iter().copied()));
            assert_scanned(&set);
            let below = ordered.iter().filter(|(_, score)| *score < 3.0).count();
            prop_assert_eq!(set.count_below(3.0), below);
            let up_to = ordered.iter().filter(|(_, score)| *score <= 3.0).count();
            prop_assert_eq!(set.count_up_to(3.0), up_to);
            set.remove_range(hasher, below..up_to);
            set.remove_range(hasher, 0..set.len());
            prop_assert_eq!(set.heap_size(), Tree::default().heap_size());
        }
    }
}
