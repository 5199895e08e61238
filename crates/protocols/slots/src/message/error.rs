use thiserror::Error;

/// A frame that is not a message of header version 1. The connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum MessageError {
    /// The first bytes are not `RCmb`.
    #[error("the connection does not speak the cluster bus protocol")]
    Signature,
    /// The declared length is shorter than a header or above the limit.
    #[error("frame of {length} bytes; allowed are {min} to {max}")]
    FrameLength {
        /// Declared length.
        length: usize,
        /// Length of a header.
        min: usize,
        /// Maximum length of this type of message.
        max: usize,
    },
    /// The version of the header is not 1.
    #[error("header version {0} is not supported, only version 1")]
    Version(u16),
    /// A field is longer than the rest of the frame.
    #[error("the frame ends within a field")]
    Truncated,
    /// The frame is longer than its fields.
    #[error("{0} bytes follow the last field")]
    TrailingBytes(usize),
    /// An id does not consist of 40 lower-case hexadecimal digits.
    #[error("invalid node id")]
    NodeId,
    /// An epoch is so high that elections cannot have reached it.
    #[error("epoch {0} is too high")]
    Epoch(u64),
    /// The length of an extension is below 8, or not a multiple of 8.
    #[error("invalid length {0} of an extension")]
    ExtensionLength(u32),
    /// A name is not terminated, is too long, or contains characters other than letters, digits,
    /// `.`, `-` and `_`.
    #[error("invalid host name")]
    Name,
}
