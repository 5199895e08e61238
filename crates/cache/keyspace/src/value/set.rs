//! Sets of strings.

#[cfg(test)]
mod tests;

use super::{Dictionary, Element};
use crate::{
    call::parse_integer,
    compact::{Block, Integers, Item, Strings},
    location::KeyHasher,
    object::Object,
    sampling::{draw, sample_indexes},
    table::{ReadCursor, Table},
};
use base::Rng;
use either::Either;

/// Maximum number of members that are stored as integers. It bounds the work of a conversion, and a
/// reply to `SSCAN`.
const INTEGERS_MAX: usize = 512;
/// Maximum number of members of any other compact set. It is low, because a search reads all of
/// them.
const TEXTS_MAX: usize = 128;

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
    /// A few short members, as a column of [`Strings`]. It is sorted while it stores them as
    /// integers.
    Compact(Block),
    Dictionary(Dictionary<Nothing>),
}

impl Default for Set {
    fn default() -> Self {
        Self::Compact(Block::new(&[&Strings::EMPTY]))
    }
}

/// Returns the index of a member in a compact set, or else the index at which it belongs.
fn search(block: &Block, member: &[u8]) -> Result<usize, usize> {
    match (Strings::new(block), parse_integer(member)) {
        (Strings::Integers(integers), Some(integer)) => integers.binary_search(integer),
        (column, _) => column.position(member).ok_or(column.len()),
    }
}

fn has_room_for(block: &Block, member: &[u8]) -> bool {
    match Strings::new(block) {
        column if column.len() < TEXTS_MAX => member.len() <= Strings::LENGTH_MAX,
        Strings::Integers(integers) => {
            integers.len() < INTEGERS_MAX && parse_integer(member).is_some()
        }
        Strings::Texts { .. } => false,
    }
}

fn item(member: Element<'_>) -> Item<'_> {
    member.key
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
        let Self::Compact(block) = self else { return None };
        if let Strings::Integers(integers) = Strings::new(block) { Some(integers) } else { None }
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Compact(block) => Strings::new(block).len(),
            Self::Dictionary(members) => members.len(),
        }
    }

    pub fn heap_size(&self) -> usize {
        match self {
            Self::Compact(block) => block.heap_size(),
            Self::Dictionary(members) => members.heap_size(),
        }
    }

    /// Returns the table, unless the set is compact or a snapshot shares it.
    pub fn into_table(self) -> Option<Table<Nothing>> {
        if let Self::Dictionary(members) = self { members.into_table() } else { None }
    }

    pub fn contains(&self, hasher: &KeyHasher, member: &[u8]) -> bool {
        match self {
            Self::Compact(block) => search(block, member).is_ok(),
            Self::Dictionary(members) => members.contains(hasher, member),
        }
    }

    /// Adds a member. Returns whether it is new.
    pub fn insert(&mut self, hasher: &KeyHasher, member: &[u8]) -> bool {
        let block = match self {
            Self::Compact(block) => block,
            Self::Dictionary(members) => return members.set(hasher, Element::member(member)),
        };
        let Err(index) = search(block, member) else { return false };
        if has_room_for(block, member) {
            Strings::insert(block, 0, index, member);
            return true;
        }
        let mut members = Dictionary::unpacked(hasher);
        for member in self.iter().chain([Item::Borrowed(member)]) {
            members.set(hasher, Element::member(&member));
        }
        *self = Self::Dictionary(members);
        true
    }

    /// Removes a member. Returns whether it existed.
    pub fn remove(&mut self, hasher: &KeyHasher, member: &[u8]) -> bool {
        match self {
            Self::Compact(block) => {
                let Ok(index) = search(block, member) else { return false };
                Strings::remove(block, 0, index..index + 1);
                true
            }
            Self::Dictionary(members) => members.remove(hasher, member),
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = Item<'_>> {
        match self {
            Self::Compact(block) => Either::Left(Strings::new(block).range(0..self.len())),
            Self::Dictionary(members) => Either::Right(members.iter().map(item)),
        }
    }

    /// Members that are in all of at least one set. Merges sets of integers. Otherwise, looks up
    /// the members of the smallest set.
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

    /// Passes about `count` members to `accept`, see [`Dictionary::scan`]. A compact set is passed
    /// in one call.
    pub fn scan<'a>(
        &'a self,
        cursor: u64,
        count: usize,
        hasher: &KeyHasher,
        mut accept: impl FnMut(Item<'a>),
    ) -> u64 {
        if let Self::Dictionary(members) = self {
            return members.scan(cursor, count, hasher, |member| accept(item(member)));
        }
        self.iter().for_each(accept);
        0
    }

    /// Passes members to `accept`, see [`Dictionary::read_from`]. A compact set is always read to
    /// its end.
    pub fn read_from(
        &self,
        cursor: &mut ReadCursor,
        mut accept: impl FnMut(&[u8]) -> bool,
    ) -> bool {
        if let Self::Dictionary(members) = self {
            return members.read_from(cursor, |member| accept(&member.key));
        }
        for member in self.iter() {
            accept(&member);
        }
        false
    }

    pub fn random(&self, rng: &mut Rng) -> Option<Item<'_>> {
        match self {
            Self::Compact(_) if self.len() == 0 => None,
            Self::Compact(block) => {
                Some(Strings::new(block).get(rng.below(self.len() as u64) as usize))
            }
            Self::Dictionary(members) => members.random(rng, |_| true).map(item),
        }
    }

    /// Returns `count` different random members in random order, or all if there are fewer.
    pub fn sample(&self, count: usize, rng: &mut Rng) -> Vec<Item<'_>> {
        match self {
            Self::Compact(block) => {
                let indexes =
                    draw(Vec::from_iter(sample_indexes(self.len(), count, rng)), count, rng);
                indexes.into_iter().map(|index| Strings::new(block).get(index)).collect()
            }
            Self::Dictionary(members) => {
                members.sample(count, rng, |_| true).into_iter().map(item).collect()
            }
        }
    }
}
