//! Decides when the replies of a turn leave.
//!
//! With `persist = always`, a reply waits until all earlier changes are durable. Replies to reads wait too, because they can
//! show those changes. Meanwhile, the store runs the commands of other clients, and one sync releases all waiting replies.
//! Some replies also wait for a *barrier*: those to a `CLUSTER` command until the nodes file is saved, and with
//! `acks = replica` those to a write until the replicas have it.

use super::{Output, files::Durability};
use crate::{Store, cluster::Barrier, pushes::SHARED_BYTES_MIN, store::Outgoing};
use base::{Budget, Duration, Instant, RequestId, Reservation};
use edge::CacheReply;
use keyspace::ClientId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    ops::Range,
    rc::Rc,
};

/// Output that outlives its turn. It counts against the output budget once, however many connections wait to send it.
#[derive(Debug)]
pub struct Part {
    bytes: Vec<u8>,
    /// `None` for the output to replicas, which have a limit of their own.
    room: Option<Reservation>,
}

impl Part {
    pub(crate) fn for_replicas(bytes: Vec<u8>) -> Rc<Self> {
        Rc::new(Self { bytes, room: None })
    }

    /// The output.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Appends a copy of another part.
    pub fn append(&mut self, other: &Self) {
        self.bytes.extend_from_slice(&other.bytes);
        if let Some(room) = &mut self.room {
            room.resize(self.bytes.len());
        }
    }
}

/// Bytes for a client. Most are borrowed from the turn's buffer, so a socket that accepts them at once causes no copy.
pub struct Reply<'a>(Content<'a>);

enum Content<'a> {
    Borrowed { output: &'a [u8], range: Range<usize>, budget: &'a Budget, copies: &'a mut Copies },
    Kept(Rc<Part>),
}

/// The long parts of the turn's output that were copied, by the start and end of their range.
type Copies = BTreeMap<(usize, usize), Rc<Part>>;

impl<'a> Reply<'a> {
    fn of(store: &'a Store, range: Range<usize>, copies: &'a mut Copies) -> Self {
        let budget = &store.state.output_budget;
        Self(Content::Borrowed { output: &store.output, range, budget, copies })
    }

    /// The bytes to send.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        match &self.0 {
            Content::Borrowed { output, range, .. } => &output[range.clone()],
            Content::Kept(part) => &part.bytes,
        }
    }

    /// Whether the client is a replica. Its unsent output does not count against the output budget.
    #[must_use]
    pub fn is_for_replica(&self) -> bool {
        match &self.0 {
            Content::Borrowed { .. } => false,
            Content::Kept(part) => part.room.is_none(),
        }
    }

    /// Keeps the bytes beyond the turn. Clients that receive the same long output share one copy.
    #[must_use]
    pub fn keep(self) -> Rc<Part> {
        match self.0 {
            Content::Kept(part) => part,
            Content::Borrowed { output, range, budget, copies } => {
                let copy = || {
                    let room = Some(budget.count(range.len()));
                    Rc::new(Part { room, bytes: output[range.clone()].to_vec() })
                };
                if range.len() < SHARED_BYTES_MIN {
                    return copy();
                }
                Rc::clone(copies.entry((range.start, range.end)).or_insert_with(copy))
            }
        }
    }
}

/// Output that may leave.
enum Released {
    /// A range of the turn's buffer. An empty one closes the connection.
    Range(ClientId, Range<usize>),
    Part(ClientId, Rc<Part>),
    Abort(ClientId),
    Answer(RequestId, CacheReply),
}

struct Held {
    receiver: Receiver,
    since: Instant,
    /// The reply leaves when the log is durable up to this position.
    end: u64,
    /// It also waits until the barrier has reached this value.
    barrier: u64,
    /// Whether the reply may confirm a write, which needs a valid lease.
    confirms_write: bool,
}

enum Receiver {
    Client(ClientId, Rc<Part>),
    Operator(RequestId, CacheReply),
}

