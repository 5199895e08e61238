//! Inputs and outputs of the plane.

use crate::{
    Command, ConfigKey, DecodedRows, DeletedNames, Entry, Grays, GuardedInstances, GuardedService,
    HistoryRead, Reply, Request, Retention, RolloutDecision, VoterDisks,
};
use base::{ConnectionId, Deferred, RequestId, Revision};
use std::sync::Arc;

/// History rows from [`HistoryRead::run`], newest first, or the reason why they are unreadable.
pub type LoadedRows = Result<Vec<crate::HistoryRow>, String>;

#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A connection closed. Its listeners, watches and unfinished queries about listeners end.
    Closed(ConnectionId),
    /// A client request. The plane emits either one `Reply` or one `Propose`. After a `Propose`,
    /// the node sends the outcome of the proposal to the client.
    Request {
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        request: Request,
    },
    /// Some rows of the state tables. A content must arrive after the rows that refer to it, as it
    /// does in the order of the tables. Used when the node starts, and while a snapshot is
    /// installed.
    Restore(DecodedRows),
    /// Clear the state. The rows of a snapshot follow as `Restore`. Each restored entry is
    /// published at once. Readers keep all other old views until `Restored`.
    Reset,
    /// The restore is complete. The plane removes the views of old entries that the new state
    /// lacks, and notifies their listeners. The first `apply` after a restore implies this input.
    Restored,
    /// The views contain everything that was committed before this time. See
    /// [`crate::Config::awaits_confirmation`].
    Confirmed(base::Instant),
    /// Answer to an `Effect::Load`.
    Loaded {
        /// Id of the `Load`.
        id: u64,
        rows: LoadedRows,
    },
    /// Whether this node is the Raft leader. Must be sent whenever the node gains or loses the
    /// leadership.
    Leads(bool),
    /// A command was applied. If the command began a rollout step, the timer of that step starts
    /// now.
    Applied,
    /// Answer to an `Effect::Observe`.
    Observed {
        /// Key of the config that is rolled out, copied from the `Observe`.
        rollout: ConfigKey,
        /// Log index at which the rollout started, copied from the `Observe`.
        started: Revision,
        instances: GuardedInstances,
        /// Buckets of the listeners of each node (`Config::listener_buckets`), if requested.
        listeners: Option<Vec<Vec<u64>>>,
    },
    /// Answer to an `Effect::Decide`.
    Decided(RolloutDecision),
    /// This node leads, and the clocks of the cluster have reached this time, in milliseconds
    /// since 1970.
    MaintainHistory { reached_ms: u64, disks: Option<VoterDisks> },
    /// The deadline has passed.
    Wake,
}

/// Output of the plane, see [`plane::Output`].
pub type Output = plane::Output<Command, Reply, ViewUpdate, Effect>;

#[derive(Clone, Debug, PartialEq)]
pub enum ViewUpdate {
    /// Store this entry. It replaces any entry with the same key.
    Entry(Arc<Entry>),
    /// Remove the entry of this key.
    Removed(ConfigKey),
    /// Replace all gray versions of a key. An empty set removes them.
    Grays(Arc<Grays>),
    /// Replace the limits of the history.
    Retention(Retention),
    /// Replace the names of the deleted configs.
    DeletedNames(DeletedNames),
}

/// Output that only this plane has.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// The md5 of a key, as this listener sees it, has changed.
    Notify {
        to: ConnectionId,
        /// Number of the listener within the connection.
        listener: u64,
        key: ConfigKey,
        /// Current md5. Empty if the config does not exist any more.
        md5: Arc<str>,
    },
    /// A config that matches a watched pattern was created or removed.
    Existence { to: ConnectionId, key: ConfigKey, exists: bool },
    /// Read history rows from the disk. Answer with `Input::Loaded`.
    Load {
        /// Id that `Input::Loaded` must repeat.
        id: u64,
        read: HistoryRead,
    },
    /// Collect the data that the leader needs to drive a rollout: the guarded instances and the
    /// listeners' buckets. Answer with `Input::Observed`. The plane repeats this request if there
    /// is no answer.
    Observe {
        /// Config that is rolled out.
        rollout: ConfigKey,
        /// Log index at which the rollout started. The answer must repeat this index, because
        /// another rollout of the config may begin in the meantime.
        started: Revision,
        /// The guarded service, and the version of the last instance list in which the guard found
        /// no newly unhealthy instance. If the list still has this version, the answer is
        /// `GuardedInstances::Unchanged`.
        guard: Option<(GuardedService, Option<u64>)>,
        /// Whether the answer must contain the buckets of the listeners of all nodes.
        needs_listeners: bool,
    },
    /// Evaluate an observation in the background. Answer once with `Input::Decided`.
    Decide(Deferred<RolloutDecision>),
}
