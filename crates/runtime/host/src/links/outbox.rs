//! Outgoing frames of one lane of a link, limited in bytes.

use crate::Signal;
use bytes::Bytes;
use std::{collections::VecDeque, sync::Arc};

/// Maximum size of the frames that wait on the urgent lane. Its messages are short, so a peer that falls this far
/// behind is considered lost.
pub const URGENT_BYTES_MAX: usize = 4 << 20;
/// Default of `Limits::link_bytes_max`. The frames that wait on the bulk lane may take that many bytes plus
/// `Limits::log_bytes_max`, because a leader can queue its whole log for a follower.
pub const BULK_BYTES_MAX: usize = 32 << 20;

/// A frame that waits to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QueuedFrame {
    pub(crate) frame: Bytes,
    /// Whether to compress the frame when it is sent.
    pub(crate) is_compressible: bool,
}

/// Queue of one lane of a link.
#[derive(Debug)]
pub(crate) struct Outbox {
    bytes_max: usize,
    bytes: usize,
    frames: VecDeque<QueuedFrame>,
    pub(crate) signal: Arc<Signal>,
}

/// Error: the frame does not fit into the outbox.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Overflow;

impl Outbox {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, bytes: 0, frames: VecDeque::new(), signal: Arc::default() }
    }

    /// # Errors
    /// If the outbox is full. The caller then closes the link, because a lane must not have gaps.
    pub(crate) fn push(&mut self, queued: QueuedFrame) -> Result<(), Overflow> {
        if self.bytes + queued.frame.len() > self.bytes_max {
            return Err(Overflow);
        }
        self.bytes += queued.frame.len();
        self.frames.push_back(queued);
        self.signal.raise();
        Ok(())
    }

    pub(crate) fn pop(&mut self) -> Option<QueuedFrame> {
        let queued = self.frames.pop_front()?;
        self.bytes -= queued.frame.len();
        Some(queued)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outbox_at_limit_refuses_frames_until_sent() {
        let mut outbox = Outbox::new(10);
        let six = || QueuedFrame { frame: Bytes::from_static(b"sixsix"), is_compressible: false };
        assert_eq!(outbox.push(six()), Ok(()));
        assert_eq!(outbox.push(six()), Err(Overflow));
        assert_eq!((outbox.bytes(), outbox.pop()), (6, Some(six())));
        assert_eq!(outbox.push(six()), Ok(()));
        assert_eq!((outbox.pop(), outbox.pop(), outbox.bytes()), (Some(six()), None, 0));
    }
}
