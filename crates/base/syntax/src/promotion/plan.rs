//! Decides which places of the source go where in the target.

use super::PromotionError;
use crate::{
    Change, Keys,
    keys::{Place, ROOT},
};
use std::collections::{BTreeMap, BTreeSet};

/// All indexes are those of the source's places.
pub(super) struct Plan {
    /// The target's place with the same path.
    pub(super) counterparts: Vec<Option<usize>>,
    /// Whether a place is copied along with its parent.
    pub(super) is_copied: Vec<bool>,
    /// Places whose values replace those of their counterparts.
    pub(super) replaced: BTreeSet<usize>,
    /// Places whose counterparts get the children that are copied.
    pub(super) extended: BTreeSet<usize>,
    /// Whether several documents bring the same new mapping, which must be written only once. The
    /// last one creates it, and the keys of the others need another round.
    pub(super) is_partial: bool,
}

impl Plan {
    pub(super) fn new(
        target: &Keys<'_>,
        source: &Keys<'_>,
        taken: &[Change<'_>],
        left: &[Change<'_>],
    ) -> Result<Self, PromotionError> {
        let mut plan = Self {
            counterparts: counterparts(target, source),
            is_copied: vec![false; source.places.len()],
            replaced: BTreeSet::new(),
            extended: BTreeSet::new(),
            is_partial: false,
        };
        plan.replace_unmatched_lists(target, source, taken, left)?;
        check_flat_lists(target, source, taken, left)?;
        let mut creators = BTreeMap::new();
        for entry in taken.iter().rev().filter_map(|change| change.after) {
            let new = plan.outermost_new(target, source, entry.place);
            if *creators.entry(&source.places[new].path).or_insert(new) == new {
                plan.take(target, source, entry.place);
            } else {
                plan.is_partial = true;
            }
        }
        Ok(plan)
    }

    /// The outermost place that is written along with a chosen one.
    fn outermost_new(&self, target: &Keys<'_>, source: &Keys<'_>, chosen: usize) -> usize {
        let is_new = |place: &usize| {
            *place != ROOT
                && self.counterparts[*place].is_none_or(|it| target.places[it].children.is_empty())
        };
        source.enclosing(chosen).take_while(is_new).last().unwrap_or(chosen)
    }

    /// Mixing the keys of items that do not correspond would give one item the address of another.
    /// So such a list is replaced as a whole, or not at all.
    fn replace_unmatched_lists(
        &mut self,
        target: &Keys<'_>,
        source: &Keys<'_>,
        taken: &[Change<'_>],
        left: &[Change<'_>],
    ) -> Result<(), PromotionError> {
        let with_taken = enclosing_paths(target, source, taken);
        let with_left = enclosing_paths(target, source, left);
        // The only entry of a place with children is their order.
        let chosen: BTreeSet<usize> = taken.iter().filter_map(|it| Some(it.after?.place)).collect();
        for (index, new) in source.places.iter().enumerate() {
            if new
                .parent
                .is_some_and(|parent| self.replaced.contains(&parent) || self.is_copied[parent])
            {
                self.is_copied[index] = true;
                continue;
            }
            let Some(old) = self.counterparts[index].map(|it| &target.places[it]) else { continue };
            if old.children.is_empty()
                || new.children.is_empty()
                || !with_taken.contains(&*new.path)
            {
                continue;
            }
            if chosen.contains(&index) || !correspond((target, old), (source, new)) {
                if with_left.contains(&*new.path) {
                    let list = if new.path.is_empty() { "(items)" } else { &new.path };
                    return Err(PromotionError::UnmatchedItems { list: list.to_owned() });
                }
                self.replaced.insert(index);
            }
        }
        Ok(())
    }

    /// Copies a place, with as many of the places around it as the target lacks.
    fn take(&mut self, target: &Keys<'_>, source: &Keys<'_>, chosen: usize) {
        for place in source.enclosing(chosen) {
            if self.is_copied[place] {
                return;
            }
            let Some(counterpart) = self.counterparts[place] else {
                self.is_copied[place] = true;
                continue;
            };
            if place == chosen || target.places[counterpart].children.is_empty() {
                self.replaced.insert(place);
            } else {
                self.extended.insert(place);
            }
            return;
        }
    }
}

/// Several documents can have a mapping with the same path. The one that shares a key with the
/// source's mapping is preferred, so that a new key stays with its neighbours.
fn counterparts(target: &Keys<'_>, source: &Keys<'_>) -> Vec<Option<usize>> {
    let path = |place: usize| &*target.places[place].path;
    // Failing that, a key goes into the first document, where it overrides no profile.
    let documents = target.places[ROOT].children.iter().rev().copied();
    let by_path: BTreeMap<&str, usize> =
        (0..target.places.len()).chain(documents).map(|it| (path(it), it)).collect();
    let mut found: Vec<_> =
        source.places.iter().map(|it| by_path.get(&*it.path).copied()).collect();
    for (index, place) in source.places.iter().enumerate().rev() {
        let around = found[index].and_then(|it| target.places[it].parent);
        if let Some((parent, around)) = place.parent.zip(around)
            && source.places[parent].path == path(around)
        {
            found[parent] = Some(around);
        }
    }
    found[ROOT] = Some(ROOT);
    found
}

/// The paths of all places that contain one of the changes.
fn enclosing_paths<'k>(
    target: &'k Keys<'_>,
    source: &'k Keys<'_>,
    changes: &[Change<'_>],
) -> BTreeSet<&'k str> {
    let mut paths = BTreeSet::new();
    for change in changes {
        for (keys, entry) in [(target, change.before), (source, change.after)] {
            let Some(entry) = entry else { continue };
            paths.extend(keys.enclosing(entry.place).map(|place| &*keys.places[place].path));
        }
    }
    paths
}

/// Whether children with the same path mean the same thing. Items without identifiers do if there
/// are equally many, and the first value of none has moved to another position.
fn correspond((target, old): (&Keys<'_>, &Place), (source, new): (&Keys<'_>, &Place)) -> bool {
    if !old.is_indexed && !new.is_indexed {
        return true;
    }
    old.is_indexed == new.is_indexed
        && are_aligned(first_values(target, old), first_values(source, new))
}

fn are_aligned<T: Ord>(old: impl Iterator<Item = T>, new: impl Iterator<Item = T>) -> bool {
    let old: Vec<T> = old.collect();
    let new: Vec<T> = new.collect();
    let known: BTreeSet<&T> = old.iter().collect();
    old.len() == new.len()
        && old.iter().zip(&new).all(|(old, new)| old == new || !known.contains(new))
}

/// Applies the same rule to lists that exist only in the names of keys, as in properties.
fn check_flat_lists(
    target: &Keys<'_>,
    source: &Keys<'_>,
    taken: &[Change<'_>],
    left: &[Change<'_>],
) -> Result<(), PromotionError> {
    let with_taken: BTreeSet<_> =
        taken.iter().filter_map(|it| Some(split_index(it.key)?.0)).collect();
    let with_left: BTreeSet<_> =
        left.iter().filter_map(|it| Some(split_index(it.key)?.0)).collect();
    let old = flat_lists(target);
    let new = flat_lists(source);
    for list in with_taken.intersection(&with_left) {
        if let Some((old, new)) = old.get(list).zip(new.get(list))
            && !are_aligned(old.values(), new.values())
        {
            return Err(PromotionError::UnmatchedItems { list: (*list).to_owned() });
        }
    }
    Ok(())
}

/// The first value of each item, by list and index.
fn flat_lists<'k>(keys: &'k Keys<'_>) -> BTreeMap<&'k str, BTreeMap<usize, &'k str>> {
    let mut lists: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for entry in keys.entries() {
        if let Some((list, index)) = split_index(&entry.key) {
            lists.entry(list).or_default().entry(index).or_insert(&*entry.value);
        }
    }
    lists
}

/// The outermost list in a key such as `routes[0].uri`, and the index in it.
fn split_index(key: &str) -> Option<(&str, usize)> {
    key.match_indices('[').filter(|(at, _)| *at > 0).find_map(|(at, _)| {
        Some((&key[..at], key[at + 1..].split(['[', ']']).next()?.parse().ok()?))
    })
}

fn first_values<'k>(keys: &'k Keys<'_>, list: &'k Place) -> impl Iterator<Item = Option<&'k str>> {
    list.children
        .iter()
        .map(|item| Some(&*keys.entries().get(keys.places[*item].first_entry)?.value))
}
