//! Reads the data of a Nacos server, and compares it with the data of a Trine cluster.
//!
//! The source and the target are each read into an [`Inventory`]. [`compare`] lists the items that
//! are missing or different in the target. The command line shows this list as the plan, copies the
//! items through the target's API, and compares again. The last comparison verifies the copy, and a
//! second run changes nothing.
//!
//! ```text
//!  nacos::Source (a running server) ─┐
//!  dump::read (its database) ────────┴─► Inventory ─┐
//!                                                   ├─► compare ─► differences
//!  the API of the target ──────────────► Inventory ─┘
//! ```
//!
//! The server does not use this crate.
#![forbid(unsafe_code)]

mod compare;
pub mod dump;
mod history;
mod inventory;
pub mod nacos;
pub mod order;
mod parallel;
mod rights;

pub use compare::{Difference, Item, State, compare};
pub use inventory::{
    Config, Gap, Grant, GrayVersion, HealthCheck, Inventory, RolePermission, Service, User,
};
pub use parallel::in_parallel;
