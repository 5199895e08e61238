//! What a node and one of its stores tell each other. An order describes the whole wanted state, so
//! only the newest counts.

use crate::{
    Acks, Consent, Epoch, Lineage, Mode, MoveReport, Position, Run, StoreName, Veto, View,
};
use base::{Duration, Instant, LogIndex};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Map, lease and role in one value, so that a store never has a new lease with an old map. A
/// [`Report`] follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Increases with each order to this store.
    pub number: u64,
    /// The run of the store that it is for. Another run ignores it.
    pub run: Run,
    /// The map, and the addresses of all stores.
    pub view: Arc<View>,
    /// The role of the store.
    pub role: AssignedRole,
    /// The mode of its cache. `None` until the node knows that its map is current.
    pub mode: Option<Mode>,
}

/// Role of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum AssignedRole {
    /// Keep the keys as they are.
    #[default]
    Wait,
    /// Replicate this store, as long as it leads this epoch.
    Follow(StoreName, Epoch),
    /// Be the primary.
    Lead(Leading),
}

/// The epoch, lease and replicas with which a store leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leading {
    /// The shard of the stream.
    pub lineage: Lineage,
    /// The epoch of the stream.
    pub epoch: Epoch,
    /// The store must refuse to start unless it has reached this position.
    pub start: Option<Position>,
    /// The store may acknowledge writes until this time.
    pub lease_end: Instant,
    /// Whether writes wait for the replicas in `awaited`.
    pub acks: Acks,
    /// The replicas that are in sync, and those that may become so by an entry that is not applied
    /// yet.
    pub awaited: BTreeSet<StoreName>,
    /// Whether the map lists any replica as in sync, and the shard is not about to be frozen.
    pub has_replica: bool,
    /// Whether writes must wait, so that a successor can reach the final position.
    pub holds_writes: bool,
    /// Whether the node knows a consensus leader. Otherwise no entry could end a pause.
    pub has_leader: bool,
}

/// The keys of a store, as far as an election depends on them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyState {
    /// It is reading its files.
    #[default]
    Loading,
    /// It belongs to no stream: it is empty, or a full sync has not ended.
    Empty,
    /// It has read its files, which can lack the last writes, and has not caught up since.
    Restarted(Position),
    /// It has written the stream in this run, or has caught up with it.
    Running(Position),
    /// Like `Restarted`, but it synced each write of this epoch before acknowledging it, and has
    /// found no damage.
    Durable(Position),
}

impl KeyState {
    /// The position, if the store has one.
    #[must_use]
    pub fn position(self) -> Option<Position> {
        match self {
            Self::Loading | Self::Empty => None,
            Self::Restarted(position) | Self::Running(position) | Self::Durable(position) => {
                Some(position)
            }
        }
    }
}

/// Whether a store could keep its keys through a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskState {
    /// The files follow the keys, or the store is meant to have none.
    #[default]
    Working,
    /// The files still hold the keys from before a full sync.
    Replacing,
    /// An fsync, or the replacement of the files, is long overdue.
    Hung,
    /// A write has failed, for example because the disk is full.
    Failed,
}

/// How much of its share of the disk a store has left.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskRoom {
    /// Enough to lead.
    #[default]
    Ample,
    /// So little that it would soon have to hand a shard back.
    Short,
    /// None: it rejects growing writes.
    Exhausted,
}

/// State of a store. It reports at its start, after each order, and when a handover or a move makes
/// progress.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The present run of the store.
    pub run: Run,
    /// Number of the last order that it has obeyed; 0 if there was none.
    pub order: u64,
    /// Where its keys come from.
    pub key_state: KeyState,
    /// None of its writes lies beyond this position. Heartbeats can move the position in
    /// `key_state` further.
    pub last_write: Option<Position>,
    /// The state of its files.
    pub disk: DiskState,
    /// Whether they may hold writes that `last_write` does not cover, whatever their state is.
    pub has_old_files: bool,
    /// The space that is left for them.
    pub room: DiskRoom,
    /// If it leads: no write beyond this position has been acknowledged.
    pub acknowledged: Option<Position>,
    /// Whether it leads, or receives the stream of its primary.
    pub is_active: bool,
    /// Whether the keys of a full sync are arriving.
    pub receives_keys: bool,
    /// Whether it has refused to lead, because it has lost keys since it was chosen.
    pub has_refused: bool,
    /// Whether it holds writes, and has replied to all earlier ones.
    pub is_final: bool,
    /// Whether a script is running, so that no other client is served.
    pub runs_script: bool,
    /// Whether it has keys outside of database 0.
    pub has_databases: bool,
    /// The replicas that receive its stream.
    pub replicas: BTreeMap<StoreName, ReplicaReport>,
    /// Time for which the store itself has been holding up their confirmations, with a script or a
    /// slow disk.
    pub delay: Duration,
    /// `Some` if its move should end.
    pub moved: Option<MoveReport>,
    /// Its answer to the open switch with this id.
    pub switch: Option<Box<(LogIndex, Result<Consent, Veto>)>>,
}

/// A replica, as its primary sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaReport {
    /// The present run of the replica.
    pub run: Run,
    /// Offset up to which it has confirmed the stream. With [`Acks::Durable`], only its disk
    /// counts.
    pub offset: u64,
}

/// What a primary has learned about the writes of its predecessor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PromotionEvent {
    /// It has begun to lead. It can have more of the stream than when it was chosen.
    Continued {
        /// Its epoch.
        epoch: Epoch,
        /// Bytes of the stream that it has.
        offset: u64,
    },
    /// A store has returned with writes that this primary never received. A full sync removes them.
    Discarded {
        /// The store that has returned.
        store: StoreName,
        /// Offset at which this primary has continued the stream.
        offset: u64,
        /// Bytes of the stream that the store has after this offset.
        bytes: u64,
    },
}
