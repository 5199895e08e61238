//! The manifest: the list of the current base file and logs.
//!
//! Files that it does not list are deleted, so it must be complete. Trine therefore begins it with
//! a checksum, in a line that Redis skips as a comment. A manifest without this line, from Redis or
//! from an operator, is compared with the directory.
//!
//! The line of a log ends with `synced LENGTH`, which Redis ignores. These lengths count only below
//! a checksum, so an operator accepts a shorter log by deleting the first line.

use crate::{Directory, Error, MANIFEST, listed};
use std::{
    fmt,
    io::{self, Read},
};

/// File name suffixes of base files and logs.
const SUFFIXES: [&str; 3] = [".base.rdb", ".base.aof", LOG_SUFFIX];
const LOG_SUFFIX: &str = ".incr.aof";
/// Maximum size of a manifest. Redis limits a line to 1024 bytes, and there are few lines.
const BYTES_MAX: u64 = 1 << 20;
/// Start of the first line. The CRC-32 of all other lines follows.
const CHECKSUM_LINE: &str = "# crc32 ";
/// Start of the line with [`Manifest::note`].
const NOTE_LINE: &str = "# note ";

/// Files with the keys of a store, in the order in which they must be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Manifest {
    /// File with all keys at one moment. `None` if the first log begins with an empty store.
    pub base: Option<Entry>,
    /// Logs since that moment.
    pub logs: Vec<Entry>,
    /// See [`crate::LogWriter::set_note`]. Like the lengths, it counts only below a checksum.
    pub note: Option<String>,
}

/// A file, and its number among the files of its type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub name: String,
    pub number: u64,
    /// Bytes of a log that were durable when the manifest was written, if that is known.
    pub synced: Option<u64>,
}

impl Entry {
    pub fn base(number: u64) -> Self {
        Self { name: format!("appendonly.aof.{number}.base.rdb"), number, synced: None }
    }

    pub fn log(number: u64) -> Self {
        Self { name: format!("appendonly.aof.{number}.incr.aof"), number, synced: None }
    }

    /// Path in the directory of the store.
    pub fn path(&self) -> String {
        listed(&self.name)
    }
}

impl fmt::Display for Manifest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(note) = &self.note {
            writeln!(formatter, "{NOTE_LINE}{note}")?;
        }
        for (entry, kind) in
            self.base.iter().map(|base| (base, 'b')).chain(self.logs.iter().map(|log| (log, 'i')))
        {
            write!(formatter, "file {} seq {} type {kind}", entry.name, entry.number)?;
            if let Some(synced) = entry.synced {
                write!(formatter, " synced {synced}")?;
            }
            writeln!(formatter)?;
        }
        Ok(())
    }
}

