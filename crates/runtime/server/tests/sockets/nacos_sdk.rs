//! Tests with the unmodified official Rust SDK and a server in this process.
#![allow(clippy::disallowed_methods)]

mod config;
mod naming;
mod outage;
mod setup;
