//! The machine and the process: clocks, memory, files, load and disk space.

pub(crate) mod clock;
pub(crate) mod disk_capacity;
pub(crate) mod load;
pub(crate) mod load_report;
pub(crate) mod memory_limit;
pub(crate) mod open_files;
pub(crate) mod platform;
pub(crate) mod purge;
