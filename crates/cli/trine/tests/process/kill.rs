//! A real process is killed repeatedly during writes.

pub mod cache;
mod configs;
