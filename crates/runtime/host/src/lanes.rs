//! Lanes: the queues in which inputs wait for the node, one per priority. A flood of inputs in one
//! lane never delays the inputs of a more urgent lane.
//!
//! One input of a client can cost as much as thousands of others. After an expensive batch, the
//! driver therefore [pauses](Lanes::pause_clients) the clients' lanes until the timer has had a
//! turn. The other lanes stay open. Their work is bounded by the planes' budgets, and by the
//! number of unacknowledged messages that a peer may send.

use crate::{
    PUBLISHED_BYTES_MAX,
    mutex::{Mutex, lock},
};
use base::Now;
use edge::RequestKind;
use node::Input;
use std::collections::VecDeque;

/// Default maximum length of a lane. If a lane is full, further requests are rejected as
/// overloaded. The rejection does not need the node's lock.
pub const LANE_LEN_MAX: usize = 65_536;
/// Maximum number of peer messages that wait for the node. At this limit, connections from peers
/// are not read.
pub const PEERS_LEN_MAX: usize = 4_096;
/// Maximum size of the peer messages that wait for the node; see [`PEERS_LEN_MAX`].
pub const PEERS_BYTES_MAX: usize = 64 << 20;
/// Maximum number of inputs that are stepped before their outputs are processed.
const BATCH_LEN: usize = 64;

/// The lanes, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    /// Completions of jobs, keep-alives of clients, and timers. These inputs must be processed on
    /// time even under load.
    Vital,
    /// Messages from peers, and changes of the links to them, in order of arrival.
    Peers,
    /// Writes, and opened and closed connections, in order of arrival.
    Write,
    /// Reads that wait for fresh data.
    Read,
    /// Diagnostic requests, for example for the journal, the client counts or the status.
    Inspect,
}

const LANES: usize = 5;
/// Index of the first lane that can be paused.
const FIRST_CLIENT_LANE: usize = Lane::Write as usize;

/// The inputs that wait for the node. Any thread can add one without the node's lock.
pub(crate) struct Lanes(Mutex<Queues>);

impl Lanes {
    pub(crate) fn new(len_max: usize) -> Self {
        Self(Mutex::new(Queues::new(len_max)))
    }

    /// Appends an input of a kind that is always accepted.
    pub(crate) fn push(&self, input: Input) {
        let queued = self.try_push(input);
        assert!(queued.is_ok(), "only requests of clients are limited");
    }

    /// Appends an input that a limit may reject; see [`Queues::push`].
    pub(crate) fn try_push(&self, input: Input) -> Result<(), Box<Input>> {
        lock(&self.0).push(input)
    }

    /// See [`Queues::push_peer`].
    pub(crate) fn push_peer(&self, input: Input, bytes: usize) {
        lock(&self.0).push_peer(input, bytes);
    }

    /// Whether reading from peers must pause.
    pub(crate) fn peers_crowded(&self) -> bool {
        lock(&self.0).peers_crowded()
    }

    /// Closes the clients' lanes, and returns the unprocessed `rest` of a batch to their fronts.
    pub(crate) fn pause_clients(&self, rest: Vec<Input>) {
        lock(&self.0).pause_clients(rest);
    }

    pub(crate) fn resume_clients(&self) {
        lock(&self.0).are_clients_paused = false;
    }

    pub(crate) fn are_clients_paused(&self) -> bool {
        lock(&self.0).are_clients_paused
    }

    /// Whether no input waits, except in paused lanes.
    pub(crate) fn is_empty(&self) -> bool {
        lock(&self.0).is_empty()
    }

    /// Notes the time of a thread. If inputs wait, returns the time at which the node would be
    /// stepped with them.
    pub(crate) fn advance(&self, now: Now) -> Option<Now> {
        let mut queues = lock(&self.0);
        let latest = queues.advance(now);
        (!queues.is_empty()).then_some(latest)
    }

    /// Takes the next batch, and the time at which to step the node with it.
    pub(crate) fn take_batch(&self, now: Now) -> (Now, Vec<Input>) {
        let mut queues = lock(&self.0);
        (queues.advance(now), queues.batch())
    }

    /// Drops all inputs, because the node halted.
    pub(crate) fn clear(&self) {
        lock(&self.0).clear();
    }
}

#[derive(Debug)]
struct Queues {
    len_max: usize,
    queues: [VecDeque<Input>; LANES],
    /// Size of each input in the peers' lane, in order. `peers_bytes` is their sum.
    peers: VecDeque<usize>,
    peers_bytes: usize,
    /// Size of the messages that clients of the cache have published.
    published_bytes: usize,
    are_clients_paused: bool,
    /// The latest time that any thread has brought.
    latest: Now,
}

