//! Integration tests of `server`. A filter selects a module: `cargo test -p server attacks::`.

mod attacks;
mod cluster;
mod nacos_sdk;
mod redis_rs;
mod udp;
