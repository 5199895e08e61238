//! Outgoing frames of one lane of a link, limited in bytes.

use super::frame;
use crate::Signal;
use base::Deferred;
use bytes::Bytes;
use node::PeerMessage;
use std::{collections::VecDeque, sync::Arc};

/// Maximum size of the frames that wait on the urgent lane. Its messages are short, so a peer that
/// falls this far behind is considered lost.
pub const URGENT_BYTES_MAX: usize = 4 << 20;
/// Default of `Limits::link_bytes_max`. The frames that wait on the bulk lane may take that many
/// bytes plus `Limits::log_bytes_max`, because a leader can queue its whole log for a follower.
pub const BULK_BYTES_MAX: usize = 32 << 20;

/// A frame that waits to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QueuedFrame {
    /// The writer of the link computes it, without holding a lock.
    pub(crate) frame: Deferred<Bytes>,
    /// Size without compression. For a long message, an estimate.
    pub(crate) bytes: usize,
}

impl QueuedFrame {
    pub(crate) fn of_message(message: PeerMessage) -> Self {
        if let Some(bytes) = message.deferred_bytes() {
            let frame = Deferred::new(move || {
                let plain = frame::of_message(&message);
                if frame::is_compressible(&message) { frame::compressed(plain) } else { plain }
            });
            return Self { frame, bytes };
        }
        let plain = frame::of_message(&message);
        if !frame::is_compressible(&message) {
            return plain.into();
        }
        Self { bytes: plain.len(), frame: Deferred::new(move || frame::compressed(plain.clone())) }
    }
}

impl From<Bytes> for QueuedFrame {
    fn from(frame: Bytes) -> Self {
        Self { bytes: frame.len(), frame: frame.into() }
    }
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
        if self.bytes + queued.bytes > self.bytes_max {
            return Err(Overflow);
        }
        self.bytes += queued.bytes;
        self.frames.push_back(queued);
        self.signal.raise();
        Ok(())
    }

    pub(crate) fn pop(&mut self) -> Option<QueuedFrame> {
        let queued = self.frames.pop_front()?;
        self.bytes -= queued.bytes;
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
        let six = || QueuedFrame::from(Bytes::from_static(b"sixsix"));
        assert_eq!(outbox.push(six()), Ok(()));
        assert_eq!(outbox.push(six()), Err(Overflow));
        assert_eq!((outbox.bytes(), outbox.pop()), (6, Some(six())));
        assert_eq!(outbox.push(six()), Ok(()));
        assert_eq!((outbox.pop(), outbox.pop(), outbox.bytes()), (Some(six()), None, 0));
    }
}
