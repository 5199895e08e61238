//! Format of the frames on a link. The first byte is the kind. The transport marks the end of a
//! frame.
//!
//! ```text
//!  message      1 │ a peer message
//!  compressed   2 │ length of the message, 4 bytes │ the message, deflated
//!  piece        3 │ last log index of the snapshot, 8 bytes │ number, 8 bytes │ a piece of the state tables
//!  end          4 │ last log index of the snapshot, 8 bytes │ number of pieces, 8 bytes │ the snapshot's message
//!  status       5 │ 1 while the sender receives or installs a snapshot, else 0 │ its health report
//! ```
//!
//! Numbers are big-endian. A piece has a checksum of its own.

use base::LogIndex;
use bytes::Bytes;
use flate2::{Compress, Compression, Decompress, FlushCompress, FlushDecompress, Status};
use node::{HealthReport, PeerMessage, PeerPayload};

/// Maximum length of a frame, in bytes. The longest log entry fits, and so does a piece with the
/// longest row.
pub const FRAME_BYTES_MAX: usize = 17 << 20;
const _: () = assert!(edge::NODE_RESPONSE_BYTES_MAX < FRAME_BYTES_MAX);
/// Minimum length of a message that is compressed. Compressing shorter messages saves too little.
pub(crate) const COMPRESS_BYTES_MIN: usize = 1 << 10;
/// Maximum length of a message that is compressed. Compressing longer messages would block the
/// thread for too long.
pub(crate) const COMPRESS_BYTES_MAX: usize = 1 << 20;

const MESSAGE: u8 = 1;
const COMPRESSED: u8 = 2;
const PIECE: u8 = 3;
const END: u8 = 4;
const STATUS: u8 = 5;

/// The only content that travels in both directions of a connection.
#[derive(Debug, PartialEq)]
pub(crate) struct PeerStatus {
    pub(crate) report: HealthReport,
    pub(crate) is_receiving_snapshot: bool,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Frame {
    Message(PeerMessage),
    Status(PeerStatus),
    /// A piece of a snapshot.
    Piece {
        through: LogIndex,
        number: u64,
        piece: Bytes,
    },
    /// End of a snapshot, and the Raft message that installs it.
    End {
        through: LogIndex,
        pieces: u64,
        message: PeerMessage,
    },
}

/// Reason to reject a frame. The connection is closed and nothing else changes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadFrame {
    #[error("an empty frame")]
    Empty,
    /// The frame, or the message in it, is longer than `FRAME_BYTES_MAX`.
    #[error("a frame of {bytes} bytes, at most {FRAME_BYTES_MAX} are allowed")]
    TooLong {
        /// Length of the frame, or the stated length of the inflated message.
        bytes: usize,
    },
    /// The kind is unknown. The sender runs a newer version, or is not a Trine node.
    #[error("a frame of unknown kind {0}")]
    Kind(u8),
    /// The frame is shorter than the header of its kind.
    #[error("a frame that ends within its head")]
    Head,
    /// The compressed data is corrupt or does not have the stated length.
    #[error("a frame that cannot be inflated to the length that it says")]
    Inflate,
    /// The message in the frame is invalid.
    #[error("{0}")]
    Message(String),
    /// The Raft message that installs a snapshot arrived without the pieces of the snapshot, or
    /// does not match them.
    #[error("a snapshot's message and its pieces belong together")]
    Snapshot,
    /// A piece of a snapshot is out of order.
    #[error("piece {number} of a snapshot, {expected} was expected")]
    Piece {
        /// Number of the received piece.
        number: u64,
        /// Number of the expected piece.
        expected: u64,
    },
    /// This side closed the connection, or never accepted it.
    #[error("this connection is closed")]
    Closed,
}

/// Encodes a message as an uncompressed frame.
pub(crate) fn of_message(message: &PeerMessage) -> Bytes {
    message.encode_onto(vec![MESSAGE]).into()
}

/// Whether a long message of this kind is worth compressing. Messages of the registry and of gossip
/// compress well, because they repeat names, addresses and versions.
///
/// Raft log entries are not compressed, because that would delay publishes. In a cluster of three
/// nodes, compression took a third to half of the total cost of a publish.
pub(crate) fn is_compressible(message: &PeerMessage) -> bool {
    match message.payload {
        PeerPayload::Naming(_) | PeerPayload::Cluster(_) | PeerPayload::Query(_) => true,
        PeerPayload::Shards(ref message) => message.is_map(),
        PeerPayload::Consensus(_) | PeerPayload::Proposal(_) => false,
    }
}

pub(crate) fn of_status(status: &PeerStatus) -> Bytes {
    status.report.encode_onto(vec![STATUS, u8::from(status.is_receiving_snapshot)]).into()
}

pub(crate) fn of_piece(through: LogIndex, number: u64, piece: &[u8]) -> Bytes {
    [&[PIECE][..], &through.0.to_be_bytes(), &number.to_be_bytes(), piece].concat().into()
}

pub(crate) fn of_end(through: LogIndex, pieces: u64, message: &PeerMessage) -> Bytes {
    let head = [&[END][..], &through.0.to_be_bytes(), &pieces.to_be_bytes()].concat();
    [head, message.encode()].concat().into()
}

