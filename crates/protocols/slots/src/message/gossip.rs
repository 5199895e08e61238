use super::{Extension, MessageError, Reader};
use crate::{NodeAddress, NodeFlags, StoreId};
use alloc::vec::Vec;

/// Length of a gossip entry.
const ENTRY_BYTES: usize = 104;

/// Body of `PING`, `PONG` and `MEET`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gossip {
    /// Some other stores that the sender knows.
    pub entries: Vec<GossipEntry>,
    /// Optional information about the sender.
    pub extensions: Vec<Extension>,
}

/// Another store, as the sender sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GossipEntry {
    /// Id of the store.
    pub id: StoreId,
    /// Time of an unanswered `PING`, in seconds since 1970, or 0.
    pub ping_sent: u32,
    /// Time of the latest `PONG`, in seconds since 1970.
    pub pong_received: u32,
    /// Address of the store.
    pub address: NodeAddress,
    /// Flags of the store, as the sender sees it.
    pub flags: NodeFlags,
}

impl Gossip {
    pub(super) fn decode(
        reader: &mut Reader<'_>,
        entries_len: u16,
        extensions_len: u16,
    ) -> Result<Self, MessageError> {
        if usize::from(entries_len) * ENTRY_BYTES > reader.remaining() {
            return Err(MessageError::Truncated);
        }
        let entries =
            (0..entries_len).map(|_| GossipEntry::decode(reader)).collect::<Result<_, _>>()?;
        let extensions =
            (0..extensions_len).map(|_| Extension::decode(reader)).collect::<Result<_, _>>()?;
        Ok(Self { entries, extensions })
    }
}

impl GossipEntry {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, MessageError> {
        let id = reader.id()?;
        let (ping_sent, pong_received, ip) = (reader.u32()?, reader.u32()?, reader.ip()?);
        let (port, bus_port, flags) = (reader.u16()?, reader.u16()?, NodeFlags(reader.u16()?));
        let plain_port = reader.u16()?;
        reader.take(2)?;
        let address = NodeAddress { ip, port, plain_port, bus_port };
        Ok(Self { id, ping_sent, pong_received, address, flags })
    }
}
