use super::{MessageError, Reader};
use crate::{NodeAddress, NodeFlags, SlotSet, StoreId};

/// Length of a header.
pub const HEADER_BYTES: usize = 2256;

/// State of the sender, the first 2256 bytes of every message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// Highest epoch that the sender knows.
    pub current_epoch: u64,
    /// Epoch of `slots`: the epoch of the sender or, for a replica, of its primary.
    pub config_epoch: u64,
    /// Replication offset that a primary has produced, or a replica has processed.
    pub offset: u64,
    /// Id of the sender.
    pub sender: StoreId,
    /// Slots of the sender or, for a replica, of its primary.
    pub slots: SlotSet,
    /// Primary of a replica.
    pub primary: Option<StoreId>,
    /// Address of the sender. If it has no IP, the receiver uses the peer address of the
    /// connection.
    pub address: NodeAddress,
    /// Flags of the sender. Receivers derive its role from `primary`, not from these flags.
    pub flags: NodeFlags,
    /// Whether the sender considers the cluster available.
    pub cluster_ok: bool,
    /// Flags of this message.
    pub message_flags: MessageFlags,
}

/// Flags of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageFlags(pub [u8; 3]);

impl MessageFlags {
    /// The sender is a primary that has paused writes for a manual failover.
    pub const PAUSED: Self = Self([1, 0, 0]);
    /// Voters may grant the vote although the primary has not failed.
    pub const FORCE_ACK: Self = Self([2, 0, 0]);
    /// Extensions follow the gossip entries. Some releases also set the flag only to announce that
    /// they understand extensions.
    pub const EXTENSIONS: Self = Self([4, 0, 0]);
    /// Set in the answer to a ping if the sender knows a newer owner of the receiver's slots. The
    /// answer then does not extend the receiver's write lease. Only Trine uses this flag; other
    /// implementations ignore it.
    pub const REPLACED: Self = Self([0, 0, 128]);
    // Release 0.4.0 sends and obeys `[0, 0, 64]`, so that bit must not get a new meaning.
    /// Set in every heartbeat of Trine: a replica in the gossip may not have logged in to the
    /// sender.
    pub const CHECKS_REPLICAS: Self = Self([0, 0, 32]);
    /// The gossip consists of the replicas that the sender trusts. Only stores of Trine receive
    /// this flag.
    pub const LISTS_REPLICAS: Self = Self([0, 0, 16]);

    /// Whether all of `flags` are set.
    #[must_use]
    pub fn all(self, flags: Self) -> bool {
        self.0.iter().zip(flags.0).all(|(own, flag)| own & flag == flag)
    }

    /// Adds `flags` if `condition` is true.
    pub fn add_if(&mut self, condition: bool, flags: Self) {
        if condition {
            self.0.iter_mut().zip(flags.0).for_each(|(own, flag)| *own |= flag);
        }
    }
}

/// Fields of the header that describe the body.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub kind: u16,
    pub gossip_len: u16,
    pub extensions_len: u16,
}

impl Header {
    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<(Self, Shape), MessageError> {
        reader.take(8)?;
        let version = reader.u16()?;
        if version != 1 {
            return Err(MessageError::Version(version));
        }
        let port = reader.u16()?;
        let (kind, gossip_len) = (reader.u16()?, reader.u16()?);
        let (current_epoch, config_epoch) = (reader.epoch()?, reader.epoch()?);
        let offset = reader.u64()?;
        let (sender, slots, primary) = (reader.id()?, reader.slots()?, reader.optional_id()?);
        let (ip, extensions_len) = (reader.ip()?, reader.u16()?);
        reader.take(30)?;
        let (plain_port, bus_port) = (reader.u16()?, reader.u16()?);
        let flags = NodeFlags(reader.u16()?);
        let [state, flag0, flag1, flag2] = reader.bytes()?;
        let header = Self {
            current_epoch,
            config_epoch,
            offset,
            sender,
            slots,
            primary,
            address: NodeAddress { ip, port, plain_port, bus_port },
            flags,
            cluster_ok: state == 0,
            message_flags: MessageFlags([flag0, flag1, flag2]),
        };
        Ok((header, Shape { kind, gossip_len, extensions_len }))
    }
}
