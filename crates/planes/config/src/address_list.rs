//! The addresses of a beta version.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::{fmt, ops::Deref, sync::Arc};

/// A comma-separated list as it was published. It has an index, because one listen request can
/// consult thousands of long lists. Only the text is stored and sent.
#[derive(Clone, PartialEq, Eq)]
pub struct AddressList(Arc<Indexed>);

#[derive(PartialEq, Eq)]
struct Indexed {
    text: Arc<str>,
    /// Start and end of each distinct address, in the order of the addresses.
    sorted: Box<[[u32; 2]]>,
}

impl AddressList {
    pub(crate) fn has(&self, address: &str) -> bool {
        self.0.sorted.binary_search_by(|span| slice(&self.0.text, *span).cmp(address)).is_ok()
    }
}

fn slice(text: &str, [start, end]: [u32; 2]) -> &str {
    &text[start as usize..end as usize]
}

fn index(text: &str) -> Box<[[u32; 2]]> {
    let mut spans = Vec::new();
    let mut offset = 0;
    // A list with more items is rejected later, and must not cost much until then.
    for item in text.split(',').take(crate::BETA_ADDRESSES_CHARS_MAX + 1) {
        let start = offset + item.len() - item.trim_start().len();
        let end = start + item.trim().len();
        spans.push([start, end].map(|at| u32::try_from(at).expect("no message has 4 GiB")));
        offset += item.len() + 1;
    }
    spans.sort_by_key(|span| slice(text, *span));
    spans.dedup_by_key(|span| slice(text, *span));
    spans.into()
}

impl<T: Into<Arc<str>>> From<T> for AddressList {
    fn from(text: T) -> Self {
        let text: Arc<str> = text.into();
        Self(Arc::new(Indexed { sorted: index(&text), text }))
    }
}

impl Deref for AddressList {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0.text
    }
}

impl fmt::Debug for AddressList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0.text, f)
    }
}

impl Serialize for AddressList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.text.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for AddressList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Arc::<str>::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::AddressList;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn index_finds_exactly_the_listed_addresses(text in "[12é, ]{0,20}", own in "[12é]{0,2}") {
            let is_listed = text.split(',').any(|listed| listed.trim() == own);
            prop_assert_eq!(AddressList::from(text.as_str()).has(&own), is_listed);
        }
    }
}
