//! Format of one piece of the warm-start snapshot.

use crate::{
    ClientId, Instance, Registration, ServiceKey, ephemeral::key::RegistrationKey,
    service_ref::ServiceRef,
};
use base::HybridTime;
use distro::{Distro, Version};
use plane::WorkBudget;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::sync::Arc;

const MAGIC: &[u8; 4] = b"TRH3";
/// Start of a piece whose registrations lack `is_slow`.
const MAGIC_2: &[u8; 4] = b"TRH2";
const HEADER_BYTES: usize = MAGIC.len() + 8;
const LENGTH_BYTES: usize = 4;

#[derive(Debug, Serialize, Deserialize)]
struct StoredRegistration<C, I> {
    client: C,
    version: Version,
    instance: I,
    /// Follows the other fields, except in version 2.
    #[serde(skip_deserializing)]
    is_slow: bool,
}

impl StoredRegistration<ClientId, Instance> {
    /// Reads the registration at this position of a piece.
    fn read(piece: &[u8], at: &mut usize) -> Option<Self> {
        let stored = read(piece, at)?;
        let is_slow = !piece.starts_with(MAGIC_2) && read(piece, at)?;
        Some(Self { is_slow, ..stored })
    }
}

/// A piece that is being written.
pub(super) struct PieceBuilder {
    bytes: Vec<u8>,
    /// Number of visited registrations. A service without any counts as one.
    len: usize,
    len_max: usize,
}

/// Position of registrations within a piece.
#[derive(Clone, Copy, Debug)]
pub(super) struct Section {
    /// Index of the piece.
    pub(super) piece: usize,
    pub(super) from: usize,
    pub(super) until: usize,
}

impl PieceBuilder {
    pub(super) fn new(high_water: HybridTime, len_max: usize) -> Self {
        let mut bytes = MAGIC.to_vec();
        bytes.resize(HEADER_BYTES, 0);
        let mut piece = Self { bytes, len: 0, len_max };
        piece.put(&high_water);
        piece
    }

    fn put(&mut self, value: &impl Serialize) {
        let bytes = std::mem::take(&mut self.bytes);
        self.bytes = postcard::to_extend(value, bytes).expect("a Vec takes any number of bytes");
    }

    pub(super) fn size(&self) -> usize {
        self.bytes.len()
    }

    pub(super) fn has_services(&self) -> bool {
        self.len > 0
    }

    pub(super) fn is_full(&self) -> bool {
        self.len >= self.len_max
    }

    /// Appends a section with the listed registrations of a service, starting after the key `rest` if it is given.
    /// If the piece is full and more registrations follow, returns the key to pass as `rest` for the next piece.
    /// With `only_listed`, a service without listed registrations is left out.
    pub(super) fn write_service(
        &mut self,
        registrations: &Distro<RegistrationKey, Registration>,
        service: &ServiceRef,
        rest: Option<RegistrationKey>,
        only_listed: bool,
    ) -> Option<RegistrationKey> {
        let (begins, start) = (rest.is_none(), self.bytes.len());
        assert!(!self.is_full(), "the service would be stored as empty");
        self.put(service);
        self.put(&begins);
        let length_at = self.bytes.len();
        self.bytes.extend([0; LENGTH_BYTES]);
        let content_at = self.bytes.len();
        let first = rest.unwrap_or_else(|| RegistrationKey::first_of(service.clone()));
        let mut last = None;
        let mut in_service =
            registrations.after(Some(&first)).take_while(|(key, _)| key.is_of(service));
        while !self.is_full()
            && let Some((key, entry)) = in_service.next()
        {
            self.len += 1;
            last = Some(key);
            if entry.listed() {
                let (client, version) = (&*key.client, entry.version);
                let (instance, is_slow) = (&*entry.value.instance, entry.value.is_slow);
                self.put(&StoredRegistration { client, version, instance, is_slow });
            }
        }
        if last.is_none() {
            self.len += 1;
        }
        let rest = last.filter(|_| self.is_full() && in_service.next().is_some()).cloned();
        if only_listed && begins && rest.is_none() && self.bytes.len() == content_at {
            self.bytes.truncate(start);
            return None;
        }
        let length = u32::try_from(self.bytes.len() - content_at);
        let length = length.expect("a piece has few registrations");
        self.bytes[length_at..content_at].copy_from_slice(&length.to_le_bytes());
        rest
    }

    pub(super) fn finish(mut self, budget: &mut WorkBudget) -> Vec<u8> {
        budget.spend(self.len);
        let sum = checksum(&self.bytes[HEADER_BYTES..]);
        self.bytes[MAGIC.len()..HEADER_BYTES].copy_from_slice(&sum.to_le_bytes());
        self.bytes
    }
}

