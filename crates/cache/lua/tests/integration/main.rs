//! Integration tests of `lua`. A filter selects a module: `cargo test -p lua attacks::`.

mod attacks;
