//! Tests of `slots` with real processes: `cargo xtask system stock::`.

mod stock;
