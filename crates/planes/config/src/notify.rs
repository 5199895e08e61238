//! Notifications of listeners and watchers.
//!
//! A change decides at once which listeners it affects. Delivery costs much more than that, so it
//! uses the work budget, and `Input::Wake` continues it.

use crate::{Audience, Config, ConfigKey, Effect, Output, config::subject};
use std::{collections::BTreeSet, ops::Bound, sync::Arc};

/// Maximum number of configs whose differences wait for a quorum. Further ones are reported at
/// once, marked as stale.
const WITHHELD_MAX: usize = 65_536;
/// Number of checked listeners at which a node that has caught up turns to other work.
const CHECKS_PER_WAKE: usize = 4_096;

/// The configs for which a listener has brought another md5 since `Input::Unconfirmed`. `None`
/// while the state is confirmed.
#[derive(Debug, Default)]
pub(crate) struct Withheld(Option<BTreeSet<ConfigKey>>);

impl Withheld {
    pub(crate) fn begin(&mut self) {
        self.0.get_or_insert_default();
    }

    fn contains(&self, key: &ConfigKey) -> bool {
        self.0.as_ref().is_some_and(|keys| keys.contains(key))
    }

    /// Returns false if the difference must be reported now.
    fn add(&mut self, key: &ConfigKey) -> bool {
        let Some(keys) = &mut self.0 else { return false };
        if keys.len() < WITHHELD_MAX {
            keys.insert(key.clone());
        }
        keys.contains(key)
    }
}

impl Config {
    /// The md5 that a new listener should have. It is the one that it holds, if that may be newer
    /// than this node's: md5s have no order, and an empty one may stand for a deletion.
    pub(crate) fn reportable_md5(
        &mut self,
        key: &ConfigKey,
        held: &Arc<str>,
        audience: &Audience,
    ) -> Arc<str> {
        let visible = self.visible_md5(key, audience);
        if visible == *held {
            return visible;
        }
        let is_withheld = !self.is_caught_up || self.withheld.add(key);
        if is_withheld { Arc::clone(held) } else { visible }
    }

    /// True between `Input::Unconfirmed` and `Input::Confirmed`.
    #[must_use]
    pub fn is_unconfirmed(&self) -> bool {
        self.withheld.0.is_some()
    }

    pub(crate) fn notify_withheld(&mut self) {
        for key in self.withheld.0.take().unwrap_or_default() {
            self.notify(&key);
        }
    }

    /// Sends the notifications that were withheld while the node was catching up.
    pub(crate) fn finish_catch_up(&mut self) {
        self.is_caught_up = true;
        self.unchecked_from = Some(Bound::Unbounded);
        self.check_after_catch_up();
    }

    /// Checks the listeners of the next configs. `Input::Wake` continues with the others.
    pub(crate) fn check_after_catch_up(&mut self) {
        let mut checked = 0;
        while checked < CHECKS_PER_WAKE {
            let Some(start) = self.unchecked_from.take() else { return };
            let Some((key, listeners)) = self.listeners.next_key(start.as_ref()) else { return };
            // These listeners may have fetched any of the versions that the node has passed
            // through.
            let uncertain = self.listeners.holding_other_md5(&key);
            self.outbox.push(&key, uncertain);
            // The node may have lost its quorum again since it caught up.
            if !self.withheld.contains(&key) {
                self.notify(&key);
            }
            checked += listeners;
            self.unchecked_from = Some(Bound::Excluded(key));
        }
    }

    /// Notifies each listener of `key` for which the md5 of the visible version (gray or formal)
    /// has changed.
    pub(crate) fn notify(&mut self, key: &ConfigKey) {
        if !self.is_caught_up {
            return;
        }
        if !self.is_unknown(key) {
            self.listeners.release(key);
        }
        let formal = self.formal_md5(key);
        let gray_of = self.published_grays.get(key).map(|grays| grays.selector());
        let changed = self.listeners.update_md5s(key, move |audience| {
            let gray = gray_of.as_ref().and_then(|gray_of| gray_of(audience));
            gray.map_or(&formal, |gray| &gray.entry.md5).clone()
        });
        self.outbox.push(key, changed);
        self.deliver();
    }

    /// Notifies the watchers of matching patterns that a config was created or removed.
    pub(crate) fn announce(&mut self, key: &ConfigKey) {
        self.watchers.announce(key);
        self.deliver();
    }

    /// Delivers notifications until the budget is spent. Listeners and watchers take turns.
    pub(crate) fn deliver(&mut self) {
        loop {
            let had_listener = self.deliver_to_listener();
            let had_watcher = self.deliver_to_watcher();
            if !had_listener && !had_watcher {
                return;
            }
        }
    }

    fn deliver_to_listener(&mut self) -> bool {
        while self.budget.has_room()
            && let Some((key, (to, listener))) = self.outbox.pop()
        {
            // Skipping a listener that has left is free, so that ended long polls do not pile up in
            // the outbox.
            let Some(listened) = self.listeners.get((to, listener), &key) else { continue };
            let md5 = listened.md5.clone();
            self.budget.spend(1);
            self.outputs.push_back(Output::Event(journal::Kind::Notified(to), subject(&key)));
            self.outputs.push_back(Output::Effect(Effect::Notify { to, listener, key, md5 }));
            return true;
        }
        false
    }

    fn deliver_to_watcher(&mut self) -> bool {
        let Some((key, to)) = self.watchers.next_notification(&mut self.budget) else {
            return false;
        };
        // The config may have changed again. A watch that began since then must not receive the
        // earlier state.
        let exists = self.published_entry(&key).is_some();
        self.outputs.push_back(Output::Effect(Effect::Existence { to, key, exists }));
        true
    }
}
