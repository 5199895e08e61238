//! Notifications of listeners and watchers.
//!
//! A change decides at once which listeners it affects. Delivery costs much more than that, so it
//! uses the work budget, and `Input::Wake` continues it.

use crate::{Config, ConfigKey, Effect, Output, config::subject, listeners::Listener};
use base::Instant;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Number of checked keys of withheld listeners at which the node turns to other work.
const CHECKS_PER_WAKE: usize = 4_096;

impl Config {
    /// Whether `Input::Confirmed` with this time would end the wait of a listener.
    #[must_use]
    pub fn awaits_confirmation(&self, at: Instant) -> bool {
        self.listeners.withheld_until(at).is_some()
    }

    /// The next withheld key whose listener cannot have newer contents than this node.
    pub(crate) fn next_confirmed(&self) -> Option<(Listener, Arc<ConfigKey>)> {
        self.listeners.withheld_until(self.confirmed?)
    }

    /// Ends the wait of the next confirmed listeners. `Input::Wake` continues with the others.
    pub(crate) fn notify_confirmed(&mut self) {
        let mut outdated: BTreeMap<Arc<ConfigKey>, BTreeSet<Listener>> = BTreeMap::new();
        for _ in 0..CHECKS_PER_WAKE {
            let Some((listener, key)) = self.next_confirmed() else { break };
            let listened =
                self.listeners.get(listener, &key).expect("a withheld key is listened to");
            let md5 = self.visible_md5(&key, &listened.audience);
            if self.listeners.stop_withholding(listener, &key, md5) {
                outdated.entry(key).or_default().insert(listener);
            }
        }
        for (key, listeners) in outdated {
            self.outbox.push(&key, listeners);
        }
        self.deliver();
    }

    /// Notifies each listener of `key` for which the md5 of the visible version (gray or formal)
    /// has changed.
    ///
    /// All listeners are checked in one step, at about 1 000 instructions each, and more with long
    /// label rules. Near the limit on listened keys, an atomic publish or a snapshot can hold the
    /// node for a second, and cause an election.
    pub(crate) fn notify(&mut self, key: &ConfigKey) {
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
