//! Quick tests of the `trine` binary. They need only 127.0.0.1, 256 open files and an ordinary
//! user. All other tests of real processes are in `../process`, which `cargo xtask system` runs.
#![allow(missing_docs, clippy::disallowed_methods)] // real processes need real time

mod audit_log;
mod cache_import;
mod cache_keys;
mod cache_removal;
mod conditions;
mod config_archives;
mod environments;
mod half_close;
#[path = "../harness/mod.rs"]
#[expect(dead_code, unused_imports, reason = "the tests in `../process` use the rest")]
mod harness;
mod hints;
mod keys;
mod lists;
mod old_data;
mod open_files;
mod partial_restore;
mod planes;
mod reload;
mod request_log;
mod saved_files;
mod secrets;
mod stored_login;
#[cfg(target_os = "linux")]
mod systemd;
mod troubleshooting;
mod typos;
mod user_text;
