//! The manifest: the list of the current base file and logs.

use crate::{Directory, Error, MANIFEST, listed};
use std::{
    fmt::{self, Write as _},
    io::{self, Read},
};

/// File name suffixes of base files and logs.
pub(crate) const SUFFIXES: [&str; 3] = [".base.rdb", ".base.aof", ".incr.aof"];
/// Maximum size of a manifest. Redis limits a line to 1024 bytes, and there are few lines.
const BYTES_MAX: u64 = 1 << 20;

/// Files with the keys of a store, in the order in which they must be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Manifest {
    /// File with all keys at one moment. `None` if the first log begins with an empty store.
    pub base: Option<Entry>,
    /// Logs since that moment.
    pub logs: Vec<Entry>,
}

/// A file, and its number among the files of its type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub name: String,
    pub number: u64,
}

impl Entry {
    pub fn base(number: u64) -> Self {
        Self { name: format!("appendonly.aof.{number}.base.rdb"), number }
    }

    pub fn log(number: u64) -> Self {
        Self { name: format!("appendonly.aof.{number}.incr.aof"), number }
    }

    /// Path in the directory of the store.
    pub fn path(&self) -> String {
        listed(&self.name)
    }
}

impl fmt::Display for Manifest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (entry, kind) in
            self.base.iter().map(|base| (base, 'b')).chain(self.logs.iter().map(|log| (log, 'i')))
        {
            writeln!(formatter, "file {} seq {} type {kind}", entry.name, entry.number)?;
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
        let mut text = String::new();
        file.take(BYTES_MAX).read_to_string(&mut text).map_err(failed())?;
        Self::parse(&text).map(Some)
    }

    pub fn parse(text: &str) -> Result<Self, Error> {
        let mut manifest = Self::default();
        for (number, line) in text.lines().enumerate() {
            let line_number = number + 1;
            let refuse =
                |reason| Error::Manifest { file: MANIFEST.to_owned(), line: line_number, reason };
            if line.starts_with('#') {
                continue;
            }
            let words: Vec<&str> = line.split(' ').collect();
            // Further words are ignored, because Redis 8 appends the replication offset to the
            // line.
            let ["file", name, "seq", number, "type", kind, ..] = words[..] else {
                return Err(refuse("it does not have the form `file NAME seq NUMBER type TYPE`"));
            };
            if name.contains(['/', '"']) || name.starts_with('.') {
                return Err(refuse("the name is not that of a file in this directory"));
            }
            let number = number.parse().map_err(|_| refuse("the number is invalid"))?;
            let entry = Entry { name: name.to_owned(), number };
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
        let mut text = String::new();
        let _ = write!(text, "{self}");
        let written = directory.create(&new).and_then(|mut file| {
            file.append(text.as_bytes())?;
            file.sync()
        });
        written.and_then(|()| directory.rename(&new, MANIFEST)).map_err(Error::io(MANIFEST))
    }

    /// Removes the files that the manifest does not list: those that were replaced, and bases that were not completed.
    pub fn remove_others(&self, directory: &dyn Directory) -> Result<(), Error> {
        let names = directory.names("appendonlydir").map_err(Error::io("appendonlydir"))?;
        for name in names.iter().filter(|name| is_file_of_store(name)) {
            if self.base.iter().chain(&self.logs).all(|entry| entry.name != *name) {
                directory.remove(&listed(name)).map_err(Error::io(name))?;
            }
        }
        Ok(())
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

/// Whether a file has a name like `appendonly.aof.3.incr.aof`.
fn is_file_of_store(name: &str) -> bool {
    let Some(rest) = name.strip_prefix("appendonly.aof.") else { return false };
    let suffix = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
    suffix.len() < rest.len() && SUFFIXES.contains(&suffix)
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
