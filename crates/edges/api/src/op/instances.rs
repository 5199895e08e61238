//! Operations on the instances of a service.

pub(crate) mod beat;
pub(crate) mod delete;
pub(crate) mod drain;
pub(crate) mod drains;
pub(crate) mod explain;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod patch;
pub(crate) mod put;
pub(crate) mod search;
