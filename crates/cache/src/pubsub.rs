//! Channels and their subscribers.

use crate::{client::ClientId, glob};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Type of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subscription {
    /// `SUBSCRIBE`: to one channel.
    Channel,
    /// `PSUBSCRIBE`: to all channels that match a pattern.
    Pattern,
    /// `SSUBSCRIBE`: to a channel that belongs to a hash slot.
    Shard,
}

/// Channel and content of a message.
pub type Content = (Box<[u8]>, Box<[u8]>);

/// A message for one subscriber.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The subscriber.
    pub client: ClientId,
    /// Kind of the subscription.
    pub kind: Subscription,
    /// The pattern of the subscription, if it has one.
    pub pattern: Option<Arc<[u8]>>,
    /// Channel and content, shared by all subscribers.
    pub content: Arc<Content>,
}

/// Subscriptions of all clients of a store.
#[derive(Debug, Default)]
pub struct PubSub {
    subscribers: BTreeMap<(Subscription, Arc<[u8]>), BTreeSet<ClientId>>,
    messages: VecDeque<Message>,
}

impl PubSub {
    /// Adds a subscription. Returns false if the client already has it.
    pub fn subscribe(&mut self, client: ClientId, kind: Subscription, name: &[u8]) -> bool {
        self.subscribers.entry((kind, name.into())).or_default().insert(client)
    }

    /// Removes a subscription. Returns false if the client does not have it.
    pub fn unsubscribe(&mut self, client: ClientId, kind: Subscription, name: &[u8]) -> bool {
        let key = (kind, name.into());
        let Some(clients) = self.subscribers.get_mut(&key) else { return false };
        let removed = clients.remove(&client);
        if clients.is_empty() {
            self.subscribers.remove(&key);
        }
        removed
    }

    /// Sends a message to all subscribers of a channel or shard channel. Returns the number of subscribers.
    pub fn publish(&mut self, kind: Subscription, channel: &[u8], content: &[u8]) -> usize {
        let before = self.messages.len();
        let content = Arc::new((channel.into(), content.into()));
        if let Some(clients) = self.subscribers.get(&(kind, channel.into())) {
            let message = |client: &ClientId| Message {
                client: *client,
                kind,
                pattern: None,
                content: Arc::clone(&content),
            };
            self.messages.extend(clients.iter().map(message));
        }
        if kind == Subscription::Shard {
            return self.messages.len() - before;
        }
        let first = (Subscription::Pattern, Arc::from(&b""[..]));
        let patterns = self
            .subscribers
            .range(first..)
            .take_while(|((kind, _), _)| *kind == Subscription::Pattern);
        for ((_, pattern), clients) in patterns {
            if glob::matches(pattern, channel) {
                let pattern = Some(Arc::clone(pattern));
                let message = |client: &ClientId| Message {
                    client: *client,
                    kind: Subscription::Pattern,
                    pattern: pattern.clone(),
                    content: Arc::clone(&content),
                };
                self.messages.extend(clients.iter().map(message));
            }
        }
        self.messages.len() - before
    }

    /// Lists the channels or patterns that have subscriptions of this `kind`. Only names that match `pattern` are included.
    pub fn names(&self, kind: Subscription, pattern: &[u8]) -> Vec<Arc<[u8]>> {
        let of_kind = self.subscribers.keys().filter(|(of, _)| *of == kind);
        of_kind.map(|(_, name)| name).filter(|name| glob::matches(pattern, name)).cloned().collect()
    }

    /// Number of channels or patterns that have subscribers.
    pub fn count(&self, kind: Subscription) -> usize {
        self.subscribers.keys().filter(|(of, _)| *of == kind).count()
    }

    /// Number of subscribers of a channel or pattern.
    pub fn subscribers(&self, kind: Subscription, name: &[u8]) -> usize {
        self.subscribers.get(&(kind, name.into())).map_or(0, BTreeSet::len)
    }

    /// Subscribers of a channel or pattern.
    pub fn clients(&self, kind: Subscription, name: &[u8]) -> Vec<ClientId> {
        self.subscribers.get(&(kind, name.into())).into_iter().flatten().copied().collect()
    }

    /// Next message to send.
    pub fn take_message(&mut self) -> Option<Message> {
        self.messages.pop_front()
    }
}
