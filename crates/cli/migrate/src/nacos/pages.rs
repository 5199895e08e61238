//! Reads lists, which the server returns in pages.

use super::{Error, Source, api::Call, connection::Response, json::Page};
use serde::de::DeserializeOwned;

/// Requested number of items in a page. Servers may return fewer.
const PAGE_ITEMS: usize = 100;
/// Normally, reading a list ends at the first empty page. A list with fewer items than this ends as
/// soon as its reported total is reached, because every known server returns such a short list in
/// one page.
const SHORT_LIST_ITEMS: usize = 10;
/// Maximum number of items in a list; `LIST_BYTES_MAX` limits its size. They stop a source that
/// returns pages forever, or more data than this machine should hold in memory.
const LIST_ITEMS_MAX: usize = 200_000;
const LIST_BYTES_MAX: usize = 1 << 30;

/// Pages that were read so far.
struct List<T> {
    items: Vec<T>,
    /// Index in `items` at which the most recent page begins.
    newest_at: usize,
    pages: usize,
    bytes: usize,
    /// Total number of items that the server reports. `None` if the pages have reported different
    /// totals.
    total: Option<usize>,
}

impl Source {
    /// Reads all pages of a list. Calls `progress` with the number of read items and the total.
    pub(super) async fn pages<T: DeserializeOwned + PartialEq>(
        &self,
        call: &Call,
        query: &[(&str, &str)],
        mut progress: impl FnMut(usize, usize),
    ) -> Result<Vec<T>, Error> {
        let (mut list, page_size) = (List::new(), PAGE_ITEMS.to_string());
        loop {
            let number = (list.pages + 1).to_string();
            let mut query = query.to_vec();
            query.extend([("pageNo", &*number), ("pageSize", &*page_size)]);
            if list.add(&self.response(call, &query).await?)? {
                return Ok(list.items);
            }
            let done = list.items.len();
            progress(done, list.total.unwrap_or(0).max(done + 1));
        }
    }
}

impl<T: DeserializeOwned + PartialEq> List<T> {
    fn new() -> Self {
        Self { items: Vec::new(), newest_at: 0, pages: 0, bytes: 0, total: None }
    }

    /// Adds the next page, and returns whether the list is complete. Usually, only an empty page
    /// shows that. A page with fewer items than requested need not be the last one, because servers
    /// limit the page size.
    fn add(&mut self, response: &Response) -> Result<bool, Error> {
        let is_confirmed = self.total == Some(self.items.len());
        // Some versions answer a request for the page after the last one with an error or an empty
        // body.
        if self.pages > 0 && is_confirmed && (response.status >= 500 || response.body.is_empty()) {
            return Ok(true);
        }
        if self.pages > 0 && response.status != 200 {
            let why =
                format!("the list ends at page {} with status {}", self.pages, response.status);
            return Err(Error::Unreachable { location: response.location.clone(), why });
        }
        response.require_success()?;
        let Page { total, items } = response.data::<Page<T>>()?;
        let page = items.unwrap_or_default();
        if page.is_empty() {
            let is_strange = self.pages == 0 && total > 0;
            let why = format!("the list has {total} items, but its first page has none");
            return if is_strange { Err(response.unexpected(&why)) } else { Ok(true) };
        }
        if page == self.items[self.newest_at..] {
            // The page repeats the previous one. For short lists, Nacos 1.x ignores the page number
            // and returns the whole list each time.
            let why = "the server returns the same page again, so the list is incomplete";
            return if is_confirmed { Ok(true) } else { Err(response.unexpected(why)) };
        }
        self.newest_at = self.items.len();
        self.items.extend(page);
        self.total = Some(total).filter(|_| self.pages == 0 || self.total == Some(total));
        self.pages += 1;
        self.bytes += response.body.len();
        if self.items.len() > LIST_ITEMS_MAX || self.bytes > LIST_BYTES_MAX {
            let limits = format!("{LIST_ITEMS_MAX} items and {} MiB", LIST_BYTES_MAX >> 20);
            return Err(response.unexpected(&format!("the list exceeds the limit of {limits}")));
        }
        let is_short = self.items.len() < SHORT_LIST_ITEMS;
        Ok(is_short && self.total == Some(self.items.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Reads 120 items from a server that returns at most `cap` items per page. `total` computes
    /// the reported `totalCount` from the page number and the page's length. Returns the numbers of
    /// items and of pages read.
    fn read(cap: usize, total: impl Fn(usize, usize) -> usize) -> Result<(usize, usize), Error> {
        let mut list = List::<usize>::new();
        for page in 0.. {
            let items: Vec<usize> = (0..120).skip(page * cap).take(cap).collect();
            let body = json!({"totalCount": total(page, items.len()), "pageItems": items});
            if list.add(&Response::of(200, body.to_string()))? {
                return Ok((list.items.len(), page + 1));
            }
        }
        unreachable!("the list ends")
    }

    #[test]
    fn small_pages_and_wrong_totals_lose_no_item() {
        assert_eq!(read(100, |_, _| 120), Ok((120, 3)));
        assert_eq!(read(50, |_, _| 120), Ok((120, 4)));
        assert_eq!(read(50, |_, _| 1_000), Ok((120, 4)));
        assert_eq!(read(50, |_, _| 100), Ok((120, 4)), "the total is wrong");
        assert_eq!(read(100, |_, found| found), Ok((120, 3)), "the total is that of the page");
        assert_eq!(read(60, |page, _| 121 - page), Ok((120, 3)), "an item was removed meanwhile");
    }

    #[test]
    fn list_without_end_is_an_error() {
        let page = |first: usize| {
            let items: Vec<usize> = (first..first + 1_000).collect();
            Response::of(200, json!({"count": 1_000_000_000, "list": items}).to_string())
        };
        let mut list = List::<usize>::new();
        let error = (0..).find_map(|number| list.add(&page(number * 1_000)).err());
        assert!(error.expect("a limit").to_string().contains("exceeds the limit"));
        let mut list = List::<usize>::new();
        assert_eq!(list.add(&page(0)), Ok(false));
        assert!(list.add(&page(0)).is_err(), "the same page again");
    }

    #[test]
    fn failure_behind_a_confirmed_end_is_no_error() {
        let page = |total: usize| {
            let items: Vec<usize> = (0..10).collect();
            Response::of(200, json!({"totalCount": total, "pageItems": items}).to_string())
        };
        for (total, is_complete) in [(10, true), (11, false)] {
            let mut list = List::<usize>::new();
            assert_eq!(list.add(&page(total)), Ok(false));
            assert_eq!(list.add(&Response::of(500, "")).is_ok(), is_complete);
        }
        let mut list = List::<usize>::new();
        let empty = Response::of(200, r#"{"totalCount": 3, "pageItems": []}"#);
        assert!(list.add(&empty).is_err(), "a list of three items is not empty");
    }
}
