//! Replies in the Redis protocol.
//!
//! Commands write replies directly into the output buffer of the connection, so a value is copied
//! only once.

use crate::{double::format_double, error::CommandError, request::BULK_BYTES_MAX};
use base::{Budget, Reservation};
use std::fmt::{self, Write as _};

/// A reply up to this size needs no room in the output budget. A longer one reserves room in steps
/// of this size.
pub const SMALL_REPLY_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of the reply to a read, unless the output budget is larger: a value of the largest
/// size, with its frame.
const REPLY_BYTES_MAX: usize = BULK_BYTES_MAX + SMALL_REPLY_BYTES_MAX;
/// Replies to writes may exceed the output budget by this size. They cannot be refused, and may
/// contain removed elements.
pub const WRITE_OVERDRAFT_BYTES: usize = REPLY_BYTES_MAX;

/// The part of the node's output budget that one reply has reserved.
#[derive(Debug)]
pub struct ReplyRoom<'a> {
    budget: &'a Budget,
    is_write: bool,
    reservation: Option<Reservation>,
    /// Whether a part of the reply was left out, because it did not fit.
    is_exceeded: bool,
}

impl<'a> ReplyRoom<'a> {
    /// Creates the room for the reply to a command. It reserves nothing until the reply is long.
    #[must_use]
    pub fn new(budget: &'a Budget, is_write: bool) -> Self {
        Self { budget, is_write, reservation: None, is_exceeded: false }
    }

    /// Makes room for a reply of this size. After the first failure, the result stays false.
    #[cold]
    fn grow(&mut self, bytes: usize) -> bool {
        let reservation = self.reservation.get_or_insert_with(|| self.budget.count(0));
        if !self.is_exceeded && bytes > reservation.bytes() {
            let overdraft = if self.is_write { WRITE_OVERDRAFT_BYTES } else { 0 };
            let is_allowed = self.is_write || bytes <= REPLY_BYTES_MAX.max(self.budget.max());
            self.is_exceeded =
                !(is_allowed && reservation.try_resize(bytes + SMALL_REPLY_BYTES_MAX, overdraft));
        }
        !self.is_exceeded
    }
}

/// Version of the protocol that a client has chosen with `HELLO`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protocol {
    /// RESP2: maps, sets and doubles are sent as arrays and strings.
    #[default]
    V2,
    /// RESP3.
    V3,
}

/// Writes replies to the output buffer of one connection.
#[derive(Debug)]
pub struct ReplyWriter<'a> {
    output: &'a mut Vec<u8>,
    /// Start of this reply in `output`.
    start: usize,
    protocol: Protocol,
    /// `None` if the reply has no limit.
    room: Option<ReplyRoom<'a>>,
}

impl<'a> ReplyWriter<'a> {
    /// Creates a writer that appends to `output`.
    pub fn new(output: &'a mut Vec<u8>, protocol: Protocol) -> Self {
        Self { start: output.len(), output, protocol, room: None }
    }

    /// Limits the reply. The caller must call [`Self::finish`] at its end.
    #[must_use]
    pub fn within(self, room: Option<ReplyRoom<'a>>) -> Self {
        Self { room, ..self }
    }

