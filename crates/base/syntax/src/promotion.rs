//! Takes chosen keys from one content into another, by editing the text.
//!
//! The edits cover the usual ways to write a config, and need not cover all: the result is parsed,
//! and returned only if every key has the value that was chosen for it.

mod ambiguity;
mod editor;
mod layout;
mod plan;

use crate::{Change, FLATTENED_BYTES_MAX, Keys, keys::ROOT, tree::Layout};
use editor::Editor;
use plan::Plan;
use std::collections::BTreeSet;

/// Maximum number of times that a text is parsed and extended. See `Plan::is_partial`.
const ROUNDS_MAX: usize = 4;

/// Why a choice of keys cannot be promoted. No message quotes a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PromotionError {
    /// The contents have different formats.
    #[error("the source and the target have different formats")]
    DifferentFormats,
    /// Only some changes of a list are chosen, but its items do not correspond.
    #[error(
        "the items of `{list}` differ in number or order, so its changes can only be promoted together"
    )]
    UnmatchedItems {
        /// The path of the list.
        list: String,
    },
    /// A key or list is written several times, and the occurrences cannot be paired.
    #[error("`{key}` is written more than once, so it is unclear which one is meant")]
    Repeated {
        /// The key, or the path of the list.
        key: String,
    },
    /// The result would have two spellings of one property.
    #[error("`{key}` is another spelling of a chosen key, so its removal must be chosen too")]
    Respelled {
        /// The target's spelling.
        key: String,
    },
    /// The edited text would give a key another value than the chosen one.
    #[error(
        "`{key}` would not get the chosen value, because it depends on another key or is written too differently"
    )]
    WrongValue {
        /// The first such key.
        key: String,
    },
    /// The edited text would be invalid or too large.
    #[error(
        "the result would be invalid or too large, because the contents are written too differently"
    )]
    Layout,
}

impl Keys<'_> {
    /// This content, with those of its [changes](Self::changes) to `source` whose keys are chosen.
    /// It keeps its comments, order and line ends. A new key follows the one that precedes it in
    /// the source, and brings its comments along.
    ///
    /// # Errors
    /// If the text cannot be edited so that exactly the chosen keys change.
    pub fn promote(
        &self,
        source: &Keys<'_>,
        chosen: &BTreeSet<&str>,
    ) -> Result<String, PromotionError> {
        if self.format != source.format {
            return Err(PromotionError::DifferentFormats);
        }
        let (taken, left): (Vec<_>, Vec<_>) =
            self.changes(source).into_iter().partition(|it| chosen.contains(it.key));
        if taken.is_empty() {
            return Ok(self.text.to_owned());
        }
        ambiguity::check_repeated_keys(self, source, &taken)?;
        ambiguity::check_repeated_lists(self, source, &taken)?;
        ambiguity::check_spellings(self.format, &taken, &left)?;
        // Removals come last, so that no mapping is empty in between.
        let extended = self.extend(source, chosen, 1)?;
        let result = remove(&self.read_edited(source, &extended)?, source, &taken)?;
        self.verify(&self.read_edited(source, &result)?, source, &taken)?;
        Ok(result)
    }

    /// Adds and replaces the chosen keys.
    fn extend(
        &self,
        source: &Keys<'_>,
        chosen: &BTreeSet<&str>,
        round: usize,
    ) -> Result<String, PromotionError> {
        let (taken, left): (Vec<_>, Vec<_>) =
            self.changes(source).into_iter().partition(|it| chosen.contains(it.key));
        let plan = Plan::new(self, source, &taken, &left)?;
        let text = Editor::new(self, source, &plan).apply()?;
        if plan.is_partial && round < ROUNDS_MAX {
            return self.read_edited(source, &text)?.extend(source, chosen, round + 1);
        }
        Ok(text)
    }

    /// The target's aliases can multiply a value of the source. A correct result has only keys of
    /// the two contents, so it may not cost much more than they have.
    fn read_edited<'t>(
        &self,
        source: &Keys<'_>,
        text: &'t str,
    ) -> Result<Keys<'t>, PromotionError> {
        let memory_max = FLATTENED_BYTES_MAX.min(2 * (self.memory() + source.memory()));
        self.format.keys_within(text, memory_max).map_err(|_| PromotionError::Layout)
    }

    fn verify(
        &self,
        result: &Keys<'_>,
        source: &Keys<'_>,
        taken: &[Change<'_>],
    ) -> Result<(), PromotionError> {
        let taken: BTreeSet<&str> = taken.iter().map(|change| change.key).collect();
        let missed = result.changes(source).into_iter().filter(|it| taken.contains(it.key));
        // A removed key takes its overridden values along.
        let unwanted = self.changes(result).into_iter().filter(|it| {
            let removed = it.before.filter(|_| it.after.is_none());
            !taken.contains(it.key)
                && removed.is_none_or(|old| !taken.contains(&*self.winner(old).key))
        });
        match missed.chain(unwanted).next() {
            Some(change) => Err(PromotionError::WrongValue { key: change.key.to_owned() }),
            None => Ok(()),
        }
    }
}

/// Removes the chosen keys that the source does not write, and the mappings that they leave empty.
fn remove(
    content: &Keys<'_>,
    source: &Keys<'_>,
    taken: &[Change<'_>],
) -> Result<String, PromotionError> {
    let leaves = source.places.iter().filter(|place| place.children.is_empty());
    let written: BTreeSet<&str> = leaves.map(|place| &*place.path).collect();
    let mut is_kept = vec![true; content.places.len()];
    for change in taken {
        let Some(entry) = content.get(change.key) else { continue };
        let is_done = change.after.is_some_and(|after| after.value == entry.value);
        if !is_done && !written.contains(&*content.places[entry.place].path) {
            is_kept[entry.place] = false;
        }
    }
    // An overridden value would otherwise take effect.
    for entry in content.entries() {
        if entry.overridden_by.is_some_and(|winner| !is_kept[content.entries()[winner].place]) {
            is_kept[entry.place] = false;
        }
    }
    for (index, place) in content.places.iter().enumerate().rev() {
        // A document keeps its brackets, because empty JSON is invalid.
        let has_brackets = place.parent == Some(ROOT) && place.layout == Layout::Commas;
        if !place.children.is_empty() && !has_brackets {
            is_kept[index] = place.children.iter().any(|child| is_kept[*child]);
        }
    }
    content.pruned(ROOT, 0..content.text.len(), &is_kept)
}
