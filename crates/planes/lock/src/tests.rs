//! Scripts, property tests and exhaustive schedules.

mod cluster;
mod formats;
mod laws;
mod schedules;
mod scripts;
