//! Format of one piece of the warm-start snapshot.

use crate::{
    ClientId, Instance, Registration, ServiceKey,
    ephemeral::{Ephemeral, KeyedEntry, key::RegistrationKey},
    preservation::{deletions::Tombstone, lost::LostRecord, silences::SilenceReport},
    service_ref::ServiceRef,
};
use base::HybridTime;
use distro::{Deletion, Reason, Version, format};
use plane::WorkBudget;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::sync::Arc;

const MAGIC: &[u8; 4] = b"TRH3";
/// Start of a piece whose registrations lack `is_slow`.
const MAGIC_2: &[u8; 4] = b"TRH2";
const MAGIC_ANNEX: &[u8; 4] = b"TRP1";
/// Start of an annex that has `mass_loss_left_ms`.
const MAGIC_ANNEX_2: &[u8; 4] = b"TRP2";
const HEADER_BYTES: usize = MAGIC.len() + 8;
const LENGTH_BYTES: usize = 4;
/// Ends a piece whose last service goes on in the next piece. It is shorter than any section.
const CONTINUED: &[u8] = b"+";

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

/// The head of an annex.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct StoredSilences {
    /// Wall clock, in milliseconds since 1970.
    pub(super) at_ms: u64,
    pub(super) silences: Vec<SilenceReport>,
    /// The deletions that the earlier annexes of this snapshot lack.
    pub(super) deletions: Vec<Tombstone>,
    /// Remaining time of the fallbacks of a mass loss. It follows the other fields, unless it is 0.
    #[serde(skip)]
    pub(super) mass_loss_left_ms: u64,
}

impl StoredSilences {
    fn magic(&self) -> &'static [u8; 4] {
        if self.mass_loss_left_ms > 0 { MAGIC_ANNEX_2 } else { MAGIC_ANNEX }
    }

    fn write(&self, annex: &mut Encoder) {
        // No `..`, so that a field that serde skips cannot be forgotten here.
        let Self { at_ms: _, silences: _, deletions: _, mass_loss_left_ms } = self;
        annex.put(self);
        if self.magic() == MAGIC_ANNEX_2 {
            annex.put(mass_loss_left_ms);
        }
    }

    fn read(annex: &[u8], at: &mut usize) -> Option<Self> {
        let mut stored: Self = read(annex, at)?;
        if annex.starts_with(MAGIC_ANNEX_2) {
            stored.mass_loss_left_ms = read(annex, at)?;
        }
        Some(stored)
    }
}

/// Position of registrations within a piece.
#[derive(Clone, Copy, Debug)]
pub(super) struct Section {
    /// Index of the piece.
    pub(super) piece: usize,
    pub(super) from: usize,
    pub(super) until: usize,
}

/// The bytes of a piece or an annex that is being written.
struct Encoder(Vec<u8>);

impl Encoder {
    fn new(magic: &[u8; 4], high_water: HybridTime) -> Self {
        let mut encoder = Self(magic.to_vec());
        encoder.0.resize(HEADER_BYTES, 0);
        encoder.put(&high_water);
        encoder
    }

    fn put(&mut self, value: &impl Serialize) {
        let bytes = std::mem::take(&mut self.0);
        self.0 = postcard::to_extend(value, bytes).expect("a Vec takes any number of bytes");
    }

    fn put_section<'a>(
        &mut self,
        service: &ServiceRef,
        begins: bool,
        records: impl IntoIterator<Item = (KeyedEntry<'a>, Version)>,
    ) {
        self.put(service);
        self.put(&begins);
        let length_at = self.0.len();
        self.0.extend([0; LENGTH_BYTES]);
        let content_at = self.0.len();
        for ((key, entry), version) in records {
            let client = &*key.client;
            let (instance, is_slow) = (&*entry.value.instance, entry.value.is_slow);
            self.put(&StoredRegistration { client, version, instance, is_slow });
        }
        let length =
            u32::try_from(self.0.len() - content_at).expect("a piece has few registrations");
        self.0[length_at..content_at].copy_from_slice(&length.to_le_bytes());
    }

    fn finish(mut self) -> Vec<u8> {
        let sum = checksum(&self.0[HEADER_BYTES..]);
        self.0[MAGIC.len()..HEADER_BYTES].copy_from_slice(&sum.to_le_bytes());
        self.0
    }
}

