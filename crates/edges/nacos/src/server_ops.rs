//! Operations on the server itself, one file each.

pub(crate) mod cluster_nodes;
pub(crate) mod console_notice;
pub(crate) mod health_check;
pub(crate) mod loader;
pub(crate) mod members;
pub(crate) mod plugins;
pub(crate) mod probes;
pub(crate) mod server_list;
pub(crate) mod server_state;
