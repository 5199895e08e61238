//! One function library: its name, its owner and its source code.

use crate::CommandError;
use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use std::sync::Arc;

/// Begins the last line of a user's library. The user's name follows in hexadecimal digits.
///
/// The owner is a Lua comment, so that it survives in all formats of Redis, and on a Redis replica.
const OWNER_MARK: &[u8] = b"\n--trine-owner:";
/// Maximum length of the first line.
const HEADER_BYTES_MAX: usize = 4096;
/// Maximum size of the libraries in one dump, after decompression.
const DUMP_BYTES_MAX: usize = 256 << 20;

/// The user who has loaded a library. A function has the permissions of its caller, who must
/// therefore trust the owner.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    /// An administrator, or a Redis server whose data an administrator has imported. All users can
    /// call the library.
    Administrator,
    /// Any other user. Only this user can call the library.
    User(Arc<str>),
}

/// A library of `FUNCTION LOAD`. Its first line is valid, but its code may not compile. Clones
/// share the text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Library {
    name: Arc<str>,
    owner: Owner,
    text: Arc<[u8]>,
    header_len: usize,
    code_len: usize,
}

impl Library {
    /// Reads source code, or the result of [`Self::text`].
    ///
    /// # Errors
    /// If the first line is not `#!lua name=NAME`.
    pub fn parse(text: &[u8]) -> Result<Self, CommandError> {
        if !text.starts_with(b"#!") {
            return Err("ERR Missing library metadata".into());
        }
        let (code, owner) = split_owner(text).unwrap_or((text, Owner::Administrator));
        let header_len = memchr::memchr(b'\n', code)
            .filter(|len| *len <= HEADER_BYTES_MAX)
            .ok_or("ERR Invalid library metadata")?;
        let name = parse_header(&String::from_utf8_lossy(&code[2..header_len]))?;
        Ok(Self { name, owner, text: text.into(), header_len, code_len: code.len() })
    }

    /// Reads the reply of `FUNCTION DUMP`.
    ///
    /// # Errors
    /// If it is damaged or too large.
    pub fn parse_dump(payload: &[u8]) -> Result<Vec<Self>, CommandError> {
        let texts = rdb::read_libraries(payload, DUMP_BYTES_MAX)
            .ok_or("ERR DUMP payload version or checksum are wrong")?;
        let texts = texts.map_err(|error| format!("ERR the dump cannot be restored: {error}"))?;
        texts.iter().map(|text| Self::parse(text)).collect()
    }

    /// Returns the reply of `FUNCTION DUMP`.
    pub fn dump<'a>(libraries: impl Iterator<Item = &'a Self>) -> Vec<u8> {
        rdb::write_libraries(libraries.map(Self::text))
    }

    /// Gives the library to a user, whichever owner its text has claimed.
    pub fn assign_to(&mut self, user: &Arc<str>) {
        let name = HEXLOWER.encode(user.as_bytes());
        self.text = [self.code(), OWNER_MARK, name.as_bytes()].concat().into();
        self.owner = Owner::User(user.clone());
    }

    /// The name in the first line.
    #[must_use]
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The user who has loaded the library.
    #[must_use]
    pub fn owner(&self) -> &Owner {
        &self.owner
    }

    /// The code and its owner, for files and other stores.
    #[must_use]
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// The code as the client has sent it.
    #[must_use]
    pub fn code(&self) -> &[u8] {
        &self.text[..self.code_len]
    }

    /// The first line, without its line break.
    #[must_use]
    pub fn header(&self) -> &[u8] {
        &self.text[..self.header_len]
    }

    /// The code from the first line break on, so that Lua counts lines correctly.
    #[must_use]
    pub fn body(&self) -> &[u8] {
        &self.code()[self.header_len..]
    }
}

/// Returns the code and the owner, if the last line names one.
fn split_owner(text: &[u8]) -> Option<(&[u8], Owner)> {
    let (code, line) = text.split_at(memchr::memrchr(b'\n', text)?);
    let name = HEXLOWER_PERMISSIVE.decode(line.strip_prefix(OWNER_MARK)?).ok()?;
    Some((code, Owner::User(String::from_utf8(name).ok()?.into())))
}

/// Returns the name in `lua name=NAME`.
fn parse_header(line: &str) -> Result<Arc<str>, CommandError> {
    let line = line.replace(['"', '\''], "");
    let mut words = line.split(|it: char| it.is_ascii_whitespace());
    let engine = words.next().unwrap_or_default();
    let mut name = None;
    for word in words.filter(|word| !word.is_empty()) {
        let field = word.split_once('=').filter(|(key, _)| key.eq_ignore_ascii_case("name"));
        let (_, value) =
            field.ok_or_else(|| format!("ERR Invalid metadata value given: {word}"))?;
        if name.replace(value).is_some() {
            return Err("ERR Invalid metadata value, name argument was given multiple times".into());
        }
    }
    let name = name.ok_or("ERR Library name was not given")?;
    if name.is_empty() || !name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_') {
        return Err("ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long".into());
    }
    if !engine.eq_ignore_ascii_case("lua") {
        return Err(format!("ERR Engine '{engine}' not found").into());
    }
    Ok(name.into())
}
