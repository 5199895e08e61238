//! POST /v1/configs/plan: shows the effects of changes without making them. The body is the same as for POST
//! /v1/configs.

use super::{
    listener_counts::ListenerCounter,
    publish::{ParsedChange, keys_of, parse_changes},
    put,
};
use crate::op::{config_refusal, config_reply};
use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::Action;
use api_types::{ChangeEffect, ConfigPlan};
use base::Consistency;
use config::{CHANGES_MAX, ConfigKey, Entry, GrayName};
use edge::{ContentDiff, ContentPair, HostReply, HostRequest};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (changes, resources) = parse_changes(request)?;
    if changes.len() > CHANGES_MAX {
        return Err(config_refusal(&config::Refusal::TooManyChanges { limit: CHANGES_MAX }));
    }
    // The response contains parts of the current contents, so the client must have the right to read them.
    let right = Right::ToAll(Action::Read, resources);
    let counter = ListenerCounter::new(changes.iter().map(|change| change.key.clone()));
    let plan = ShowPlan { changes, refusal: None, effects: Vec::new(), counter };
    Ok(Plan::new(right, plan).with_consistency(Consistency::Linearizable))
}

/// Checks the changes as a publish would, compares the contents, and then counts the listeners.
#[derive(Debug)]
struct ShowPlan {
    changes: Vec<ParsedChange>,
    /// Error with which a publish would refuse the changes.
    refusal: Option<api_types::Problem>,
    /// Effects of the changes, at first without their listeners.
    effects: Vec<ChangeEffect>,
    counter: ListenerCounter,
}

impl Operation for ShowPlan {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let listeners = match reply {
            None => {
                let patches: Vec<_> = self.changes.iter().map(ParsedChange::patch).collect();
                let check = config::Request::CheckMany { patches };
                return Ok(Next::Request(edge::Request::Config(check)));
            }
            Some(reply @ edge::Reply::Config(_)) => {
                let location = format!("POST /v1/configs on {}", cx.node_name());
                self.refusal = self.refusal(reply).map(|problem| problem.describe(&location));
                let pairs = self.changes.iter().map(|change| contents(cx, change)).collect();
                return Ok(Next::Request(HostRequest::Compare(pairs).into()));
            }
            Some(edge::Reply::Host(HostReply::Compared(diffs))) => {
                let effects = self.changes.iter().zip(diffs);
                self.effects = effects.map(|(change, diff)| effect(cx, change, diff)).collect();
                None
            }
            Some(reply) => Some(reply),
        };
        if let Some(next) = self.counter.resume(cx, listeners) {
            return Ok(next);
        }
        self.add_listeners(cx);
        let (changes, refusal) = (std::mem::take(&mut self.effects), self.refusal.take());
        Ok(HttpResponse::json(&ConfigPlan { changes, silent: self.counter.silent(), refusal }))
    }
}

impl ShowPlan {
    /// Problem with which a publish would refuse the changes, from the reply to `CheckMany`.
    fn refusal(&self, reply: edge::Reply) -> Option<Problem> {
        match config_reply(Some(reply)) {
            Err(problem) => Some(problem),
            Ok(config::Reply::Checked(outcome)) => {
                outcome.map(|outcome| put::refusal(&keys_of(&self.changes), outcome))
            }
            Ok(other) => unexpected_reply(&Some(edge::Reply::Config(other))),
        }
    }

    /// Fills in how many clients would receive each change. The clients of a running rollout are
    /// included, because the change would end the rollout.
    fn add_listeners(&mut self, cx: &Context<'_>) {
        let rollout = GrayName::Rollout.to_string();
        for (effect, change) in self.effects.iter_mut().zip(&self.changes) {
            let Some(count) = self.counter.count(&change.key) else { continue };
            let differs = effect.before_md5 != effect.after_md5;
            effect.ends_rollout = differs && has_rollout(cx, &change.key);
            effect.gray = count.gray.iter().filter(|gray| gray.name != rollout).cloned().collect();
            if differs {
                let in_gray: usize = effect.gray.iter().map(|gray| gray.listeners).sum();
                effect.listeners = count.listeners.saturating_sub(in_gray);
            }
        }
    }
}

/// Contents before and after a change.
fn contents(cx: &Context<'_>, change: &ParsedChange) -> ContentPair {
    let current = cx.views.config(&change.key);
    ContentPair {
        content_type: content_type(change, current.as_deref()),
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

/// Type of the new content. If neither the change nor the config has a specific type, the extension of the data id
/// decides.
fn content_type(change: &ParsedChange, current: Option<&Entry>) -> Arc<str> {
    let stored = current.map(|entry| &entry.details.content_type);
    let known = change.update.content_type.as_ref().or(stored);
    match known.filter(|name| !["", "text", "unset"].contains(&&***name)) {
        Some(name) => Arc::clone(name),
        None => config::type_by_ending(&change.key.data_id).unwrap_or("text").into(),
    }
}
