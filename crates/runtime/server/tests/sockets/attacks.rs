//! Attacks on a running server. After each one, the node is alive, a normal client is served, and
//! no resources are leaked.
#![allow(clippy::disallowed_methods)]

mod archives;
mod bodies;
mod cache;
mod cache_users;
mod connections;
mod floods;
mod grpc;
pub mod grpc_client;
mod guesses;
mod heads;
mod junk;
mod limits;
mod logins;
mod long_queries;
mod paths;
mod peers;
mod raw_client;
mod revocations;
mod setup;
mod shutdown;
mod slow_readers;
mod streams;
mod tls;
mod tokens;
mod web_pages;