impl Manifest {
    /// Reads the manifest of a directory. Returns `None` if there is none.
    pub fn load(directory: &dyn Directory) -> Result<Option<Self>, Error> {
        let failed = || Error::io(MANIFEST);
        let file = match directory.open(MANIFEST) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(failed())?.0,
        };
        let mut bytes = Vec::new();
        file.take(BYTES_MAX).read_to_end(&mut bytes).map_err(failed())?;
        let text = String::from_utf8_lossy(&bytes);
        let damaged = |reason: &str| Err(Error::DamagedManifest(reason.to_owned()));
        let Some((first, rest)) = text.split_once('\n').filter(|_| text.ends_with('\n')) else {
            return damaged("it is empty, or ends within a line");
        };
        let has_checksum = first.starts_with(CHECKSUM_LINE);
        if has_checksum && first != checksum_line(rest) {
            return damaged("it does not match the checksum in its first line");
        }
        let manifest = Self::parse(&text)?;
        if manifest.base.is_none() && manifest.logs.is_empty() {
            return damaged("it lists no file");
        }
        if !has_checksum && let Some(name) = manifest.find_omitted(directory)? {
            return damaged(&format!("it does not list {name}, which may have keys"));
        }
        Ok(Some(manifest))
    }

    /// Finds a file with content that is neither listed nor replaced by the listed base.
    fn find_omitted(&self, directory: &dyn Directory) -> Result<Option<String>, Error> {
        let is_replaced = |name: &str| match parse_name(name) {
            None => true,
            Some(_) if self.base.is_none() => false,
            Some((number, LOG_SUFFIX)) => self.logs.first().is_some_and(|log| number < log.number),
            // A newer base belongs to an unfinished rewrite. The listed files have all its keys.
            Some(_) => true,
        };
        let mut names = files_with_content(directory)?.into_iter();
        Ok(names.find(|name| !self.lists(name) && !is_replaced(name)))
    }

    fn lists(&self, name: &str) -> bool {
        self.base.iter().chain(&self.logs).any(|entry| entry.name == name)
    }

    pub fn parse(text: &str) -> Result<Self, Error> {
        let mut manifest = Self::default();
        for (number, line) in text.lines().enumerate() {
            let line_number = number + 1;
            let refuse =
                |reason| Error::Manifest { file: MANIFEST.to_owned(), line: line_number, reason };
            if let Some(note) = line.strip_prefix(NOTE_LINE)
                && text.starts_with(CHECKSUM_LINE)
            {
                manifest.note = Some(note.to_owned());
            }
            if line.starts_with('#') {
                continue;
            }
            let words: Vec<&str> = line.split(' ').collect();
            let ["file", name, "seq", number, "type", kind, ref rest @ ..] = words[..] else {
                return Err(refuse("it does not have the form `file NAME seq NUMBER type TYPE`"));
            };
            if name.contains(['/', '"']) || name.starts_with('.') {
                return Err(refuse("the name is not that of a file in this directory"));
            }
            let number = number.parse().map_err(|_| refuse("the number is invalid"))?;
            let synced = match rest {
                ["synced", length, ..] if text.starts_with(CHECKSUM_LINE) => {
                    Some(length.parse().map_err(|_| refuse("the length is invalid"))?)
                }
                // Redis 8 appends the replication offset.
                _ => None,
            };
            let entry = Entry { name: name.to_owned(), number, synced };
            match kind {
                "b" if manifest.base.is_none() => manifest.base = Some(entry),
                "b" => return Err(refuse("there is a second base file")),
                "i" if manifest.logs.last().is_none_or(|log| log.number < number) => {
                    manifest.logs.push(entry);
                }
                "i" => return Err(refuse("the logs are not in order")),
                // Type `h` (history) marks a file that a rewrite has replaced, so it is not read.
                "h" => {}
                _ => return Err(refuse("the type is not b, i or h")),
            }
        }
        Ok(manifest)
    }

    /// Replaces the manifest of a directory atomically.
    pub fn store(&self, directory: &dyn Directory) -> Result<(), Error> {
        let new = format!("{MANIFEST}.new");
        let text = format!("{}\n{self}", checksum_line(&self.to_string()));
        let written = directory.create(&new).and_then(|file| {
            file.append(text.as_bytes())?;
            file.sync()
        });
        written.and_then(|()| directory.rename(&new, MANIFEST)).map_err(Error::io(MANIFEST))
    }

    /// Removes the files that the manifest does not list: those that were replaced, and bases that
    /// were not completed.
    pub fn remove_others(&self, directory: &dyn Directory) -> Result<(), Error> {
        let names = directory.names("appendonlydir").map_err(Error::io("appendonlydir"))?;
        for name in names.iter().filter(|name| is_managed(name)) {
            if !self.lists(name) {
                directory.remove(&listed(name)).map_err(Error::io(name))?;
            }
        }
        Ok(())
    }

    /// Records that this many bytes of the log at `path` are durable.
    pub fn set_synced(&mut self, path: &str, length: u64) {
        let log = self.logs.iter_mut().find(|log| log.path() == path);
        log.expect("the log is listed").synced = Some(length);
    }

    /// Number for the next base.
    pub fn next_base(&self) -> u64 {
        self.base.as_ref().map_or(0, |base| base.number) + 1
    }

    /// Number for the next log.
    pub fn next_log(&self) -> u64 {
        self.logs.last().map_or(0, |log| log.number) + 1
    }
}

fn checksum_line(lines: &str) -> String {
    format!("{CHECKSUM_LINE}{:08x}", crc32fast::hash(lines.as_bytes()))
}

/// Whether a file of the append-only directory is either listed or removed.
pub(crate) fn is_managed(name: &str) -> bool {
    parse_name(name).is_some()
}

/// Number and suffix of a name like `appendonly.aof.3.incr.aof`.
fn parse_name(name: &str) -> Option<(u64, &str)> {
    let rest = name.strip_prefix("appendonly.aof.")?;
    let (number, suffix) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit())?);
    SUFFIXES.contains(&suffix).then_some((number.parse().ok()?, suffix))
}

/// Names of the base files and logs that can hold keys.
pub(crate) fn files_with_content(directory: &dyn Directory) -> Result<Vec<String>, Error> {
    // An interrupted start can leave a log with only its header line. So short a file holds no
    // keys: even a Redis log, which has no header line, is longer once it contains one.
    let empty_bytes = crate::block::header(0).len() as u64;
    let mut found = Vec::new();
    for name in directory.names("appendonlydir").map_err(Error::io("appendonlydir"))? {
        let path = listed(&name);
        if SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
            && directory.open(&path).map_err(Error::io(&path))?.1 > empty_bytes
        {
            found.push(name);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Written by redis 7.0.15 during a rewrite.
    const OF_REDIS: &str = "file appendonly.aof.2.base.rdb seq 2 type b\n\
        file appendonly.aof.1.base.rdb seq 1 type h\n\
        file appendonly.aof.2.incr.aof seq 2 type i\n\
        file appendonly.aof.3.incr.aof seq 3 type i\n";

    #[test]
    fn manifest_round_trips() {
        let manifest = Manifest::parse(OF_REDIS).expect("a manifest");
        assert_eq!(manifest.base, Some(Entry::base(2)));
        assert_eq!(manifest.logs, [Entry::log(2), Entry::log(3)]);
        assert_eq!(Manifest::parse(&manifest.to_string()).expect("a manifest"), manifest);
    }

    #[test]
    fn bad_lines_are_refused_with_their_number() {
        let lines = [
            "file a seq 1",
            "file ../a seq 1 type b",
            "file .. seq 1 type i",
            "file a seq x type b",
            "file a seq 1 type x",
            "file a seq 2 type b",
            "file a seq 3 type i",
        ];
        for line in lines {
            let error = Manifest::parse(&format!("{OF_REDIS}{line}\n")).expect_err(line);
            assert!(error.to_string().contains("manifest, line 5: "), "{line}: {error}");
        }
    }
}
