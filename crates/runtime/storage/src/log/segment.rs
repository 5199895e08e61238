//! One file of the log: numbered groups of bytes, followed by zeros.
//!
//! A power failure keeps any subset of the sectors of the last group. That group was not
//! acknowledged, and must be cut off. A flipped bit in the last group must be an error, because
//! that group may have been acknowledged. One checksum for a group cannot tell the two apart. So
//! each group starts at a new sector, and each sector stands for itself:
//!
//! ```text
//!  checksum, 4 bytes │ number of the group, 8 bytes │ bytes of the group from here on, 4 bytes │ up to 496 of them
//! ```
//!
//! A sector of zeros was never written. Any other sector with a wrong checksum is damaged. No
//! single flip turns a written sector into zeros, because its two numbers are never 0. The checksum
//! includes the position, and so reveals a misplaced sector.
//!
//! This relies on the disk writing a sector completely or not at all. If it does not, the result is
//! an error, not a loss.

use super::FRESH_FILE;
use crate::{
    Error, SECTOR_BYTES,
    area::{Area, RawFile, io_error},
    error::Fault,
    record::{CHECKSUM_BYTES, checksum, unseal},
};

const HEAD_BYTES: usize = 16;
const BODY_BYTES: usize = SECTOR_BYTES - HEAD_BYTES;
/// The file grows by its own size, but by at most this many zeros. An fsync within them needs no
/// change of the file system's metadata, which would be a second write to the device.
const GROWTH_BYTES_MAX: u64 = 256 << 10;
/// No zeros follow a group of this size. Among such groups, they would save few metadata changes
/// and double the bytes written.
const LARGE_GROUP_BYTES: usize = 64 << 10;
const READ_BYTES: usize = 1 << 20;

/// The segment to which groups are appended.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) name: &'static str,
    /// Number of the next group.
    pub(super) next: u64,
    area: Area,
    file: Box<dyn RawFile>,
    /// Position of the next group. From here to `len`, the file has only zeros.
    end: u64,
    pub(super) len: u64,
}

impl Segment {
    /// Creates a segment with its first group, and replaces the file `name` with it, atomically.
    pub(super) fn create(
        area: &Area,
        name: &'static str,
        next: u64,
        group: Vec<u8>,
    ) -> Result<Self, Error> {
        let file = area.file(FRESH_FILE)?;
        let mut segment = Self { name, next, area: area.clone(), file, end: 0, len: 0 };
        segment.change(|file| file.set_len(0))?;
        segment.append(group)?;
        area.rename(FRESH_FILE, name)?;
        Ok(Self { file: area.file(name)?, ..segment })
    }

    /// Appends a group, durably. After an error, the segment must be read again.
    pub(super) fn append(&mut self, group: Vec<u8>) -> Result<(), Error> {
        let sectors = sectors_of(self.next, group, self.end);
        let end = self.end + sectors.len() as u64;
        // Before the group, so that a full disk leaves no complete group behind.
        if end > self.len && sectors.len() < LARGE_GROUP_BYTES {
            let zeros = vec![0; end.min(GROWTH_BYTES_MAX) as usize];
            self.change(|file| file.write(end, &zeros))?;
            self.len = end + zeros.len() as u64;
        }
        self.change(|file| file.write(self.end, &sectors))?;
        self.file.sync().map_err(|error| Fault::Sync(error.to_string()).error(self.name))?;
        self.next += 1;
        self.end = end;
        self.len = self.len.max(end);
        Ok(())
    }

    fn change(&self, write: impl Fn(&dyn RawFile) -> std::io::Result<()>) -> Result<(), Error> {
        self.area.with_reserve(|| write(&*self.file)).map_err(|error| io_error(self.name, &error))
    }
}

/// Encodes a group for this position. The checksum of the whole group reveals sectors of two
/// attempts to write it, which a disk that ignores fsyncs can mix.
fn sectors_of(number: u64, mut group: Vec<u8>, position: u64) -> Vec<u8> {
    group.splice(..0, checksum(b"group", &group));
    let mut sectors = vec![0; group.len().div_ceil(BODY_BYTES) * SECTOR_BYTES];
    for (at, (sector, body)) in
        sectors.chunks_mut(SECTOR_BYTES).zip(group.chunks(BODY_BYTES)).enumerate()
    {
        let left =
            u32::try_from(group.len() - at * BODY_BYTES).expect("a group is far below 4 GiB");
        let (sum, content) = sector.split_at_mut(CHECKSUM_BYTES);
        content[..8].copy_from_slice(&number.to_le_bytes());
        content[8..12].copy_from_slice(&left.to_le_bytes());
        content[12..][..body.len()].copy_from_slice(body);
        sum.copy_from_slice(&checksum(
            &(position + (at * SECTOR_BYTES) as u64).to_le_bytes(),
            content,
        ));
    }
    sectors
}