    /// Ends a reply with a limit. Its room returns to the budget, so the owner of the buffer must
    /// count the bytes from now on.
    ///
    /// # Errors
    /// If the reply is incomplete, because it did not fit. The caller must replace it with the
    /// error.
    pub fn finish(&mut self) -> Result<(), CommandError> {
        match self.room.take() {
            Some(room) if room.is_exceeded && room.is_write => Err(CommandError::ReplyLost),
            Some(room) if room.is_exceeded => Err(CommandError::NoRoom),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether an error will replace the reply, because it does not fit.
    pub(crate) fn is_exceeded(&self) -> bool {
        self.room.as_ref().is_some_and(|room| room.is_exceeded)
    }

    /// Reserves room for `bytes` more bytes.
    fn reserve(&mut self, bytes: usize) -> bool {
        let size = self.output.len() - self.start + bytes;
        size <= SMALL_REPLY_BYTES_MAX || self.room.as_mut().is_none_or(|room| room.grow(size))
    }

    /// Version of the protocol.
    #[must_use]
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Returns a writer that appends to the same buffer, but uses `protocol`.
    pub fn with_protocol(&mut self, protocol: Protocol) -> ReplyWriter<'_> {
        ReplyWriter { start: self.start, output: self.output, protocol, room: None }
    }

    /// Returns the output buffer, so that another command can write its reply there.
    pub fn output(&mut self) -> &mut Vec<u8> {
        self.output
    }

    /// Removes the part of this reply that was already written.
    pub fn clear(&mut self) {
        self.output.truncate(self.start);
    }

    /// Checks the size of a reply that repeats stored data as often as the client wants, for
    /// example of `MGET`. Such a reply may take half of the output budget. Call this after each
    /// repetition.
    ///
    /// # Errors
    /// If the reply is too long, or there is no room for it.
    pub fn check_size(&mut self) -> Result<(), CommandError> {
        self.check_repeated(0)
    }

    /// Like [`Self::check_size`], for a command that has collected `bytes` more bytes, and not
    /// written them yet.
    pub(crate) fn check_repeated(&mut self, bytes: usize) -> Result<(), CommandError> {
        let size = self.output.len() - self.start + bytes;
        if size <= SMALL_REPLY_BYTES_MAX {
            return Ok(());
        }
        let bytes_max = self.room.as_ref().map_or(BULK_BYTES_MAX, |room| room.budget.max() / 2);
        if size > bytes_max {
            return Err(CommandError::ReplyTooLong(bytes_max));
        }
        if self.reserve(bytes) { Ok(()) } else { Err(CommandError::NoRoom) }
    }

    /// Appends bytes that are already encoded as RESP.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.output.extend_from_slice(bytes);
    }

    /// `+OK`
    pub fn ok(&mut self) {
        self.raw(b"+OK\r\n");
    }

    /// A status such as `QUEUED`. Must not contain line breaks.
    pub fn status(&mut self, text: &str) {
        self.output.push(b'+');
        self.raw(text.as_bytes());
        self.raw(b"\r\n");
    }

    /// An error. Line breaks are replaced by blanks, because they would end the reply.
    pub fn error(&mut self, error: &dyn fmt::Display) {
        self.output.push(b'-');
        let start = self.output.len();
        let _ = write!(Text(self.output), "{error}");
        for byte in &mut self.output[start..] {
            if matches!(byte, b'\r' | b'\n') {
                *byte = b' ';
            }
        }
        self.raw(b"\r\n");
    }

    /// An integer.
    pub fn integer(&mut self, number: i64) {
        self.length(b':', number);
    }

    /// A string of bytes.
    pub fn bulk(&mut self, value: &[u8]) {
        if !self.reserve(value.len()) {
            return;
        }
        self.output.reserve(value.len() + 16);
        self.length(b'$', value.len() as i64);
        self.raw(value);
        self.raw(b"\r\n");
    }

    /// A floating point number. RESP2 clients receive a string.
    pub fn double(&mut self, number: f64) {
        self.decimal(&format_double(number));
    }

    /// A floating point number that is already formatted. RESP2 clients receive a string.
    pub(crate) fn decimal(&mut self, text: &str) {
        match self.protocol {
            Protocol::V2 => self.bulk(text.as_bytes()),
            Protocol::V3 => {
                self.output.push(b',');
                self.raw(text.as_bytes());
                self.raw(b"\r\n");
            }
        }
    }

    /// Human-readable text, such as the reply to `INFO`. RESP3 clients receive a verbatim string.
    pub fn verbatim(&mut self, text: &str) {
        if !self.reserve(text.len()) {
            return;
        }
        match self.protocol {
            Protocol::V2 => self.bulk(text.as_bytes()),
            Protocol::V3 => {
                self.length(b'=', text.len() as i64 + 4);
                self.raw(b"txt:");
                self.raw(text.as_bytes());
                self.raw(b"\r\n");
            }
        }
    }

