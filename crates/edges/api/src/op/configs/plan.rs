//! POST /v1/configs/plan: shows the effects of changes without making them. The body is the same as
//! for POST /v1/configs.

use super::{
    effect,
    listener_counts::count_all,
    publish::{ParsedChange, keys_of, parse_changes},
    put,
    validation::{Draft, Validation},
};
use crate::{
    content_diff::{Budget, Detail},
    op::config_refusal,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{ChangeEffect, ConfigPlan, ListenerCounts};
use base::{Consistency, Demand};
use config::{CHANGES_MAX, ConfigKey, Details, StampedContent};
use edge::{
    Compute, Right, Views,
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
        let keys = keys_of(&changes);
        let job = Compute::new(move |views| (effects(views, &changes), validation.check(&drafts)));
        Step::ask(job, |cx, (effects, checked)| {
            report(cx, keys, effects, checked.err().or(refusal))
        })
    })
}

fn effects(views: &dyn Views, changes: &[ParsedChange]) -> Vec<ChangeEffect> {
    let mut budget = Budget::default();
    let effect_of = |change: &ParsedChange| {
        let before = views.config(&change.key).map(|entry| StampedContent {
            content: Arc::clone(&entry.content),
            md5: Arc::clone(&entry.md5),
            details: Box::new(entry.details.clone()),
        });
        let after = new_version(change, before.as_ref());
        effect::of_contents(
            views,
            &change.key,
            before.as_ref(),
            after.as_ref(),
            Detail::Overview,
            &mut budget,
        )
        .0
    };
    changes.iter().map(effect_of).collect()
}

/// The new content, with the details that decide how it is read.
fn new_version(change: &ParsedChange, current: Option<&StampedContent>) -> Option<StampedContent> {
    let content = change.content.clone()?;
    let current = current.map(|it| (*it.details).clone()).unwrap_or_default();
    let update = change.update.clone();
    let details = Details {
        content_type: update.content_type.unwrap_or(current.content_type),
        encrypted_data_key: update.encrypted_data_key.unwrap_or(current.encrypted_data_key),
        ..current
    };
    Some(StampedContent {
        md5: config::md5_hex(&content).into(),
        content,
        details: Box::new(details),
    })
}

/// Counts the listeners, and responds.
fn report(
    cx: &Context<'_>,
    keys: Vec<ConfigKey>,
    mut effects: Vec<ChangeEffect>,
    refusal: Option<Problem>,
) -> Next {
    let location = format!("POST /v1/configs on {}", cx.node_name());
    let refusal = refusal.map(|problem| problem.describe(&location));
    count_all(cx, keys.clone(), ListenerCounts::default(), move |cx, counts| {
        for (effect, key) in effects.iter_mut().zip(&keys) {
            if let Some(count) = counts.items.iter().find(|count| count.is_of(key)) {
                effect::add_listeners(effect, cx.views, key, count);
            }
        }
        json(&ConfigPlan { changes: effects, silent: counts.silent, refusal })
    })
}
