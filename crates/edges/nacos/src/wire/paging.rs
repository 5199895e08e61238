//! Paging of lists, and their limits.
//!
//! A response has all entries that the client asked for, or is an error. Scripts ask for one large
//! page, and would take a shortened page for the whole list.

use super::{
    error::ApiError,
    response::{self, Response},
};
use http::StatusCode;
use serde::Serialize;
use std::io;

/// Maximum number of entries in one response.
pub(crate) const LIST_ENTRIES_MAX: usize = 100_000;
/// Maximum size of a list in one response.
const LIST_BYTES_MAX: usize = 64 << 20;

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
    /// The whole list as one page.
    pub(crate) const ALL: Self = Self { number: 1, size: usize::MAX };

    /// Creates the paging parameters. Page number 0 is treated as 1.
    pub(crate) fn new(number: usize, size: usize) -> Self {
        Self { number: number.max(1), size }
    }

    /// Number of entries before the page.
    pub(crate) fn offset(self) -> usize {
        (self.number - 1).saturating_mul(self.size)
    }

    /// Reads the page with `find`, which takes an offset and a maximum number of entries.
    pub(crate) fn read<T>(
        self,
        find: impl FnOnce(usize, usize) -> edge::Page<T>,
    ) -> Result<edge::Page<T>, ApiError> {
        let page = find(self.offset(), self.size.min(LIST_ENTRIES_MAX + 1));
        if page.items.len() > LIST_ENTRIES_MAX {
            return Err(too_long(LIST_ENTRIES_MAX, "entries", SMALLER_PAGES));
        }
        Ok(page)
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

const SMALLER_PAGES: &str = "read it in smaller pages";

/// Error for a list that does not fit into one response.
pub(crate) fn too_long(limit: usize, unit: &str, advice: &str) -> ApiError {
    let text = format!("the list reaches the limit of {limit} {unit} in one response: {advice}");
    ApiError::caused(text).at_limit(edge::limits::OUTPUT)
}

/// Checks the size of a list before it is encoded.
pub(crate) fn check_bytes(bytes: usize) -> Result<(), ApiError> {
    if bytes > LIST_BYTES_MAX { Err(too_large()) } else { Ok(()) }
}

fn too_large() -> ApiError {
    too_long(LIST_BYTES_MAX, "bytes", SMALLER_PAGES)
}

/// Encodes a list as JSON, and stops as soon as it is too large.
pub(crate) fn encode(
    content_type: &'static str,
    list: &impl Serialize,
) -> Result<Response, ApiError> {
    let mut body = ListBody(Vec::new());
    serde_json::to_writer(&mut body, list).map_err(|_| too_large())?;
    Ok(Response::Http(response::http(StatusCode::OK, Some(content_type), body.0)))
}

/// A buffer of at most `LIST_BYTES_MAX`.
struct ListBody(Vec<u8>);

impl io::Write for ListBody {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > LIST_BYTES_MAX {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_with_too_many_entries_is_an_error() {
        let read = |paging: Paging, count| {
            let find =
                |offset, limit| edge::Page { count, items: (offset..count).take(limit).collect() };
            paging.read(find).map(|page| page.items.len()).ok()
        };
        assert_eq!(read(Paging::ALL, LIST_ENTRIES_MAX), Some(LIST_ENTRIES_MAX));
        assert_eq!(read(Paging::ALL, LIST_ENTRIES_MAX + 1), None);
        assert_eq!(read(Paging::new(2, 200_000), 200_003), Some(3));
    }

    #[test]
    fn page_with_too_many_bytes_is_an_error() {
        let entry = serde_json::value::to_raw_value(&"x".repeat(LIST_BYTES_MAX / 64)).unwrap();
        assert!(encode(response::JSON, &vec![&entry; 63]).is_ok());
        assert_eq!(encode(response::JSON, &vec![&entry; 64]).err(), Some(too_large()));
    }
}
