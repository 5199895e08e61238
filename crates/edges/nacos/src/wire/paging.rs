//! Paging of lists.

use serde::Serialize;

/// JSON format of a page, common to most lists.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Page<T> {
    total_count: usize,
    page_number: usize,
    pages_available: usize,
    page_items: Vec<T>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Paging {
    /// Page number, starting at 1.
    pub(crate) number: usize,
    /// Entries per page. If the size is 0, the response contains only the total number of entries.
    pub(crate) size: usize,
}

impl Paging {
    /// Creates the paging parameters. Page number 0 is treated as 1.
    pub(crate) fn new(number: usize, size: usize) -> Self {
        Self { number: number.max(1), size }
    }

    /// Number of entries before the page.
    pub(crate) fn offset(self) -> usize {
        (self.number - 1).saturating_mul(self.size)
    }

    /// Entries of the page.
    pub(crate) fn of<T>(self, entries: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        entries.into_iter().skip(self.offset()).take(self.size)
    }

    /// Creates the page from its entries. `total_count` is the length of the whole list.
    pub(crate) fn page<T>(
        self,
        total_count: usize,
        entries: impl IntoIterator<Item = T>,
    ) -> Page<T> {
        Page {
            total_count,
            page_number: self.number,
            pages_available: if self.size == 0 { 0 } else { total_count.div_ceil(self.size) },
            page_items: entries.into_iter().collect(),
        }
    }
}
