//! Two versions of a config, and the format in which both are read.

use super::Budget;
use crate::op::configs::validation::{Draft, content_type, is_encrypted};
use api_types::{InvalidSyntax, Obstacle, ObstacleCode};
use config::{ConfigKey, Details, DetailsPatch, Entry, StampedContent};
use std::{collections::BTreeSet, sync::Arc};
use syntax::{Change, Format, Keys, property_of};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Version<'a> {
    pub(crate) content: &'a Arc<str>,
    pub(crate) details: &'a Details,
}

impl<'a> From<&'a Entry> for Version<'a> {
    fn from(entry: &'a Entry) -> Self {
        Self { content: &entry.content, details: &entry.details }
    }
}

impl<'a> From<&'a StampedContent> for Version<'a> {
    fn from(stamped: &'a StampedContent) -> Self {
        Self { content: &stamped.content, details: &stamped.details }
    }
}

/// Between namespaces, `before` is the target and `after` the source. `None` means that the config
/// does not exist.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pair<'a> {
    pub(crate) key: &'a ConfigKey,
    pub(crate) before: Option<Version<'a>>,
    pub(crate) after: Option<Version<'a>>,
}

impl<'a> Pair<'a> {
    pub(crate) fn texts(self) -> [&'a str; 2] {
        [self.before, self.after].map(|version| version.map_or("", |it| &**it.content))
    }

    /// The keys before and after.
    pub(crate) fn keys(self, budget: &mut Budget) -> Result<[Keys<'a>; 2], Obstacle> {
        let format = self.format()?;
        let mut read = |side: &str, text: &'a str| {
            budget.read_keys(format, text).map_err(|why| Obstacle {
                code: ObstacleCode::Unreadable,
                why: format!("the {side} cannot be read as {format}: {why}"),
            })
        };
        let [before, after] = self.texts();
        Ok([read("target", before)?, read("source", after)?])
    }

    pub(crate) fn marks(self) -> Marks {
        let keys = self.versions().flat_map(|it| it.details.own_keys.iter());
        Marks(keys.map(|key| property_of(key)).collect())
    }

    /// Returns a test for the changes that a folded comparison leaves out.
    pub(super) fn folding(self) -> impl Fn(&Change<'_>) -> bool {
        let of_both = self.marks();
        let of_target = Self { after: None, ..self }.marks();
        // Only the target can say that it needs no value for a key.
        move |change| {
            let marks = if change.before.is_some() { &of_both } else { &of_target };
            marks.is_own(change.key)
        }
    }

    pub(crate) fn is_encrypted(self) -> bool {
        self.versions().any(|it| is_encrypted(self.key, &it.details.encrypted_data_key))
    }

    /// Whether no version has a type with keys, or is encrypted.
    pub(crate) fn is_plain_text(self) -> bool {
        !self.is_encrypted() && self.versions().all(|it| self.format_of(it).is_none())
    }

    /// The first mistake in the new content, unless its text and its format stay the same.
    pub(crate) fn syntax_error(self) -> Option<InvalidSyntax> {
        let after = self.after?;
        if let Some(before) = self.before
            && before.content == after.content
            && self.format_of(before) == self.format_of(after)
        {
            return None;
        }
        let details = DetailsPatch::from(after.details.clone());
        Draft::new(self.key, after.content, &details, None)?.check().err()
    }

    /// The format of the older version. If the types and the extension contradict each other, none
    /// is used, because a promotion in the wrong format would damage the text.
    fn format(self) -> Result<Format, Obstacle> {
        if self.is_encrypted() {
            return Err(Obstacle { code: ObstacleCode::Encrypted, why: "it is encrypted".into() });
        }
        let no_keys = |why| Obstacle { code: ObstacleCode::NoKeys, why };
        let mut formats = self.versions().map(|it| self.format_of(it));
        let Some(format) = formats.next().flatten() else {
            return Err(no_keys("its type has no keys".to_owned()));
        };
        let by_extension = config::type_by_ending(&self.key.data_id).and_then(Format::of_type);
        match formats.flatten().chain(by_extension).find(|other| *other != format) {
            Some(other) => {
                Err(no_keys(format!("its types and its extension name both {format} and {other}")))
            }
            None => Ok(format),
        }
    }

    fn format_of(self, version: Version<'_>) -> Option<Format> {
        Format::of_type(&content_type(self.key, Some(&version.details.content_type), None))
    }

    fn versions(self) -> impl Iterator<Item = Version<'a>> {
        self.before.into_iter().chain(self.after)
    }
}

/// The own keys of both versions. A mark holds in all documents, because a later document overrides
/// an earlier one, and for all numbered items of a list, because their numbers can shift.
pub(crate) struct Marks(BTreeSet<String>);

impl Marks {
    pub(crate) fn is_own(&self, key: &str) -> bool {
        !self.0.is_empty() && self.0.contains(&property_of(key))
    }
}
