//! The log of a store: the effects of its commands, in the format that Redis uses for replicas and
//! append-only files.
//!
//! An effect is a command that reproduces a change. It is replayed on a replica, after a restart,
//! or on the new owner of a slot. Expiry times in effects are absolute. If one command, script or
//! transaction has several effects, they are enclosed in `MULTI` and `EXEC`, so that a reader
//! applies all of them or none.

mod effects;
mod reader;

pub(crate) use effects::Effects;
pub use effects::write_command;
pub use reader::{LogError, LogReader, command_len, read_command};
