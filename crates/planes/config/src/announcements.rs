//! Notifies the watchers of matching patterns that a config was created or removed, a fixed number in each step.

use crate::{Config, ConfigKey, Effect, Output, Pattern, fan_out::LISTENERS_PER_STEP};
use base::ConnectionId;
use std::collections::BTreeSet;

/// Maximum number of unfinished announcements. Above it, the oldest one is finished in one step, because a committed change
/// cannot be refused and its watchers must not miss it.
pub(crate) const ANNOUNCEMENTS_MAX: usize = 65_536;

/// A created or removed config with watches that were not visited yet.
#[derive(Debug)]
pub(crate) struct Announcement {
    key: ConfigKey,
    /// The last visited watch.
    after: Option<(Pattern, ConnectionId)>,
}

impl Config {
    /// Call this after the config was created or removed.
    pub(crate) fn announce(&mut self, key: &ConfigKey) {
        self.announcements.push_back(Announcement { key: key.clone(), after: None });
        if self.announcements.len() == 1 {
            self.continue_announcement();
        }
        while self.announcements.len() > ANNOUNCEMENTS_MAX {
            self.continue_announcement();
        }
    }

    pub(crate) fn continue_announcement(&mut self) {
        let Some(Announcement { key, after }) = self.announcements.pop_front() else { return };
        // The config may have changed again. A watch that began since then must not receive the earlier state.
        let exists = self.published_entry(&key).is_some();
        let next = self.watchers.after(after, |pattern| pattern.takes(&key));
        let next: Vec<_> = next.take(LISTENERS_PER_STEP).collect();
        let matching = next.iter().filter(|(_, _, matches)| *matches);
        for to in matching.map(|(_, to, _)| *to).collect::<BTreeSet<_>>() {
            let key = key.clone();
            self.outputs.push_back(Output::Effect(Effect::Existence { to, key, exists }));
        }
        if let Some(&(pattern, to, _)) = next.get(LISTENERS_PER_STEP - 1) {
            self.announcements.push_front(Announcement { key, after: Some((pattern.clone(), to)) });
        }
    }
}
