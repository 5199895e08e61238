//! Inputs and outputs of the bus, besides messages and commands.

use crate::message::Publication;
use crate::{NodeAddress, SlotSet, StoreId};
use alloc::string::String;
use alloc::sync::Arc;
use base::Instant;
use core::net::SocketAddr;

/// Identifies a connection of the cluster bus. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub u64);

/// Status that the store sends to its bus, at least four times per node timeout. If no report
/// arrives for half a node timeout, the store counts as hung. Its bus then sends nothing until the
/// next report, so that a replica can take over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreReport {
    /// Replication offset that a primary has produced, or a replica has processed.
    pub offset: u64,
    /// Time at which a replica last received replication data from its primary. `None` until the
    /// replica has all keys of the primary. While it is `None`, the replica does not start an
    /// automatic failover.
    pub primary_contact: Option<Instant>,
    /// End of the current write pause, copied from `Output::PauseWrites`. `None` if writes are not
    /// paused. `offset` must not grow during the pause.
    pub paused_until: Option<Instant>,
}

/// An action for the host. Actions must be carried out in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Replace the nodes file.
    Save {
        /// New content.
        text: String,
        /// Whether the file must be durable before any later output is carried out, because later
        /// messages contain votes or epochs that a restarted store must remember.
        sync: bool,
    },
    /// Open a connection, then call `link_opened` or `link_closed`.
    Connect {
        /// Identifies the connection.
        link: LinkId,
        /// Bus address of another store.
        address: SocketAddr,
    },
    /// Close a connection. `link_closed` need not be called.
    Disconnect(LinkId),
    /// Send bytes over a connection.
    Send {
        /// An open connection.
        link: LinkId,
        /// A whole message.
        frame: Arc<[u8]>,
    },
    /// Slots, roles, addresses or the availability of the cluster changed. Read them with
    /// `slot_map`.
    SlotMapChanged,
    /// Replicate this primary from now on. Repeated if the address of the primary changes.
    Follow {
        /// Id of the primary.
        primary: StoreId,
        /// Address of the primary.
        address: NodeAddress,
    },
    /// Stop replicating: this store is a primary now.
    Lead,
    /// Delete the keys of these slots, because another store owns them.
    DeleteKeys(SlotSet),
    /// Do not accept writes until this time, or until `ResumeWrites`. The store confirms the pause
    /// in [`StoreReport::paused_until`].
    PauseWrites(Instant),
    /// Accept writes again, after `PauseWrites`.
    ResumeWrites,
    /// The bus is sealed, and gives no more instructions.
    Sealed,
    /// The bus decides about slots and role again.
    Reopened,
    /// Send a message to the subscribers of this store.
    Publish {
        /// Channel and content.
        publication: Publication,
        /// Whether the channel is sharded.
        sharded: bool,
    },
    /// Write a line to the log.
    Log(LogLevel, String),
}

/// Importance of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    /// An event that an operator expects in a timeline.
    Info,
    /// An event that needs attention.
    Warn,
}
