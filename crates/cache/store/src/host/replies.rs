//! Decides when the replies of a turn leave.
//!
//! With `persist = always`, a reply waits until all earlier changes are durable. Replies to reads
//! wait too, because they can show those changes. Meanwhile, the store runs the commands of other
//! clients, and one sync releases all waiting replies. Some replies also wait for a *barrier*:
//! those to a `CLUSTER` command until the nodes file is saved, and with `acks = replica` those to a
//! write until the replicas have it.
//!
//! In a linearizable cache, every reply that shows a key waits for both the log and the barrier.
//! Other output waits for neither, so the replicas write their disks while the primary does.

use super::{Output, files::Durability};
use crate::{
    Store, cluster::Barrier, output::Outgoing, pushes::SHARED_BYTES_MIN, state::StoreState,
};
use base::{Budget, Duration, Instant, RequestId, Reservation};
use edge::CacheReply;
use keyspace::ClientId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    ops::Range,
    rc::Rc,
};

/// A reply that has waited this long for its commit closes its connection. A late replica is
/// dropped much sooner, unless the consensus log stands still. The output budget limits the size of
/// the waiting replies.
const COMMIT_WAIT_MAX: Duration = Duration::from_secs(10);
/// The barrier of a reply that may show changes of a running script. They enter the log when the
/// script ends.
const AFTER_SCRIPT: u64 = u64::MAX;

/// Output that outlives its turn. It counts against the output budget once, however many
/// connections wait to send it.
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

    pub(crate) fn for_clients(bytes: Vec<u8>, budget: &Budget) -> Rc<Self> {
        Rc::new(Self { room: Some(budget.count(bytes.len())), bytes })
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

/// Bytes for a client. Most are borrowed from the turn's buffer, so a socket that accepts them at
/// once causes no copy.
pub struct ReplyBytes<'a>(Content<'a>);

enum Content<'a> {
    Borrowed { output: &'a [u8], range: Range<usize>, budget: &'a Budget, copies: &'a mut Copies },
    Kept(Rc<Part>),
}

/// The long parts of the turn's output that were copied, by the start and end of their range.
type Copies = BTreeMap<(usize, usize), Rc<Part>>;

