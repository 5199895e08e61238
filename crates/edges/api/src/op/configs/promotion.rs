//! POST /v1/config-promotion: previews the promotion of configs to another namespace.
//!
//! The preview changes nothing. It returns the changes, which the client publishes like any others.
//! So exactly the previewed contents are published, and permissions, validation, review and
//! auditing need no second implementation.

mod choices;
mod transfer;

use super::compare::Namespaces;
use crate::{
    content_diff::Budget,
    names,
    op::{config_refusal, config_resource, no_config},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{PromotedConfig, Promotion, PromotionPlan, SelectedConfig};
use base::{Consistency, Demand};
use choices::Choices;
use config::{CHANGES_MAX, ConfigKey, NOTE_CHARS_MAX, Refusal};
use edge::{Compute, Right, Views};
use std::sync::Arc;
use transfer::Transfer;

/// Maximum length of the remark for a reviewer. The rest of the note is left to its author.
const REMARK_CHARS_MAX: usize = NOTE_CHARS_MAX / 2;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Promotion { from, to, configs, all, choices } = request.json()?;
    let namespaces = Namespaces::parse(&from, &to)?;
    let keys = parse_keys(&namespaces, &configs)?;
    let choices = Choices::parse(choices)?;
    let right = Right::ToAll(Action::Read, keys.iter().flatten().map(config_resource).collect());
    let plan = Plan::new(right, move |cx| {
        namespaces.require_existing(cx.views)?;
        let job = Compute::new(move |views| preview(views, &configs, &keys, all, choices.clone()));
        Step::ask(job, |_, plan| json(&plan?))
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
    for SelectedConfig { group, data_id, .. } in configs {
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
    configs: &[SelectedConfig],
    keys: &[[ConfigKey; 2]],
    takes_all: bool,
    mut choices: Choices,
) -> Result<PromotionPlan, Problem> {
    let mut plan = PromotionPlan {
        configs: Vec::new(),
        changes: Vec::new(),
        needs_choice: false,
        remark: None,
    };
    let mut budget = Budget::default();
    for (selected, [source_key, key]) in configs.iter().zip(keys) {
        let source = views.config(source_key).ok_or_else(|| no_config(source_key))?;
        let target = views.config(key);
        let transfer = Transfer {
            key,
            source: &source,
            target: target.as_deref(),
            whole: selected.whole,
            takes_all,
        };
        budget.take_contents(transfer.pair()).ok_or_else(|| too_large(key))?;
        let (config, change) = transfer.preview(&mut choices, &mut budget);
        plan.configs.push(config);
        plan.changes.extend(change);
    }
    if plan.configs.iter().any(|config| config.obstacle.is_some()) {
        // A client that overlooks the obstacle must not publish a part of the promotion.
        plan.changes.clear();
    } else {
        choices.require_all_used()?;
    }
    let keys = || plan.configs.iter().flat_map(|config| &config.keys);
    let has_choice = takes_all || choices.takes_any() || keys().any(|key| key.marks);
    plan.needs_choice = !has_choice && keys().next().is_some();
    if plan.needs_choice {
        plan.changes.clear();
    }
    plan.remark = remark(&plan.configs);
    Ok(plan)
}

/// Names the keys that the target will lack. Secrets come first, because the text may be cut.
fn remark(configs: &[PromotedConfig]) -> Option<String> {
    let mut missing = Vec::new();
    for config in configs {
        let keys = config.keys.iter().filter(|it| !it.selected && it.change.before.is_none());
        missing.extend(keys.map(|key| (&config.data_id, &key.change)));
    }
    missing.sort_by_key(|(_, change)| !change.secret);
    let mut names = missing.iter().map(|(data_id, change)| format!("{data_id}:{}", change.key));
    let mut text = format!("Missing keys ({}): {}", missing.len(), names.next()?);
    while text.chars().count() <= REMARK_CHARS_MAX {
        let Some(name) = names.next() else { return Some(text) };
        text.extend([", ", name.as_str()]);
    }
    Some(text.chars().take(REMARK_CHARS_MAX - 1).chain(['…']).collect())
}

fn too_large(key: &ConfigKey) -> Problem {
    Problem::invalid(
        "the promotion cannot be previewed",
        format!("with {key}, the contents are too large to be compared"),
        "promote fewer configs at once, or publish this one with `trine config put`",
    )
}
