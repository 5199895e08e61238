//! Counts messages by type.

/// Types of messages, with their names in `CLUSTER INFO`. The index is the number of the type.
pub const NAMES: [&str; 11] = [
    "ping",
    "pong",
    "meet",
    "fail",
    "publish",
    "auth-req",
    "auth-ack",
    "update",
    "mfstart",
    "module",
    "publishshard",
];

#[derive(Clone, Debug, Default)]
pub struct Traffic {
    pub sent: [u64; NAMES.len()],
    pub received: [u64; NAMES.len()],
}

impl Traffic {
    pub fn count(counts: &mut [u64], kind: u16) {
        if let Some(count) = counts.get_mut(usize::from(kind)) {
            *count += 1;
        }
    }
}