/// Decodes a sector: the number of its group, whether it ends the group, and its part of the group.
/// `None` if it is damaged.
fn parse_sector(sector: &[u8], position: u64) -> Option<(u64, bool, &[u8])> {
    let (sum, content) = sector.split_first_chunk()?;
    let (number, rest) = content.split_first_chunk()?;
    let (left, body) = rest.split_first_chunk()?;
    let (number, left) = (u64::from_le_bytes(*number), u32::from_le_bytes(*left) as usize);
    let is_intact =
        *sum == checksum(&position.to_le_bytes(), content) && (1..1 << 63).contains(&number);
    is_intact.then_some((number, left <= BODY_BYTES, body.get(..left.min(BODY_BYTES))?))
}

/// The complete groups of a segment. There is at least one.
#[derive(Default)]
pub(super) struct StoredSegment {
    pub(super) name: &'static str,
    /// Number of the first group.
    pub(super) first: u64,
    pub(super) groups: Vec<Vec<u8>>,
    /// Position of the last group.
    last: std::ops::Range<u64>,
}

impl StoredSegment {
    pub(super) fn read(area: &Area, name: &'static str) -> Result<Self, Error> {
        let file = area.file(name)?;
        let len = file.len().map_err(|error| io_error(name, &error))?;
        let (mut segment, mut group) = (Self { name, ..Self::default() }, Some(Vec::new()));
        for start in (0..len).step_by(READ_BYTES) {
            let mut sectors = vec![0; (len - start).min(READ_BYTES as u64) as usize];
            file.read(start, &mut sectors).map_err(|error| io_error(name, &error))?;
            for (sector, position) in
                sectors.chunks(SECTOR_BYTES).zip((start..).step_by(SECTOR_BYTES))
            {
                segment.add(sector, position, &mut group)?;
            }
        }
        if segment.groups.is_empty() {
            return Err(Error::corrupt(name, "its first group is missing"));
        }
        Ok(segment)
    }

    /// Adds a sector to the unfinished `group`, which is `None` after a sector of zeros.
    fn add(
        &mut self,
        sector: &[u8],
        position: u64,
        group: &mut Option<Vec<u8>>,
    ) -> Result<(), Error> {
        if sector == &[0; SECTOR_BYTES][..sector.len()] {
            *group = None;
            return Ok(());
        }
        let corrupt = |why| Error::corrupt(self.name, format_args!("{why} byte {position}"));
        let (number, is_last, body) =
            parse_sector(sector, position).ok_or_else(|| corrupt("checksum of the sector at"))?;
        if position == 0 {
            self.first = number;
        }
        // A group is written only after the one before is durable. So a torn group has no
        // successor.
        if number != self.next() {
            return Err(corrupt("sectors are missing before"));
        }
        let Some(group) = group else { return Ok(()) };
        group.extend_from_slice(body);
        if is_last {
            self.groups.push(unseal(self.name, b"group", group)?);
            self.last = self.last.end..position + SECTOR_BYTES as u64;
            group.clear();
        }
        Ok(())
    }

    /// Number of the group after the last one.
    pub(super) fn next(&self) -> u64 {
        self.first + self.groups.len() as u64
    }

    /// Cuts off a torn group, whose sectors would mix with those of the next.
    ///
    /// Also writes the last group again. If its fsync was not reached or has failed, it is only in
    /// the kernel's cache, but the node will now take it for durable.
    pub(super) fn resume(mut self, area: &Area) -> Result<Segment, Error> {
        let (name, next, file) = (self.name, self.next() - 1, area.file(self.name)?);
        let (end, len) = (self.last.start, self.last.end);
        let mut segment = Segment { name, next, area: area.clone(), file, end, len };
        segment.change(|file| file.set_len(len))?;
        segment.append(self.groups.pop().expect("there is one"))?;
        Ok(segment)
    }
}
