use super::LinkId;
use crate::{NodeAddress, NodeFlags, SlotSet, StoreId};
use alloc::collections::BTreeMap;
use alloc::string::String;
use base::Instant;

/// A known store, as this store sees it, or this store itself.
#[derive(Clone, Debug)]
pub struct Member {
    pub id: StoreId,
    pub created: Instant,
    /// Whether the member has joined through this store, and must still receive the list of
    /// members.
    pub needs_members: bool,
    /// Whether this store has completed a handshake with the member, but has no proof yet that the
    /// member has completed its own handshake.
    pub may_not_know_me: bool,
    /// Whether this store acts on the claims of the member, see `trust`.
    pub is_trusted: bool,
    /// Set if the member has taken slots of this shard without being trusted. Contains the slots
    /// whose keys this store has kept.
    pub refused_claim: Option<SlotSet>,
    /// Whether the member lists only replicas that it trusts, as stores of Trine do.
    pub checks_replicas: bool,
    /// Bus port that the member had before another store has answered at its address, or 0.
    pub former_bus_port: u16,
    pub flags: NodeFlags,
    pub address: NodeAddress,
    pub hostname: String,
    /// Id of the shard, if the store announces one (Redis 7.2 and later).
    pub shard: Option<StoreId>,
    /// Primary of a replica, if it is known.
    pub primary: Option<StoreId>,
    pub slots: SlotSet,
    pub config_epoch: u64,
    pub offset: u64,
    /// Connection that this store opened.
    pub link: Option<LinkId>,
    /// Latest connection that the other store opened.
    pub inbound: Option<LinkId>,
    /// Time of the oldest unanswered `PING`.
    pub ping_sent: Option<Instant>,
    pub pong_received: Option<Instant>,
    /// Time of the latest message of any type.
    pub data_received: Option<Instant>,
    pub failed: Option<Instant>,
    /// Time at which this member changed from replica to primary.
    pub promoted: Option<Instant>,
    /// Time at which this store last gave slots to the member.
    pub gained_slots: Option<Instant>,
    /// Time at which this store last voted for a replica of this member, and that replica.
    pub voted: Option<(Instant, StoreId)>,
    /// Time since which this primary has had no working replica.
    pub orphaned: Option<Instant>,
    /// Primaries that suspect this member, with the times of their latest reports.
    pub failure_reports: BTreeMap<StoreId, Instant>,
    /// Send time of the latest `PING` that this member answered without the flag `REPLACED`.
    pub lease_ping: Option<Instant>,
}

impl Member {
    pub fn new(id: StoreId, flags: NodeFlags, address: NodeAddress, created: Instant) -> Self {
        Self {
            id,
            created,
            needs_members: false,
            may_not_know_me: false,
            is_trusted: false,
            refused_claim: None,
            checks_replicas: false,
            former_bus_port: 0,
            flags,
            address,
            hostname: String::new(),
            shard: None,
            primary: None,
            slots: SlotSet::default(),
            config_epoch: 0,
            offset: 0,
            link: None,
            inbound: None,
            ping_sent: None,
            pong_received: None,
            data_received: None,
            failed: None,
            promoted: None,
            gained_slots: None,
            voted: None,
            orphaned: None,
            failure_reports: BTreeMap::new(),
            lease_ping: None,
        }
    }

    pub fn is_primary(&self) -> bool {
        self.flags.any(NodeFlags::PRIMARY)
    }

    pub fn is_replica(&self) -> bool {
        self.flags.any(NodeFlags::REPLICA)
    }

    pub fn has_failed(&self) -> bool {
        self.flags.any(NodeFlags::FAIL)
    }

    pub fn in_handshake(&self) -> bool {
        self.flags.any(NodeFlags::HANDSHAKE)
    }

    pub fn never_replaces_primary(&self) -> bool {
        self.flags.any(NodeFlags::NO_FAILOVER)
    }

    /// Whether the member votes in elections: only primaries with slots do.
    pub fn is_voter(&self) -> bool {
        self.is_primary() && !self.slots.is_empty()
    }
}
