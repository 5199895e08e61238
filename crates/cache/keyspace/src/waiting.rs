//! Clients that wait for elements in a key, for example with `BLPOP`.
//!
//! The store keeps the command of each waiting client. When one of the command's keys changes, the
//! store examines only that key, and runs the command again only if it will reply. So a wait costs
//! linear time, however many of its keys change. Clients are served in the order in which they
//! began to wait, until the key is empty again.

use crate::{
    arguments::{Arguments, OwnedArguments},
    call::{Call, parse_float},
    client::{Caller, ClientId},
    command::Command,
    databases::{DATABASES, Database},
    error::CommandError,
    key_map::KeyLocation,
    reply::ReplyWriter,
    value::{Collection, Value},
};
use base::{Duration, Instant, Reservation};
use rdb::StreamId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Bound,
    sync::Arc,
};

/// Maximum memory for one waiting command.
const WAITER_BYTES_MAX: usize = 64 << 20;
/// Memory for one key of a waiting command, besides its copies.
const KEY_BYTES: usize = 640;

/// Memory for a waiting command. Its keys are in its arguments, in its `Wait`, and in the queues by
/// key.
fn waiter_bytes(args: Arguments<'_>) -> usize {
    3 * args.size() + args.len() * KEY_BYTES
}

/// Checks that a command is small enough to wait.
pub(crate) fn check_size(args: Arguments<'_>) -> Result<(), CommandError> {
    if waiter_bytes(args) <= WAITER_BYTES_MAX {
        return Ok(());
    }
    Err("ERR the waiting command would take more than 64 MiB: use fewer or shorter keys".into())
}

/// The state of a key that ends a wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Awaited {
    List,
    SortedSet,
    /// A stream with an entry after this id. `$` keeps the meaning that it had at first.
    EntryAfter(StreamId),
    /// An entry that this consumer group has not received. The loss of the group ends the wait with
    /// an error.
    EntryFor(Arc<[u8]>),
}

impl Awaited {
    fn is_met(&self, value: Option<&Value>) -> bool {
        match (self, value) {
            (Self::EntryAfter(id), Some(Value::Stream(stream))) => stream.entries.has_after(*id),
            (Self::EntryFor(name), Some(Value::Stream(stream))) => stream
                .groups
                .get(&**name)
                .is_none_or(|group| stream.entries.has_after(group.last_id)),
            (Self::EntryFor(_), _)
            | (Self::List, Some(Value::List(_)))
            | (Self::SortedSet, Some(Value::SortedSet(_))) => true,
            (Self::List | Self::SortedSet | Self::EntryAfter(_), _) => false,
        }
    }
}

/// Describes how a blocking command waits when it has found no elements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wait {
    /// The client waits for any of these keys, which have the order of the command.
    pub keys: Vec<(Box<[u8]>, Awaited)>,
    /// Time at which the client stops waiting.
    pub deadline: Option<Instant>,
    /// Reply if the deadline passes.
    pub timeout_reply: Vec<u8>,
}

#[derive(Debug)]
pub(crate) struct Waiter {
    pub command: &'static Command,
    pub args: OwnedArguments,
    pub caller: Caller,
    pub wait: Wait,
}

/// Position of a client in the queue of all waiting clients. Lower tickets are served first.
pub(crate) type Ticket = u64;

