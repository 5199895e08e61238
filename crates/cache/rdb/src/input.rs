//! Reads and writes numbers, lengths and strings.

use crate::error::Error;
use std::borrow::Cow;

/// Maximum length of a string and of a packed collection.
pub const STRING_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Maximum ratio of LZF compression: three compressed bytes can stand for 264 bytes.
const COMPRESSION_MAX: usize = 88;

/// Bytes that have not been read yet.
#[derive(Clone, Copy, Debug)]
pub struct Input<'a> {
    rest: &'a [u8],
    string_max: usize,
}

/// The prefix of a string: either its length, or the number of a special encoding (integer or LZF).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Length {
    Plain(u64),
    Encoded(u8),
}

impl<'a> Input<'a> {
    /// Creates an input from these bytes.
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, string_max: STRING_BYTES_MAX }
    }

    /// Makes the input refuse strings that are longer than `string_max`. This limits memory use,
    /// because a compressed string can expand to many times its size.
    #[must_use]
    pub fn with_string_max(self, string_max: usize) -> Self {
        Self { string_max: string_max.min(STRING_BYTES_MAX), ..self }
    }

    /// Number of bytes that are left.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rest.len()
    }

    /// Whether all bytes were read.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub(crate) fn bytes(&mut self, count: usize) -> Result<&'a [u8], Error> {
        let (bytes, rest) = self.rest.split_at_checked(count).ok_or(Error::Truncated)?;
        self.rest = rest;
        Ok(bytes)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or(Error::Truncated)?;
        self.rest = rest;
        Ok(*bytes)
    }

    pub(crate) fn byte(&mut self) -> Result<u8, Error> {
        self.array().map(|[byte]| byte)
    }

    fn any_length(&mut self) -> Result<Length, Error> {
        let first = self.byte()?;
        let low = first & 0x3f;
        Ok(match first >> 6 {
            0 => Length::Plain(low.into()),
            1 => Length::Plain(u16::from_be_bytes([low, self.byte()?]).into()),
            2 if low == 0 => Length::Plain(u32::from_be_bytes(self.array()?).into()),
            2 if low == 1 => Length::Plain(u64::from_be_bytes(self.array()?)),
            3 => Length::Encoded(low),
            _ => return Err(Error::Corrupt("a length has an unknown form")),
        })
    }

    /// Reads a length or another unsigned number.
    pub(crate) fn length(&mut self) -> Result<u64, Error> {
        match self.any_length()? {
            Length::Plain(length) => Ok(length),
            Length::Encoded(_) => Err(Error::Corrupt("a string is where a length must be")),
        }
    }

    /// Checks the length of a string against `string_max`.
    fn string_length(&self, length: u64) -> Result<usize, Error> {
        let length = usize::try_from(length).ok().filter(|length| *length <= self.string_max);
        length.ok_or(Error::Corrupt("a string is too long"))
    }

    /// Reads a string. Strings that are stored as integers are converted to decimal text.
    pub(crate) fn string(&mut self) -> Result<Cow<'a, [u8]>, Error> {
        const INT8: u8 = 0;
        const INT16: u8 = 1;
        const INT32: u8 = 2;
        const LZF: u8 = 3;
        Ok(match self.any_length()? {
            Length::Plain(length) => self.bytes(self.string_length(length)?)?.into(),
            Length::Encoded(INT8) => decimal(i8::from_le_bytes(self.array()?).into()),
            Length::Encoded(INT16) => decimal(i16::from_le_bytes(self.array()?).into()),
            Length::Encoded(INT32) => decimal(i32::from_le_bytes(self.array()?).into()),
            Length::Encoded(LZF) => self.compressed()?.into(),
            Length::Encoded(_) => return Err(Error::Corrupt("a string has an unknown encoding")),
        })
    }

    fn compressed(&mut self) -> Result<Vec<u8>, Error> {
        const CORRUPT: Error = Error::Corrupt("a compressed string is damaged");
        let compressed = self.length()?;
        let length = self.length()?;
        let (compressed, length) = (self.string_length(compressed)?, self.string_length(length)?);
        if length > compressed * COMPRESSION_MAX {
            return Err(CORRUPT);
        }
        let text = lzf::decompress(self.bytes(compressed)?, length).map_err(|_| CORRUPT)?;
        if text.len() == length { Ok(text) } else { Err(CORRUPT) }
    }
}

/// Formats a number as decimal text.
pub(crate) fn decimal(number: i64) -> Cow<'static, [u8]> {
    itoa::Buffer::new().format(number).as_bytes().to_vec().into()
}

/// Appends a length in its shortest form.
pub(crate) fn write_length(output: &mut Vec<u8>, length: u64) {
    match length {
        0..0x40 => output.push(length as u8),
        0x40..0x4000 => output.extend_from_slice(&(length as u16 | 0x4000).to_be_bytes()),
        0x4000..=0xffff_ffff => {
            output.push(0x80);
            output.extend_from_slice(&(length as u32).to_be_bytes());
        }
        _ => {
            output.push(0x81);
            output.extend_from_slice(&length.to_be_bytes());
        }
    }
}

/// Appends a string without compressing it, because processor time is more valuable than disk
/// space.
pub(crate) fn write_string(output: &mut Vec<u8>, text: &[u8]) {
    write_length(output, text.len() as u64);
    output.extend_from_slice(text);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_are_read_as_written() {
        for length in [0, 63, 64, 16_383, 16_384, u64::from(u32::MAX), 1 << 32, u64::MAX] {
            let mut bytes = Vec::new();
            write_length(&mut bytes, length);
            let mut input = Input::new(&bytes);
            assert_eq!((input.length(), input.len()), (Ok(length), 0));
            for end in 0..bytes.len() {
                assert_eq!(Input::new(&bytes[..end]).length(), Err(Error::Truncated));
            }
        }
    }

    #[test]
    fn strings_need_memory_only_for_what_is_there() {
        let read = |bytes: &[u8]| Input::new(bytes).string().map(Cow::into_owned);
        assert_eq!(read(b"\xc1\x2e\xfb"), Ok(b"-1234".to_vec()));
        assert_eq!(read(b"\xc3\x04\x08\x00a\xa0\x00"), Ok(b"aaaaaaaa".to_vec()));
        assert_eq!(read(b"\x80\x10\0\0\0short"), Err(Error::Truncated));
        assert_eq!(read(b"\x80\xff\xff\xff\xff"), Err(Error::Corrupt("a string is too long")));
        let damaged = Err(Error::Corrupt("a compressed string is damaged"));
        assert_eq!(read(b"\xc3\x04\x80\x10\0\0\0\x00a\xa0\x00"), damaged);
        assert_eq!(read(b"\xc3\x04\x09\x00a\xa0\x00"), damaged);
        assert_eq!(read(b"\xc3\x04\x08\x00a\xa0\x05"), damaged);
    }
}
