//! The ids under which replicas know a stream: `master_replid` and `master_replid2` in Redis.

use std::mem;

#[derive(Debug)]
pub(super) struct StreamIds {
    present: String,
    former: Option<(String, u64)>,
}

impl StreamIds {
    /// A stream that continues no other one. An id has 40 hexadecimal digits.
    pub fn new(id: String) -> Self {
        Self { present: id, former: None }
    }

    pub fn present(&self) -> &str {
        &self.present
    }

    /// The previous id, and the offset up to which it is valid.
    pub fn former(&self) -> Option<(&str, u64)> {
        self.former.as_ref().map(|(id, end)| (id.as_str(), *end))
    }

    /// Continues under a new id. The present one stays valid up to `offset`.
    pub fn branch(&mut self, id: String, offset: u64) {
        self.former = Some((mem::replace(&mut self.present, id), offset));
    }

    /// Replaces a present id that no replica has learned yet.
    pub fn rename(&mut self, id: String) {
        self.present = id;
    }

    /// Whether the stream `id` up to `offset` is a part of this stream's history.
    pub fn includes(&self, id: &[u8], offset: u64) -> bool {
        id == self.present.as_bytes()
            || self.former().is_some_and(|(former, end)| id == former.as_bytes() && offset <= end)
    }
}
