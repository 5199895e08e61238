use super::{MAGIC_LEN, MAGIC_REDIS, MAGIC_VALKEY, code};
use crate::{
    checksum::{CRC, Digest},
    error::{Error, FileError},
    form::Dialect,
    input::Input,
    value::{Element, Kind, ValueReader},
};

/// First RDB version that has a checksum at the end of the file. Files from Redis 2.4 have none.
const CHECKSUM_VERSION_MIN: u16 = 5;
/// Newest version that has only the types up to 25. It is that of Redis 7.4 to 8.4.
const KNOWN_VERSION_MAX: u16 = 12;

/// Metadata of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyFacts {
    /// Number of its database.
    pub database: u64,
    /// Unix time in milliseconds.
    pub expires_at: Option<u64>,
    /// Seconds since the last access.
    pub idle: Option<u64>,
    /// Logarithmic access counter, as in the LFU policies of Redis.
    pub frequency: Option<u8>,
}

/// A part of a file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Event<'a> {
    /// An auxiliary field (`AUX`), as name and value. It describes the server or the file, for
    /// example the replication offset.
    Fact(&'a [u8], &'a [u8]),
    /// The source code of a function library.
    Library(&'a [u8]),
    /// A key. Its value follows.
    Key(&'a [u8], Kind, KeyFacts),
    /// A part of the value.
    Element(Element<'a>),
    /// The value is complete.
    KeyEnd,
}

type Accept<'f> = &'f mut dyn FnMut(Event<'_>) -> Result<(), Error>;

/// Reads a file in pieces, as they arrive.
#[derive(Clone)]
pub struct FileReader {
    part: Part,
    dialect: Dialect,
    version: u16,
    /// Metadata of the next key.
    facts: KeyFacts,
    /// Name of the key whose value is being read.
    key: Vec<u8>,
    database: u64,
    /// Number of bytes that were read.
    offset: u64,
    digest: Digest,
}

/// The part of the file that is read next.
#[derive(Clone, Debug)]
enum Part {
    Magic,
    Code,
    Value(ValueReader),
    Checksum,
    Nothing,
}

impl Default for FileReader {
    fn default() -> Self {
        Self {
            part: Part::Magic,
            dialect: Dialect::Redis,
            version: 0,
            facts: KeyFacts::default(),
            key: Vec::new(),
            database: 0,
            offset: 0,
            digest: CRC.digest(),
        }
    }
}

impl FileReader {
    /// Whether the whole file was read. Bytes after its end do not belong to the file.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        matches!(self.part, Part::Nothing)
    }

    /// Number of bytes that were read.
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Reads the next bytes of the file. Returns how many of them were consumed. The caller must
    /// pass the remaining bytes again, followed by new ones, because they are the beginning of an
    /// incomplete element.
    pub fn read(&mut self, bytes: &[u8], accept: Accept<'_>) -> Result<usize, FileError> {
        let mut input = Input::new(bytes);
        let mut summed = 0;
        while !self.is_complete() {
            let mut rest = input;
            if matches!(self.part, Part::Checksum) {
                let done = bytes.len() - input.len();
                self.digest.update(&bytes[summed..done]);
                summed = done;
            }
            match self.read_part(&mut rest, accept) {
                Ok(()) => input = rest,
                Err(Error::Truncated) => break,
                Err(error) => return Err(self.fail(error, bytes.len() - input.len())),
            }
        }
        let done = bytes.len() - input.len();
        self.digest.update(&bytes[summed..done]);
        self.offset += done as u64;
        Ok(done)
    }

    /// Returns an error if the file is incomplete. Call this when no more bytes will arrive.
    pub fn end(&self) -> Result<(), FileError> {
        if self.is_complete() { Ok(()) } else { Err(self.fail(Error::Truncated, 0)) }
    }

    fn fail(&self, error: Error, done: usize) -> FileError {
        let key = (!self.key.is_empty()).then(|| self.key.as_slice().into());
        FileError { error, offset: self.offset + done as u64, key }
    }

    fn read_part(&mut self, input: &mut Input<'_>, accept: Accept<'_>) -> Result<(), Error> {
        match &mut self.part {
            Part::Magic => self.read_magic(input),
            Part::Code => self.read_code(input, accept),
            Part::Value(value) => {
                let has_more = value.read(input, &mut |element| accept(Event::Element(element)))?;
                if !has_more {
                    accept(Event::KeyEnd)?;
                    self.key.clear();
                    self.part = Part::Code;
                }
                Ok(())
            }
            Part::Checksum => {
                let checksum = u64::from_le_bytes(input.array()?);
                // A checksum of 0 means that the file was written without one.
                if checksum != 0 && checksum != self.digest.clone().finalize() {
                    return Err(Error::Corrupt("the checksum is wrong"));
                }
                self.part = Part::Nothing;
                Ok(())
            }
            Part::Nothing => Ok(()),
        }
    }

    fn read_magic(&mut self, input: &mut Input<'_>) -> Result<(), Error> {
        let magic = input.bytes(MAGIC_LEN)?;
        let version = magic.strip_prefix(MAGIC_REDIS).or_else(|| magic.strip_prefix(MAGIC_VALKEY));
        let version = version.ok_or(Error::Corrupt("this is no RDB file"))?;
        let version = std::str::from_utf8(version).ok().and_then(|text| text.parse().ok());
        self.version = version.ok_or(Error::Corrupt("the version is no number"))?;
        if magic.starts_with(MAGIC_VALKEY) {
            self.dialect = Dialect::Valkey;
        }
        self.part = Part::Code;
        Ok(())
    }

    fn read_code(&mut self, input: &mut Input<'_>, accept: Accept<'_>) -> Result<(), Error> {
        match input.byte()? {
            code::FACT => accept(Event::Fact(&input.string()?, &input.string()?))?,
            code::DATABASE => self.database = input.length()?,
            // The numbers of keys and of expiring keys. Redis sizes its hash tables by them; this
            // reader skips them.
            code::SIZES => {
                input.length()?;
                input.length()?;
            }
            code::SLOT_INFO => {
                for _ in 0..3 {
                    input.length()?;
                }
            }
            code::EXPIRY_MS => self.facts.expires_at = Some(u64::from_le_bytes(input.array()?)),
            code::EXPIRY_SECONDS => {
                self.facts.expires_at = Some(u64::from(u32::from_le_bytes(input.array()?)) * 1000);
            }
            code::IDLE => self.facts.idle = Some(input.length()?),
            code::FREQUENCY => self.facts.frequency = Some(input.byte()?),
            code::FUNCTION => accept(Event::Library(&input.string()?))?,
            code::END if self.version < CHECKSUM_VERSION_MIN => self.part = Part::Nothing,
            code::END => self.part = Part::Checksum,
            // Damage to one of our own files must not look like a feature of a newer server.
            26..code::SLOT_IMPORT if self.version <= KNOWN_VERSION_MAX => {
                return Err(Error::Corrupt("this version has no such type or opcode"));
            }
            // The layout of an unknown opcode is unknown, too, so no key can be read after it.
            number @ code::MIN.. => return Err(Error::UnsupportedNumber(self.dialect, number)),
            number => self.read_key(number, input, accept)?,
        }
        Ok(())
    }

    fn read_key(
        &mut self,
        number: u8,
        input: &mut Input<'_>,
        accept: Accept<'_>,
    ) -> Result<(), Error> {
        self.key = input.string()?.into_owned();
        let value = ValueReader::new(number, self.dialect)?;
        self.facts.database = self.database;
        accept(Event::Key(&self.key, value.kind(), std::mem::take(&mut self.facts)))?;
        self.part = Part::Value(value);
        Ok(())
    }
}