impl<'a> ReplyBytes<'a> {
    fn of(store: &'a Store, range: Range<usize>, copies: &'a mut Copies) -> Self {
        let budget = store.state.clients.output_budget();
        Self(Content::Borrowed { output: store.output.bytes(), range, budget, copies })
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
                let copy = || Part::for_clients(output[range.clone()].to_vec(), budget);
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
    Reply(RequestId, CacheReply),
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

/// The state at the end of a turn, as far as it decides about replies.
#[derive(Clone, Copy)]
struct Progress {
    now: Instant,
    disk: Durability,
    barrier: Barrier,
    may_acknowledge: bool,
    is_linearizable: bool,
}

impl Progress {
    /// Whether the writes of this turn belong behind the barrier.
    fn bars_writes(&self) -> bool {
        self.barrier.needed > self.barrier.reached || self.is_linearizable && self.disk.awaited > 0
    }

    /// A reply of this turn, with all that it waits for.
    fn hold(&self, receiver: Receiver, confirms_write: bool, is_barred: bool) -> Held {
        // Otherwise it only keeps its place behind earlier replies.
        let waits = confirms_write || !self.is_linearizable;
        let end = if waits { self.disk.awaited } else { 0 };
        let barrier = if waits && is_barred { self.barrier.needed } else { 0 };
        Held { receiver, since: self.now, end, barrier, confirms_write }
    }

    fn is_decided(&self, reply: &Held) -> bool {
        let is_logged = reply.end <= self.disk.durable || self.disk.has_failed;
        let is_hopeless =
            || !self.may_acknowledge || self.now.since(reply.since) >= COMMIT_WAIT_MAX;
        is_logged && reply.barrier <= self.barrier.reached || self.is_linearizable && is_hopeless()
    }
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
    /// Replies that also wait for the barrier. With a queue of their own, they delay no other
    /// client, and no replica.
    behind_barrier: VecDeque<Held>,
    /// Clients that have met the barrier. All their replies go into `behind_barrier` until that
    /// queue is empty, so that the replies stay in order.
    barred: BTreeSet<ClientId>,
    /// Whether any of these replies may have the barrier [`AFTER_SCRIPT`].
    awaits_script: bool,
    /// Number of replies in both queues, by client.
    held: BTreeMap<ClientId, usize>,
    /// For each paused client, how many of those were already held when its pause began.
    held_before_pause: BTreeMap<ClientId, usize>,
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

    /// Whether a paused client has received its earlier replies. Later output does not count,
    /// because a subscriber may always have a message that waits.
    pub fn may_resume(&self, client: ClientId) -> bool {
        let held = self.held_before_pause.get(&client).or_else(|| self.held.get(&client));
        !self.congested.contains(&client) && held.is_none_or(|count| *count == 0)
    }

    /// Runs the waiting commands of a paused client.
    pub fn resume(&mut self, store: &mut Store, client: ClientId) {
        self.held_before_pause.remove(&client);
        store.resume(client);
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
        // At once if possible: a blocked client must not receive an element that is pushed later in
        // this turn.
        if !self.has_backlog(client) && !has_commands_left(store, client) {
            store.disconnect(client);
        }
        self.ended.insert(client);
    }

    pub fn forget(&mut self, client: ClientId) {
        self.congested.remove(&client);
        self.ended.remove(&client);
        self.barred.remove(&client);
        self.held_before_pause.remove(&client);
    }

    /// Whether any reply waits for the disk or the barrier.
    pub fn holds_any(&self) -> bool {
        !self.log.is_empty() || !self.behind_barrier.is_empty()
    }

    /// Time for which the oldest output has waited for the log. The stream to the replicas waits in
    /// the same queue.
    pub fn disk_wait(&self, now: Instant) -> Duration {
        self.log.front().map_or(Duration::ZERO, |held| now.since(held.since))
    }

    /// Time at which the oldest reply stops waiting for its commit.
    pub fn deadline(&self, store: &Store) -> Option<Instant> {
        let oldest =
            self.behind_barrier.front().filter(|_| store.state.cluster.is_linearizable())?;
        Some(oldest.since.after(COMMIT_WAIT_MAX))
    }

    pub fn add_answer(&mut self, id: RequestId, reply: CacheReply) {
        self.answers.push((id, reply));
    }

    /// Releases a part of a full sync.
    pub fn send_to_replica(&mut self, client: ClientId, bytes: Vec<u8>) {
        self.released.push_back(Released::Part(client, Part::for_replicas(bytes)));
    }

    /// Releases the earlier replies that no longer wait. Then releases or holds the replies of this
    /// turn.
    pub fn confirm(&mut self, store: &mut Store, disk: Durability, now: Instant) {
        let may_acknowledge = store.may_acknowledge(now);
        let StoreState { cluster, role, replication, .. } = &mut store.state;
        let barrier = cluster.barrier(may_acknowledge, role, replication);
        if may_acknowledge {
            role.acknowledge(barrier.reached.min(replication.offset()));
        }
        let is_linearizable = store.state.cluster.is_linearizable();
        let mut progress = Progress { now, disk, barrier, may_acknowledge, is_linearizable };
        if is_linearizable || self.awaits_script {
            self.hold_for_script(store, &mut progress);
        }
        if self.holds_any() || !self.barred.is_empty() {
            // The queue `log` goes first: a client's replies in it are older than its replies in
            // `behind_barrier`.
            self.release(|replies| &mut replies.log, &progress);
            self.release(|replies| &mut replies.behind_barrier, &progress);
            if self.behind_barrier.is_empty() && !progress.bars_writes() {
                self.barred.clear();
            }
        }
        let mut writers = store.confirm_writes(may_acknowledge);
        let barred = store.state.cluster.take_barred(&writers, &store.state.role);
        self.barred.extend(barred.into_iter().filter(|_| progress.bars_writes()));
        // While older replies wait, newer ones must not overtake them.
        let holds = !self.log.is_empty() || disk.awaited > 0 && !is_linearizable;
        for (id, reply) in mem::take(&mut self.answers) {
            let confirms_write = match reply {
                CacheReply::Write(Ok(_)) | CacheReply::Import(Ok(_)) => true,
                CacheReply::Key(_) => is_linearizable,
                // A shard that is down to its last copy can still be backed up.
                CacheReply::Keys(..) | CacheReply::Memory(_) | CacheReply::Export(_) => {
                    is_linearizable && may_acknowledge
                }
                _ => false,
            };
            let is_barred = confirms_write && progress.bars_writes();
            let answer = progress.hold(Receiver::Operator(id, reply), confirms_write, is_barred);
            if is_barred {
                self.behind_barrier.push_back(answer);
            } else if holds {
                self.log.push_back(answer);
            } else {
                self.decide(answer, &progress);
            }
        }
        self.take_output(store, &progress, holds, &mut writers);
        for client in store.paused() {
            if let Some(held) = self.held.get(&client) {
                self.held_before_pause.entry(client).or_insert(*held);
            }
        }
        self.close_ended(store);
    }

    /// Lets replies wait for the end of a script that has written, and then for the commit of its
    /// changes.
    fn hold_for_script(&mut self, store: &Store, progress: &mut Progress) {
        if store.is_running_script() && store.state.keyspace.log_len() > 0 {
            self.awaits_script = true;
            progress.barrier.needed = AFTER_SCRIPT;
        } else if mem::take(&mut self.awaits_script) {
            for reply in self.behind_barrier.iter_mut().filter(|it| it.barrier == AFTER_SCRIPT) {
                reply.end = progress.disk.awaited;
                reply.barrier = progress.barrier.needed;
            }
        }
    }

    /// Releases or holds this turn's output to clients. With `holds`, all of it waits.
    fn take_output(
        &mut self,
        store: &mut Store,
        progress: &Progress,
        holds: bool,
        writers: &mut [ClientId],
    ) {
        if holds || !self.barred.is_empty() {
            writers.sort_unstable();
        }
        store.output.detach_long_reply(store.state.clients.output_budget());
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
                Outgoing::Range(range) => ReplyBytes::of(store, range, &mut self.copies).keep(),
                Outgoing::Part(part) => part,
            };
            let queue = if is_barred { &mut self.behind_barrier } else { &mut self.log };
            let confirms_write = writers.binary_search(&client).is_ok();
            queue.push_back(progress.hold(
                Receiver::Client(client, part),
                confirms_write,
                is_barred,
            ));
        }
    }

