//! Reads lists, which the server returns in pages.
//!
//! Pages can overlap and leave out items: Nacos pages its tables without `ORDER BY`, and an item
//! that is removed between two pages moves all later ones forward. So the distinct items are
//! counted. If they fall short of the reported total, the list is read again in a single page.

use super::{Error, Source, api::Call, connection::Response, json::Page};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;

/// Number of times that a list is read before it counts as incomplete.
const ATTEMPTS: usize = 4;
/// Normally, reading a list ends at the first empty page. A list with fewer items than this ends as
/// soon as its reported total is reached, because every known server returns such a short list in
/// one page.
const SHORT_LIST_ITEMS: usize = 10;
/// Maximum number of items in a list; `LIST_BYTES_MAX` limits its size. They stop a source that
/// returns pages forever, or more data than this machine should hold in memory.
const LIST_ITEMS_MAX: usize = 200_000;
const LIST_BYTES_MAX: usize = 1 << 30;

/// Item of a list.
pub(super) trait Listed: DeserializeOwned {
    /// Requested number of items in a page, at the first attempt. Servers may return fewer.
    const PAGE_ITEMS: usize = 100;

    type Key: Ord;

    /// Identifies the item. Its other fields can change between two pages.
    fn key(&self) -> Self::Key;
}

/// Pages that were read so far in one attempt.
struct List<T: Listed> {
    /// Items that no earlier page had. Equal keys within a page are separate rows of the server,
    /// such as two clients that have registered the same address, and its total counts both.
    items: Vec<T>,
    keys: BTreeSet<T::Key>,
    /// Keys of the most recent page.
    newest: Vec<T::Key>,
    /// Number of items in all pages, including the repeated ones.
    received: usize,
    pages: usize,
    bytes: usize,
    /// Highest total that a page has reported.
    total: usize,
}

impl Source {
    /// Reads all items of a list. Calls `progress` with the number of read items and the total.
    pub(super) async fn pages<T: Listed>(
        &self,
        call: &Call,
        query: &[(&str, &str)],
        mut progress: impl FnMut(usize, usize),
    ) -> Result<Vec<T>, Error> {
        let mut list = List::new();
        let mut page_items = T::PAGE_ITEMS;
        let mut attempt = 1;
        loop {
            let (number, size) = ((list.pages + 1).to_string(), page_items.to_string());
            let query = [query, &[("pageNo", &*number), ("pageSize", &*size)]].concat();
            let response = self.response(call, &query).await?;
            let has_ended = list.add(&response)?;
            let (found, total) = (list.items.len(), list.total);
            if !has_ended {
                progress(found, total.max(found + 1));
            } else if found >= total {
                return Ok(list.items);
            } else if attempt == ATTEMPTS {
                return Err(Error::Incomplete { location: response.location, found, total });
            } else {
                // Leaves room for items that are added meanwhile.
                page_items = total.saturating_mul(2).clamp(T::PAGE_ITEMS, LIST_ITEMS_MAX);
                attempt += 1;
                list = List::new();
            }
        }
    }
}

impl<T: Listed> List<T> {
    fn new() -> Self {
        Self {
            items: Vec::new(),
            keys: BTreeSet::new(),
            newest: Vec::new(),
            received: 0,
            pages: 0,
            bytes: 0,
            total: 0,
        }
    }

