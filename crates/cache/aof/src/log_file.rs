//! Reads one file of the append-only directory, and applies it to a store.
//!
//! A file can begin with an RDB snapshot, which starts with `REDIS` or `VALKEY`. The rest is a log.
//! The log can mix checksummed blocks with plain commands, because Redis appends plain commands to
//! a log that Trine has begun.

use crate::{
    Directory, Error,
    block::{BLOCK_LINE, BlockLine, LINE_BYTES_MAX, parse_header, parse_mark},
};
use keyspace::{Keyspace, Loader, LogReader};
use memchr::memmem;
use std::io::Read;

/// Bytes that are read at once.
const READ_BYTES: usize = 16 * 1024;

pub(crate) struct FileReader {
    path: String,
    file: Box<dyn Read + Send>,
    length: u64,
    /// Bytes that were read, but not applied.
    buffer: Vec<u8>,
    /// Position of `buffer` in the file.
    offset: u64,
    part: Part,
    log: LogReader,
    /// Salt of the checksums, from the first line. `None` if the file has no such line, as in a log
    /// that Redis created.
    salt: Option<u32>,
    pub marks: Marks,
}

/// The marks that describe the keys so far.
#[derive(Default)]
pub(crate) struct Marks {
    /// The first one since the last command.
    pub first: Option<String>,
    pub last: Option<String>,
}

enum Part {
    Start,
    Keys(Box<Loader>),
    Log,
}

/// Result of [`FileReader::step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    More,
    /// The end of the file was reached. `intact` is the length of its valid part. It is less than
    /// the file's length if the last command is incomplete, as after a power failure.
    End {
        intact: u64,
    },
}

impl FileReader {
    /// `marks` are those at the end of the file before.
    pub fn open(directory: &dyn Directory, path: &str, marks: Marks) -> Result<Self, Error> {
        let (file, length) = directory.open(path).map_err(Error::io(path))?;
        Ok(Self {
            path: path.to_owned(),
            file,
            length,
            buffer: Vec::new(),
            offset: 0,
            part: Part::Start,
            log: LogReader::default(),
            salt: None,
            marks,
        })
    }

    pub fn path(&self) -> &str {
        &self.path
    }

    pub fn salt(&self) -> Option<u32> {
        self.salt
    }

    pub fn length(&self) -> u64 {
        self.length
    }

    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Applies the next part of the file.
    pub fn step(&mut self, keyspace: &mut Keyspace) -> Result<Step, Error> {
        match &mut self.part {
            Part::Start => {
                self.fill(MAGIC_BYTES)?;
                let is_log = !MAGIC.iter().any(|magic| self.buffer.starts_with(magic));
                self.part = if is_log { Part::Log } else { Part::Keys(Box::default()) };
                Ok(Step::More)
            }
            Part::Keys(_) => self.load_keys(keyspace),
            Part::Log => self.apply_log(keyspace),
        }
    }

    fn load_keys(&mut self, keyspace: &mut Keyspace) -> Result<Step, Error> {
        self.fill(1)?;
        let Part::Keys(loader) = &mut self.part else { return Ok(Step::More) };
        let failed = |source| Error::Keys { file: self.path.clone(), source };
        let length = self.buffer.len();
        if length == 0 {
            loader.end().map_err(failed)?;
        }
        let is_complete = loader.receive(keyspace, &self.buffer).map_err(failed)?;
        let rest = if is_complete { loader.rest().to_vec() } else { Vec::new() };
        self.offset += (length - rest.len()) as u64;
        self.buffer = rest;
        if is_complete {
            self.log.skip(self.offset);
            self.part = Part::Log;
        }
        Ok(Step::More)
    }

    fn apply_log(&mut self, keyspace: &mut Keyspace) -> Result<Step, Error> {
        self.fill(1)?;
        match self.buffer.first() {
            None => Ok(self.end()),
            Some(b'#') => self.apply_block(keyspace),
            Some(b'*') => self.apply_commands(keyspace),
            Some(_) => self.reject("a command was expected"),
        }
    }

    /// Skips a comment line. If a block follows, checks and applies the block.
    fn apply_block(&mut self, keyspace: &mut Keyspace) -> Result<Step, Error> {
        let Some(line) = self.line()? else {
            let is_cut = self.salt.is_none() && self.buffer.len() < LINE_BYTES_MAX;
            return if is_cut { Ok(self.end()) } else { self.reject("the line is incomplete") };
        };
        if self.offset == 0 {
            self.salt = parse_header(&line);
        }
        let is_comment = self.offset == 0 || self.salt.is_none() || line.starts_with(b"#TS:");
        if is_comment && !line.starts_with(BLOCK_LINE) {
            self.log.skip(line.len() as u64);
            self.consume(line.len());
            return Ok(Step::More);
        }
        let Some(salt) = self.salt else {
            return self.reject("the first line of the file is damaged");
        };
        let Some((_, end)) = self.find_block(salt, &line)? else {
            return self.reject("a block is damaged or incomplete");
        };
        self.log.skip(line.len() as u64);
        let data = &self.buffer[line.len()..end];
        let applied = self.log.apply(keyspace, data).map_err(|source| Error::Command {
            file: self.path.clone(),
            offset: self.offset,
            source,
        })?;
        let mark = parse_mark(&data[applied..]).map(str::to_owned);
        if applied < data.len() && mark.is_none() || self.log.is_in_transaction() {
            return self.reject("a block ends within a command");
        }
        if !data.is_empty() {
            if applied > 0 || self.marks.first.is_none() {
                self.marks.first.clone_from(&mark);
            }
            self.marks.last = mark;
        }
        self.log.skip((data.len() - applied) as u64);
        self.consume(end);
        Ok(Step::More)
    }

