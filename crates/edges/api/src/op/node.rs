//! Operations on a single node.

pub(crate) mod health;
pub(crate) mod node_read;
pub(crate) mod openapi_get;
pub(crate) mod reload;
pub(crate) mod status;
