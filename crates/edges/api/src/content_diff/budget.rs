//! Limits the work and the memory for the comparisons of one request.

/// Maximum size of all contents together, in bytes. Contents that exceed the limit are not
/// compared.
const CONTENT_BYTES_MAX: usize = 8 << 20;
/// Maximum memory for the keys of all contents, in bytes. Each key costs [`KEY_COST`] plus the
/// length of its path. Contents that exceed the limit are compared by line.
const KEY_BYTES_MAX: usize = 8 << 20;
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

/// Each method returns `None`, and takes nothing, if the remaining amount is too small.
impl Budget {
    pub(super) fn take_content(&mut self, bytes: usize) -> Option<()> {
        take(&mut self.content_bytes, bytes)
    }

    /// Takes memory that a parser needs to find keys.
    pub(super) fn take_parser_memory(&mut self, bytes: usize) -> Option<()> {
        take(&mut self.key_bytes, bytes)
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
