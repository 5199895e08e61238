//! Sets of strings.

#[cfg(test)]
mod tests;

use super::{Dictionary, Element};
use crate::{
    call::parse_integer,
    compact::{Block, Integers, Item},
    location::KeyHasher,
    object::Object,
    sampling::{draw, sample_indexes},
    table::{ReadCursor, Table},
};
use base::Rng;
use either::Either;

/// Maximum number of members that are stored as integers. It bounds the work of a conversion, and a reply to `SSCAN`.
const INTEGERS_MAX: usize = 512;

/// Placeholder for the value of an element, because members of sets have no values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Nothing;

impl Object for Nothing {
    fn from_bytes(_: &[u8]) -> Self {
        Self
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        Some(&[])
    }

    fn heap_size(&self) -> usize {
        0
    }
}

/// The members of a set. Clones share memory.
#[derive(Clone, Debug)]
pub(crate) enum Set {
    /// A sorted column of [`Integers`], while all members are integers in canonical notation.
    Integers(Block),
    Texts(Dictionary<Nothing>),
}

impl Default for Set {
    fn default() -> Self {
        Self::Integers(Block::new(&[&Integers::EMPTY]))
    }
}

fn position(block: &Block, member: &[u8]) -> Option<usize> {
    Integers::new(block).binary_search(parse_integer(member)?).ok()
}

fn item(member: Element<'_>) -> Item<'_> {
    Item::Borrowed(member.key)
}

/// Keeps those of the sorted `integers` that are also in a sorted column.
fn retain_common(integers: &mut Vec<i64>, column: Integers<'_>) {
    let others: Vec<_> = column.iter().collect();
    let (mut left, mut right, mut kept) = (0, 0, 0);
    while let (Some(&integer), Some(&other)) = (integers.get(left), others.get(right)) {
        // Advances without branches, because the processor could not predict them.
        integers[kept] = integer;
        kept += usize::from(integer == other);
        left += usize::from(integer <= other);
        right += usize::from(integer >= other);
    }
    integers.truncate(kept);
}

impl Set {
    fn integers(&self) -> Option<Integers<'_>> {
        if let Self::Integers(block) = self { Some(Integers::new(block)) } else { None }
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Integers(block) => Integers::new(block).len(),
            Self::Texts(texts) => texts.len(),
        }
    }

    pub fn heap_size(&self) -> usize {
        match self {
            Self::Integers(block) => block.heap_size(),
            Self::Texts(texts) => texts.heap_size(),
        }
    }

    /// Returns the table, unless the set is compact or a snapshot shares it.
    pub fn into_table(self) -> Option<Table<Nothing>> {
        if let Self::Texts(texts) = self { texts.into_table() } else { None }
    }

    pub fn contains(&self, hasher: &KeyHasher, member: &[u8]) -> bool {
        match self {
            Self::Integers(block) => position(block, member).is_some(),
            Self::Texts(texts) => texts.contains(hasher, member),
        }
    }

    /// Adds a member. Returns whether it is new.
    pub fn insert(&mut self, hasher: &KeyHasher, member: &[u8]) -> bool {
        let block = match self {
            Self::Integers(block) => block,
            Self::Texts(texts) => return texts.set(hasher, Element::member(member)),
        };
        if let Some(integer) = parse_integer(member) {
            let integers = Integers::new(block);
            let Err(index) = integers.binary_search(integer) else { return false };
            if integers.len() < INTEGERS_MAX {
                Integers::insert(block, 0, index, integer);
                return true;
            }
        }
        let mut texts = Dictionary::default();
        for member in self.iter().chain([Item::Borrowed(member)]) {
            texts.set(hasher, Element::member(&member));
        }
        *self = Self::Texts(texts);
        true
    }

    /// Removes a member. Returns whether it existed.
    pub fn remove(&mut self, hasher: &KeyHasher, member: &[u8]) -> bool {
        match self {
            Self::Integers(block) => {
                let Some(index) = position(block, member) else { return false };
                Integers::remove(block, 0, index..index + 1);
                true
            }
            Self::Texts(texts) => texts.remove(hasher, member),
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = Item<'_>> {
        match self {
            Self::Integers(block) => Either::Left(Integers::new(block).iter().map(Item::from)),
            Self::Texts(texts) => Either::Right(texts.iter().map(item)),
        }
    }

    /// Members that are in all of at least one set. Merges sets of integers. Otherwise, looks up the members of the smallest set.
    pub fn intersection<'a>(
        sets: &'a mut [Self],
        hasher: &'a KeyHasher,
    ) -> impl Iterator<Item = Item<'a>> {
        sets.sort_by_key(Self::len);
        if let Some(columns) = sets.iter().map(Self::integers).collect::<Option<Vec<_>>>() {
            let mut common: Vec<_> = columns[0].iter().collect();
            for column in &columns[1..] {
                if common.is_empty() {
                    break;
                }
                retain_common(&mut common, *column);
            }
            return Either::Left(common.into_iter().map(Item::from));
        }
        let (members, others) = (sets[0].iter(), &sets[1..]);
        Either::Right(
            members.filter(|member| others.iter().all(|set| set.contains(hasher, member))),
        )
    }

    /// Passes about `count` members to `accept`, see [`Dictionary::scan`]. Integers are passed in one call.
    pub fn scan<'a>(
        &'a self,
        cursor: u64,
        count: usize,
        hasher: &KeyHasher,
        mut accept: impl FnMut(Item<'a>),
    ) -> u64 {
        if let Self::Texts(texts) = self {
            return texts.scan(cursor, count, hasher, |member| accept(item(member)));
        }
        self.iter().for_each(accept);
        0
    }

    /// Passes members to `accept`, see [`Dictionary::read_from`]. Integers are always read to their end.
    pub fn read_from(
        &self,
        cursor: &mut ReadCursor,
        mut accept: impl FnMut(&[u8]) -> bool,
    ) -> bool {
        if let Self::Texts(texts) = self {
            return texts.read_from(cursor, |member| accept(member.key));
        }
        for member in self.iter() {
            accept(&member);
        }
        false
    }

    pub fn random(&self, rng: &mut Rng) -> Option<Item<'_>> {
        match self {
            Self::Integers(_) if self.len() == 0 => None,
            Self::Integers(block) => {
                Some(Integers::new(block).get(rng.below(self.len() as u64) as usize).into())
            }
            Self::Texts(texts) => texts.random(rng, |_| true).map(item),
        }
    }

    /// Returns `count` different random members in random order, or all if there are fewer.
    pub fn sample(&self, count: usize, rng: &mut Rng) -> Vec<Item<'_>> {
        match self {
            Self::Integers(block) => {
                let indexes =
                    draw(Vec::from_iter(sample_indexes(self.len(), count, rng)), count, rng);
                indexes.into_iter().map(|index| Integers::new(block).get(index).into()).collect()
            }
            Self::Texts(texts) => {
                texts.sample(count, rng, |_| true).into_iter().map(item).collect()
            }
        }
    }
}
