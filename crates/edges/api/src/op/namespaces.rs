//! Operations on namespaces.

pub(crate) mod consistency;
pub(crate) mod delete;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod protection;
pub(crate) mod put;
