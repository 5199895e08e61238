//! Work for the disk of a node.

use base::{ConnectionId, Deferred, HybridTime, LogIndex, LogWrite, NodeId, RequestId, Row};
use consensus::WriteId;
use naming::WarmStartPiece;

/// Job for the disk. `Persist` and `Identity` run on the log worker, all others on the table
/// worker. Each worker keeps the order in which the node issued its jobs, except that `WarmStart`
/// runs after the other waiting jobs. A `Persist` that installs a snapshot also waits for the
/// earlier jobs of the table worker, so a later `Identity` can overtake it.
#[derive(Clone, Debug, PartialEq)]
pub enum DiskJob {
    /// Append to the Raft log. `Input::Persisted` follows when the write is durable.
    Persist {
        /// Id for `Input::Persisted`.
        id: WriteId,
        write: Deferred<LogWrite>,
    },
    /// Change the state tables. This need not be durable.
    Tables {
        /// Last log index that the rows contain.
        applied: LogIndex,
        rows: Vec<Deferred<Row>>,
    },
    /// Make the state tables durable. `Input::Checkpointed` follows.
    Checkpoint,
    /// Read rows of the config history. `Input::Loaded` follows.
    Load {
        /// Id for `Input::Loaded`.
        id: u64,
        /// Number on disk of the config plane's table 0.
        first_table: u8,
        read: config::HistoryRead,
    },
    /// Read the state tables, starting at `table`. `Input::Restore` follows for each batch of rows,
    /// and `Input::Restored` after the last batch.
    Restore {
        /// Table to start with.
        table: u8,
        /// Last key that was already read; `None` to start at the first key.
        after: Option<Vec<u8>>,
    },
    /// Open a snapshot of the state tables for a peer. `Input::SnapshotOpened` follows.
    OpenSnapshot { to: NodeId },
    /// Open the state tables for a backup, and reply to the client.
    OpenBackup {
        to: ConnectionId,
        id: RequestId,
        /// Upper bound of the hybrid times issued so far.
        clock: HybridTime,
    },
    /// Persist the node's encoded `membership::Identity`. `Input::IdentityKept` follows.
    Identity(Vec<u8>),
    /// Write a piece of the warm-start snapshot. The node is notified only of a failure, by
    /// `Input::WarmStartBroken`.
    WarmStart(WarmStartPiece),
}
