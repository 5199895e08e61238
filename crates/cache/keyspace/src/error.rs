//! Errors of commands. The texts are those of Redis, because clients compare the first word or even
//! the whole text.

use std::borrow::Cow;
use thiserror::Error;

/// Reason why a command was refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CommandError {
    /// The key exists, and its value has another type.
    #[error("WRONGTYPE Operation against a key holding the wrong kind of value")]
    WrongType,
    /// The arguments do not match the syntax of the command.
    #[error("ERR syntax error")]
    Syntax,
    /// An argument or a stored value is not a decimal integer that fits into 64 bits.
    #[error("ERR value is not an integer or out of range")]
    NotInteger,
    /// An argument or a stored value is not a floating point number.
    #[error("ERR value is not a valid float")]
    NotFloat,
    /// The result does not fit into 64 bits.
    #[error("ERR increment or decrement would overflow")]
    Overflow,
    /// A value would be longer than `VALUE_BYTES_MAX`.
    #[error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")]
    TooLong,
    /// A key to write is longer than this number of bytes.
    #[error("ERR the key is longer than {0} bytes (cache.max_key_size): use a shorter key")]
    KeyTooLong(usize),
    /// A reply that repeats stored data would be longer than this number of bytes.
    #[error("ERR the reply is longer than {0} bytes, half of push_size_all: ask for less at once")]
    ReplyTooLong(usize),
    /// The reply does not fit into the output budget of the node. The command had no effect.
    #[error(
        "ERR no room for the reply within push_size_all: ask for less, or try again in a moment"
    )]
    NoRoom,
    /// Like `NoRoom`, for a command that has run.
    #[error("ERR the command has run, but there is no room for its reply within push_size_all")]
    ReplyLost,
    /// The command needs a key that does not exist.
    #[error("ERR no such key")]
    NoSuchKey,
    /// `max_memory` is reached, and no key can be evicted.
    #[error("OOM command not allowed when used memory > 'maxmemory'.")]
    OutOfMemory,
    /// The number of arguments is wrong for this command.
    #[error("ERR wrong number of arguments for '{0}' command")]
    Arity(&'static str),
    /// An expiry is zero, negative or too far in the future.
    #[error("ERR invalid expire time in '{0}' command")]
    InvalidExpiry(&'static str),
    /// Any other reason. The text begins with an error code such as `ERR`.
    #[error("{0}")]
    Other(Cow<'static, str>),
}

impl CommandError {
    /// Whether the error replaces a reply that the output budget does not allow.
    #[must_use]
    pub fn is_output_limit(&self) -> bool {
        matches!(self, Self::ReplyTooLong(_) | Self::NoRoom | Self::ReplyLost)
    }

    /// Creates the `NOPERM` error for a command that the user may not run.
    #[must_use]
    pub fn no_command_right(user: &str, name: &str) -> Self {
        Self::Other(
            format!("NOPERM User {user} has no permissions to run the '{name}' command").into(),
        )
    }

    /// Creates the `NOPERM` error for a key that the user may not access.
    #[must_use]
    pub fn no_key_right(key: &[u8]) -> Self {
        Self::no_right("keys", key)
    }

    /// Creates the `NOPERM` error for a channel that the user may not access.
    #[must_use]
    pub fn no_channel_right(channel: &[u8]) -> Self {
        Self::no_right("channels", channel)
    }

    /// Reads an encoded `NOPERM` reply: whether it denies a `command`, a `key` or a `channel`, and
    /// which one.
    #[must_use]
    #[inline]
    pub fn denied_object(reply: &[u8]) -> Option<(&'static str, &[u8])> {
        let text = reply.strip_prefix(b"-NOPERM ")?;
        // A script that fails appends its position. Its call has already been seen.
        if let Some(text) = text.strip_suffix(b"' command\r\n") {
            return Some(("command", text.rsplit(|it| *it == b'\'').next()?));
        }
        let text = text.strip_suffix(b"'\r\n")?;
        let (before, object) = text.split_at(text.iter().position(|it| *it == b'\'')? + 1);
        let is_named = |kind: &&str| before.ends_with(format!(" {kind}s such as '").as_bytes());
        Some((["key", "channel"].into_iter().find(is_named).unwrap_or("command"), object))
    }

    fn no_right(what: &str, name: &[u8]) -> Self {
        let name = String::from_utf8_lossy(&name[..name.len().min(128)]);
        Self::Other(format!("NOPERM No permissions to access {what} such as '{name}'").into())
    }
}

impl From<&'static str> for CommandError {
    fn from(text: &'static str) -> Self {
        Self::Other(Cow::Borrowed(text))
    }
}

impl From<String> for CommandError {
    fn from(text: String) -> Self {
        Self::Other(Cow::Owned(text))
    }
}
