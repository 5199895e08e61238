//! Notifications whose recipients are decided, and that wait for delivery.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Recipients that must learn that something with a name, such as a config, has changed.
///
/// A notification carries no state, so a recipient waits at most once for each name. The limits on
/// listeners and watches therefore also limit the outbox.
#[derive(Debug)]
pub struct Outbox<Name, Recipient> {
    /// Oldest first. No queue is empty.
    waiting: BTreeMap<Name, VecDeque<Recipient>>,
    /// The keys of `waiting`. They take turns, so that a large audience does not delay a small one.
    turns: VecDeque<Name>,
}

impl<Name, Recipient> Default for Outbox<Name, Recipient> {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), turns: VecDeque::new() }
    }
}

impl<Name: Ord + Clone, Recipient: Ord> Outbox<Name, Recipient> {
    /// Adds recipients. Those that already wait keep their place, so frequent changes starve
    /// nobody.
    pub fn push(&mut self, name: &Name, mut recipients: BTreeSet<Recipient>) {
        if recipients.is_empty() {
            return;
        }
        let queue = self.waiting.entry(name.clone()).or_default();
        if queue.is_empty() {
            self.turns.push_back(name.clone());
        }
        for recipient in &*queue {
            recipients.remove(recipient);
        }
        queue.extend(recipients);
    }

    /// Takes the next notification. Its recipient may have left since it was added.
    pub fn pop(&mut self) -> Option<(Name, Recipient)> {
        let name = self.turns.pop_front()?;
        let queue = self.waiting.get_mut(&name).expect("each turn has a queue");
        let recipient = queue.pop_front().expect("no queue is empty");
        if queue.is_empty() {
            self.waiting.remove(&name);
        } else {
            self.turns.push_back(name.clone());
        }
        Some((name, recipient))
    }

    /// Whether nobody waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }
}
