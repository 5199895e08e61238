//! Channels and their subscribers.

use crate::{client::ClientId, error::CommandError, glob};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Size of the messages that wait to be sent, from which publishers should pause.
const QUEUE_BYTES_CROWDED: usize = 4 << 20;
/// Maximum size of the messages that wait to be sent. Only a single command or transaction can
/// reach it.
const QUEUE_BYTES_MAX: usize = 64 << 20;
/// Steps for matching a channel, which all patterns share equally.
const MATCH_STEPS: usize = 1 << 25;
/// Steps that each pattern has at least.
const PATTERN_STEPS_MIN: usize = 1024;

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
    /// Number of keys in `subscribers`, by `Subscription`.
    counts: [usize; 3],
    queue: Queue,
}

/// Messages that wait to be sent.
#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<Message>,
    /// Size of the messages and contents that were added since the queue was empty.
    bytes: usize,
    /// Subscribers that have missed a message.
    lost: BTreeSet<ClientId>,
}

impl PubSub {
    /// Adds a subscription. Returns false if the client already has it.
    pub fn subscribe(&mut self, client: ClientId, kind: Subscription, name: &[u8]) -> bool {
        let clients = self.subscribers.entry((kind, name.into())).or_default();
        self.counts[kind as usize] += usize::from(clients.is_empty());
        clients.insert(client)
    }

    /// Removes a subscription. Returns false if the client does not have it.
    pub fn unsubscribe(&mut self, client: ClientId, kind: Subscription, name: &[u8]) -> bool {
        let key = (kind, name.into());
        let Some(clients) = self.subscribers.get_mut(&key) else { return false };
        let removed = clients.remove(&client);
        if clients.is_empty() {
            self.subscribers.remove(&key);
            self.counts[kind as usize] -= 1;
        }
        removed
    }

    /// Sends a message to all subscribers of a channel or shard channel. Returns the number of
    /// subscribers that receive it.
    ///
    /// A subscriber misses the message if the queue is full, or if its pattern takes too many
    /// steps; see [`Self::take_lost`].
    pub fn publish(&mut self, kind: Subscription, channel: &[u8], content: &[u8]) -> usize {
        let Queue { messages, bytes, lost } = &mut self.queue;
        let (before, is_full) = (messages.len(), *bytes > QUEUE_BYTES_MAX);
        let mut shared: Option<Arc<Content>> = None;
        let mut send =
            |clients: &BTreeSet<ClientId>, kind, pattern: Option<&Arc<[u8]>>, is_decided: bool| {
                if is_full || !is_decided {
                    return lost.extend(clients);
                }
                let content =
                    shared.get_or_insert_with(|| Arc::new((channel.into(), content.into())));
                messages.extend(clients.iter().map(|client| Message {
                    client: *client,
                    kind,
                    pattern: pattern.cloned(),
                    content: Arc::clone(content),
                }));
            };
        if let Some(clients) = self.subscribers.get(&(kind, channel.into())) {
            send(clients, kind, None, true);
        }
        let patterns = self.counts[Subscription::Pattern as usize];
        if kind != Subscription::Shard && patterns > 0 {
            let steps = (MATCH_STEPS / patterns).max(PATTERN_STEPS_MIN);
            let first = (Subscription::Pattern, Arc::from(&b""[..]));
            for ((kind, pattern), clients) in self.subscribers.range(first..).take(patterns) {
                let mut steps = steps;
                match glob::matches_within(pattern, channel, &mut steps) {
                    Some(false) => {}
                    result => send(clients, *kind, Some(pattern), result.is_some()),
                }
            }
        }
        let count = messages.len() - before;
        *bytes +=
            count * size_of::<Message>() + shared.map_or(0, |_| channel.len() + content.len());
        count
    }

    /// Whether publishers should wait until the messages are taken.
    #[must_use]
    pub fn is_crowded(&self) -> bool {
        self.queue.bytes > QUEUE_BYTES_CROWDED
    }

    /// Takes the subscribers that have missed a message. They must be disconnected, so that they
    /// notice the loss.
    pub fn take_lost(&mut self) -> BTreeSet<ClientId> {
        std::mem::take(&mut self.queue.lost)
    }

    /// The channels or patterns that have subscriptions of this `kind`.
    pub fn names(&self, kind: Subscription) -> impl Iterator<Item = &Arc<[u8]>> {
        self.subscribers.keys().filter(move |(of, _)| *of == kind).map(|(_, name)| name)
    }

    /// Lists the [names](Self::names) that match `pattern`.
    ///
    /// # Errors
    /// If the pattern is too long, or takes too many steps.
    pub fn search(
        &self,
        kind: Subscription,
        pattern: &[u8],
    ) -> Result<Vec<Arc<[u8]>>, CommandError> {
        let search = glob::Search::new(pattern)?;
        let found = self.names(kind).filter(|name| search.matches(name)).cloned().collect();
        search.finish().map(|()| found)
    }

    /// Number of channels or patterns that have subscribers.
    pub fn count(&self, kind: Subscription) -> usize {
        self.counts[kind as usize]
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
        let message = self.queue.messages.pop_front();
        if message.is_none() {
            self.queue.bytes = 0;
        }
        message
    }
}