/// Replies that have not reached their sockets yet.
#[derive(Default)]
pub(super) struct Replies {
    /// Replies that wait for the log.
    log: VecDeque<Held>,
    /// Replies that also wait for the barrier. With a queue of their own, they delay no other client, and no replica.
    behind_barrier: VecDeque<Held>,
    /// Clients that have met the barrier. All their replies go into `behind_barrier` until that queue is empty, so that
    /// the replies stay in order.
    barred: BTreeSet<ClientId>,
    /// Number of replies in both queues, by client.
    held: BTreeMap<ClientId, usize>,
    /// Clients whose sockets have not accepted all output.
    congested: BTreeSet<ClientId>,
    /// Clients that have closed their side.
    ended: BTreeSet<ClientId>,
    /// Answers of this turn to operators.
    answers: Vec<(RequestId, CacheReply)>,
    released: VecDeque<Released>,
    copies: Copies,
}

impl Replies {
    /// Whether some output of earlier turns has not reached the client's socket.
    pub fn has_backlog(&self, client: ClientId) -> bool {
        self.congested.contains(&client) || self.held.contains_key(&client)
    }

    pub fn set_congested(&mut self, client: ClientId, is_congested: bool) {
        if is_congested {
            self.congested.insert(client);
        } else {
            self.congested.remove(&client);
        }
    }

    /// Closes a connection after the commands that it has sent.
    pub fn end_input(&mut self, store: &mut Store, client: ClientId) {
        // At once if possible: a blocked client must not receive an element that is pushed later in this turn.
        if !self.has_backlog(client) && !has_commands_left(store, client) {
            store.disconnect(client);
        }
        self.ended.insert(client);
    }

    pub fn forget(&mut self, client: ClientId) {
        self.congested.remove(&client);
        self.ended.remove(&client);
        self.barred.remove(&client);
    }

    /// Whether any reply waits for the disk or the barrier.
    pub fn holds_any(&self) -> bool {
        !self.log.is_empty() || !self.behind_barrier.is_empty()
    }

    /// Time for which the oldest output has waited for the log. The stream to the replicas waits in the same queue.
    pub fn disk_wait(&self, now: Instant) -> Duration {
        self.log.front().map_or(Duration::ZERO, |held| now.since(held.since))
    }

    pub fn add_answer(&mut self, id: RequestId, reply: CacheReply) {
        self.answers.push((id, reply));
    }

    /// Releases a part of a full sync.
    pub fn send_to_replica(&mut self, client: ClientId, bytes: Vec<u8>) {
        self.released.push_back(Released::Part(client, Part::for_replicas(bytes)));
    }

    /// Releases the earlier replies that no longer wait. Then releases or holds the replies of this turn.
    pub fn confirm(&mut self, store: &mut Store, disk: Durability, now: Instant) {
        let has_lease = store.has_write_lease(now);
        let Barrier { needed, reached } = store.barrier(has_lease);
        if has_lease {
            store.state.note_acknowledged(reached);
        }
        if self.holds_any() || !self.barred.is_empty() {
            // The queue `log` goes first: a client's replies in it are older than its replies in `behind_barrier`.
            self.release(|replies| &mut replies.log, disk, reached, has_lease);
            self.release(|replies| &mut replies.behind_barrier, disk, reached, has_lease);
            if self.behind_barrier.is_empty() && needed <= reached {
                self.barred.clear();
            }
        }
        let mut writers = store.confirm_writes(has_lease);
        let barred = store.take_barred(&writers);
        self.barred.extend(barred.into_iter().filter(|_| needed > reached));
        // While older replies wait, newer ones must not overtake them.
        let holds = !self.log.is_empty() || disk.awaited > 0;
        let end = disk.awaited;
        for (id, reply) in mem::take(&mut self.answers) {
            let confirms_write =
                matches!(reply, CacheReply::Set(Ok(())) | CacheReply::Import(Ok(_)));
            let receiver = Receiver::Operator(id, reply);
            let answer = Held { receiver, since: now, end, barrier: 0, confirms_write };
            if confirms_write && needed > reached {
                self.behind_barrier.push_back(Held { barrier: needed, ..answer });
            } else if holds {
                self.log.push_back(answer);
            } else {
                self.decide(answer, disk, has_lease);
            }
        }
        if holds || !self.barred.is_empty() {
            writers.sort_unstable();
        }
        while let Some((client, outgoing)) = store.take_outgoing() {
            let is_barred = self.barred.contains(&client);
            if !holds && !is_barred {
                self.released.push_back(match outgoing {
                    Outgoing::Range(range) => Released::Range(client, range),
                    Outgoing::Part(part) => Released::Part(client, part),
                });
                continue;
            }
            *self.held.entry(client).or_default() += 1;
            let part = match outgoing {
                Outgoing::Range(range) => Reply::of(store, range, &mut self.copies).keep(),
                Outgoing::Part(part) => part,
            };
            let (queue, barrier) =
                if is_barred { (&mut self.behind_barrier, needed) } else { (&mut self.log, 0) };
            let receiver = Receiver::Client(client, part);
            let confirms_write = writers.binary_search(&client).is_ok();
            queue.push_back(Held { receiver, since: now, end, barrier, confirms_write });
        }
        self.close_ended(store);
    }