impl Queues {
    fn new(len_max: usize) -> Self {
        Self {
            len_max,
            queues: Default::default(),
            peers: VecDeque::new(),
            peers_bytes: 0,
            published_bytes: 0,
            are_clients_paused: false,
            latest: Now::START,
        }
    }

    /// Notes the time of a thread, and returns the latest one. The thread that holds the node also
    /// steps the inputs of the others, so with its own time the clock of a busy node would stand
    /// still.
    fn advance(&mut self, now: Now) -> Now {
        if now.instant >= self.latest.instant {
            self.latest = now;
        }
        self.latest
    }

    /// Appends an input to its lane.
    ///
    /// # Errors
    /// If the input is a client request or an audit record and its lane is full, or too many
    /// published messages wait, the input is returned. Other inputs are always accepted, because
    /// their number is already limited by the number of connections and pending jobs.
    fn push(&mut self, input: Input) -> Result<(), Box<Input>> {
        let lane = lane(&input);
        let queue = &mut self.queues[lane as usize];
        let published_bytes = self.published_bytes + published_bytes(&input);
        if queue.len() >= self.len_max && matches!(input, Input::Request { .. } | Input::Audit(_))
            || published_bytes > PUBLISHED_BYTES_MAX && matches!(input, Input::Published(..))
        {
            return Err(Box::new(input));
        }
        self.published_bytes = published_bytes;
        queue.push_back(input);
        if lane == Lane::Peers {
            self.peers.push_back(0);
        }
        Ok(())
    }

    /// Appends a peer message of this size. It is always accepted; the caller checks
    /// `peers_crowded` afterwards.
    fn push_peer(&mut self, input: Input, bytes: usize) {
        self.queues[Lane::Peers as usize].push_back(input);
        self.peers.push_back(bytes);
        self.peers_bytes += bytes;
    }

    fn peers_crowded(&self) -> bool {
        self.peers.len() >= PEERS_LEN_MAX || self.peers_bytes >= PEERS_BYTES_MAX
    }

    /// The inputs were accepted before, so a lane can now exceed its limits by one batch.
    fn pause_clients(&mut self, rest: Vec<Input>) {
        self.are_clients_paused = true;
        for input in rest.into_iter().rev() {
            assert!(can_wait(&input), "the inputs of clients come last in a batch");
            self.published_bytes += published_bytes(&input);
            self.queues[lane(&input) as usize].push_front(input);
        }
    }

    fn open_lanes(&self) -> &[VecDeque<Input>] {
        if self.are_clients_paused { &self.queues[..FIRST_CLIENT_LANE] } else { &self.queues }
    }

    fn is_empty(&self) -> bool {
        self.open_lanes().iter().all(VecDeque::is_empty)
    }

    fn clear(&mut self) {
        *self = Self::new(self.len_max);
    }

    /// Takes the next batch, most urgent inputs first.
    fn batch(&mut self) -> Vec<Input> {
        let len = self.open_lanes().iter().map(VecDeque::len).sum::<usize>().min(BATCH_LEN);
        let mut batch = Vec::with_capacity(len);
        for queue in &mut self.queues {
            let room = len - batch.len();
            batch.extend(queue.drain(..queue.len().min(room)));
        }
        while self.peers.len() > self.queues[Lane::Peers as usize].len() {
            self.peers_bytes -= self.peers.pop_front().expect("just counted");
        }
        self.published_bytes -= batch.iter().map(published_bytes).sum::<usize>();
        batch
    }
}

/// Whether the input belongs to one of the clients' lanes.
pub(crate) fn can_wait(input: &Input) -> bool {
    lane(input) as usize >= FIRST_CLIENT_LANE
}

fn published_bytes(input: &Input) -> usize {
    let Input::Published(_, all) = input else { return 0 };
    all.iter().map(shards::Publication::bytes).sum()
}

