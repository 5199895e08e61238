//! Common code of the fuzz targets in `src/bin`: complete hosts on one thread, with simulated time,
//! disk and clients.
//!
//! A target passes bytes to an interface that clients, peers or a damaged disk can reach, and runs
//! everything behind it: a request is parsed, authorized, processed by the node, written and
//! answered. The requirements are the same everywhere: no panic (not even one that a host would
//! catch), no more memory or time than `run` allows, and the guarantees of the interface, which the
//! target asserts.
#![forbid(unsafe_code)]

mod disk;
mod engines;
mod kept;
mod lone_node;
mod machine;
mod replies;

pub use disk::ModelDisk;
pub use engines::play_engine;
pub use kept::{with_machine, with_stoppable_machine};
pub use lone_node::LoneNode;
pub use machine::{ADMINISTRATOR, Machine, check_http, check_unary, payload};
pub use replies::replies;

/// Splits an input at each separator.
pub fn parts<'a>(data: &'a [u8], separator: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
    let mut rest = Some(data);
    std::iter::from_fn(move || {
        let here = rest?;
        let at = here.windows(separator.len()).position(|window| window == separator);
        let (part, after) = match at {
            Some(at) => (&here[..at], Some(&here[at + separator.len()..])),
            None => (here, None),
        };
        rest = after;
        Some(part)
    })
}

/// Encodes one record for [`records`].
///
/// # Panics
/// If `bytes` is too long for the length field.
#[must_use]
pub fn record(kind: u8, bytes: &[u8]) -> Vec<u8> {
    let len = u16::try_from(bytes.len()).expect("seeds are short").to_le_bytes();
    [&[kind], &len[..], bytes].concat()
}

/// Splits an input into records: one byte for the kind, two for the length (little endian), then
/// the content. The last record may be incomplete.
pub fn records(mut data: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let ([kind, low, high], rest) = data.split_first_chunk()?;
        let len = usize::from(u16::from_le_bytes([*low, *high])).min(rest.len());
        let (record, after) = rest.split_at(len);
        data = after;
        Some((*kind, record))
    })
}