    /// Returns the line at the current position with its line feed. `None` if it is incomplete or
    /// too long.
    fn line(&mut self) -> Result<Option<Vec<u8>>, Error> {
        self.fill(LINE_BYTES_MAX)?;
        let end = self.buffer.iter().take(LINE_BYTES_MAX).position(|byte| *byte == b'\n');
        Ok(end.map(|end| self.buffer[..=end].to_vec()))
    }

    /// Parses the header line of a block and verifies the checksum. Returns the header, and the
    /// position in `buffer` at which the block ends. `None` if the block is damaged or incomplete.
    fn find_block(&mut self, salt: u32, line: &[u8]) -> Result<Option<(BlockLine, usize)>, Error> {
        let Some(block) = BlockLine::parse(line) else { return Ok(None) };
        let left = self.length.saturating_sub(self.offset + line.len() as u64);
        if block.length > left {
            return Ok(None);
        }
        let end = line.len() + block.length as usize;
        self.fill(end)?;
        let data = self.buffer.get(line.len()..end);
        Ok(data.is_some_and(|data| block.fits(salt, data)).then_some((block, end)))
    }

    /// Applies commands without checksums.
    fn apply_commands(&mut self, keyspace: &mut Keyspace) -> Result<Step, Error> {
        let result = self.log.apply(keyspace, &self.buffer);
        let (file, offset) = (&self.path, self.log.offset());
        let failed = |source| Error::Command { file: file.clone(), offset, source };
        let read = result.map_err(failed)?;
        if read > 0 {
            self.marks = Marks::default();
            self.consume(read);
            return Ok(Step::More);
        }
        let available = self.buffer.len();
        self.fill(available + 1)?;
        if self.buffer.len() > available { Ok(Step::More) } else { Ok(self.end()) }
    }

    /// Removes applied bytes from the buffer.
    fn consume(&mut self, length: usize) {
        self.buffer.drain(..length);
        self.offset += length as u64;
    }

    fn end(&self) -> Step {
        Step::End { intact: self.log.offset() }
    }

    /// Reads until the buffer has `length` bytes, or until the end of the file.
    fn fill(&mut self, length: usize) -> Result<(), Error> {
        let missing = length.saturating_sub(self.buffer.len());
        if missing > 0 {
            let wanted = missing.max(READ_BYTES).max(self.buffer.len()) as u64;
            let file = Read::by_ref(&mut self.file);
            file.take(wanted).read_to_end(&mut self.buffer).map_err(Error::io(&self.path))?;
        }
        Ok(())
    }

    /// Handles invalid data at the current position. Normally treats it as the end of the log,
    /// because unsynced bytes can have any content after a power failure. Returns an error instead
    /// if the log has no checksums, if Redis has appended commands after the invalid data, or if a
    /// later block proves that this position was durable.
    fn reject(&mut self, reason: &'static str) -> Result<Step, Error> {
        let damage = Error::Damaged { file: self.path.clone(), offset: self.offset, reason };
        let Some(salt) = self.salt else { return Err(damage) };
        if self.is_continued_by_redis()? {
            return Err(damage);
        }
        loop {
            if self.buffer.starts_with(BLOCK_LINE) && self.is_later_block(salt)? {
                return Err(damage);
            }
            if !self.find_block_line()? {
                return Ok(self.end());
            }
        }
    }

    /// Whether Redis has appended commands after the invalid block. Truncating the log would then
    /// lose them. When Redis takes over a log, it cuts off an incomplete command and appends
    /// `SELECT` first. So this function skips whole commands and looks for `SELECT`.
    fn is_continued_by_redis(&mut self) -> Result<bool, Error> {
        if let Some(line) = self.line()?.filter(|line| line.starts_with(b"#")) {
            self.consume(line.len());
        }
        loop {
            self.fill(LINE_BYTES_MAX)?;
            if self.buffer.starts_with(SELECT) {
                return Ok(true);
            }
            let available = self.buffer.len();
            match keyspace::command_len(&self.buffer) {
                Err(_) => return Ok(false),
                Ok(0) => {
                    self.fill(available + 1)?;
                    if self.buffer.len() == available {
                        return Ok(false);
                    }
                }
                Ok(length) => self.consume(length),
            }
        }
    }

    /// Moves to the next line that could begin a block. Returns false if there is none.
    fn find_block_line(&mut self) -> Result<bool, Error> {
        loop {
            self.fill(LINE_BYTES_MAX)?;
            let rest = self.buffer.get(1..).unwrap_or_default();
            let found = memmem::find(rest, BLOCK_LINE);
            if let Some(position) = found {
                self.consume(position + 1);
                return Ok(true);
            }
            if self.buffer.len() < LINE_BYTES_MAX {
                return Ok(false);
            }
            self.consume(self.buffer.len() - BLOCK_LINE.len());
        }
    }

    /// Whether an intact block begins here and its `synced` length reaches into the invalid data.
    /// Such a block proves that the invalid data was already durable, so a power failure cannot
    /// explain the damage.
    fn is_later_block(&mut self, salt: u32) -> Result<bool, Error> {
        let Some(line) = self.line()? else { return Ok(false) };
        let block = self.find_block(salt, &line)?;
        Ok(block.is_some_and(|(block, _)| block.synced > self.log.offset()))
    }
}

/// Beginning of the first command that Redis appends. Trine writes this name in lower case.
const SELECT: &[u8] = b"*2\r\n$6\r\nSELECT\r\n";
const MAGIC_BYTES: usize = 6;
const MAGIC: [&[u8]; 2] = [b"REDIS", b"VALKEY"];