fn lane(input: &Input) -> Lane {
    match input {
        Input::Activity(_)
        | Input::Acknowledged { .. }
        | Input::Restore(_)
        | Input::WarmStart(_)
        | Input::WarmStartBroken
        | Input::Restored
        | Input::Checked { .. }
        | Input::Delivered { .. }
        | Input::Persisted(_)
        | Input::Checkpointed(_)
        | Input::CompactLog(_)
        | Input::Loaded { .. }
        | Input::Encoded(_)
        | Input::Decoded(_)
        | Input::Computed(_)
        | Input::Secrets(_)
        | Input::DiskFull(_)
        | Input::TablesDamaged
        | Input::DiskCapacity(_)
        | Input::Certificates(_)
        | Input::DiskAvailable(_)
        | Input::DiskPending(_)
        | Input::Stopping
        | Input::ElectionTimeout
        | Input::IdentityKept
        | Input::StoreReport(..)
        | Input::StoreLoad(..)
        | Input::StorePromotion(..)
        | Input::StoreDamage(..)
        | Input::StoreIp(_)
        | Input::Wake => Lane::Vital,
        Input::PeerUp { .. }
        | Input::PeerDown(_)
        | Input::PeerEnded(_)
        | Input::Peer { .. }
        | Input::PeerHealth { .. }
        | Input::PeerActivity { .. }
        | Input::PeerRefused { .. }
        | Input::MemberExpected { .. }
        | Input::WrongAddresses(_)
        | Input::PeerCertificateExpired(_)
        | Input::Welcome(_)
        | Input::Invited { .. }
        | Input::SnapshotOpened { .. }
        | Input::SnapshotSent { .. } => Lane::Peers,
        // These inputs share the lane of the writes, so that the closing of a connection cannot
        // overtake its earlier writes.
        Input::Opened(_)
        | Input::SlowClient(_)
        | Input::Moving(_)
        | Input::Closed { .. }
        | Input::Published(..)
        | Input::Audit(_)
        | Input::HandOverPrimaries(_)
        | Input::Leave => Lane::Write,
        Input::ClientsReply { .. } | Input::RegistrationDenied { .. } => Lane::Inspect,
        Input::Request { request, .. } => match request.kind() {
            // Keep-alives get the highest priority, so that clients do not lose their instances and
            // locks under load.
            RequestKind::KeepAlive => Lane::Vital,
            RequestKind::Plane | RequestKind::Membership => Lane::Write,
            RequestKind::Read => Lane::Read,
            RequestKind::Diagnostic => Lane::Inspect,
            RequestKind::Host => unreachable!("it never reaches the node"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{ConnectionId, HybridTime, NodeId, RequestId};
    use edge::Request;

    #[test]
    fn urgent_inputs_precede_requests_of_a_full_lane() {
        let from = ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: 1 };
        let ask = || Input::Request {
            from,
            id: RequestId(1),
            request: Request::Status,
            authorization: None,
            audit: None,
        };
        let mut lanes = Queues::new(LANE_LEN_MAX);
        for _ in 0..LANE_LEN_MAX {
            lanes.push(ask()).expect("below the limit");
        }
        assert!(lanes.push(ask()).is_err());
        lanes.push(Input::Wake).expect("no limit");
        assert_eq!(lanes.batch()[0], Input::Wake);
        assert!(!lanes.is_empty());
    }

    #[test]
    fn pause_passes_urgent_inputs_and_keeps_the_order() {
        let opened =
            |counter| Input::Opened(ConnectionId { node: NodeId(1), boot: HybridTime(1), counter });
        let lanes = Lanes::new(LANE_LEN_MAX);
        lanes.push(opened(3));
        lanes.pause_clients(vec![opened(1), opened(2)]);
        assert!(lanes.is_empty());
        lanes.push(Input::PeerDown(NodeId(2)));
        lanes.push(Input::Wake);
        assert_eq!(lanes.take_batch(Now::START).1, [Input::Wake, Input::PeerDown(NodeId(2))]);
        lanes.resume_clients();
        assert_eq!(lanes.take_batch(Now::START).1, [1, 2, 3].map(opened));
    }

    #[test]
    fn peer_messages_over_limit_pause_reading() {
        let mut lanes = Queues::new(LANE_LEN_MAX);
        let gone = || Input::PeerDown(NodeId(2));
        lanes.push_peer(gone(), PEERS_BYTES_MAX - 1);
        assert!(!lanes.peers_crowded());
        lanes.push_peer(gone(), 1);
        assert!(lanes.peers_crowded());
        assert_eq!(lanes.batch().len(), 2);
        assert!(!lanes.peers_crowded());
        for _ in 0..PEERS_LEN_MAX {
            assert!(!lanes.peers_crowded());
            lanes.push(gone()).expect("no limit");
        }
        assert!(lanes.peers_crowded());
        while !lanes.batch().is_empty() {}
        assert_eq!((lanes.peers.len(), lanes.peers_bytes), (0, 0));
    }
}
