//! Rejects choices that could give every key its value, and still mean something else.

use super::PromotionError;
use crate::{Change, Format, Keys, keys::relaxed};
use std::collections::{BTreeMap, BTreeSet};

/// Outside Spring, documents can be unrelated. Their keys pair up only if there are equally many.
pub(super) fn check_repeated_keys(
    target: &Keys<'_>,
    source: &Keys<'_>,
    taken: &[Change<'_>],
) -> Result<(), PromotionError> {
    let [old, new] =
        [target, source].map(|keys| count(keys.entries().iter().map(|it| &*keys.winner(it).key)));
    for entry in taken.iter().filter_map(|change| change.after) {
        let key = &*source.winner(entry).key;
        let needs_pair = old.contains_key(key) || entry.overridden_by.is_some();
        if needs_pair && old.get(key) != new.get(key) {
            return Err(PromotionError::Repeated { key: key.to_owned() });
        }
    }
    Ok(())
}

/// A later list overrides an earlier one as a whole, so their items must not be merged.
pub(super) fn check_repeated_lists(
    target: &Keys<'_>,
    source: &Keys<'_>,
    taken: &[Change<'_>],
) -> Result<(), PromotionError> {
    let counts = [target, source].map(|keys| count(keys.places.iter().map(|it| &*it.path)));
    let around = taken.iter().filter_map(|it| it.after).flat_map(|it| source.enclosing(it.place));
    for list in around.map(|it| &source.places[it]).filter(|it| it.has_items) {
        if counts.iter().any(|it| it.get(&*list.path).is_some_and(|count| *count > 1)) {
            let key = if list.path.is_empty() { "(items)" } else { &list.path };
            return Err(PromotionError::Repeated { key: key.to_owned() });
        }
    }
    Ok(())
}

/// Of two spellings of a property, Spring would bind only one.
pub(super) fn check_spellings(
    format: Format,
    taken: &[Change<'_>],
    left: &[Change<'_>],
) -> Result<(), PromotionError> {
    if !format.is_of_spring() {
        return Ok(());
    }
    let added: BTreeSet<_> =
        taken.iter().filter(|it| it.before.is_none()).map(|it| relaxed(it.key)).collect();
    match left.iter().find(|it| it.after.is_none() && added.contains(&relaxed(it.key))) {
        Some(change) => Err(PromotionError::Respelled { key: change.key.to_owned() }),
        None => Ok(()),
    }
}

fn count<'k>(names: impl Iterator<Item = &'k str>) -> BTreeMap<&'k str, usize> {
    let mut counts = BTreeMap::new();
    for name in names {
        *counts.entry(name).or_insert(0) += 1;
    }
    counts
}
