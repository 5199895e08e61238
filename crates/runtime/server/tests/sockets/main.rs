//! Integration tests of `server`. A filter selects a module: `cargo xtask system attacks::`.

mod attacks;
mod cluster;
mod nacos_sdk;
mod redis_rs;
mod udp;