/// Clients that wait for one key.
#[derive(Debug, Default)]
struct Queue {
    clients: BTreeMap<Ticket, (ClientId, Awaited)>,
    /// Whether the key is in `Waiting::ready`.
    is_ready: bool,
    /// Whether a client has joined with `XREADGROUP`, which fails when the key is removed.
    has_group_reader: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Waiting {
    /// The database that all keys in calls belong to.
    pub selected: Database,
    waiters: BTreeMap<ClientId, (Ticket, Waiter)>,
    last_ticket: Ticket,
    by_key: [BTreeMap<Box<[u8]>, Queue>; DATABASES],
    deadlines: BTreeSet<(Instant, ClientId)>,
    /// Keys that have changed, and may have elements now.
    ready: VecDeque<(Database, Box<[u8]>)>,
    /// The changed key for which the command of a waiting client is running again. `None` at all
    /// other times.
    served: Option<Box<[u8]>>,
    /// Replies for clients that have stopped waiting.
    replies: VecDeque<(ClientId, Vec<u8>, Option<Reservation>)>,
}

impl Waiting {
    /// For each key that clients wait for, whether one of them reads it as a member of a consumer
    /// group.
    pub fn group_readers(&self) -> impl Iterator<Item = bool> {
        let queues = self.by_key.iter().flat_map(BTreeMap::values);
        queues.map(|queue| queue.clients.values().any(|(_, it)| matches!(it, Awaited::EntryFor(_))))
    }

    pub fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    pub fn add(&mut self, waiter: Waiter) {
        let client = waiter.caller.client;
        self.last_ticket += 1;
        for (key, awaited) in &waiter.wait.keys {
            let queue = self.by_key[waiter.caller.database.index()].entry(key.clone()).or_default();
            // `XREAD` can name a key several times. The lowest id counts.
            if queue.clients.get(&self.last_ticket).is_none_or(|(_, other)| awaited < other) {
                queue.clients.insert(self.last_ticket, (client, awaited.clone()));
            }
            queue.has_group_reader |= matches!(awaited, Awaited::EntryFor(_));
        }
        self.deadlines.extend(waiter.wait.deadline.map(|deadline| (deadline, client)));
        self.waiters.insert(client, (self.last_ticket, waiter));
    }

    /// Removes a client that stops waiting.
    pub fn remove(&mut self, client: ClientId) -> Option<Waiter> {
        let (ticket, waiter) = self.waiters.remove(&client)?;
        let by_key = &mut self.by_key[waiter.caller.database.index()];
        for (key, _) in &waiter.wait.keys {
            if let Some(queue) = by_key.get_mut(key) {
                queue.clients.remove(&ticket);
                if queue.clients.is_empty() {
                    by_key.remove(key);
                }
            }
        }
        if let Some(deadline) = waiter.wait.deadline {
            self.deadlines.remove(&(deadline, client));
        }
        Some(waiter)
    }

    /// Records that a key has changed, and may have elements now.
    pub fn signal(&mut self, key: &[u8]) {
        if let Some(queue) = self.by_key[self.selected.index()].get_mut(key)
            && !queue.is_ready
        {
            queue.is_ready = true;
            self.ready.push_back((self.selected, key.into()));
        }
    }

    /// Records that every key may have changed.
    pub fn signal_all(&mut self) {
        let keys: Vec<_> = self.by_key[self.selected.index()].keys().cloned().collect();
        keys.iter().for_each(|key| self.signal(key));
    }

    pub fn take_ready(&mut self) -> Option<(Database, Box<[u8]>)> {
        let (database, key) = self.ready.pop_front()?;
        if let Some(queue) = self.by_key[database.index()].get_mut(&key) {
            queue.is_ready = false;
        }
        Some((database, key))
    }

    /// Returns the client with the lowest ticket above `after` whose wait ends if `key` has this
    /// value.
    pub fn next_ready(
        &self,
        key: &[u8],
        value: Option<&Value>,
        after: Ticket,
    ) -> Option<(Ticket, ClientId)> {
        let queue = self.by_key[self.selected.index()].get(key)?;
        if value.is_none() && !queue.has_group_reader {
            return None;
        }
        let mut clients = queue.clients.range((Bound::Excluded(after), Bound::Unbounded));
        let (ticket, (client, _)) = clients.find(|(_, (_, awaited))| awaited.is_met(value))?;
        Some((*ticket, *client))
    }

    pub fn waiter(&self, client: ClientId) -> Option<&Waiter> {
        self.waiters.get(&client).map(|(_, waiter)| waiter)
    }