    /// A verbatim string. `format` is a three-letter name such as `txt`. RESP2 clients receive only
    /// `text`, as a string.
    pub fn verbatim_as(&mut self, format: &[u8], text: &[u8]) {
        match self.protocol {
            Protocol::V2 => self.bulk(text),
            Protocol::V3 => {
                self.length(b'=', text.len() as i64 + 4);
                self.raw(&[format, &b"   "[format.len().min(3)..]].concat()[..3]);
                self.raw(b":");
                self.raw(text);
                self.raw(b"\r\n");
            }
        }
    }

    /// A truth value. RESP2 clients receive 1 or 0.
    pub fn boolean(&mut self, value: bool) {
        match (self.protocol, value) {
            (Protocol::V2, _) => self.integer(i64::from(value)),
            (Protocol::V3, true) => self.raw(b"#t\r\n"),
            (Protocol::V3, false) => self.raw(b"#f\r\n"),
        }
    }

    /// An integer of any length, in decimal digits. RESP2 clients receive a string.
    pub fn big_number(&mut self, digits: &[u8]) {
        match self.protocol {
            Protocol::V2 => self.bulk(digits),
            Protocol::V3 => {
                self.output.push(b'(');
                let line =
                    digits.iter().map(|byte| if b"\r\n".contains(byte) { b' ' } else { *byte });
                self.output.extend(line);
                self.raw(b"\r\n");
            }
        }
    }

    /// Null, which means that there is no value.
    pub fn null(&mut self) {
        match self.protocol {
            Protocol::V2 => self.raw(b"$-1\r\n"),
            Protocol::V3 => self.raw(b"_\r\n"),
        }
    }

    /// A string of bytes, or null.
    pub fn optional(&mut self, value: Option<&[u8]>) {
        match value {
            Some(value) => self.bulk(value),
            None => self.null(),
        }
    }

    /// A null array, such as the result of an `EXEC` that was not run.
    pub fn null_array(&mut self) {
        match self.protocol {
            Protocol::V2 => self.raw(b"*-1\r\n"),
            Protocol::V3 => self.raw(b"_\r\n"),
        }
    }

    /// Start of an array. The elements follow.
    pub fn array(&mut self, len: usize) {
        self.length(b'*', len as i64);
    }

    /// Start of a map. Keys and values follow in turn. RESP2 clients receive an array.
    pub fn map(&mut self, pairs: usize) {
        match self.protocol {
            Protocol::V2 => self.length(b'*', pairs as i64 * 2),
            Protocol::V3 => self.length(b'%', pairs as i64),
        }
    }

    /// Start of a set. The members follow. RESP2 clients receive an array.
    pub fn set(&mut self, len: usize) {
        let mark = if self.protocol == Protocol::V3 { b'~' } else { b'*' };
        self.length(mark, len as i64);
    }

    /// Start of a push message, for example a Pub/Sub message. RESP2 clients receive an array.
    pub fn push(&mut self, len: usize) {
        let mark = if self.protocol == Protocol::V3 { b'>' } else { b'*' };
        self.length(mark, len as i64);
    }

    fn length(&mut self, mark: u8, number: i64) {
        // Most lengths are short, and an array of constant size is appended without a call.
        match u8::try_from(number) {
            Ok(short @ 0..10) => self.raw(&[mark, b'0' + short, b'\r', b'\n']),
            Ok(short @ 10..100) => {
                self.raw(&[mark, b'0' + short / 10, b'0' + short % 10, b'\r', b'\n'])
            }
            _ => {
                self.output.push(mark);
                self.raw(itoa::Buffer::new().format(number).as_bytes());
                self.raw(b"\r\n");
            }
        }
    }
}

struct Text<'a>(&'a mut Vec<u8>);

impl fmt::Write for Text<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.extend_from_slice(text.as_bytes());
        Ok(())
    }
}
