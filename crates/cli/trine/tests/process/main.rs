//! Tests of the `trine` binary, in real processes. They are one program, because each program takes
//! long to link. A filter selects a module: `cargo xtask system kill::`. With `CONSENSUS=paxos` or
//! `CONSENSUS=zab` in the environment, the servers run that engine.
#![allow(missing_docs, clippy::disallowed_methods)] // real processes need real time

mod allocator;
mod audit_lines;
mod cluster;
mod command_line;
#[path = "../harness/mod.rs"]
mod harness;
mod import;
mod init;
mod kill;
mod lab;
mod lifecycle;
mod migrate;
mod password_reset;
mod redis_cluster;
mod replication;
mod review;
mod tls;
