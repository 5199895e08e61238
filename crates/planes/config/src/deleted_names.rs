//! The names of all configs that were ever deleted, as a Bloom filter.
//!
//! A filter never forgets a name, and its size is fixed. In return, it claims some names that were
//! never added: about one in 500,000 after 10,000 names, and one in 100 after 100,000. Such a
//! config is merely reported as deleted, as it is in Nacos.
//!
//! The sizes and the hash are part of the format, because the pages are replicated rows.

use crate::{ConfigKey, format::rows};
use md5::{Digest, Md5};
use std::{collections::BTreeMap, sync::Arc};

/// Size of each of the 256 pages. All bits of a name are in one page, so that adding it changes one
/// row.
pub(crate) const PAGE_BYTES: usize = 512;
const BITS_PER_NAME: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Page {
    pub number: u8,
    pub bits: [u8; PAGE_BYTES],
}

impl Page {
    /// The page of a filter that contains only this name.
    pub fn of(key: &ConfigKey) -> Self {
        let hash = Md5::digest(rows::entry_key(key));
        let mut bits = [0; PAGE_BYTES];
        for pair in hash[1..].chunks(2).take(BITS_PER_NAME) {
            let bit = usize::from(u16::from_be_bytes([pair[0], pair[1]])) % (8 * PAGE_BYTES);
            bits[bit / 8] |= 1 << (bit % 8);
        }
        Self { number: hash[0], bits }
    }
}

/// A set of names that only grows. Clones share their pages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeletedNames(BTreeMap<u8, Arc<Page>>);

impl DeletedNames {
    /// False only if this name was never added.
    #[must_use]
    pub fn may_contain(&self, key: &ConfigKey) -> bool {
        self.covers(&Page::of(key))
    }

    /// Adds the names in a page. Returns the resulting page, if it has changed.
    pub(crate) fn merge(&mut self, mut page: Page) -> Option<Arc<Page>> {
        if self.covers(&page) {
            return None;
        }
        if let Some(own) = self.0.get(&page.number) {
            for (byte, own_byte) in page.bits.iter_mut().zip(own.bits) {
                *byte |= own_byte;
            }
        }
        let page = Arc::new(page);
        self.0.insert(page.number, Arc::clone(&page));
        Some(page)
    }

    fn covers(&self, page: &Page) -> bool {
        let Some(own) = self.0.get(&page.number) else { return false };
        own.bits.iter().zip(page.bits).all(|(own_byte, byte)| own_byte & byte == byte)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_forgets_no_name_and_claims_few() {
        let key = |number: u32| ConfigKey {
            namespace: "n".into(),
            group: "g".into(),
            data_id: number.to_string().into(),
        };
        let mut names = DeletedNames::default();
        for number in 0..10_000 {
            names.merge(Page::of(&key(number)));
        }
        let claimed = (0..20_000).filter(|number| names.may_contain(&key(*number)));
        assert!(claimed.eq(0..10_000));
    }
}