/// Compresses the frame if it contains a message and becomes shorter.
pub(crate) fn compressed(frame: Bytes) -> Bytes {
    let Some((&MESSAGE, message)) = frame.split_first() else { return frame };
    if !(COMPRESS_BYTES_MIN..=COMPRESS_BYTES_MAX).contains(&message.len()) {
        return frame;
    }
    let mut packed = Vec::with_capacity(frame.len());
    packed.push(COMPRESSED);
    let len = u32::try_from(message.len()).expect("a frame has its limit");
    packed.extend(len.to_be_bytes());
    // `compress_vec` does not grow `packed`, so it stops early if the result would be longer than
    // the frame.
    let mut deflate = Compress::new(Compression::fast(), false);
    match deflate.compress_vec(message, &mut packed, FlushCompress::Finish) {
        Ok(Status::StreamEnd) if packed.len() < frame.len() => packed.into(),
        Ok(Status::Ok | Status::BufError | Status::StreamEnd) | Err(_) => frame,
    }
}

/// Decodes a frame.
///
/// # Errors
/// If the frame is invalid.
pub(crate) fn decode(frame: &Bytes) -> Result<Frame, BadFrame> {
    if frame.len() > FRAME_BYTES_MAX {
        return Err(BadFrame::TooLong { bytes: frame.len() });
    }
    match frame.split_first() {
        None => Err(BadFrame::Empty),
        Some((&MESSAGE, message)) => plain_message(message),
        Some((&COMPRESSED, rest)) => plain_message(&inflate(rest)?),
        Some((&PIECE, rest)) => {
            let (through, number, piece) = numbers(rest)?;
            Ok(Frame::Piece { through, number, piece: frame.slice_ref(piece) })
        }
        Some((&END, rest)) => {
            let (through, pieces, message) = numbers(rest)?;
            let message = read_message(message)?;
            let of_snapshot = snapshot_index(&message) == Some(through);
            let end = Frame::End { through, pieces, message };
            if of_snapshot { Ok(end) } else { Err(BadFrame::Snapshot) }
        }
        Some((&STATUS, _)) => decode_status(frame).map(Frame::Status),
        Some((&kind, _)) => Err(BadFrame::Kind(kind)),
    }
}

/// Decodes a frame that must be a status.
pub(crate) fn decode_status(frame: &[u8]) -> Result<PeerStatus, BadFrame> {
    match frame {
        [] => Err(BadFrame::Empty),
        [STATUS] => Err(BadFrame::Head),
        [STATUS, is_receiving, report @ ..] => Ok(PeerStatus {
            report: HealthReport::decode(report).map_err(BadFrame::Message)?,
            is_receiving_snapshot: *is_receiving != 0,
        }),
        [kind, ..] => Err(BadFrame::Kind(*kind)),
    }
}

/// The message in a frame. `None` for a status, a piece of a snapshot, and for an invalid frame.
#[must_use]
pub fn message_in_frame(frame: &Bytes) -> Option<PeerMessage> {
    match decode(frame).ok()? {
        Frame::Message(message) | Frame::End { message, .. } => Some(message),
        Frame::Piece { .. } | Frame::Status(_) => None,
    }
}

/// If `message` is the Raft message that installs a snapshot, returns the last log index of that
/// snapshot.
pub(crate) fn snapshot_index(message: &PeerMessage) -> Option<LogIndex> {
    let PeerPayload::Consensus(message) = &message.payload else { return None };
    message.snapshot_index()
}

/// Decodes an ordinary message. Rejects a Raft message that installs a snapshot, because that
/// message is valid only in an end frame, after the pieces of the snapshot.
fn plain_message(bytes: &[u8]) -> Result<Frame, BadFrame> {
    let message = read_message(bytes)?;
    if snapshot_index(&message).is_some() {
        return Err(BadFrame::Snapshot);
    }
    Ok(Frame::Message(message))
}

fn read_message(bytes: &[u8]) -> Result<PeerMessage, BadFrame> {
    PeerMessage::decode(bytes).map_err(BadFrame::Message)
}

fn numbers(bytes: &[u8]) -> Result<(LogIndex, u64, &[u8]), BadFrame> {
    let (through, rest) = bytes.split_first_chunk().ok_or(BadFrame::Head)?;
    let (number, rest) = rest.split_first_chunk().ok_or(BadFrame::Head)?;
    Ok((LogIndex(u64::from_be_bytes(*through)), u64::from_be_bytes(*number), rest))
}

/// Inflates a message. Allocates no more than the stated length, and no more than the maximum
/// length of a frame.
fn inflate(bytes: &[u8]) -> Result<Vec<u8>, BadFrame> {
    let (len, packed) = bytes.split_first_chunk().ok_or(BadFrame::Head)?;
    let len = u32::from_be_bytes(*len) as usize;
    if len > FRAME_BYTES_MAX {
        return Err(BadFrame::TooLong { bytes: len });
    }
    let mut message = Vec::with_capacity(len);
    let mut inflate = Decompress::new(false);
    let status = inflate.decompress_vec(packed, &mut message, FlushDecompress::Finish);
    let whole = matches!(status, Ok(Status::StreamEnd)) && message.len() == len;
    let nothing_behind = inflate.total_in() == packed.len() as u64;
    if whole && nothing_behind { Ok(message) } else { Err(BadFrame::Inflate) }
}

#[cfg(test)]
mod tests;
