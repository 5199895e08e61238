//! Integration tests of `keyspace`. A filter selects a module: `cargo test -p keyspace effects::`.

mod common;
mod effects;
mod idle_keys;
mod laws;
mod log;
mod memory;
mod rights;
mod snapshots;
mod streams;
