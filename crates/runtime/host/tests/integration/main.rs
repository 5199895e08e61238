//! Tests of what requests cost and record. They have a binary of their own, because its allocator
//! counts.

mod ageing;
mod audit_log;
mod config_import;
mod encrypted_configs;
mod expensive_entries;
mod large_lists;
mod read_costs;
mod review;
mod routes;
mod scaling;
mod server;
mod work_lanes;
