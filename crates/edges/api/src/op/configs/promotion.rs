//! POST /v1/config-promotion: previews the promotion of configs to another namespace.
//!
//! The preview changes nothing. It returns the changes, which the client publishes like any others.
//! So exactly the previewed contents are published, and permissions, validation, review and
//! auditing need no second implementation.

use super::{
    compare::Namespaces,
    validation::{Draft, content_type, is_encrypted},
};
use crate::{
    content_diff::{Blocks, Budget, MisplacedLine},
    names,
    op::{config_refusal, config_resource, no_config},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{PlannedChange, PromotedConfig, Promotion, PromotionPlan, SelectedConfig};
use base::{Consistency, Demand};
use config::{CHANGES_MAX, ConfigKey, DetailsPatch, Entry, Refusal};
use edge::{Compute, Right, Views};
use std::{collections::BTreeSet, sync::Arc};
use syntax::Format;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Promotion { from, to, configs, skip } = request.json()?;
    let namespaces = Namespaces::parse(&from, &to)?;
    let keys = parse_keys(&namespaces, &configs)?;
    let right = Right::ToAll(Action::Read, keys.iter().flatten().map(config_resource).collect());
    let plan = Plan::new(right, move |cx| {
        namespaces.require_existing(cx.views)?;
        Step::ask(Compute::new(move |views| preview(views, &keys, &skip)), |_, plan| json(&plan?))
    });
    Ok(plan.with_consistency(Demand::Prefer(Consistency::Linearizable)))
}

/// The keys of each config in the source and in the target.
fn parse_keys(
    namespaces: &Namespaces,
    configs: &[SelectedConfig],
) -> Result<Vec<[ConfigKey; 2]>, Problem> {
    if configs.is_empty() {
        return Err(config_refusal(&Refusal::NoChanges));
    }
    if configs.len() > CHANGES_MAX {
        return Err(config_refusal(&Refusal::TooManyChanges { limit: CHANGES_MAX }));
    }
    let mut all = Vec::new();
    for SelectedConfig { group, data_id } in configs {
        let key = ConfigKey {
            namespace: Arc::clone(&namespaces.target),
            group: names::group(group.as_deref().unwrap_or(names::DEFAULT_GROUP))?,
            data_id: names::data_id(data_id)?,
        };
        let keys = namespaces.keys(&key);
        if all.contains(&keys) {
            return Err(config_refusal(&Refusal::ChangedTwice { key }));
        }
        all.push(keys);
    }
    Ok(all)
}

fn preview(
    views: &dyn Views,
    keys: &[[ConfigKey; 2]],
    skip: &BTreeSet<String>,
) -> Result<PromotionPlan, Problem> {
    let mut plan = PromotionPlan { configs: Vec::new(), changes: Vec::new() };
    let mut budget = Budget::default();
    for [source_key, key] in keys {
        let source = views.config(source_key).ok_or_else(|| no_config(source_key))?;
        let transfer = Transfer { key, source, target: views.config(key) };
        let (config, change) = transfer.preview(skip, &mut budget)?;
        plan.configs.push(config);
        plan.changes.extend(change);
    }
    // Ignoring an unknown id would overwrite the very lines that the user wants to keep.
    let known: BTreeSet<_> =
        plan.configs.iter().flat_map(|it| &it.blocks).map(|it| &it.id).collect();
    if let Some(id) = skip.iter().find(|id| !known.contains(id)) {
        return Err(Problem::conflict(
            format!("there is no block `{id:.80}` to leave out"),
            "its lines have changed since the preview, or the id is misspelt",
            "preview the promotion again, and choose among its blocks",
        ));
    }
    Ok(plan)
}

/// The promotion of one config.
struct Transfer<'a> {
    /// Key in the target namespace.
    key: &'a ConfigKey,
    source: Arc<Entry>,
    target: Option<Arc<Entry>>,
}

impl Transfer<'_> {
    /// Returns the preview, and the change unless the content stays the same.
    fn preview(
        &self,
        skip: &BTreeSet<String>,
        budget: &mut Budget,
    ) -> Result<(PromotedConfig, Option<PlannedChange>), Problem> {
        let Self { key, source, target } = self;
        let before = target.as_ref().map_or("", |entry| &entry.content);
        let format =
            Format::of_type(&content_type(key, None, Some(target.as_ref().unwrap_or(source))));
        let blocks = Blocks::new(&key.to_string(), format, before, &source.content, budget)
            .ok_or_else(|| too_large(key))?;
        let encrypted = target
            .iter()
            .chain([source])
            .any(|it| is_encrypted(key, &it.details.encrypted_data_key));
        let (content, blocks) = if encrypted {
            (Arc::clone(&source.content), Vec::new())
        } else {
            let merged = blocks.merge(skip).map_err(|MisplacedLine(line)| misplaced(key, line))?;
            (merged.into(), blocks.describe(skip))
        };
        let is_changed = *content != *before;
        let details = self.details();
        let draft = Draft::new(key, &content, &details, target.as_deref()).filter(|_| is_changed);
        let config = PromotedConfig {
            group: Arc::clone(&key.group),
            data_id: Arc::clone(&key.data_id),
            source: Arc::clone(&source.content),
            target: target.as_ref().map(|entry| Arc::clone(&entry.content)),
            encrypted,
            blocks,
            syntax: draft.and_then(|draft| draft.check().err()),
        };
        Ok((config, is_changed.then(|| self.change(content, details))))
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

    fn change(&self, content: Arc<str>, details: DetailsPatch) -> PlannedChange {
        let ConfigKey { namespace, group, data_id } = self.key.clone();
        PlannedChange {
            namespace: Some(namespace),
            group: Some(group),
            data_id,
            content: Some(content),
            cas_md5: Some(self.target.as_ref().map(|it| Arc::clone(&it.md5)).unwrap_or_default()),
            content_type: details.content_type,
            description: details.description,
            tags: details.tags,
            app: details.app_name,
            encrypted_data_key: details.encrypted_data_key,
            ..PlannedChange::default()
        }
    }
}

fn misplaced(key: &ConfigKey, line: &str) -> Problem {
    Problem::invalid(
        format!("these blocks of {key} cannot be left out"),
        format!("the line `{line:.80}` would move under another key"),
        "leave out the neighboring blocks too, or give both configs the same indentation",
    )
}

fn too_large(key: &ConfigKey) -> Problem {
    Problem::invalid(
        "the promotion cannot be previewed",
        format!("with {key}, the contents are too large to be compared"),
        "promote fewer configs at once, or publish this one with `trine config put`",
    )
}
