//! Integration tests of `lab`. A filter selects a module: `cargo test -p lab comparison::`.

mod comparison;
mod playing;
mod sessions;
mod stories;