    fn release(&mut self, queue: fn(&mut Self) -> &mut VecDeque<Held>, progress: &Progress) {
        while queue(self).front().is_some_and(|reply| progress.is_decided(reply))
            && let Some(reply) = queue(self).pop_front()
        {
            self.decide(reply, progress);
        }
    }

    /// Releases a reply that no longer waits. If the disk has failed, or the lease or the wait has
    /// ended, its change may be lost. The client is then disconnected, so it knows that the outcome
    /// is unknown.
    fn decide(&mut self, reply: Held, progress: &Progress) {
        let Progress { disk, barrier, may_acknowledge, .. } = *progress;
        let is_incomplete = reply.end > disk.durable || reply.barrier > barrier.reached;
        let is_lost = is_incomplete || reply.confirms_write && !may_acknowledge;
        let released = match reply.receiver {
            Receiver::Operator(id, _) if is_lost => Released::Reply(id, CacheReply::Unavailable),
            Receiver::Operator(id, reply) => Released::Reply(id, reply),
            Receiver::Client(client, part) => {
                let held = self.held.get_mut(&client).expect("held replies are counted");
                *held -= 1;
                if *held == 0 {
                    self.held.remove(&client);
                }
                if let Some(earlier) = self.held_before_pause.get_mut(&client) {
                    *earlier = earlier.saturating_sub(1);
                }
                if is_lost { Released::Abort(client) } else { Released::Part(client, part) }
            }
        };
        self.released.push_back(released);
    }

    fn close_ended(&mut self, store: &mut Store) {
        self.ended.retain(|client| {
            let waits = self.held.contains_key(client) || has_commands_left(store, *client);
            if !waits {
                // Its socket may take long to drain. A command that ran meanwhile could lose its
                // reply.
                store.disconnect(*client);
                self.released.push_back(Released::Range(*client, 0..0));
            }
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
                Output::Send(client, ReplyBytes::of(store, range, &mut self.copies))
            }
            Released::Part(client, part) => Output::Send(client, ReplyBytes(Content::Kept(part))),
            Released::Abort(client) => Output::Abort(client),
            Released::Reply(id, reply) => Output::Reply(id, reply),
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
