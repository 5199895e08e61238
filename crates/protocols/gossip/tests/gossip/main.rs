//! Tests with several nodes: scripts, properties, encoding, and measurements compared with theory.
#![forbid(unsafe_code)]

mod bytes;
mod laws;
mod measures;
mod network;
mod oracle;
mod scripts;
mod theory;
