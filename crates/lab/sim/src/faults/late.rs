//! Late messages: a direction is held, and then released in parts.
//!
//! A message does harm if it is late at the right moment, and faults at independent times rarely
//! hit that moment. So an [`Ambush`] waits for an event of the consensus protocol.

use super::{Fault, NetworkFault};
use crate::world::{Endpoint, World};
use base::{Duration, Rng};
use bytes::Bytes;
use node::{PeerPayload, consensus::Purpose};

/// Maximum number of times that a hold lets some messages pass.
const RELEASES_MAX: u64 = 3;
/// Maximum number of messages that pass each time, on each connection.
const RELEASED_MESSAGES_MAX: u64 = 8;
/// Bandwidth of a link after a backlog.
const WIDE_BYTES_PER_S: u64 = 1_000_000_000;

/// How the messages from one machine to another are delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    pub duration: Duration,
    /// Whether the messages of all machines to the receiver are held, and the receiver pauses for
    /// most of the time. Its clients then reach it before the held messages do.
    pub pauses_receiver: bool,
}

impl Hold {
    /// Lasts from 50 ms, which is less than any retry, to 13 s, which is beyond every timeout.
    pub(crate) fn random(rng: &mut Rng) -> Self {
        let least_ms = 50 << rng.below(8);
        let duration = Duration::from_millis(least_ms + rng.below(least_ms));
        Self { duration, pauses_receiver: rng.below(3) == 0 }
    }
}

/// A hold that begins with the next message of some kind, and includes that message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ambush {
    target: Target,
    hold: Hold,
    /// The last read request that has passed.
    last_read: Option<Bytes>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    /// An answer in an election, or in the repair of a log.
    Vote,
    Acknowledgement,
    ReadIndexReply,
    RepeatedReadRequest,
}

impl Ambush {
    pub(crate) fn random(rng: &mut Rng) -> Self {
        let targets = [
            Target::Vote,
            Target::Acknowledgement,
            Target::ReadIndexReply,
            Target::RepeatedReadRequest,
        ];
        let target = targets[rng.below(targets.len() as u64) as usize];
        Self { target, hold: Hold::random(rng), last_read: None }
    }

    /// Looks at a frame. Returns whether the ambush has waited for it.
    fn watch(&mut self, frame: &Bytes) -> bool {
        let payload = host::message_in_frame(frame).map(|message| message.payload);
        let Some(PeerPayload::Consensus(message)) = payload else { return false };
        let inspected = message.inspect();
        let seen = match (inspected.purpose, inspected.is_reply) {
            (Purpose::Recovery, true) => Target::Vote,
            (Purpose::Acknowledgement(_), _) => Target::Acknowledgement,
            (Purpose::Read, true) => Target::ReadIndexReply,
            (Purpose::Read, false) => {
                let request = Bytes::from(message.encode());
                if self.last_read.replace(request.clone()) != Some(request) {
                    return false;
                }
                Target::RepeatedReadRequest
            }
            (Purpose::Recovery | Purpose::Replication | Purpose::Heartbeat, _) => return false,
        };
        seen == self.target
    }
}

impl World {
    /// Shows a frame that has just been sent to the ambushes. Each strikes once.
    pub(crate) fn spring_ambushes(&mut self, from: usize, to: usize, frame: &Bytes) {
        if let Some(position) = self.network.ambushes.iter_mut().position(|it| it.watch(frame)) {
            let Ambush { hold, .. } = self.network.ambushes.remove(position);
            self.inject_network(NetworkFault::Hold(from, to, hold));
        }
    }

    pub(super) fn hold(
        &mut self,
        from: usize,
        to: usize,
        Hold { duration, pauses_receiver }: Hold,
    ) {
        if !pauses_receiver {
            return self.hold_direction(from, to, (Duration::ZERO, duration));
        }
        let pause = self.random_duration((duration * 3 / 4, duration));
        self.plan_on(to, self.now, Fault::Pause(pause));
        for from in (0..self.machines.len()).filter(|from| *from != to) {
            self.hold_direction(from, to, (pause, duration));
        }
    }

    /// Lets a follower fall behind the log, while its heartbeats and read rounds go on.
    pub(super) fn hold_follower_back(&mut self, bytes_per_s: u64, duration: Duration) {
        let Some(leader) = self.leader() else { return };
        let follower = (leader + 1) % self.machines.len();
        self.inject_network(NetworkFault::Bandwidth(leader, follower, bytes_per_s));
        let wide = NetworkFault::Bandwidth(leader, follower, WIDE_BYTES_PER_S);
        self.plan_network(self.now.after(duration), wide);
    }

    /// Holds a direction until the end of a span from now. Within the span, some messages pass.
    fn hold_direction(&mut self, from: usize, to: usize, span: (Duration, Duration)) {
        let (from, to) = (Endpoint::Machine(from), Endpoint::Machine(to));
        self.inject_network(NetworkFault::Cut(from, to));
        for _ in 0..self.rng.below(RELEASES_MAX + 1) {
            let at = self.now.after(self.random_duration(span));
            let count = 1 + self.rng.below(RELEASED_MESSAGES_MAX) as usize;
            self.plan_network(at, NetworkFault::ReleaseSome(from, to, count));
        }
        self.plan_network(self.now.after(span.1), NetworkFault::Mend(from, to));
    }
}
