//! The keys that the user has chosen to take or to leave out.

use crate::problem::Problem;
use api_types::{Choice, KeyChoice};
use config::ConfigKey;
use std::collections::{BTreeMap, BTreeSet};
use syntax::without_document;

/// Maximum number of choices in one promotion.
const CHOICES_MAX: usize = 10_000;

#[derive(Clone, Debug)]
pub(super) struct Choices {
    /// Those for all configs come first, so that those for one config override them.
    all: Vec<KeyChoice>,
    /// Positions of the choices that have matched no key yet.
    unused: BTreeSet<usize>,
    /// For a position, a key that differs from the choice only by its document.
    similar: BTreeMap<usize, String>,
}

impl Choices {
    pub(super) fn parse(mut all: Vec<KeyChoice>) -> Result<Self, Problem> {
        if all.len() > CHOICES_MAX {
            return Err(Problem::invalid(
                format!("the promotion has {} choices", all.len()),
                format!("the limit is {CHOICES_MAX}"),
                "promote fewer configs at once",
            ));
        }
        let mut seen = BTreeMap::new();
        for KeyChoice { config, key, choice } in &all {
            if seen.insert((config, key), choice).is_some_and(|other| other != choice) {
                return Err(Problem::invalid(
                    format!("the choices for the key `{key:.200}` contradict each other"),
                    "a key is either taken, kept or postponed",
                    "remove one of them",
                ));
            }
        }
        all.sort_by_key(|choice| choice.config.is_some());
        Ok(Self { unused: (0..all.len()).collect(), similar: BTreeMap::new(), all })
    }

    pub(super) fn takes_any(&self) -> bool {
        self.all.iter().any(|it| it.choice == Choice::Take)
    }

    /// Returns the choices for the keys that a config has, and records them as used.
    pub(super) fn use_for(
        &mut self,
        config: &ConfigKey,
        keys: &BTreeSet<&str>,
    ) -> BTreeMap<&str, Choice> {
        let name = format!("{}/{}", config.group, config.data_id);
        let by_path: BTreeMap<&str, &str> =
            keys.iter().rev().map(|&key| (without_document(key), key)).collect();
        let mut found = BTreeMap::new();
        for (position, KeyChoice { config, key, choice }) in self.all.iter().enumerate() {
            if config.as_ref().is_some_and(|it| *it != name) {
                continue;
            }
            if keys.contains(key.as_str()) {
                self.unused.remove(&position);
                found.insert(key.as_str(), *choice);
            } else if let Some(similar) = by_path.get(without_document(key)) {
                self.similar.entry(position).or_insert_with(|| format!("{similar:.200}"));
            }
        }
        found
    }

    /// Ignoring a misspelt key would overwrite the very value that the user wants to keep.
    pub(super) fn require_all_used(&self) -> Result<(), Problem> {
        let Some(&position) = self.unused.first() else { return Ok(()) };
        let why = match self.similar.get(&position) {
            Some(key) => format!("the name of a key depends on its document: you may mean `{key}`"),
            None => "it is misspelt or was removed, or its config is copied as a whole".to_owned(),
        };
        Err(Problem::conflict(
            format!("there is no key `{:.200}` to choose", self.all[position].key),
            why,
            "preview the promotion again, and choose among its keys",
        ))
    }
}
