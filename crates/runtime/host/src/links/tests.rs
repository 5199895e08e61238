//! Tests with whole hosts in one process, linked by pipes instead of a network.

mod chaos;
mod junk;
mod low_disk;
pub(crate) mod net;
mod seeds;
mod several;
mod snapshots;
