//! A real process is killed repeatedly during writes.
#![allow(missing_docs, clippy::disallowed_methods)]

mod cache;
mod configs;
mod process;