impl Section {
    /// Whether all registrations were read.
    pub(super) fn is_empty(&self) -> bool {
        self.from >= self.until
    }

    /// Reads the next registration. Returns `None` at the end.
    pub(super) fn read_next(
        &mut self,
        pieces: &[Vec<u8>],
    ) -> Option<(ClientId, Version, Registration)> {
        let bytes = &pieces[self.piece][..self.until];
        let StoredRegistration { client, version, instance, is_slow } =
            StoredRegistration::read(bytes, &mut self.from)?;
        Some((client, version, Registration { instance: Arc::new(instance), is_slow }))
    }
}

/// Reads the sections of a piece: service, whether it is the first section of the service, and position. An unreadable
/// piece has none.
pub(super) fn sections(
    piece: usize,
    bytes: &[u8],
) -> impl Iterator<Item = (ServiceKey, bool, Section)> {
    let mut at = open(bytes).map(|(_, at)| at);
    std::iter::from_fn(move || section(piece, bytes, at.as_mut()?))
}

/// Reads the section at this position and moves to the next one.
fn section(piece: usize, bytes: &[u8], at: &mut usize) -> Option<(ServiceKey, bool, Section)> {
    let service = read(bytes, at)?;
    let begins = read(bytes, at)?;
    let length = bytes.get(*at..)?.first_chunk::<LENGTH_BYTES>()?;
    let from = *at + LENGTH_BYTES;
    let until = from.checked_add(u32::from_le_bytes(*length) as usize)?;
    if until > bytes.len() {
        return None;
    }
    *at = until;
    Some((service, begins, Section { piece, from, until }))
}

fn read<T: DeserializeOwned>(bytes: &[u8], at: &mut usize) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes.get(*at..)?).ok()?;
    *at = bytes.len() - rest.len();
    Some(value)
}

/// FNV-1a on 8-byte words. It detects torn and flipped bytes, but not forged ones.
fn checksum(bytes: &[u8]) -> u64 {
    let mix = |sum: u64, word: u64| {
        // The multiplication spreads a changed bit only to higher bits; the rotation brings these back to the low bits.
        (sum ^ word).wrapping_mul(0x0100_0000_01b3).rotate_left(23)
    };
    let (words, rest) = bytes.as_chunks::<8>();
    let sum =
        words.iter().fold(0xcbf2_9ce4_8422_2325, |sum, word| mix(sum, u64::from_le_bytes(*word)));
    let sum = rest.iter().fold(sum, |sum, byte| mix(sum, u64::from(*byte)));
    mix(sum, bytes.len() as u64)
}

/// Returns the high-water mark of the clock that a piece stores, and the position of its first section; `None` if the
/// piece is unreadable.
fn open(bytes: &[u8]) -> Option<(HybridTime, usize)> {
    let (magic, rest) = bytes.split_first_chunk::<4>()?;
    let (sum, body) = rest.split_first_chunk::<8>()?;
    if ![MAGIC, MAGIC_2].contains(&magic) || u64::from_le_bytes(*sum) != checksum(body) {
        return None;
    }
    let (high_water, rest) = postcard::take_from_bytes(body).ok()?;
    // A greater value (about 2 200 years after 1970) would exhaust the clock.
    (high_water <= HybridTime(1 << 62)).then_some((high_water, bytes.len() - rest.len()))
}

/// The greatest hybrid time that an earlier generation may have issued, according to its warm-start snapshot. The clock
/// of the node must start above it. `None` if no piece is readable.
#[must_use]
pub fn warm_start_high_water(pieces: &[Vec<u8>]) -> Option<HybridTime> {
    pieces.iter().filter_map(|piece| open(piece)).map(|(high_water, _)| high_water).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use testkit::{Format, samples};

    type Stored = StoredRegistration<ClientId, Instance>;

    #[test]
    fn registrations_keep_their_encoding() {
        let format: Format<Stored> = Format {
            name: "warm-start",
            version_at: MAGIC.len() - 1,
            encode: |stored| postcard::to_extend(stored, MAGIC.to_vec()).expect("plain data"),
            decode: |bytes| {
                Stored::read(bytes, &mut MAGIC.len()).ok_or_else(|| "unreadable".to_owned())
            },
        };
        let mut all: Vec<Stored> = samples();
        all.push(Stored { is_slow: true, ..samples().remove(0) });
        format.check(env!("CARGO_MANIFEST_DIR"), &all);
    }
}