    fn release(
        &mut self,
        queue: fn(&mut Self) -> &mut VecDeque<Held>,
        disk: Durability,
        reached: u64,
        has_lease: bool,
    ) {
        let is_decided = |reply: &Held| {
            reply.barrier <= reached && (reply.end <= disk.durable || disk.has_failed)
        };
        while queue(self).front().is_some_and(is_decided)
            && let Some(reply) = queue(self).pop_front()
        {
            self.decide(reply, disk, has_lease);
        }
    }

    /// Releases a reply that no longer waits. If the disk has failed or the lease has ended, its change may be lost. The
    /// client is then disconnected, so it knows that the outcome is unknown.
    fn decide(&mut self, reply: Held, disk: Durability, has_lease: bool) {
        let is_lost = reply.end > disk.durable || reply.confirms_write && !has_lease;
        let released = match reply.receiver {
            Receiver::Operator(id, _) if is_lost => Released::Answer(id, CacheReply::Unavailable),
            Receiver::Operator(id, reply) => Released::Answer(id, reply),
            Receiver::Client(client, part) => {
                let held = self.held.get_mut(&client).expect("held replies are counted");
                *held -= 1;
                if *held == 0 {
                    self.held.remove(&client);
                }
                if is_lost { Released::Abort(client) } else { Released::Part(client, part) }
            }
        };
        self.released.push_back(released);
    }

    fn close_ended(&mut self, store: &Store) {
        self.ended.retain(|client| {
            let waits = self.held.contains_key(client) || has_commands_left(store, *client);
            self.released.extend((!waits).then_some(Released::Range(*client, 0..0)));
            waits
        });
    }

    pub fn has_next(&self) -> bool {
        !self.released.is_empty()
    }

    pub fn next<'a>(&'a mut self, store: &'a Store) -> Option<Output<'a>> {
        Some(match self.released.pop_front()? {
            Released::Range(client, range) if range.is_empty() => Output::Close(client),
            Released::Part(client, part) if part.bytes.is_empty() => Output::Close(client),
            Released::Range(client, range) => {
                Output::Send(client, Reply::of(store, range, &mut self.copies))
            }
            Released::Part(client, part) => Output::Send(client, Reply(Content::Kept(part))),
            Released::Abort(client) => Output::Abort(client),
            Released::Answer(id, reply) => Output::Answer(id, reply),
        })
    }

    pub fn check_invariants(&self) {
        let mut counts = BTreeMap::new();
        for reply in self.log.iter().chain(&self.behind_barrier) {
            if let Receiver::Client(client, _) = reply.receiver {
                *counts.entry(client).or_default() += 1;
            }
        }
        assert_eq!(self.held, counts, "held replies are counted");
        assert!(self.log.iter().all(|it| it.barrier == 0), "the barrier delays no other client");
    }

    /// Forgets the ranges of the turn's buffer.
    pub fn end_turn(&mut self) {
        if !self.copies.is_empty() {
            self.copies.clear();
        }
    }
}

/// Whether commands of a client may wait for its output to be sent, or for a script.
fn has_commands_left(store: &Store, client: ClientId) -> bool {
    store.is_paused(client) || store.state.scripts.blocks_silently()
}
