//! Sends the replies at the end of a turn.
//!
//! With `persist = always`, a reply waits until all earlier changes are durable. Replies to reads wait too, because they can
//! show those changes. Meanwhile, the store runs the commands of other clients, and one sync releases all waiting replies.
//! If a client has sent a `CLUSTER` command, its replies also wait until the nodes file is saved. That file holds the store's
//! view of the Redis Cluster.

use super::{super::connection::Part, Loop};
use edge::CacheReply;
use keyspace::ClientId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Range,
    rc::Rc,
};
use store::SHARED_BYTES_MIN;

/// A reply to an operator, and where to send it.
pub(super) type OperatorReply = (CacheReply, tokio::sync::oneshot::Sender<CacheReply>);

/// Replies that are not sent yet. There are two queues, so that a stalled nodes file delays only clients that sent `CLUSTER`.
#[derive(Default)]
pub(super) struct HeldReplies {
    /// Replies that wait for the log.
    log: VecDeque<HeldReply>,
    /// Replies that also wait for the nodes file.
    nodes_file: VecDeque<HeldReply>,
    /// Clients that have sent a `CLUSTER` command. All their replies go into `nodes_file` until
    /// that queue is empty, so that the replies stay in order.
    commanders: BTreeSet<ClientId>,
}

struct HeldReply {
    receiver: Receiver,
    /// The reply is sent when the log is durable up to this position.
    end: u64,
    /// Sequence number of the `CLUSTER` command whose changes must be durable before the reply is sent.
    /// The value is 0 if the reply waits for no such command. This is the case for all replies in `HeldReplies::log`.
    cluster_command: u64,
    /// Whether the reply may confirm a write, which needs a valid write lease.
    confirms_write: bool,
}

enum Receiver {
    Client(ClientId, Rc<Part>),
    Operator(OperatorReply),
}

/// The long parts of the turn's output that were copied, by the start and end of their range.
#[derive(Default)]
struct SharedParts(BTreeMap<(usize, usize), Rc<Part>>);

impl SharedParts {
    fn get(&mut self, range: Range<usize>, copy: impl FnOnce() -> Rc<Part>) -> Rc<Part> {
        if range.len() < SHARED_BYTES_MIN {
            return copy();
        }
        Rc::clone(self.0.entry((range.start, range.end)).or_insert_with(copy))
    }
}

impl Loop {
    /// Sends the replies of this turn, or keeps them until [`Self::release_replies`].
    pub(super) fn send_replies(&mut self) {
        let writers = self.clients.confirm_writes(self.context.clock.instant());
        let (last_command, _) = self.clients.cluster_commands();
        self.held.commanders.extend(self.clients.take_cluster_commanders());
        let disk = self.files.disk().filter(|disk| disk.holds_replies());
        let end = disk.map_or(0, |disk| disk.end());
        // While older replies wait, newer ones must not overtake them.
        let holds = !self.held.log.is_empty() || end > 0;
        for reply in std::mem::take(&mut self.operator_replies) {
            if holds {
                let receiver = Receiver::Operator(reply);
                let held = HeldReply { receiver, end, cluster_command: 0, confirms_write: false };
                self.held.log.push_back(held);
            } else {
                self.send_to_operator(reply);
            }
        }
        self.send_to_clients(holds.then_some(end), &writers, last_command);
    }

    /// Sends the output of this turn. `log_end` is the position in the log for which all output must wait, if there is one.
    fn send_to_clients(&mut self, log_end: Option<u64>, writers: &[ClientId], last_command: u64) {
        let (holds, end) = (log_end.is_some(), log_end.unwrap_or(0));
        let (mut closed, mut shared) = (BTreeSet::new(), SharedParts::default());
        while let Some((client, range)) = self.clients.take_output_range() {
            let connection =
                self.connections.get_mut(&client).filter(|_| !closed.contains(&client));
            let Some(connection) = connection else { continue };
            let output = &self.clients.output()[range.clone()];
            let keep = || {
                let budget = self.context.host.output_budget();
                shared.get(range, || {
                    Part::new(output, (!self.clients.is_replica(client)).then_some(budget))
                })
            };
            let has_commanded = self.held.commanders.contains(&client);
            if holds || has_commanded {
                connection.held += 1;
                let receiver = Receiver::Client(client, keep());
                let (queue, cluster_command) = if has_commanded {
                    (&mut self.held.nodes_file, last_command)
                } else {
                    (&mut self.held.log, 0)
                };
                let confirms_write = writers.contains(&client);
                queue.push_back(HeldReply { receiver, end, cluster_command, confirms_write });
                continue;
            }
            connection.closing |= output.is_empty();
            if !connection.send_part(output, keep) {
                closed.insert(client);
            }
        }
        closed.into_iter().for_each(|client| self.close(client));
    }

    /// Sends the replies whose changes are durable now. If the disk has failed, the other changes may not survive a restart.
    /// The clients that wait for those changes are disconnected without a reply.
    pub(super) fn release_replies(&mut self) {
        let mut held = std::mem::take(&mut self.held);
        // The `log` queue goes first: a client's replies in it are older than its replies in `nodes_file`.
        self.release(&mut held.log);
        self.release(&mut held.nodes_file);
        let (last, saved) = self.clients.cluster_commands();
        if held.nodes_file.is_empty() && last <= saved {
            held.commanders.clear();
        }
        self.held = held;
    }

    fn release(&mut self, queue: &mut VecDeque<HeldReply>) {
        if queue.is_empty() {
            return;
        }
        let disk = self.files.disk();
        let (durable, has_failed) =
            disk.map_or((0, false), |disk| (disk.durable(), disk.has_failed()));
        let (_, saved) = self.clients.cluster_commands();
        let has_lease = self.clients.has_write_lease(self.context.clock.instant());
        let is_decided = |reply: &HeldReply| {
            reply.cluster_command <= saved && (reply.end <= durable || has_failed)
        };
        while queue.front().is_some_and(is_decided)
            && let Some(HeldReply { receiver, end, confirms_write, .. }) = queue.pop_front()
        {
            let (client, output) = match receiver {
                Receiver::Client(client, output) => (client, output),
                Receiver::Operator(reply) if end <= durable => {
                    self.send_to_operator(reply);
                    continue;
                }
                Receiver::Operator(_) => continue,
            };
            let Some(connection) = self.connections.get_mut(&client) else { continue };
            connection.held -= 1;
            connection.closing |= output.bytes().is_empty();
            let is_lost = end > durable || confirms_write && !has_lease;
            if is_lost || !connection.send_part(output.bytes(), || Rc::clone(&output)) {
                self.close(client);
            }
        }
    }

    /// Sends a reply to an operator. The confirmation of a write is dropped if the write lease has expired.
    /// The operator then learns that the outcome is unknown.
    fn send_to_operator(&self, (reply, receiver): OperatorReply) {
        let confirms_write = reply == CacheReply::Set(Ok(()));
        if !confirms_write || self.clients.has_write_lease(self.context.clock.instant()) {
            // Fails if the request has already timed out.
            let _ = receiver.send(reply);
        }
    }
}
