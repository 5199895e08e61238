//! Parser for requests: arrays of bulk strings, and inline commands.
//!
//! The parser does not copy arguments; it returns their positions in the input. It can stop at any
//! byte and continue later, so a request that arrives in many pieces is parsed only once.

use crate::arguments::Span;
use thiserror::Error;

/// Maximum number of arguments in one request.
pub const ARGUMENTS_MAX: usize = 1024 * 1024;
/// Maximum length of an argument in bytes.
pub const BULK_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Maximum size of one request in bytes. Also limits the total size of the commands that a
/// transaction queues.
pub const REQUEST_BYTES_MAX: usize = 1024 * 1024 * 1024;
/// Maximum length of an inline command, in bytes.
pub const LINE_BYTES_MAX: usize = 64 * 1024;

/// A request that violates the protocol. The connection cannot continue, because the start of the
/// next request is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ProtocolError {
    /// The number of arguments is malformed or greater than `ARGUMENTS_MAX`.
    #[error("ERR Protocol error: invalid multibulk length")]
    ArrayLength,
    /// The length of an argument is malformed or greater than `BULK_BYTES_MAX`.
    #[error("ERR Protocol error: invalid bulk length")]
    BulkLength,
    /// An argument does not begin with `$`.
    #[error("ERR Protocol error: expected '$', got '{}'", .0.escape_ascii())]
    NoBulk(u8),
    /// The total length of all arguments exceeds `REQUEST_BYTES_MAX`.
    #[error("ERR Protocol error: request longer than 1 GiB")]
    Length,
    /// An inline command is longer than `LINE_BYTES_MAX`.
    #[error("ERR Protocol error: too big inline request")]
    InlineLine,
    /// An inline command has a quote that is not closed.
    #[error("ERR Protocol error: unbalanced quotes in request")]
    Quotes,
    /// A client that is not logged in has sent too many arguments.
    #[error("ERR Protocol error: unauthenticated multibulk length")]
    AnonymousArrayLength,
    /// A client that is not logged in has sent an argument that is too long.
    #[error("ERR Protocol error: unauthenticated bulk length")]
    AnonymousBulkLength,
}

/// Limits for the next request. They are lower before the login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestLimits {
    /// Number of arguments.
    pub arguments: usize,
    /// Bytes of one argument.
    pub bulk_bytes: usize,
    /// Bytes of the whole request.
    pub bytes: usize,
}

impl RequestLimits {
    /// Limits of a client that is logged in.
    pub const USER: Self =
        Self { arguments: ARGUMENTS_MAX, bulk_bytes: BULK_BYTES_MAX, bytes: REQUEST_BYTES_MAX };
    /// Limits before the login. They are low, so that an anonymous client cannot make the server
    /// allocate much memory.
    pub const ANONYMOUS: Self = Self { arguments: 10, bulk_bytes: 16 * 1024, ..Self::USER };
    /// Limits for commands in the log of a store. They are higher than for clients, because an
    /// effect can be longer than its command. The size must still fit into the 32 bits of a
    /// [`Span`].
    pub const LOG: Self = Self { arguments: 1 << 28, bytes: u32::MAX as usize, ..Self::USER };
}

/// Progress within one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Number of bytes that are parsed.
    pub parsed: usize,
    /// Number of arguments that remain to be parsed. `None` until the line with the argument count
    /// is parsed.
    missing: Option<usize>,
    /// The request has at least this many bytes, according to the argument lengths read so far.
    pub expected: usize,
}

/// Result of parsing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parsed {
    /// The request is complete and has this many bytes.
    Request(usize),
    /// The request is an inline command. Its line has this many bytes.
    Inline(usize),
    /// More bytes are needed.
    Incomplete,
}

