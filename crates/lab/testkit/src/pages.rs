//! Damage to the B-tree in `tables.redb` that leaves every row intact.

const PAGE_BYTES: usize = 4096;
/// Page types, in the first byte of a page.
const LEAF: u8 = 1;
const BRANCH: u8 = 2;
/// A branch page has a header, the checksums of its children, and then the pointers to them.
const HEADER_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 16;
const POINTER_BYTES: usize = 8;

/// Finds bits whose flip makes a branch page point to the wrong leaf, so that rows with `marker` in
/// their keys disappear. Returns the offset and the bit for each branch above such rows, because
/// outdated pages look like those in use.
///
/// # Panics
/// If the file has no such bit.
#[must_use]
pub fn page_pointer_bits(file: &[u8], marker: &[u8]) -> Vec<(u64, u8)> {
    // Pages are numbered from the end of the file's header, which fills one page.
    let pages: Vec<&[u8]> = file.chunks_exact(PAGE_BYTES).skip(1).collect();
    let is_marked = |number: u64, kind: u8| {
        let page = pages.get(number as usize).filter(|page| page[0] == kind);
        page.is_some_and(|page| page.windows(marker.len()).any(|bytes| bytes == marker))
    };
    let mut bits = Vec::new();
    for (number, page) in (0..).zip(&pages).filter(|(number, _)| is_marked(*number, BRANCH)) {
        let children = usize::from(u16::from_le_bytes([page[2], page[3]])) + 1;
        // Starts in the middle, away from the leaves that other rows share.
        bits.extend((children / 2..children).find_map(|child| {
            let at = HEADER_BYTES + children * CHECKSUM_BYTES + child * POINTER_BYTES;
            let pointer = u64::from_le_bytes(*page.get(at..)?.first_chunk()?);
            let bit = (0..8).find(|bit| is_marked(pointer ^ (1 << bit), LEAF))?;
            is_marked(pointer, LEAF).then_some(((number + 1) * PAGE_BYTES as u64 + at as u64, bit))
        }));
    }
    assert!(!bits.is_empty(), "no branch page leads to these rows");
    bits
}
