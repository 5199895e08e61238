//! Snapshot transfer in pieces. The sender reads from a consistent view of the tables; the receiver
//! verifies each piece.

use crate::{
    Damage, Error,
    tables::{Digest, Scan, View},
};
use base::Row;
use std::ops::Bound;

/// Target length of a piece in bytes. A piece contains at least one row, so it may be longer.
pub const PIECE_BYTES: usize = 256 << 10;

/// Maximum length of a received piece in bytes. It has room for the largest row that the planes
/// allow.
pub const PIECE_BYTES_MAX: usize = 64 << 20;

const NUMBER_BYTES: usize = 8;
const HEAD_BYTES: usize = 4 + NUMBER_BYTES + 1;

/// Maps the table, key and stored value of a row to its value in the snapshot, if that differs.
type MapValue = Box<dyn Fn(u8, &[u8], &[u8]) -> Option<Vec<u8>> + Send + Sync>;

/// Reads a snapshot piece by piece. It keeps a view of the tables open, so drop it when the
/// transfer ends.
pub struct SnapshotReader {
    view: View,
    applied: u64,
    /// Whether the row with this table and key belongs to the snapshot.
    includes: fn(u8, &[u8]) -> bool,
    map_value: MapValue,
    /// Digest that the rows of the view must have.
    written: Digest,
    scan: Scan,
    damage: Damage,
    next: u64,
    done: bool,
}

impl SnapshotReader {
    pub(crate) fn new(view: View, applied: u64, written: Digest, damage: Damage) -> Self {
        let map_value: MapValue = Box::new(|_, _, _| None);
        Self {
            view,
            applied,
            includes: |_, _| true,
            map_value,
            written,
            scan: Scan::default(),
            damage,
            next: 0,
            done: false,
        }
    }

    /// Limits the snapshot to the rows whose table and key `includes` accepts.
    #[must_use]
    pub fn with_rows(self, includes: fn(u8, &[u8]) -> bool) -> Self {
        Self { includes, ..self }
    }

    /// Replaces the values for which `map` returns another one. It receives the table, key and
    /// value of each row.
    #[must_use]
    pub fn map_values(
        self,
        map: impl Fn(u8, &[u8], &[u8]) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) -> Self {
        Self { map_value: Box::new(map), ..self }
    }

    /// Applied log index of the snapshot.
    #[must_use]
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns the next piece, or `None` after the last one.
    ///
    /// # Errors
    /// [`Error::Damaged`] if a row is damaged, missing or outdated. The last piece is then never
    /// returned, so the damage cannot spread to other nodes or backups.
    pub fn next_piece(&mut self) -> Result<Option<Vec<u8>>, Error> {
        if self.done {
            return Ok(None);
        }
        self.damage.check()?;
        self.damage.clone().watch(|| self.read_piece()).map(Some)
    }

    fn read_piece(&mut self) -> Result<Vec<u8>, Error> {
        // The last row exceeds the target length. Without room for it, the piece would be copied.
        let mut piece = Vec::with_capacity(PIECE_BYTES + PIECE_BYTES / 16);
        piece.resize(HEAD_BYTES, 0);
        let mut last = true;
        for row in self.view.range(Bound::Excluded(self.scan.last_key()), Bound::Unbounded)? {
            if piece.len() >= PIECE_BYTES {
                last = false;
                break;
            }
            let row = row?;
            let (key, value) = (row.key(), row.value()?);
            self.scan.count(key, row.checksum())?;
            if (self.includes)(key[0], &key[1..]) {
                let replacement = (self.map_value)(key[0], &key[1..], &value);
                put_bytes(&mut piece, key);
                put_bytes(&mut piece, replacement.as_deref().unwrap_or(&value));
            }
        }
        if last {
            self.scan.digest().check(self.written)?;
        }
        Ok(self.seal(piece, last))
    }

    fn seal(&mut self, mut piece: Vec<u8>, last: bool) -> Vec<u8> {
        piece[4..4 + NUMBER_BYTES].copy_from_slice(&self.next.to_le_bytes());
        piece[HEAD_BYTES - 1] = u8::from(last);
        let sum = crc32fast::hash(&piece[4..]);
        piece[..4].copy_from_slice(&sum.to_le_bytes());
        self.next += 1;
        self.done = last;
        piece
    }
}

impl std::fmt::Debug for SnapshotReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SnapshotReader").field("applied", &self.applied).finish_non_exhaustive()
    }
}

/// Progress of a received snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SnapshotProgress {
    next: u64,
    complete: bool,
    durable: bool,
}

impl SnapshotProgress {
    pub(crate) fn is_complete(&self) -> bool {
        self.complete
    }

    /// Whether the complete snapshot is durable.
    pub(crate) fn is_durable(&self) -> bool {
        self.durable
    }

    /// Records that a checkpoint made the received rows durable.
    pub(crate) fn mark_durable(&mut self) {
        self.durable = self.complete;
    }

    /// Validates the next piece and returns its rows. A rejected piece does not change the
    /// progress.
    pub(crate) fn accept(&mut self, piece: &[u8]) -> Result<Vec<Row>, Error> {
        let number = self.next;
        let reject = |why| Error::Piece { number, why };
        if piece.len() > PIECE_BYTES_MAX {
            return Err(reject("the piece is too long"));
        }
        if self.complete {
            return Err(reject("the snapshot is already complete"));
        }
        let Some((sum, body)) = piece.split_first_chunk() else {
            return Err(reject("the piece is too short"));
        };
        if u32::from_le_bytes(*sum) != crc32fast::hash(body) {
            return Err(reject("wrong checksum"));
        }
        let Some((got, body)) = body.split_first_chunk() else {
            return Err(reject("the piece is too short"));
        };
        if u64::from_le_bytes(*got) != number {
            return Err(reject("another piece was expected"));
        }
        let Some((last, body)) = body.split_first() else {
            return Err(reject("the piece is too short"));
        };
        let rows = read_rows(body).ok_or(reject("cannot decode its rows"))?;
        self.next += 1;
        self.complete = *last == 1;
        Ok(rows)
    }
}

fn put_bytes(piece: &mut Vec<u8>, bytes: &[u8]) {
    piece.extend((bytes.len() as u32).to_le_bytes());
    piece.extend(bytes);
}

fn read_rows(mut body: &[u8]) -> Option<Vec<Row>> {
    let mut rows = Vec::new();
    while !body.is_empty() {
        let key = take_bytes(&mut body)?;
        let value = take_bytes(&mut body)?;
        let (table, key) = key.split_first()?;
        rows.push(Row { table: *table, key: key.to_vec(), value: Some(value.to_vec()) });
    }
    Some(rows)
}

fn take_bytes<'a>(body: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, rest) = body.split_first_chunk()?;
    let (bytes, rest) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    *body = rest;
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn random_snapshot_pieces_never_panic(piece: Vec<u8>) {
            let mut incoming = SnapshotProgress::default();
            let _ = incoming.accept(&piece);
            let _ = read_rows(&piece);
        }
    }
}