/// A piece that is being written.
pub(super) struct PieceBuilder {
    piece: Encoder,
    annex: Encoder,
    /// Number of visited registrations. A service without any counts as one.
    len: usize,
    len_max: usize,
}

impl PieceBuilder {
    pub(super) fn new(high_water: HybridTime, stored: &StoredSilences, len_max: usize) -> Self {
        let mut annex = Encoder::new(stored.magic(), high_water);
        stored.write(&mut annex);
        let mut piece = Encoder::new(MAGIC, high_water);
        piece.put_section(&annex_marker().into(), false, []);
        Self { piece, annex, len: 0, len_max }
    }

    pub(super) fn size(&self) -> usize {
        self.piece.0.len() + self.annex.0.len()
    }

    pub(super) fn is_full(&self) -> bool {
        self.len >= self.len_max
    }

    /// Appends the listed registrations and the fallbacks of a service, starting after the key
    /// `rest` if it is given. If the piece is full and more follow, returns the key to pass as
    /// `rest` for the next piece. With `only_listed`, a service without any is left out.
    pub(super) fn write_service(
        &mut self,
        ephemeral: &Ephemeral,
        service: &ServiceRef,
        rest: Option<RegistrationKey>,
        only_listed: bool,
    ) -> Option<RegistrationKey> {
        assert!(!self.is_full(), "the service would be stored as empty");
        let begins = rest.is_none();
        let after = rest.unwrap_or_else(|| RegistrationKey::first_of(service.clone()));
        let room = self.len_max - self.len;
        let is_new = |(key, _): &KeyedEntry<'_>| **key != after;
        let mut records: Vec<_> =
            ephemeral.in_service_from(after.clone()).filter(is_new).take(room + 1).collect();
        let lost = ephemeral.lost().from(&after).take_while(|(key, _)| key.is_of(service));
        let mut fallbacks: Vec<_> = lost.filter(|(key, _)| **key != after).take(room + 1).collect();
        self.len += records.len().max(fallbacks.len()).clamp(1, room);
        let last_record = (records.len() > room).then(|| records[room - 1].0);
        let last_fallback = (fallbacks.len() > room).then(|| fallbacks[room - 1].0);
        let last = last_record.into_iter().chain(last_fallback).min();
        let fits = |key| last.is_none_or(|last| key <= last);
        records.retain(|(key, entry)| fits(*key) && entry.listed());
        fallbacks.retain(|(key, it)| fits(*key) && it.listing.is_lasting() && !it.loss.is_replaced);
        let is_empty = begins && last.is_none() && records.is_empty() && fallbacks.is_empty();
        if !(only_listed && is_empty) {
            self.piece.put_section(service, begins, records.iter().map(|it| (*it, it.1.version)));
        }
        if last.is_some() {
            self.piece.0.extend(CONTINUED);
        }
        if !fallbacks.is_empty() {
            let stored =
                fallbacks.iter().map(|(key, it)| ((*key, &it.entry), stored_version(key, it)));
            self.annex.put_section(service, false, stored);
        }
        last.cloned()
    }

    /// Returns the piece and its annex.
    pub(super) fn finish(self, budget: &mut WorkBudget) -> (Vec<u8>, Vec<u8>) {
        budget.spend(self.len);
        (self.piece.finish(), self.annex.finish())
    }
}

/// The record of a client that has moved is stored with the version of such a deletion.
fn stored_version(key: &RegistrationKey, record: &LostRecord) -> Version {
    let version = record.entry.version;
    if record.loss.has_moved() {
        format::encode(key, Deletion { version, reason: Reason::Moved })
    } else {
        version
    }
}

/// Reads what `stored_version` has written.
pub(super) fn has_moved(key: &RegistrationKey, stored: Version) -> bool {
    format::decode(key, stored).reason == Reason::Moved
}

impl Section {
    /// Whether all registrations were read.
    pub(super) fn is_empty(&self) -> bool {
        self.from >= self.until
    }

    /// Whether the next piece has more of this service.
    pub(super) fn is_continued(&self, pieces: &[Vec<u8>]) -> bool {
        pieces[self.piece][self.until..] == *CONTINUED
    }

