//! The effect of a change, which its author sees in a plan and its reviewer in a change request.

use crate::content_diff::{Budget, Compared, Detail, Pair, compare};
use api_types::{ChangeEffect, ContentSecrets, GrayListeners, ListenerCount};
use config::{ConfigKey, Details, GrayName, StampedContent};
use edge::Views;
use std::sync::Arc;

/// The effect without its listeners, and the secrets of both contents. Only for worker threads.
pub(crate) fn of_contents(
    views: &dyn Views,
    key: &ConfigKey,
    before: Option<&StampedContent>,
    after: Option<&StampedContent>,
    detail: Detail,
    budget: &mut Budget,
) -> (ChangeEffect, ContentSecrets) {
    let pair = Pair { key, before: before.map(Into::into), after: after.map(Into::into) };
    let Compared { diff, secrets, .. } = compare(pair, detail, budget);
    let effect = ChangeEffect {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        data_id: Arc::clone(&key.data_id),
        before_md5: before.map(|it| Arc::clone(&it.md5)),
        after_md5: after.map(|it| Arc::clone(&it.md5)),
        diff,
        syntax: pair.syntax_error(),
        listeners: 0,
        gray: Vec::new(),
        ends_rollout: ends_rollout(views, key, before, after),
    };
    (effect, secrets)
}

fn ends_rollout(
    views: &dyn Views,
    key: &ConfigKey,
    before: Option<&StampedContent>,
    after: Option<&StampedContent>,
) -> bool {
    let rollout = views.grays(key).and_then(|it| it.versions.get(&GrayName::Rollout).cloned());
    let Some(rollout) = rollout else { return false };
    let (Some(before), Some(after)) = (before, after) else { return true };
    let is_plain = |details: &Details| details.encrypted_data_key.is_empty();
    let would_drop_key =
        is_plain(&before.details) && !is_plain(&after.details) && is_plain(&rollout.entry.details);
    before.md5 != after.md5 || would_drop_key
}

/// Fills in how many clients would receive a change. The clients of a running rollout are
/// included, because the change would end the rollout.
pub(crate) fn add_listeners(
    effect: &mut ChangeEffect,
    views: &dyn Views,
    key: &ConfigKey,
    count: &ListenerCount,
) {
    let differs = effect.before_md5 != effect.after_md5;
    let rollout = GrayName::Rollout.to_string();
    effect.gray = count.gray.iter().filter(|gray| gray.name != rollout).cloned().collect();
    let grays = views.grays(key);
    for name in grays.iter().flat_map(|it| it.versions.keys()).map(ToString::to_string) {
        if name != rollout && effect.gray.iter().all(|gray| gray.name != name) {
            // It also applies to clients that connect later.
            effect.gray.push(GrayListeners { name, listeners: 0 });
        }
    }
    if differs {
        let in_gray: usize = effect.gray.iter().map(|gray| gray.listeners).sum();
        effect.listeners = count.listeners.saturating_sub(in_gray);
    }
}
