//! Tests of what requests cost. They have a binary of their own, because its allocator counts.

mod expensive_entries;
mod routes;
mod scaling;
mod server;
