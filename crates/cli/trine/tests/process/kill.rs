//! A real process is killed repeatedly during writes.

mod cache;
mod configs;
mod process;
