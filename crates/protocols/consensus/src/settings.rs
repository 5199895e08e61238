//! Settings of a node.

use crate::Error;
use base::{Duration, Engine, NodeId};

/// Maximum number of unacknowledged messages with entries, per follower.
pub const APPENDS_IN_FLIGHT_MAX: usize = 256;
/// Maximum size of the entries in one message, in bytes. A longer entry is sent alone.
pub const APPEND_BYTES_MAX: u64 = 1 << 20;
/// Maximum size of the committed entries applied in one batch, in bytes.
pub const APPLY_BYTES_MAX: u64 = 4 << 20;

/// Default of [`Settings::election_timeout`].
pub const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Number of failed elections that get the normal timeout. A split vote needs no longer one.
const FAILURES_BEFORE_DOUBLING: u64 = 2;
/// An election timeout doubles at most this often.
pub(crate) const DOUBLINGS_MAX: u64 = 5;

/// A timeout after this many elections in a row without a leader. It doubles, because votes wait
/// for disks: if these are slower than the timeout, no election would ever end.
pub(crate) fn backed_off(ticks: usize, failures: u64) -> usize {
    ticks << failures.saturating_sub(FAILURES_BEFORE_DOUBLING).min(DOUBLINGS_MAX)
}

/// Ticks per heartbeat. With two, a late wake-up delays a heartbeat by half an interval instead of
/// a whole one.
pub(crate) const TICKS_PER_HEARTBEAT: usize = 2;

/// Settings of a node. The crate documentation describes what happens at each limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Protocol of the cluster. A disk that another engine has written is refused.
    pub engine: Engine,
    /// Id of this node. Never 0, and never reused after a data loss.
    pub id: NodeId,
    /// Initial voters, identical on all of them. Empty on a node that joins a cluster. Ignored
    /// unless the disk is empty.
    pub voters: Vec<NodeId>,
    /// A different number at each start. Seeds the election timeouts and the ids of linearizable
    /// reads.
    pub seed: u64,
    /// Minimum election timeout. A follower campaigns after a silence of one to two times this
    /// duration; in ZAB, which needs no random timeouts, after exactly this duration. While
    /// elections fail, they get more and more time.
    pub election_timeout: Duration,
    /// Interval between heartbeats of the leader.
    pub heartbeat_interval: Duration,
    /// Maximum time that a linearizable read waits for the leader's confirmation. Clients wait
    /// far less, but a node behind a slow link needs the late answer to learn that it is current.
    pub read_timeout: Duration,
    /// Maximum size of the data of one proposal, in bytes.
    pub entry_bytes_max: usize,
    /// Maximum size of the log in memory, in bytes. Proposals beyond it are refused.
    pub log_bytes_max: usize,
}

impl Settings {
    /// Default settings for a node.
    #[must_use]
    pub fn new(id: NodeId, voters: Vec<NodeId>, seed: u64) -> Self {
        Self {
            engine: Engine::Raft,
            id,
            voters,
            seed,
            election_timeout: ELECTION_TIMEOUT,
            heartbeat_interval: Duration::from_millis(100),
            read_timeout: Duration::from_secs(5),
            entry_bytes_max: 16 << 20,
            log_bytes_max: 64 << 20,
        }
    }

    /// The unit in which engines measure time.
    pub(crate) fn tick(&self) -> Duration {
        self.heartbeat_interval / TICKS_PER_HEARTBEAT as u32
    }

    pub(crate) fn election_ticks(&self) -> usize {
        (self.election_timeout.as_nanos() / self.tick().as_nanos().max(1)) as usize
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        let wrong = |what| Err(Error::Settings { what });
        if self.id.0 == 0 || self.voters.iter().any(|id| id.0 == 0) {
            return wrong("node id 0 is reserved");
        }
        if self.heartbeat_interval.is_zero() || self.election_ticks() < 2 * TICKS_PER_HEARTBEAT {
            return wrong("election_timeout must be at least two heartbeat intervals");
        }
        let mut voters = self.voters.clone();
        voters.sort_unstable();
        voters.dedup();
        if voters.len() != self.voters.len() {
            return wrong("a voter is listed twice");
        }
        if !self.voters.is_empty() && !self.voters.contains(&self.id) {
            return wrong("the initial voters must include this node; a joining node lists none");
        }
        if self.log_bytes_max < 4 * self.entry_bytes_max {
            return wrong("log_bytes_max must be at least four times entry_bytes_max");
        }
        Ok(())
    }
}
