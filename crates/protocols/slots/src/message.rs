//! Messages of the cluster bus, header version 1.
//!
//! Source: messages recorded from Redis 7.0 and Valkey 9, in `tests/frames`. All numbers are
//! big-endian.

mod body;
mod encode;
mod error;
mod extension;
mod frame;
mod gossip;
mod header;
mod reader;

pub use body::{Body, Publication, SlotUpdate};
pub use error::MessageError;
pub use extension::Extension;
pub(crate) use extension::is_valid_name;
pub use frame::{FRAME_BYTES_MAX, FrameReader, PUBLISH_BYTES_MAX, with_label};
pub use gossip::{Gossip, GossipEntry};
pub use header::{HEADER_BYTES, Header, MessageFlags};

pub(crate) use reader::EPOCH_MAX;
use reader::Reader;

/// A message of the cluster bus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// State of the sender.
    pub header: Header,
    /// Type of the message, with its content.
    pub body: Body,
}

impl Message {
    /// Decodes a whole frame.
    ///
    /// # Errors
    /// If a length, a number or an id is invalid. Allocations are limited by the size of the frame,
    /// whatever lengths it declares.
    pub fn decode(frame: &[u8]) -> Result<Self, MessageError> {
        let mut reader = Reader::new(frame);
        let (header, shape) = Header::decode(&mut reader)?;
        let body = Body::decode(&mut reader, &header, shape)?;
        Ok(Self { header, body })
    }
}
