//! The parts of a login that need the network or the disk.

pub(crate) mod known_addresses;
pub(crate) mod password_reset;
pub(crate) mod providers;
