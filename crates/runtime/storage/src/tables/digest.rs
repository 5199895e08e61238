//! The row count and checksum of the tables.
//!
//! The checksum of a row cannot reveal that the row is missing or outdated, as after a flipped bit
//! in a page pointer. So each write also updates a digest of all rows, and whoever reads all rows
//! compares them with it. A write changes the digest and the readable rows by the same amount, so
//! it cannot hide a difference between them.

use super::FILE;
use crate::{Error, record::CHECKSUM_BYTES};

/// Summary of a set of rows, independent of the order in which they were written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Digest {
    rows: u64,
    /// Sum of the checksums of the rows.
    sum: u64,
}

impl Digest {
    pub(super) fn add(&mut self, checksum: [u8; CHECKSUM_BYTES]) {
        self.rows = self.rows.wrapping_add(1);
        self.sum = self.sum.wrapping_add(u32::from_le_bytes(checksum).into());
    }

    /// Wraps around, because damaged tables can return a row that was never added.
    pub(super) fn remove(&mut self, checksum: [u8; CHECKSUM_BYTES]) {
        self.rows = self.rows.wrapping_sub(1);
        self.sum = self.sum.wrapping_sub(u32::from_le_bytes(checksum).into());
    }

    /// Compares the rows that were read with those that were written.
    pub(crate) fn check(self, written: Self) -> Result<(), Error> {
        self.check_count(written.rows)?;
        if self.sum != written.sum {
            return Err(Error::corrupt(FILE, "its rows differ from those that were written"));
        }
        Ok(())
    }

    pub(super) fn check_count(self, written: u64) -> Result<(), Error> {
        let read = self.rows;
        if read != written {
            return Err(Error::corrupt(FILE, format_args!("it has {read} rows, not {written}")));
        }
        Ok(())
    }

    pub(super) fn encode(self) -> Vec<u8> {
        [self.rows.to_le_bytes(), self.sum.to_le_bytes()].concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let ([rows, sum], []) = bytes.as_chunks() else {
            return Err(Error::corrupt(FILE, "length of the digest"));
        };
        Ok(Self { rows: u64::from_le_bytes(*rows), sum: u64::from_le_bytes(*sum) })
    }
}

/// Progress of a read of all rows, in the order of their keys.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    digest: Digest,
    /// Empty before the first row. No key is empty, because each begins with the number of its
    /// table.
    last_key: Vec<u8>,
}

impl Scan {
    /// Counts the next row. Fails if it is out of order, because a read that resumes after it might
    /// never end.
    pub(crate) fn count(
        &mut self,
        key: &[u8],
        checksum: [u8; CHECKSUM_BYTES],
    ) -> Result<(), Error> {
        if key <= self.last_key() {
            return Err(Error::corrupt(FILE, "its rows are out of order"));
        }
        key.clone_into(&mut self.last_key);
        self.digest.add(checksum);
        Ok(())
    }

    pub(crate) fn last_key(&self) -> &[u8] {
        &self.last_key
    }

    pub(crate) fn digest(&self) -> Digest {
        self.digest
    }
}
