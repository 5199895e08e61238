//! Integration tests of `lab`. A filter selects a module: `cargo xtask sim comparison::`.

mod comparison;
mod playing;
mod sessions;
mod stories;
mod traffic;
