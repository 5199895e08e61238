use super::header::Shape;
use super::{Gossip, Header, MessageError, MessageFlags, Reader};
use crate::{SlotSet, StoreId};
use alloc::vec::Vec;

/// Type and content of a message, with the names of the protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Requests a `PONG`.
    Ping(Gossip),
    /// Answers a `PING` or `MEET`, or announces a change to all stores.
    Pong(Gossip),
    /// A `PING` that makes the receiver add the sender to its cluster.
    Meet(Gossip),
    /// The store with this id has failed, because a majority of the primaries suspects it.
    Fail(StoreId),
    /// A message for the subscribers of a channel.
    Publish(Publication),
    /// A replica requests votes to replace its primary.
    FailoverAuthRequest,
    /// A vote for the receiver.
    FailoverAuthAck,
    /// Present slots of another store, for a receiver that has claimed some of them with an old
    /// epoch.
    Update(SlotUpdate),
    /// A replica requests that its primary pauses writes for a manual failover.
    ManualFailoverStart,
    /// As `Publish`, for sharded channels.
    PublishShard(Publication),
    /// A type that this implementation does not know, such as messages of modules. It must be
    /// ignored.
    Unknown(u16),
}

/// A message for the subscribers of a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publication {
    /// Name of the channel.
    pub channel: Vec<u8>,
    /// Content for the subscribers.
    pub message: Vec<u8>,
}

/// Slots of a primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotUpdate {
    /// Epoch of the slots.
    pub config_epoch: u64,
    /// Id of the primary.
    pub owner: StoreId,
    /// All slots of the primary.
    pub slots: SlotSet,
}

impl Body {
    pub(super) fn decode(
        reader: &mut Reader<'_>,
        header: &Header,
        shape: Shape,
    ) -> Result<Self, MessageError> {
        let body = match shape.kind {
            0..=2 => {
                // Redis 7.0 sets the flag `EXTENSIONS` only if extensions follow. Later releases
                // also set it in messages without extensions.
                let has_extensions = header.message_flags.all(MessageFlags::EXTENSIONS);
                let extensions_len = if has_extensions { shape.extensions_len } else { 0 };
                let gossip = Gossip::decode(reader, shape.gossip_len, extensions_len)?;
                [Self::Ping, Self::Pong, Self::Meet][usize::from(shape.kind)](gossip)
            }
            3 => Self::Fail(reader.id()?),
            4 => Self::Publish(Publication::decode(reader)?),
            5 => Self::FailoverAuthRequest,
            6 => Self::FailoverAuthAck,
            7 => Self::Update(SlotUpdate {
                config_epoch: reader.epoch()?,
                owner: reader.id()?,
                slots: reader.slots()?,
            }),
            8 => Self::ManualFailoverStart,
            10 => Self::PublishShard(Publication::decode(reader)?),
            kind => return Ok(Self::Unknown(kind)),
        };
        match reader.remaining() {
            0 => Ok(body),
            rest => Err(MessageError::TrailingBytes(rest)),
        }
    }

    /// Number of the message type in the protocol.
    #[must_use]
    pub fn kind(&self) -> u16 {
        match self {
            Self::Ping(_) => 0,
            Self::Pong(_) => 1,
            Self::Meet(_) => 2,
            Self::Fail(_) => 3,
            Self::Publish(_) => 4,
            Self::FailoverAuthRequest => 5,
            Self::FailoverAuthAck => 6,
            Self::Update(_) => 7,
            Self::ManualFailoverStart => 8,
            Self::PublishShard(_) => 10,
            Self::Unknown(kind) => *kind,
        }
    }
}

impl Publication {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, MessageError> {
        let (channel_len, message_len) = (reader.u32()?, reader.u32()?);
        Ok(Self {
            channel: reader.take(channel_len as usize)?.to_vec(),
            message: reader.take(message_len as usize)?.to_vec(),
        })
    }
}
