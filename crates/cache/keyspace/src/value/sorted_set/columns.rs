//! A small sorted set in one allocation, ordered by rank.
//!
//! ```text
//!  WHOLE or BITS · column of scores · column of members
//! ```

use crate::compact::{Block, Integers, Item, Strings, partition_point};
use std::ops::Range;

/// Maximum number of members. It is low, because a search by member reads all of them.
const MEMBERS_MAX: usize = 128;
/// A block of this size takes no more members.
const BYTES_MAX: usize = 4096;

/// All scores are whole numbers, and are stored as such.
const WHOLE: u8 = 0;
/// Scores are stored as the bits of their `f64`.
const BITS: u8 = 1;
const SCORES_AT: usize = 1;

#[derive(Clone, Debug)]
pub(crate) struct Columns(Block);

impl Default for Columns {
    fn default() -> Self {
        Self(Block::new(&[&[WHOLE], &Integers::EMPTY, &Strings::EMPTY]))
    }
}

/// Adding zero turns `-0` into `0`.
fn to_bits(score: f64) -> i64 {
    (score + 0.0).to_bits().cast_signed()
}

fn is_whole(score: f64) -> bool {
    score as i64 as f64 == score
}

/// The integer that stands for a score in a column of this form.
fn to_stored(form: u8, score: f64) -> i64 {
    if form == WHOLE { score as i64 } else { to_bits(score) }
}

impl Columns {
    /// Encodes different members in the order of their ranks. Returns `None` if they do not fit.
    pub fn from_sorted(members: &[(Item<'_>, f64)]) -> Option<Self> {
        let texts = members.iter().map(|(member, _)| &**member);
        if members.len() > MEMBERS_MAX || texts.clone().any(|text| text.len() > Strings::LENGTH_MAX)
        {
            return None;
        }
        let form = if members.iter().all(|(_, score)| is_whole(*score)) { WHOLE } else { BITS };
        let scores = Vec::from_iter(members.iter().map(|(_, score)| to_stored(form, *score)));
        let block = Block::new(&[&[form], &Integers::encode(&scores), &Strings::encode(texts)]);
        (block.len() <= BYTES_MAX).then_some(Self(block))
    }

    fn stored_scores(&self) -> Integers<'_> {
        Integers::new(&self.0[SCORES_AT..])
    }

    /// Returns a function from rank to score.
    fn scores(&self) -> impl Fn(usize) -> f64 {
        let (form, stored) = (self.0[0], self.stored_scores());
        move |rank| match form {
            WHOLE => stored.get(rank) as f64,
            _ => f64::from_bits(stored.get(rank).cast_unsigned()),
        }
    }

    fn members_at(&self) -> usize {
        SCORES_AT + self.stored_scores().size()
    }

    fn members(&self) -> Strings<'_> {
        Strings::new(&self.0[self.members_at()..])
    }

    pub fn len(&self) -> usize {
        self.stored_scores().len()
    }

    pub fn reallocate(&mut self) {
        self.0.reallocate();
    }

    pub fn heap_size(&self) -> usize {
        self.0.heap_size()
    }

    /// Upper bound for the growth if members are written as text, and scores as `f64`.
    pub fn expansion(&self) -> usize {
        let scores = (self.len() * size_of::<f64>()).saturating_sub(self.stored_scores().size());
        scores + self.members().expansion()
    }

    /// Returns the rank and the score of a member.
    pub fn find(&self, member: &[u8]) -> Option<(usize, f64)> {
        self.members().position(member).map(|rank| (rank, self.scores()(rank)))
    }

    /// Number of members at the start whose scores fulfil a condition.
    pub fn count_while(&self, condition: impl Fn(f64) -> bool) -> usize {
        let scores = self.scores();
        partition_point(self.len(), |rank| condition(scores(rank)))
    }

    /// Number of members that sort before a member with this score.
    pub fn rank(&self, member: &[u8], score: f64) -> usize {
        let (scores, members) = (self.scores(), self.members());
        partition_point(self.len(), |rank| {
            let other = scores(rank);
            other < score || other == score && *members.get(rank) < *member
        })
    }

    pub fn range(
        &self,
        range: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = (Item<'_>, f64)> + ExactSizeIterator {
        self.members().range(range.clone()).zip(range.map(self.scores()))
    }

    pub fn has_room_for(&self, member: &[u8]) -> bool {
        self.len() < MEMBERS_MAX && self.0.len() < BYTES_MAX && member.len() <= Strings::LENGTH_MAX
    }

    /// Adds a member that is not in the set.
    pub fn insert(&mut self, member: &[u8], score: f64) {
        let (rank, members_at) = (self.rank(member, score), self.members_at());
        Strings::insert(&mut self.0, members_at, rank, member);
        if self.0[0] == WHOLE && !is_whole(score) {
            let bits: Vec<_> = (0..self.len()).map(self.scores()).map(to_bits).collect();
            self.0 = Block::new(&[&[BITS], &Integers::encode(&bits), &self.0[members_at..]]);
        }
        let stored = to_stored(self.0[0], score);
        Integers::insert(&mut self.0, SCORES_AT, rank, stored);
    }

    pub fn remove(&mut self, ranks: Range<usize>) {
        let members_at = self.members_at();
        Strings::remove(&mut self.0, members_at, ranks.clone());
        Integers::remove(&mut self.0, SCORES_AT, ranks);
    }
}