/// Parses the request at the start of `input`, and adds the positions of its arguments to `spans`.
pub fn parse(
    input: &[u8],
    progress: &mut Progress,
    spans: &mut Vec<Span>,
    limits: RequestLimits,
) -> Result<Parsed, ProtocolError> {
    let missing = match progress.missing {
        Some(missing) => missing,
        None => {
            let Some(&first) = input.first() else { return Ok(Parsed::Incomplete) };
            if first != b'*' {
                return parse_inline(input);
            }
            let Some((count, next)) = number(input, 1, ProtocolError::ArrayLength)? else {
                return Ok(Parsed::Incomplete);
            };
            if count > limits.arguments.max(ARGUMENTS_MAX) as i64 {
                return Err(ProtocolError::ArrayLength);
            }
            progress.parsed = next;
            // A negative count is treated as 0. Redis ignores such empty requests.
            let count = usize::try_from(count).unwrap_or(0);
            if count > limits.arguments {
                return Err(ProtocolError::AnonymousArrayLength);
            }
            count
        }
    };
    parse_arguments(input, missing, progress, spans, limits)
}

fn parse_arguments(
    input: &[u8],
    mut missing: usize,
    progress: &mut Progress,
    spans: &mut Vec<Span>,
    limits: RequestLimits,
) -> Result<Parsed, ProtocolError> {
    let mut at = progress.parsed;
    while missing > 0 {
        let Some((length, start)) = bulk_length(input, at, limits)? else { break };
        let end = start + length;
        if input.len() < end + 2 {
            progress.expected = end + 2;
            break;
        }
        spans.push(Span { start: start as u32, end: end as u32 });
        at = end + 2;
        missing -= 1;
    }
    if missing == 0 {
        return Ok(Parsed::Request(at));
    }
    if at.max(progress.expected) > limits.bytes {
        return Err(ProtocolError::Length);
    }
    progress.parsed = at;
    progress.missing = Some(missing);
    Ok(Parsed::Incomplete)
}

/// Reads the line with the length of an argument. Returns the length and the start of the argument.
fn bulk_length(
    input: &[u8],
    at: usize,
    limits: RequestLimits,
) -> Result<Option<(usize, usize)>, ProtocolError> {
    match input.get(at) {
        None => return Ok(None),
        Some(b'$') => {}
        Some(other) => return Err(ProtocolError::NoBulk(*other)),
    }
    let Some((length, start)) = number(input, at + 1, ProtocolError::BulkLength)? else {
        return Ok(None);
    };
    let length = usize::try_from(length).map_err(|_| ProtocolError::BulkLength)?;
    if length > BULK_BYTES_MAX {
        return Err(ProtocolError::BulkLength);
    }
    if length > limits.bulk_bytes {
        return Err(ProtocolError::AnonymousBulkLength);
    }
    Ok(Some((length, start)))
}

/// Reads a decimal number and the end of its line. Returns the number and the position after the
/// line.
fn number(
    input: &[u8],
    start: usize,
    malformed: ProtocolError,
) -> Result<Option<(i64, usize)>, ProtocolError> {
    let mut at = start;
    let mut value: i64 = 0;
    let negative = input.get(at) == Some(&b'-');
    at += usize::from(negative);
    loop {
        match input.get(at) {
            Some(digit @ b'0'..=b'9') if at - start < 18 => {
                value = value * 10 + i64::from(digit - b'0')
            }
            Some(b'\r') if at > start + usize::from(negative) => {
                let value = if negative { -value } else { value };
                return Ok((input.len() > at + 1).then_some((value, at + 2)));
            }
            Some(_) => return Err(malformed),
            None => return Ok(None),
        }
        at += 1;
    }
}

/// Finds the end of an inline command. The caller splits the line into words.
fn parse_inline(input: &[u8]) -> Result<Parsed, ProtocolError> {
    match memchr::memchr(b'\n', &input[..input.len().min(LINE_BYTES_MAX)]) {
        Some(end) => Ok(Parsed::Inline(end + 1)),
        None if input.len() >= LINE_BYTES_MAX => Err(ProtocolError::InlineLine),
        None => Ok(Parsed::Incomplete),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_beyond_limit_is_refused() {
        let mut progress = Progress { parsed: REQUEST_BYTES_MAX, missing: Some(1), expected: 0 };
        let parse =
            |progress: &mut Progress| parse(b"", progress, &mut Vec::new(), RequestLimits::USER);
        assert_eq!(parse(&mut progress), Ok(Parsed::Incomplete));
        progress.parsed += 1;
        assert_eq!(parse(&mut progress), Err(ProtocolError::Length));
    }
}