    /// Memory for the command of a client; 0 if it does not wait.
    pub fn bytes(&self, client: ClientId) -> usize {
        self.waiter(client).map_or(0, |waiter| waiter_bytes(waiter.args.borrow()))
    }

    /// All waiting clients, each with the first of its keys.
    pub fn first_keys(&self) -> impl Iterator<Item = (ClientId, &[u8])> {
        let waiters = self.waiters.iter();
        waiters.filter_map(|(client, (_, waiter))| Some((*client, &*waiter.wait.keys.first()?.0)))
    }

    /// Sets the key for which the command of a waiting client runs again. Must be reset to `None`
    /// afterwards.
    pub fn serve(&mut self, key: Option<Box<[u8]>>) {
        self.served = key;
    }

    pub fn reply(&mut self, client: ClientId, reply: Vec<u8>) {
        self.reply_counted(client, reply, None);
    }

    /// Like `reply`. The reservation ends when the reply is taken.
    pub fn reply_counted(&mut self, client: ClientId, reply: Vec<u8>, room: Option<Reservation>) {
        self.replies.push_back((client, reply, room));
    }

    pub fn take_reply(&mut self) -> Option<(ClientId, Vec<u8>)> {
        self.replies.pop_front().map(|(client, reply, _)| (client, reply))
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    /// Replies to the clients whose deadline has passed.
    pub fn end_overdue(&mut self, now: Instant) {
        while let Some(&(deadline, client)) = self.deadlines.first()
            && deadline <= now
        {
            if let Some(waiter) = self.remove(client) {
                self.reply(client, waiter.wait.timeout_reply);
            }
        }
    }
}

impl<'a> Call<'_, 'a> {
    /// Returns the first key that has elements, for a blocking command. When the command runs again
    /// for a waiting client, only the changed key is examined. In that case, a value of the wrong
    /// type is ignored instead of causing an error.
    pub fn find_elements<C: Collection>(
        &mut self,
        keys: impl Iterator<Item = &'a [u8]>,
    ) -> Result<Option<(KeyLocation, &'a [u8])>, CommandError> {
        let served = self.keyspace.waiting.served.clone();
        for key in keys.filter(|key| served.as_deref().is_none_or(|served| served == *key)) {
            let at = self.keyspace.locate(key);
            match self.keyspace.collection::<C>(at, key) {
                Ok(Some(_)) => return Ok(Some((at, key))),
                Ok(None) => {}
                Err(_) if served.is_some() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// Makes the client wait for keys. Without a timeout, it waits forever.
    pub fn wait_for(
        &mut self,
        keys: impl Iterator<Item = (&'a [u8], Awaited)>,
        timeout: Option<Duration>,
    ) {
        let mut timeout_reply = Vec::new();
        ReplyWriter::new(&mut timeout_reply, self.reply.protocol()).null_array();
        self.wait = Some(Wait {
            keys: keys.map(|(key, awaited)| (key.into(), awaited)).collect(),
            deadline: timeout.map(|timeout| self.keyspace.now.instant.after(timeout)),
            timeout_reply,
        });
    }

    /// Parses the argument at index `number` as a timeout in seconds. Returns `None` for zero,
    /// which means no timeout.
    pub fn timeout(&self, number: usize) -> Result<Option<Duration>, CommandError> {
        let invalid = "ERR timeout is not a float or out of range";
        let seconds = parse_float(self.arg(number)?).ok_or(invalid)?;
        let milliseconds = (seconds * 1000.0).ceil();
        if milliseconds + self.keyspace.now.unix_ms as f64 >= i64::MAX as f64 {
            return Err("ERR timeout is out of range".into());
        }
        if milliseconds < 0.0 {
            return Err("ERR timeout is negative".into());
        }
        Ok((milliseconds > 0.0).then(|| Duration::from_millis(milliseconds as u64)))
    }
}
