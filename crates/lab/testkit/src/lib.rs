//! Conversation tests: text scripts with recorded output, virtual time and simulated links. For
//! development only.
//!
//! A script is a file in `tests/scripts` of its crate. Lines that begin with `> ` are steps, the
//! lines below a step are its exact output, and `#` begins a comment. A step such as `+20s` lets
//! time pass:
//!
//! ```text
//! # Over HTTP, an instance without beats is unhealthy after 15 s.
//! > register http web 10.0.0.1:80
//! publish web v2 10.0.0.1:80
//! done
//! > +20s
//! +15.000s
//! publish web v15000 10.0.0.1:80!
//! ```
//!
//! Each crate implements [`Subject`], which turns steps into inputs and prints outputs.
//! [`scripts!`] creates a test for every script:
//!
//! ```sh
//! cargo test -p naming beats                           # run tests/scripts/beats.txt
//! UPDATE_GOLDENFILES=1 cargo test -p naming beats      # record its present output; review the difference
//! ```
//!
//! To add a script, write its steps, list its name in `scripts!`, and record the output.
//!
//! [`Network`] carries messages between nodes. A test that also schedules timers and pauses keeps
//! all its events in an [`EventQueue`], and builds its links from [`Faults`], or from [`Pipe`] and
//! [`Cuts`].
//!
//! A random test takes its seeds from [`seeds()`], which prints the command that replays a failed
//! seed. A long test takes its size from [`cases()`] or [`thinned`].
//!
//! [`process`] starts real servers. Each listens on port 0, or on a port from [`reserve_port`].
//!
//! [`scaling`] has a case for every Redis command.
//!
//! [`Format`] checks encodings on disk and between nodes against recorded bytes in `tests/formats`.
#![forbid(unsafe_code)]

mod cases;
mod disk;
mod events;
mod format;
mod golden;
mod network;
mod pages;
mod ports;
pub mod process;
mod samples;
pub mod scaling;
mod script;
mod seeds;
mod tcp;
mod wait;

pub use cases::{cases, runs_all_cases, thinned};
pub use disk::{Tables, write_log};
pub use events::EventQueue;
pub use format::{Format, decode_row, encode_row};
pub use golden::golden;
pub use network::{Faults, Network};
pub use pages::page_pointer_bits;
pub use ports::{reserve_port, reserve_ports};
pub use samples::samples;
pub use script::{Subject, check, check_names, duration, run, transcript, unknown};
pub use seeds::{seed_bytes, seeds, seeds_are_overridden};
pub use tcp::{Cuts, Pipe, RETRANSMISSION};
pub use wait::Wait;
