//! Inputs and outputs of the core.

use crate::{Deletion, Entry, Holds, Malformed, Message, Reason, Record};
use base::{HybridTime, Instant, NodeId};

/// Event that the state machine handles in one step.
#[derive(Clone, Debug, PartialEq)]
pub enum Input<K, V> {
    /// Writes a record on behalf of its client. This node becomes the owner.
    Write {
        /// Key of the record.
        key: K,
        /// The new value.
        value: V,
    },
    /// Like `Write`, but always issues a new incarnation. If several clients register the same
    /// instance, readers see the record with the greatest incarnation, so a claim makes this record
    /// the visible one.
    Claim {
        /// Key of the record.
        key: K,
        /// The new value.
        value: V,
    },
    /// Changes a record without counting as activity of its client, for example to mark it
    /// unhealthy. Ignored unless this node owns the record.
    Amend {
        /// Key of the record.
        key: K,
        /// The new value.
        value: V,
    },
    /// Deletes a record.
    ///
    /// `Deregistered` and `Replaced` follow from the request of a client. They issue a new
    /// incarnation, and leave a tombstone even if the record is unknown. So they also win against
    /// earlier writes of other nodes that have not arrived here. With the other reasons, an unknown
    /// record is ignored.
    Delete {
        /// Key of the record.
        key: K,
        /// All nodes learn it from the tombstone.
        reason: Reason,
    },
    /// Like `Claim`, for a request that another node forwarded at `at`. That node may have timed
    /// out and written the record itself in the meantime. So the new incarnation has the time of
    /// the request, and the write is ignored if a later state is known or if this node has
    /// restarted since.
    ForwardedWrite {
        /// Key of the record.
        key: K,
        /// The new value.
        value: V,
        /// Time of the request, by the hybrid clock of the forwarding node.
        at: HybridTime,
    },
    /// Like `Delete`, for a request that another node forwarded, with the rules of
    /// `ForwardedWrite`.
    ForwardedDelete {
        /// Key of the record.
        key: K,
        /// All nodes learn it from the tombstone.
        reason: Reason,
        /// Time of the request, by the hybrid clock of the forwarding node.
        at: HybridTime,
    },
    /// Takes over a record, unchanged, from an owner that shuts down. Ignored if the record is
    /// unknown.
    TakeOver {
        /// Key of the record.
        key: K,
        /// Last activity of the client, as reported by the former owner.
        last_seen: Instant,
    },
    /// Merges a state that was received outside of a delta, in a peer's reply.
    Merge {
        /// The peer that sent the state.
        from: NodeId,
        /// The received state.
        record: Record<K, V>,
    },
    /// Sends the changes that only wait for `DELTA_INTERVAL`, so that the next message of the
    /// caller does not overtake them.
    Flush,
    /// Compares all records with a peer now, even if the digests match. Ignored without a link.
    Repair {
        /// The peer to compare with.
        peer: NodeId,
    },
    /// This node received a request or a beat from the record's client. This postpones hiding an
    /// orphan, and lists a hidden record again.
    Activity {
        /// Key of the record.
        key: K,
    },
    /// A message from a peer.
    Received {
        /// The sending peer.
        from: NodeId,
        /// The received message.
        message: Message<K, V>,
    },
    /// A link to a peer is up. It replaces an earlier link to the same peer.
    PeerUp {
        /// The connected peer.
        peer: NodeId,
    },
    /// The link to a peer is down. Messages in flight may be lost.
    PeerDown {
        /// The disconnected peer.
        peer: NodeId,
    },
    /// Restores a record that this node had before it stopped. The record becomes an orphan, even
    /// if its former owner is alive.
    Restore(Record<K, V>),
    /// The owner is down. Its records become orphans.
    OwnerGone {
        /// Id of the owner.
        owner: NodeId,
        /// Last sign of life of the owner, seen by any node.
        last_seen: Instant,
    },
    /// The owner is alive. Records of its earlier generations are orphans.
    OwnerAlive {
        /// Id of the owner.
        owner: NodeId,
        /// Start time of the owner's current generation, by its hybrid clock.
        generation: HybridTime,
    },
    /// Replaces the silent nodes.
    Hold(Holds),
    /// The deadline has passed.
    Wake,
}

/// Request to the caller, or a change to react to.
#[derive(Clone, Debug, PartialEq)]
pub enum Output<K, V> {
    /// A record changed. Read its new state with `Distro::get`.
    Changed {
        /// Key of the record.
        key: K,
        /// Kind of the change.
        change: Change,
    },
    /// A tombstone was stored. Unlike `Change::Deleted`, this also reports unknown records.
    Tombstone {
        /// Key of the record.
        key: K,
        /// Its version and reason.
        deletion: Deletion,
        /// The deleted state, if this node had one.
        former: Option<Entry<V>>,
    },
    /// Send a message to a peer, after all earlier ones.
    Send {
        /// The receiving peer.
        to: NodeId,
        /// The message to send.
        message: Message<K, V>,
    },
    /// A peer sent an invalid message, which was ignored.
    Malformed {
        /// The sending peer.
        from: NodeId,
        /// The violated rule.
        why: Malformed,
    },
}

/// Kind of change of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The record has a new state or a new owner.
    Written,
    /// The record was deleted by its owner, or by another node whose tombstone has a greater
    /// incarnation.
    Deleted,
    /// The owner is gone. The record stays listed for `ORPHAN_LISTED_TIME`.
    Orphaned,
    /// The owner of an orphan is back.
    Reclaimed,
    /// The orphan has expired and is no longer listed.
    Hidden,
    /// The hidden record was removed from memory.
    Dropped,
}
