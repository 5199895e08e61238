//! What a change request does to applications: keys, syntax, listeners, and then the delivery.
//!
//! All of it is derived from the stored contents, so the author cannot withhold any of it.

use crate::{
    content_diff::{Budget, Detail},
    op::configs::{effect, listener_counts::count_all},
    operation::{Next, Step, json},
};
use api_types::{
    ChangeEffect, ChangeRequestState, ContentSecrets, Delivery, ListenerCount, ListenerCounts,
};
use config::{ChangeRequest, ConfigKey};
use edge::{Compute, Views};
use std::sync::Arc;

/// Adds the effects to the description of a request, and responds with it.
pub(super) fn respond(request: &Arc<ChangeRequest>, mut shown: api_types::ChangeRequest) -> Next {
    let keys: Vec<ConfigKey> = request.keys().cloned().collect();
    let state = shown.summary.state;
    let is_published = state == ChangeRequestState::Approved && request.rollout.is_none();
    let request = Arc::clone(request);
    Step::ask(Compute::new(move |views| compare(views, &request)), move |cx, effects| {
        count_all(cx, keys.clone(), ListenerCounts::default(), move |cx, counts| {
            let changes = shown.changes.iter_mut().zip(&keys);
            for ((change, key), (mut effect, secrets)) in changes.zip(effects) {
                if let Some(count) = counts.items.iter().find(|count| count.is_of(key)) {
                    effect::add_listeners(&mut effect, cx.views, key, count);
                    if is_published && effect.before_md5 != effect.after_md5 {
                        change.delivery = Some(delivery(cx.views, key, &effect, count));
                    }
                }
                effect.ends_rollout &= state == ChangeRequestState::Pending;
                change.effect = Some(effect);
                change.secrets = secrets;
            }
            shown.silent = counts.silent;
            json(&shown)
        })
    })
}

fn compare(views: &dyn Views, request: &ChangeRequest) -> Vec<(ChangeEffect, ContentSecrets)> {
    let mut budget = Budget::default();
    let versions = request.before.iter().zip(request.after.iter());
    let effects = request.keys().zip(versions).map(|(key, (before, after))| {
        effect::of_contents(views, key, before.as_ref(), after.as_ref(), Detail::Full, &mut budget)
    });
    effects.collect()
}

fn delivery(
    views: &dyn Views,
    key: &ConfigKey,
    effect: &ChangeEffect,
    count: &ListenerCount,
) -> Delivery {
    Delivery {
        listeners: effect.listeners,
        // The count includes clients that lag behind a gray version, so it errs on the safe side.
        behind: count.behind.min(effect.listeners),
        superseded: views.config(key).map(|entry| Arc::clone(&entry.md5)) != effect.after_md5,
    }
}
