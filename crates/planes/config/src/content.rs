//! Config content as carried in a request, with its precomputed md5.

use crate::{Details, StampedContent, config::md5_hex};
use std::{fmt, ops::Deref, sync::Arc};

/// Text of a config in a request, with its md5. The session computes the md5 on its own thread,
/// because hashing 10 MiB takes 20 ms. Hashing in `Config::step` would delay all other requests.
#[derive(Clone, PartialEq, Eq)]
pub struct Content {
    text: Arc<str>,
    md5: Arc<str>,
    is_blank: bool,
}

impl Content {
    #[must_use]
    pub fn new(text: Arc<str>) -> Self {
        let (md5, is_blank) = (md5_hex(&text).into(), text.trim().is_empty());
        Self { text, md5, is_blank }
    }

    #[must_use]
    pub fn text(&self) -> &Arc<str> {
        &self.text
    }

    /// A blank text becomes empty, so that the plane can reject it without reading it.
    pub(crate) fn stamp(self, details: Details) -> StampedContent {
        let content = if self.is_blank { Arc::default() } else { self.text };
        StampedContent { content, md5: self.md5, details: Box::new(details) }
    }
}

impl From<Arc<str>> for Content {
    fn from(text: Arc<str>) -> Self {
        Self::new(text)
    }
}

impl From<&str> for Content {
    fn from(text: &str) -> Self {
        Self::new(text.into())
    }
}

impl Deref for Content {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}
