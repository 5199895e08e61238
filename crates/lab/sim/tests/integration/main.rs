//! Integration tests of `sim`. A filter selects a module: `cargo test -p sim bad_disk_in_cluster::`.

mod auto;
mod bad_disk_in_cluster;
mod bad_disks;
mod bootstrap;
mod broken_links;
mod cache_auto;
mod cache_busy;
mod cache_cluster;
mod cache_disk;
mod cache_large_move;
mod cache_moves;
mod cache_switch;
mod cluster_seeds;
mod common;
mod crash_sweep;
mod explain;
mod gray_failures;
mod planted_bugs;
mod planted_peers;
mod regressions;
mod rollouts;
mod scenarios;
mod seeds;
mod two_processes;
mod wrong_answers;
