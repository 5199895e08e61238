//! Splits the bytes of a connection into messages.

use super::header::HEADER_BYTES;
use super::{Message, MessageError};
use alloc::vec::Vec;

/// Maximum length of a frame, except for `Publish` and `PublishShard`.
pub const FRAME_BYTES_MAX: usize = 1 << 20;
/// Maximum length of a frame with `Publish` or `PublishShard`.
pub const PUBLISH_BYTES_MAX: usize = 16 << 20;

/// Number of bytes at the start of a frame that are needed to read its length and its type.
const HEAD_BYTES: usize = 14;

/// Position and size of the sender's cluster label in a header. It is in the middle of the unused
/// bytes, which other implementations ignore and fill with zeros.
const LABEL_OFFSET: usize = 2226;
const LABEL_BYTES: usize = 9;

/// Returns a copy of an encoded message with this cluster label.
#[must_use]
pub fn with_label(frame: &[u8], label: [u8; LABEL_BYTES]) -> Vec<u8> {
    [&frame[..LABEL_OFFSET], &label, &frame[LABEL_OFFSET + LABEL_BYTES..]].concat()
}

/// Buffer for the received bytes of one connection. Its size depends only on the bytes received,
/// not on the length that a frame declares.
#[derive(Clone, Debug, Default)]
pub struct FrameReader {
    buffer: Vec<u8>,
    /// Number of bytes at the start of `buffer` that `next_message` has already decoded.
    consumed: usize,
}

impl FrameReader {
    /// Adds received bytes.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.drain(..self.consumed);
        self.consumed = 0;
        self.buffer.extend_from_slice(bytes);
    }

    /// Cluster label of the next message, once it has arrived.
    #[must_use]
    pub fn next_label(&self) -> Option<[u8; LABEL_BYTES]> {
        self.buffer.get(self.consumed + LABEL_OFFSET..)?.first_chunk().copied()
    }

    /// Returns the next complete message.
    ///
    /// # Errors
    /// If the bytes are not a valid message. The connection must be closed then.
    pub fn next_message(&mut self) -> Result<Option<Message>, MessageError> {
        let received = &self.buffer[self.consumed..];
        let Some(length) = frame_length(received)? else { return Ok(None) };
        let Some(frame) = received.get(..length) else { return Ok(None) };
        let message = Message::decode(frame)?;
        self.consumed += length;
        Ok(Some(message))
    }
}

/// Returns the length of the first frame, or `None` if more bytes are needed.
fn frame_length(received: &[u8]) -> Result<Option<usize>, MessageError> {
    let signature = &received[..received.len().min(4)];
    if !b"RCmb".starts_with(signature) {
        return Err(MessageError::Signature);
    }
    let Some(head) = received.first_chunk::<HEAD_BYTES>() else { return Ok(None) };
    let length = u32::from_be_bytes([head[4], head[5], head[6], head[7]]) as usize;
    let publishes = matches!(u16::from_be_bytes([head[12], head[13]]), 4 | 10);
    let max = if publishes { PUBLISH_BYTES_MAX } else { FRAME_BYTES_MAX };
    if !(HEADER_BYTES..=max).contains(&length) {
        return Err(MessageError::FrameLength { length, min: HEADER_BYTES, max });
    }
    Ok(Some(length))
}