    /// Adds the next page, and returns whether the pages have ended. Usually, only an empty page
    /// shows that. A page with fewer items than requested need not be the last one, because servers
    /// limit the page size.
    fn add(&mut self, response: &Response) -> Result<bool, Error> {
        // Some versions answer a request for the page after the last one with an error or an empty
        // body.
        let is_behind_end = self.pages > 0 && self.received == self.total;
        if is_behind_end && (response.status >= 500 || response.body.is_empty()) {
            return Ok(true);
        }
        if self.pages > 0 && response.status != 200 {
            let why =
                format!("the list ends at page {} with status {}", self.pages, response.status);
            return Err(Error::Unreachable { location: response.location.clone(), why });
        }
        response.require_success()?;
        let Page { total, items } = response.data::<Page<T>>()?;
        self.total = self.total.max(total);
        let page = items.unwrap_or_default();
        let keys: Vec<T::Key> = page.iter().map(T::key).collect();
        // For short lists, Nacos 1.x ignores the page number and returns the whole list each time.
        if keys.is_empty() || keys == self.newest {
            return Ok(true);
        }
        self.received += page.len();
        self.pages += 1;
        self.bytes += response.body.len();
        if self.received > LIST_ITEMS_MAX || self.bytes > LIST_BYTES_MAX {
            let limits = format!("{LIST_ITEMS_MAX} items and {} MiB", LIST_BYTES_MAX >> 20);
            return Err(response.unexpected(&format!("the list exceeds the limit of {limits}")));
        }
        let known = self.items.len();
        self.items.extend(page.into_iter().filter(|item| !self.keys.contains(&item.key())));
        self.keys.extend(self.items[known..].iter().map(T::key));
        self.newest = keys;
        Ok(self.received < SHORT_LIST_ITEMS && self.received == self.total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    impl Listed for usize {
        type Key = Self;

        fn key(&self) -> Self {
            *self
        }
    }

    fn page(total: usize, items: impl IntoIterator<Item = usize>) -> Response {
        let items: Vec<usize> = items.into_iter().collect();
        Response::of(200, json!({"totalCount": total, "pageItems": items}).to_string())
    }

    /// Returns the number of found items, and the total that they must reach.
    fn read(pages: &[Response]) -> (usize, usize) {
        let mut list = List::<usize>::new();
        let end = pages.iter().position(|page| list.add(page).expect("a page"));
        assert_eq!(end, Some(pages.len() - 1), "the last page ends the list");
        (list.items.len(), list.total)
    }

    #[test]
    fn small_pages_and_low_totals_lose_no_item() {
        let pages = |total| [0..50, 50..100, 100..120, 0..0].map(|items| page(total, items));
        assert_eq!(read(&pages(120)), (120, 120));
        assert_eq!(read(&pages(100)), (120, 100));
        assert_eq!(read(&[page(100, 0..100), page(20, 100..120), page(0, [])]), (120, 100));
    }

    #[test]
    fn item_in_two_pages_counts_once() {
        assert_eq!(read(&[page(150, 0..100), page(150, 0..50), page(150, [])]), (100, 150));
        assert_eq!(read(&[page(200, 0..100), page(200, 0..100)]), (100, 200));
    }

    #[test]
    fn equal_items_in_one_page_count_twice() {
        assert_eq!(read(&[page(3, [1, 2, 2])]), (3, 3));
    }

    #[test]
    fn removal_between_pages_leaves_the_total_unreached() {
        assert_eq!(read(&[page(150, 0..100), page(149, 101..150), page(149, [])]), (149, 150));
        assert_eq!(read(&[page(101, 0..100), page(100, [])]), (100, 101));
        assert_eq!(read(&[page(3, [])]), (0, 3));
    }

    #[test]
    fn list_without_end_is_an_error() {
        let mut list = List::<usize>::new();
        let mut pages = (0..).step_by(1_000).map(|at| page(1_000_000_000, at..at + 1_000));
        let error = pages.find_map(|page| list.add(&page).err());
        assert!(error.expect("a limit").to_string().contains("exceeds the limit"));
    }

    #[test]
    fn failure_behind_a_confirmed_end_is_no_error() {
        for (total, is_complete) in [(10, true), (11, false)] {
            let mut list = List::<usize>::new();
            assert_eq!(list.add(&page(total, 0..10)), Ok(false));
            assert_eq!(list.add(&Response::of(500, "")).is_ok(), is_complete);
        }
    }
}
