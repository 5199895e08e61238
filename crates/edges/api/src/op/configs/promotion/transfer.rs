//! The promotion of one config.

use super::choices::Choices;
use crate::{
    content_diff::{Budget, Pair, describe_key, with_line_ends_of},
    op::configs::validation::Draft,
};
use api_types::{Choice, Obstacle, ObstacleCode, PlannedChange, PromotedConfig, PromotedKey};
use config::{ConfigKey, DetailsPatch, Entry};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use syntax::{Change, Keys};

pub(super) struct Transfer<'a> {
    /// Key in the target namespace.
    pub(super) key: &'a ConfigKey,
    pub(super) source: &'a Entry,
    pub(super) target: Option<&'a Entry>,
    /// Whether the user has asked to copy the whole content.
    pub(super) whole: bool,
    /// Whether keys without a choice are taken, except own keys, secrets and removals.
    pub(super) takes_all: bool,
}

/// The target after the promotion.
struct Outcome {
    content: Arc<str>,
    /// Its additional own keys.
    marks: BTreeSet<Arc<str>>,
}

impl Transfer<'_> {
    pub(super) fn pair(&self) -> Pair<'_> {
        Pair { key: self.key, before: self.target.map(Into::into), after: Some(self.source.into()) }
    }

    /// Returns the preview, and the change unless the target stays the same.
    pub(super) fn preview(
        &self,
        choices: &mut Choices,
        budget: &mut Budget,
    ) -> (PromotedConfig, Option<PlannedChange>) {
        let whole = self.whole || (self.target.is_none() && self.pair().is_plain_text());
        let (keys, outcome) =
            if whole { (Vec::new(), Ok(self.copy())) } else { self.by_key(choices, budget) };
        // A new config is not created until one of its keys is chosen.
        let is_left_out = !keys.is_empty() && !keys.iter().any(|it| it.selected || it.marks);
        let (outcome, obstacle) = match outcome {
            _ if is_left_out && self.target.is_none() => (None, None),
            Ok(outcome) => (Some(outcome).filter(|it| self.is_changed_by(it)), None),
            Err(obstacle) => (None, Some(obstacle)),
        };
        let details = self.details();
        let draft = outcome
            .as_ref()
            .and_then(|it| Draft::new(self.key, &it.content, &details, self.target));
        let config = PromotedConfig {
            group: Arc::clone(&self.key.group),
            data_id: Arc::clone(&self.key.data_id),
            source: Arc::clone(&self.source.content),
            target: self.target.map(|entry| Arc::clone(&entry.content)),
            target_md5: self.target.map(|entry| Arc::clone(&entry.md5)),
            encrypted: self.pair().is_encrypted(),
            whole,
            keys,
            obstacle,
            syntax: draft.and_then(|draft| draft.check().err()),
        };
        (config, outcome.map(|outcome| self.change(outcome, details)))
    }

    fn is_changed_by(&self, outcome: &Outcome) -> bool {
        !outcome.marks.is_empty() || self.target.is_none_or(|it| it.content != outcome.content)
    }

    fn copy(&self) -> Outcome {
        let content = match self.target {
            Some(target) if !self.pair().is_encrypted() => {
                with_line_ends_of(&target.content, &self.source.content).into()
            }
            Some(_) | None => Arc::clone(&self.source.content),
        };
        Outcome { content, marks: BTreeSet::new() }
    }

    fn by_key(
        &self,
        choices: &mut Choices,
        budget: &mut Budget,
    ) -> (Vec<PromotedKey>, Result<Outcome, Obstacle>) {
        let pair = self.pair();
        let [target, source] = match pair.keys(budget) {
            Ok(keys) => keys,
            Err(obstacle) => {
                // Equal contents need no keys.
                let copy = self.copy();
                let outcome = if self.is_changed_by(&copy) { Err(obstacle) } else { Ok(copy) };
                return (Vec::new(), outcome);
            }
        };
        let changes = target.changes(&source);
        // The order of a list is a key that only appears among the changes.
        let entries = target.entries().iter().map(|entry| &*entry.key);
        let known = entries.chain(changes.iter().map(|change| change.key)).collect();
        let choices = choices.use_for(self.key, &known);
        let marks = self.new_marks(&choices);
        let own = pair.marks();
        let describe = |change: Change<'_>| PromotedKey {
            change: describe_key(&own, change),
            selected: match choices.get(change.key) {
                Some(choice) => *choice == Choice::Take,
                None => {
                    self.takes_all
                        && change.after.is_some()
                        && !change.is_secret()
                        && !own.is_own(change.key)
                }
            },
            marks: marks.contains(change.key),
        };
        let keys: Vec<_> = changes.into_iter().map(describe).collect();
        let outcome = self.edit(&target, &source, &keys).map(|content| Outcome { content, marks });
        (keys, outcome)
    }

    fn new_marks(&self, choices: &BTreeMap<&str, Choice>) -> BTreeSet<Arc<str>> {
        let is_new = |key| self.target.is_none_or(|it| !it.details.own_keys.contains(key));
        let kept = choices.iter().filter(|(key, choice)| **choice == Choice::Keep && is_new(key));
        kept.map(|(key, _)| Arc::from(*key)).collect()
    }

    /// Writes the selected keys into the target. A new config is instead made by removing the other
    /// keys from the source, so that it gets the source's comments.
    fn edit(
        &self,
        target: &Keys<'_>,
        source: &Keys<'_>,
        keys: &[PromotedKey],
    ) -> Result<Arc<str>, Obstacle> {
        let names = |selected: bool| -> BTreeSet<&str> {
            keys.iter().filter(|it| it.selected == selected).map(|it| &*it.change.key).collect()
        };
        let edited = match self.target {
            Some(_) => target.promote(source, &names(true)),
            None => source.promote(target, &names(false)),
        };
        let why = match edited {
            Ok(content) if content.trim().is_empty() => "the result would be empty".to_owned(),
            Ok(content) => return Ok(content.into()),
            Err(error) => error.to_string(),
        };
        Err(Obstacle { code: ObstacleCode::NotEditable, why })
    }

    /// A new config gets the details of its source. An existing one keeps its own, except for the
    /// key of the content.
    fn details(&self) -> DetailsPatch {
        let copied = DetailsPatch::from(self.source.details.clone()).without_empty_key();
        match self.target {
            None => copied,
            Some(_) => DetailsPatch {
                encrypted_data_key: copied.encrypted_data_key,
                ..DetailsPatch::default()
            },
        }
    }

    fn change(&self, Outcome { content, marks }: Outcome, details: DetailsPatch) -> PlannedChange {
        let ConfigKey { namespace, group, data_id } = self.key.clone();
        let marked = self.target.map(|it| it.details.own_keys.to_vec());
        PlannedChange {
            namespace: Some(namespace),
            group: Some(group),
            data_id,
            content: Some(content),
            cas_md5: Some(self.target.map(|it| Arc::clone(&it.md5)).unwrap_or_default()),
            content_type: details.content_type,
            description: details.description,
            tags: details.tags,
            app: details.app_name,
            encrypted_data_key: details.encrypted_data_key,
            own_keys: Some(marked.iter().flatten().cloned().chain(marks).collect()),
            // A key that is marked after the preview must keep its mark and its value.
            cas_own_keys: marked,
            ..PlannedChange::default()
        }
    }
}
