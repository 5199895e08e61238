//! POST /v1/configs/plan: shows the effects of changes without making them. The body is the same as
//! for POST /v1/configs.

use super::{
    listener_counts::count_all,
    publish::{ParsedChange, keys_of, parse_changes},
    put,
    validation::{Draft, Validation, content_type},
};
use crate::{
    content_diff::compare_contents,
    op::config_refusal,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{ChangeEffect, ConfigPlan, ListenerCounts};
use base::{Consistency, Demand};
use config::{CHANGES_MAX, ConfigKey, GrayName};
use edge::{
    Compute, ContentDiff, ContentPair, Right,
    ask::{self, Failure},
};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let validation = Validation::parse(&mut request.params)?;
    let (changes, resources) = parse_changes(request)?;
    if changes.len() > CHANGES_MAX {
        return Err(config_refusal(&config::Refusal::TooManyChanges { limit: CHANGES_MAX }));
    }
    // The response contains parts of the current contents, so the client must have the right to
    // read them.
    let right = Right::ToAll(Action::Read, resources);
    Ok(Plan::new(right, move |cx| check(cx, changes, validation))
        .with_consistency(Demand::Prefer(Consistency::Linearizable)))
}

/// Checks the changes as a publish would.
fn check(cx: &Context<'_>, changes: Vec<ParsedChange>, validation: Validation) -> Next {
    let patches: Vec<_> = changes.iter().map(ParsedChange::patch).collect();
    let drafts = Draft::of_patches(cx.views, &patches);
    Step::try_ask(ask::config::CheckMany { patches }, move |cx, checked| {
        let refusal = match checked {
            Ok(reason) => reason.map(|reason| put::refusal(&keys_of(&changes), reason)),
            Err(Failure::Config(why)) => Some(config_refusal(&why)),
            Err(failure) => return Err(crate::op::problem(cx, failure)),
        };
        let pairs: Vec<_> = changes.iter().map(|change| contents(cx, change)).collect();
        let job = Compute::new(move |_| (compare_contents(&pairs), validation.check(&drafts)));
        Step::ask(job, |cx, (diffs, checked)| report(cx, changes, diffs, checked.err().or(refusal)))
    })
}

/// Counts the listeners, and responds.
fn report(
    cx: &Context<'_>,
    changes: Vec<ParsedChange>,
    diffs: Vec<ContentDiff>,
    refusal: Option<Problem>,
) -> Next {
    let location = format!("POST /v1/configs on {}", cx.node_name());
    let refusal = refusal.map(|problem| problem.describe(&location));
    let effects = changes.iter().zip(diffs).map(|(change, diff)| effect(cx, change, diff));
    let mut effects: Vec<ChangeEffect> = effects.collect();
    count_all(cx, keys_of(&changes), ListenerCounts::default(), move |cx, counts| {
        for (effect, change) in effects.iter_mut().zip(&changes) {
            add_listeners(cx, effect, &change.key, &counts);
        }
        json(&ConfigPlan { changes: effects, silent: counts.silent, refusal })
    })
}

/// Fills in how many clients would receive a change. The clients of a running rollout are
/// included, because the change would end the rollout.
fn add_listeners(
    cx: &Context<'_>,
    effect: &mut ChangeEffect,
    key: &ConfigKey,
    counts: &ListenerCounts,
) {
    let Some(count) = counts.items.iter().find(|count| count.is_of(key)) else { return };
    let (rollout, differs) = (GrayName::Rollout.to_string(), effect.before_md5 != effect.after_md5);
    effect.ends_rollout = differs && has_rollout(cx, key);
    effect.gray = count.gray.iter().filter(|gray| gray.name != rollout).cloned().collect();
    if differs {
        let in_gray: usize = effect.gray.iter().map(|gray| gray.listeners).sum();
        effect.listeners = count.listeners.saturating_sub(in_gray);
    }
}

/// Contents before and after a change.
fn contents(cx: &Context<'_>, change: &ParsedChange) -> ContentPair {
    let current = cx.views.config(&change.key);
    ContentPair {
        content_type: content_type(
            &change.key,
            change.update.content_type.as_ref(),
            current.as_deref(),
        ),
        before: current.map(|entry| Arc::clone(&entry.content)),
        after: change.content.clone(),
    }
}

/// Effect of a change, without its listeners.
fn effect(cx: &Context<'_>, change: &ParsedChange, diff: ContentDiff) -> ChangeEffect {
    ChangeEffect {
        namespace: Arc::clone(&change.key.namespace),
        group: Arc::clone(&change.key.group),
        data_id: Arc::clone(&change.key.data_id),
        before_md5: cx.views.config(&change.key).map(|entry| Arc::clone(&entry.md5)),
        after_md5: diff.after_md5,
        compared_by: diff.by.into(),
        keys: diff.changes.into_iter().map(Into::into).collect(),
        more_keys: diff.more,
        listeners: 0,
        gray: Vec::new(),
        ends_rollout: false,
    }
}

fn has_rollout(cx: &Context<'_>, key: &ConfigKey) -> bool {
    cx.views.grays(key).is_some_and(|grays| grays.versions.contains_key(&GrayName::Rollout))
}
