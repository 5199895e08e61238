//! Limits the work and the memory for the comparisons of one request.

use super::Pair;
use syntax::{Format, Keys};

/// Maximum size of all contents together, in bytes. Contents that exceed the limit are not
/// compared.
const CONTENT_BYTES_MAX: usize = 8 << 20;
/// Memory for the keys of all contents, in bytes. Once it is spent, further contents are compared
/// by line.
const KEY_BYTES_MAX: usize = 32 << 20;
/// A scan keeps no results, so it may read this many times more.
const SCAN_FACTOR: usize = 4;
/// Maximum number of lines in all contents that are compared by line. Contents that exceed the
/// limit are not compared.
const LINES_MAX: usize = 1_000_000;
/// Maximum number of lines between the first and the last difference of all contents. For contents
/// that exceed the limit, all lines between the first and the last difference are reported as
/// removed and added.
const ALIGNED_LINES_MAX: usize = 100_000;

/// Remaining work and memory for the comparisons of one request.
#[derive(Debug)]
pub(crate) struct Budget {
    content_bytes: usize,
    key_bytes: usize,
    lines: usize,
    aligned_lines: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            content_bytes: CONTENT_BYTES_MAX,
            key_bytes: KEY_BYTES_MAX,
            lines: LINES_MAX,
            aligned_lines: ALIGNED_LINES_MAX,
        }
    }
}

/// Each `take` method returns `None`, and takes nothing, if the remaining amount is too small.
impl Budget {
    /// The budget for finding out which configs of two namespaces fold.
    pub(crate) fn for_scan() -> Self {
        Self {
            content_bytes: SCAN_FACTOR * CONTENT_BYTES_MAX,
            key_bytes: SCAN_FACTOR * KEY_BYTES_MAX,
            lines: LINES_MAX,
            // Texts differ or not, however their lines are aligned.
            aligned_lines: 0,
        }
    }

    /// The largest share that is spent of any amount, from 0 to 1.
    pub(crate) fn spent_share_of(&self, full: &Self) -> f64 {
        let amounts = |it: &Self| [it.content_bytes, it.key_bytes, it.lines];
        let shares = amounts(self).into_iter().zip(amounts(full));
        shares.map(|(left, full)| (full - left) as f64 / full as f64).fold(0.0, f64::max)
    }

    /// The keys of a content, or the reason why they cannot be read.
    pub(super) fn read_keys<'a>(
        &mut self,
        format: Format,
        text: &'a str,
    ) -> Result<Keys<'a>, String> {
        if self.key_bytes == 0 {
            return Err("the configs of this request have too many keys".to_owned());
        }
        let keys = format.keys(text);
        let cost = keys.as_ref().map_or_else(syntax::Error::memory, Keys::memory);
        self.key_bytes = self.key_bytes.saturating_sub(cost);
        keys.map_err(|error| error.to_string())
    }

    pub(crate) fn take_contents(&mut self, pair: Pair<'_>) -> Option<()> {
        let [before, after] = pair.texts();
        take(&mut self.content_bytes, before.len() + after.len())
    }

    pub(super) fn take_lines(&mut self, count: usize) -> Option<()> {
        take(&mut self.lines, count)
    }

    pub(super) fn take_aligned_lines(&mut self, count: usize) -> Option<()> {
        take(&mut self.aligned_lines, count)
    }
}

fn take(left: &mut usize, amount: usize) -> Option<()> {
    *left = left.checked_sub(amount)?;
    Some(())
}
