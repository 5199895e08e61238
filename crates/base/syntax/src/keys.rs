//! The keys of a content, with their values and positions.

mod flatten;
mod names;
mod values;

use crate::{Format, Line, index::Index, tree::Layout};
pub(crate) use flatten::flatten;
pub(crate) use names::{item_labels, relaxed};
pub use names::{property_of, without_document};
use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// Index of the place that is the whole content. Its children are the documents.
pub(crate) const ROOT: usize = 0;

/// A content that has been read by [`Format::keys`].
#[derive(Debug)]
pub struct Keys<'a> {
    pub(crate) format: Format,
    pub(crate) text: &'a str,
    pub(crate) lines: Vec<Line<'a>>,
    /// Each place comes after its parent.
    pub(crate) places: Vec<Place>,
    entries: Vec<Entry>,
    by_key: Index,
    orders: Vec<Order>,
    secrets: Vec<Range<usize>>,
    memory: usize,
    memory_max: usize,
}

/// A key and its value, which is a scalar, a list of scalars or an empty mapping.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// A path that is unique in the content, such as `[prod] routes[id=orders].uri`.
    pub key: String,
    /// The value, with escapes and aliases resolved. A string is in quotes only if it looks like
    /// another type.
    pub value: String,
    /// Where the value is written, in bytes.
    pub span: Range<usize>,
    /// The line in which `span` begins, starting at 1.
    pub line: usize,
    /// The secret parts of `value`, in order.
    pub secrets: Vec<Range<usize>>,
    /// The innermost place that yields this entry. An alias can yield many.
    pub(crate) place: usize,
    /// Index of the later entry whose value the application gets instead.
    pub(crate) overridden_by: Option<usize>,
}

impl Entry {
    fn is_empty(&self, format: Format) -> bool {
        match &*self.value {
            "" | "{}" | "[]" => true,
            "~" | "null" | "Null" | "NULL" => matches!(format, Format::Yaml | Format::Json),
            _ => false,
        }
    }
}

/// A key that differs between two contents. At least one of them has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'k> {
    /// The key of both entries.
    pub key: &'k str,
    /// `None` if the key is added.
    pub before: Option<&'k Entry>,
    /// `None` if the key is removed.
    pub after: Option<&'k Entry>,
}

impl Change<'_> {
    /// Whether either value contains a secret.
    #[must_use]
    pub fn is_secret(&self) -> bool {
        self.before.into_iter().chain(self.after).any(|entry| !entry.secrets.is_empty())
    }
}

/// A document, key or list item as it is written: what a promotion replaces, inserts or removes.
#[derive(Debug)]
pub(crate) struct Place {
    pub(crate) path: String,
    pub(crate) parent: Option<usize>,
    pub(crate) children: Vec<usize>,
    /// The items of a list of scalars, which has no children.
    pub(crate) scalars: Vec<Range<usize>>,
    /// What separates the children or scalars.
    pub(crate) layout: Layout,
    /// Whether the children are the items of a list.
    pub(crate) has_items: bool,
    /// Whether the children are items that only their positions identify.
    pub(crate) is_indexed: bool,
    /// The key, dash or document separator.
    pub(crate) head: Range<usize>,
    pub(crate) value: Range<usize>,
    /// Differs from the end of the value only by an XML end tag.
    pub(crate) end: usize,
    /// Index of the first entry that it yields.
    pub(crate) first_entry: usize,
}

/// The order of items or documents whose keys do not contain their positions.
#[derive(Debug)]
struct Order {
    entry: Entry,
    labels: Vec<String>,
}

impl Order {
    fn shared_with<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let others: BTreeSet<_> = other.labels.iter().collect();
        self.labels.iter().filter(move |label| others.contains(label))
    }
}

impl Keys<'_> {
    /// All keys, in their order.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Looks up a key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Entry> {
        self.position(key).map(|index| &self.entries[index])
    }

    fn position(&self, key: &str) -> Option<usize> {
        self.by_key.find(key, |index| &self.entries[index].key)
    }

    /// The secrets in the text, in order. Each lies within one scalar value.
    #[must_use]
    pub fn secrets(&self) -> &[Range<usize>] {
        &self.secrets
    }

    /// An estimate of the memory in use, in bytes.
    #[must_use]
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// The added and changed keys in their order, then the removed ones, and then a key such as
    /// `routes (order)` for each list whose items have changed places.
    #[must_use]
    pub fn changes<'k>(&'k self, after: &'k Keys<'_>) -> Vec<Change<'k>> {
        let mut changes = Vec::new();
        let mut is_kept = vec![false; self.entries.len()];
        for new in &after.entries {
            let position = self.position(&new.key);
            if let Some(index) = position {
                is_kept[index] = true;
            }
            let old = position.map(|index| &self.entries[index]);
            if old.map_or(!after.is_redundant(new), |old| old.value != new.value) {
                changes.push(Change { key: &new.key, before: old, after: Some(new) });
            }
        }
        let (old_parents, new_parents) =
            (LazyCell::new(|| self.parents()), LazyCell::new(|| after.parents()));
        let is_filled = |old: &Entry| {
            old.is_empty(self.format)
                && new_parents.contains(&*old.key)
                && !old_parents.contains(&*old.key)
        };
        let rest = self.entries.iter().zip(is_kept).filter(|(_, is_kept)| !is_kept);
        let missing = rest.map(|(old, _)| old).filter(|old| after.get(&old.key).is_none());
        for old in missing.filter(|old| !self.is_redundant(old) && !is_filled(old)) {
            changes.push(Change { key: &old.key, before: Some(old), after: None });
        }
        let old_orders = self.orders_by_key();
        for (key, new) in after.orders_by_key() {
            let Some(old) = old_orders.get(key) else { continue };
            if old.shared_with(new).ne(new.shared_with(old)) {
                changes.push(Change { key, before: Some(&old.entry), after: Some(&new.entry) });
            }
        }
        changes
    }

    /// The entry whose value the application gets for this one.
    pub(crate) fn winner<'k>(&'k self, entry: &'k Entry) -> &'k Entry {
        entry.overridden_by.map_or(entry, |index| &self.entries[index])
    }

    /// Whether an entry is overridden by the same value.
    fn is_redundant(&self, entry: &Entry) -> bool {
        entry.overridden_by.is_some() && self.winner(entry).value == entry.value
    }

    fn orders_by_key(&self) -> BTreeMap<&str, &Order> {
        self.orders.iter().map(|it| (&*it.entry.key, it)).collect()
    }

    /// The paths of the places that have children.
    fn parents(&self) -> BTreeSet<&str> {
        self.places.iter().filter(|it| !it.children.is_empty()).map(|it| &*it.path).collect()
    }

    /// Index of the line that contains an offset.
    pub(crate) fn line_index(&self, offset: usize) -> usize {
        self.lines.partition_point(|line| line.start <= offset).saturating_sub(1)
    }

    /// A place and those around it, from the inside out.
    pub(crate) fn enclosing(&self, place: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(place), |place| self.places[*place].parent)
    }
}
