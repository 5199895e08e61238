//! Interpreter for the Lua scripts of Redis clients.
//!
//! A script runs on its own stack. [`Interpreter::resume`] returns when the script calls a command,
//! and regularly while the script computes. The caller runs the command and resumes the script with
//! the reply, or first serves other clients. So a script needs no thread, and the store needs no
//! callback.
//!
//! Parser and virtual machine are those of Lua 5.1, in C. Scripts see only the names that
//! `sandbox.lua` lists. Library functions that the input of a script could make unsafe, or slower
//! than one copy of a string, are written in Rust (`libraries`), and count their time and memory
//! (`budget`). `tests/reachable.txt` lists all that a script can reach.
//!
//! Only `vm` uses Lua's C API, and `cargo tidy` rejects `unsafe` in every other file.
#![deny(clippy::undocumented_unsafe_blocks)]

mod arguments;
mod budget;
mod engine;
mod error;
mod functions;
mod interpreter;
mod libraries;
mod random;
mod registration;
mod reply_to_lua;
mod sandbox;
mod surface;
mod value;
mod value_to_reply;
#[allow(unsafe_code)]
mod vm;

pub use budget::{MEMORY_BYTES_MIN, is_limit_error};
pub use interpreter::Interpreter;
pub use surface::{Clock, Declaration, Globals, Input, Invocation, LogLevel, Output, ScriptId};
