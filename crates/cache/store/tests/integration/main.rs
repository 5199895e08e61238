//! Integration tests of `store`. A filter selects a module: `cargo test -p store conversations::`.

mod conversations;
mod manual;
