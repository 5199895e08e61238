//! Integration tests of `slots`. A filter selects a module: `cargo test -p slots commands::`.

mod commands;
mod messages;
mod nodes_file;
mod route;
mod votes;
