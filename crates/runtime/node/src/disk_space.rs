//! Stops the growth of configs before the disks are full, so that deletes and purges can still
//! commit.
//!
//! Only the quorum matters. A minority may fill up: such a node then rejects writes itself, and
//! gives up the leadership.

/// A quarter of a disk is kept free, but no more than this. It takes the writes that are already
/// accepted, and the deletes.
const HEADROOM_BYTES_MAX: u64 = 256 << 20;

/// Free space on a disk of this size below which configs stop growing.
#[must_use]
pub fn disk_headroom(capacity_bytes: u64) -> u64 {
    (capacity_bytes / 4).min(HEADROOM_BYTES_MAX)
}

pub(crate) fn is_low(free_bytes: u64, capacity_bytes: u64) -> bool {
    free_bytes < disk_headroom(capacity_bytes)
}

/// Whether less than twice the headroom is left. Replicas fill up together, so a warning at
/// [`is_low`] would come too late.
pub(crate) fn is_filling(free_bytes: u64, capacity_bytes: u64) -> bool {
    is_low(free_bytes / 2, capacity_bytes)
}

/// Whether every quorum needs a disk that is low on space. Takes one item per voter, which is
/// `None` if it is silent.
pub(crate) fn quorum_needs_low_disk(are_low: &[Option<bool>]) -> bool {
    let with_room = are_low.iter().filter(|is_low| **is_low == Some(false)).count();
    are_low.contains(&Some(true)) && with_room <= are_low.len() / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headroom_is_a_quarter_of_a_small_disk() {
        assert!(is_low(63 << 20, 256 << 20));
        assert!(!is_low(64 << 20, 256 << 20));
        assert!(!is_low(256 << 20, 1 << 40));
    }

    #[test]
    fn low_disk_blocks_only_if_the_quorum_needs_it() {
        let low = Some(true);
        let room = Some(false);
        assert!(quorum_needs_low_disk(&[low]));
        assert!(quorum_needs_low_disk(&[room, low, low]));
        assert!(quorum_needs_low_disk(&[room, low, None]));
        assert!(!quorum_needs_low_disk(&[low, room, room]));
        assert!(!quorum_needs_low_disk(&[room, None, None]));
    }
}
