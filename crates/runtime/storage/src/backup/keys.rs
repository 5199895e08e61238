//! The keys of the cache in a backup. A *section* has the keys of some slots at one moment. One
//! that lacks its end was abandoned, and does not count. The others have each slot of each cache
//! exactly once.
//!
//! | bytes | content of a record |
//! |---|---|
//! | 4 | length of the rest |
//! | 4 | checksum of the record's number and the rest |
//! | 1 | kind: 0 begins a section, 1 has commands, 2 ends the section, 3 ends the file |
//! | kind 0 | number of keys (8), number of ranges (2), first and last slot of each (2 + 2), name of the cache |
//! | kind 1 | the next bytes of the commands that create the keys, in the format of Redis |

use super::{BACKUP_VERSION, MAGIC};
use std::collections::{BTreeMap, BTreeSet};

/// Number of hash slots of a cache.
const SLOTS: usize = 16384;

/// A record about keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyPart {
    /// Begins a section, and abandons an open one.
    Begin {
        /// Name of the cache.
        cache: String,
        /// First and last slot of each range.
        slots: Vec<[u16; 2]>,
        /// Number of keys.
        keys: u64,
    },
    /// The next bytes of the section's commands.
    Commands(Vec<u8>),
    /// Ends a section.
    End,
    /// Ends the file.
    Last,
}

impl KeyPart {
    fn encode(&self) -> Vec<u8> {
        match self {
            Self::Begin { cache, slots, keys } => {
                let numbers = [slots.len() as u16].into_iter().chain(slots.concat());
                let numbers: Vec<u8> = numbers.flat_map(u16::to_le_bytes).collect();
                [&[0], &keys.to_le_bytes()[..], &numbers, cache.as_bytes()].concat()
            }
            Self::Commands(commands) => [&[1], &commands[..]].concat(),
            Self::End => vec![2],
            Self::Last => vec![3],
        }
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0, rest @ ..] => {
                let (keys, rest) = rest.split_first_chunk()?;
                let (count, rest) = rest.split_first_chunk()?;
                let (ranges, name) =
                    rest.split_at_checked(4 * usize::from(u16::from_le_bytes(*count)))?;
                let range = |it: &[u8]| [0, 2].map(|at| u16::from_le_bytes([it[at], it[at + 1]]));
                let (cache, keys) =
                    (String::from_utf8(name.to_vec()).ok()?, u64::from_le_bytes(*keys));
                Some(Self::Begin { cache, slots: ranges.chunks(4).map(range).collect(), keys })
            }
            [1, commands @ ..] => Some(Self::Commands(commands.to_vec())),
            [2] => Some(Self::End),
            [3] => Some(Self::Last),
            _ => None,
        }
    }
}

/// The number is a part of the checksum, so that a missing or repeated record is detected.
fn checksum(number: u64, content: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&number.to_le_bytes());
    hasher.update(content);
    hasher.finalize().to_le_bytes()
}

/// Appends keys to the backup that a node has sent.
#[derive(Debug, Default)]
pub struct KeyWriter {
    records: u64,
}

impl KeyWriter {
    /// Announces the keys in the first bytes of the backup, so that a file without them counts as
    /// incomplete. `position` is that of `chunk` in the file.
    pub fn announce(chunk: &mut [u8], position: u64) {
        for (at, byte) in (MAGIC.len() as u64..).zip(BACKUP_VERSION.to_le_bytes()) {
            if let Some(place) = at.checked_sub(position).and_then(|at| chunk.get_mut(at as usize))
            {
                *place = byte;
            }
        }
    }

    /// Encodes the next record.
    pub fn encode(&mut self, part: &KeyPart) -> Vec<u8> {
        let content = part.encode();
        let checksum = checksum(self.records, &content);
        self.records += 1;
        let length = (checksum.len() + content.len()) as u32;
        [&length.to_le_bytes(), &checksum, &content[..]].concat()
    }
}

/// Summary of the keys in a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedKeys {
    /// Number of keys, by the name of their cache.
    pub caches: BTreeMap<String, u64>,
    /// Numbers of the sections that were not abandoned. The first section has the number 1.
    pub sections: BTreeSet<u64>,
}

/// Checks the records of a backup.
#[derive(Debug, Default)]
pub(super) struct KeyProgress {
    records: u64,
    sections: u64,
    /// Cache, slots and number of keys of the open section.
    open: Option<(String, Vec<[u16; 2]>, u64)>,
    /// The slots of the ended sections, by cache.
    slots: BTreeMap<String, BTreeSet<u16>>,
    pub saved: SavedKeys,
    pub is_complete: bool,
}

impl KeyProgress {
    /// Decodes the next record, without its length.
    pub fn accept(&mut self, record: &[u8]) -> Result<KeyPart, &'static str> {
        let checked =
            record.split_first_chunk().filter(|(sum, rest)| **sum == checksum(self.records, rest));
        let (_, content) = checked.ok_or("wrong checksum of the keys")?;
        let part = KeyPart::decode(content).ok_or("unknown record")?;
        self.records += 1;
        match &part {
            KeyPart::Begin { cache, slots, keys } => {
                self.open = Some((cache.clone(), slots.clone(), *keys));
                self.sections += 1;
            }
            KeyPart::Commands(_) if self.open.is_some() => {}
            KeyPart::Commands(_) => return Err("keys outside of a section"),
            KeyPart::End => self.end_section()?,
            KeyPart::Last
                if self.open.is_none() && self.slots.values().all(|it| it.len() == SLOTS) =>
            {
                self.is_complete = true;
            }
            KeyPart::Last => return Err("slots are missing"),
        }
        Ok(part)
    }

    fn end_section(&mut self) -> Result<(), &'static str> {
        let (cache, ranges, keys) = self.open.take().ok_or("no section has begun")?;
        let known = self.slots.entry(cache.clone()).or_default();
        let mut slots = ranges.into_iter().flat_map(|[first, last]| first..=last);
        if !slots.all(|slot| usize::from(slot) < SLOTS && known.insert(slot)) {
            return Err("a slot is invalid, or occurs twice");
        }
        let count = self.saved.caches.entry(cache).or_default();
        *count = count.saturating_add(keys);
        self.saved.sections.insert(self.sections);
        Ok(())
    }
}
