//! The changes in a group, and their encoding. Numbers are little-endian.
//!
//! ```text
//!  kind, 1 byte │ number, 8 bytes │ length, 4 bytes │ bytes
//! ```

use base::LogWrite;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change<'a> {
    /// Begins a segment.
    Begin {
        version: u32,
    },
    Truncate {
        from: u64,
    },
    /// Adds an entry, or replaces the one at its index.
    Entry {
        index: u64,
        bytes: &'a [u8],
    },
    HardState(&'a [u8]),
    Compact {
        through: u64,
        snapshot: &'a [u8],
    },
    Value {
        name: &'a str,
        bytes: &'a [u8],
    },
}

impl<'a> Change<'a> {
    /// The changes of a write, except for `install`.
    pub(super) fn all_of(write: &'a LogWrite) -> impl Iterator<Item = Self> {
        let LogWrite { install: _, truncate_from, entries, hard_state, compact } = write;
        (truncate_from.iter().map(|from| Self::Truncate { from: from.0 }))
            .chain(entries.iter().map(|(index, bytes)| Self::Entry { index: index.0, bytes }))
            .chain(hard_state.as_deref().map(Self::HardState))
            .chain(
                compact.iter().map(|(last, snapshot)| Self::Compact { through: last.0, snapshot }),
            )
    }

    pub(super) fn encode(changes: impl Iterator<Item = Self>) -> Vec<u8> {
        let mut group = Vec::new();
        for change in changes {
            let (kind, number, name, bytes): (u8, u64, &str, &[u8]) = match change {
                Self::Begin { version } => (0, version.into(), "", &[]),
                Self::Truncate { from } => (1, from, "", &[]),
                Self::Entry { index, bytes } => (2, index, "", bytes),
                Self::HardState(bytes) => (3, 0, "", bytes),
                Self::Compact { through, snapshot } => (4, through, "", snapshot),
                Self::Value { name, bytes } => (5, name.len() as u64, name, bytes),
            };
            let len = u32::try_from(name.len() + bytes.len()).expect("a record is far below 4 GiB");
            for part in
                [&[kind][..], &number.to_le_bytes(), &len.to_le_bytes(), name.as_bytes(), bytes]
            {
                group.extend_from_slice(part);
            }
        }
        group
    }

    /// The changes of a group. A malformed one is `None`, and the last.
    pub(super) fn decode(mut group: &'a [u8]) -> impl Iterator<Item = Option<Self>> {
        std::iter::from_fn(move || {
            let (change, rest) = (!group.is_empty()).then(|| Self::split_first(group))?.unzip();
            group = rest.unwrap_or_default();
            Some(change)
        })
    }

    fn split_first(group: &'a [u8]) -> Option<(Self, &'a [u8])> {
        let (kind, rest) = group.split_first()?;
        let (number, rest) = rest.split_first_chunk()?;
        let (len, rest) = rest.split_first_chunk()?;
        let (bytes, rest) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
        // Indexes are incremented.
        let number = Some(u64::from_le_bytes(*number)).filter(|it| *it < 1 << 63)?;
        let change = match kind {
            0 => Self::Begin { version: number.try_into().ok()? },
            1 => Self::Truncate { from: number },
            2 => Self::Entry { index: number, bytes },
            3 => Self::HardState(bytes),
            4 => Self::Compact { through: number, snapshot: bytes },
            5 => {
                let (name, bytes) = bytes.split_at_checked(number.try_into().ok()?)?;
                Self::Value { name: str::from_utf8(name).ok()?, bytes }
            }
            _ => return None,
        };
        Some((change, rest))
    }
}
