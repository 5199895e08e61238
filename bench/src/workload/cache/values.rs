//! Values that look random, but follow from a number. So each reply can be verified without a copy
//! of the data.

use std::fmt::Display;

/// A recent Unix time in milliseconds.
pub(super) const TIME_MS: u64 = 1_790_000_000_000;

pub(super) fn scramble(number: u64) -> u64 {
    xxhash_rust::xxh3::xxh3_64(&number.to_le_bytes())
}

/// Text of this length, without spaces. It is never a number.
pub(super) fn text(seed: u64, bytes: u64) -> String {
    let bytes = bytes as usize;
    let word = format!("v{:016x}", scramble(seed));
    let mut text = word.repeat(bytes.div_ceil(word.len()));
    text.truncate(bytes);
    text
}

/// Joins the arguments of a command.
pub(super) fn words(items: impl IntoIterator<Item = impl Display>) -> String {
    Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(" ")
}