    pub(super) fn has_fallbacks(&self, pieces: &[Vec<u8>]) -> bool {
        is_annex(&pieces[self.piece])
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

/// Reads the sections of a piece: service, whether it is the first section of the service, and
/// position. An unreadable piece has none.
pub(super) fn sections(
    piece: usize,
    bytes: &[u8],
) -> impl Iterator<Item = (ServiceKey, bool, Section)> {
    let mut at = match open_annex(bytes) {
        Some((_, at)) => Some(at),
        None => open(bytes).map(|(_, at)| at),
    };
    std::iter::from_fn(move || section(piece, bytes, at.as_mut()?))
}

/// Returns the silences of an annex, and the position of its first section; `None` for any other
/// piece.
pub(super) fn open_annex(bytes: &[u8]) -> Option<(StoredSilences, usize)> {
    if !is_annex(bytes) {
        return None;
    }
    let (_, mut at) = open(bytes)?;
    Some((StoredSilences::read(bytes, &mut at)?, at))
}

/// Whether a piece is incomplete without the annex that follows it.
pub(super) fn needs_annex(bytes: &[u8]) -> bool {
    sections(0, bytes).next().is_some_and(|(service, ..)| service == annex_marker())
}

/// False for an annex, and for a piece that only shows that the node still runs.
#[cfg(test)]
pub(crate) fn has_services(bytes: &[u8]) -> bool {
    !is_annex(bytes) && sections(0, bytes).count() > 1
}

/// Number of the deletions in these pieces.
#[cfg(test)]
pub(crate) fn stored_deletions(pieces: &[Vec<u8>]) -> usize {
    let annexes = pieces.iter().filter_map(|piece| open_annex(piece));
    annexes.map(|(stored, _)| stored.deletions.len()).sum()
}

/// The service whose section announces an annex.
fn annex_marker() -> ServiceKey {
    ServiceKey { namespace: "".into(), group: "".into(), name: "".into() }
}

fn is_annex(bytes: &[u8]) -> bool {
    bytes.starts_with(MAGIC_ANNEX) || bytes.starts_with(MAGIC_ANNEX_2)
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
        // The multiplication spreads a changed bit only to higher bits; the rotation brings these
        // back to the low bits.
        (sum ^ word).wrapping_mul(0x0100_0000_01b3).rotate_left(23)
    };
    let (words, rest) = bytes.as_chunks::<8>();
    let sum =
        words.iter().fold(0xcbf2_9ce4_8422_2325, |sum, word| mix(sum, u64::from_le_bytes(*word)));
    let sum = rest.iter().fold(sum, |sum, byte| mix(sum, u64::from(*byte)));
    mix(sum, bytes.len() as u64)
}

/// Returns the high-water mark of the clock that a piece stores, and the position of its first
/// section; `None` if the piece is unreadable.
fn open(bytes: &[u8]) -> Option<(HybridTime, usize)> {
    let (magic, rest) = bytes.split_first_chunk::<4>()?;
    let (sum, body) = rest.split_first_chunk::<8>()?;
    if ![MAGIC, MAGIC_2, MAGIC_ANNEX, MAGIC_ANNEX_2].contains(&magic)
        || u64::from_le_bytes(*sum) != checksum(body)
    {
        return None;
    }
    let (high_water, rest) = postcard::take_from_bytes(body).ok()?;
    // A greater value (about 2 200 years after 1970) would exhaust the clock.
    (high_water <= HybridTime(1 << 62)).then_some((high_water, bytes.len() - rest.len()))
}

/// The greatest hybrid time that an earlier generation may have issued, according to its warm-start
/// snapshot. The clock of the node must start above it. `None` if no piece is readable.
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
    fn annex_keeps_its_encoding() {
        let format: Format<StoredSilences> = Format {
            name: "warm-start-annex",
            version_at: MAGIC_ANNEX.len() - 1,
            encode: |stored| {
                let mut annex = Encoder(stored.magic().to_vec());
                stored.write(&mut annex);
                annex.0
            },
            decode: |bytes| {
                StoredSilences::read(bytes, &mut MAGIC_ANNEX.len())
                    .ok_or_else(|| "unreadable".to_owned())
            },
        };
        let mut all = samples();
        all.push(StoredSilences { mass_loss_left_ms: 7, ..StoredSilences::default() });
        format.check(env!("CARGO_MANIFEST_DIR"), &all);
    }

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
