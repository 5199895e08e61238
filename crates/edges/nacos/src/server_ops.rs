//! Operations on the server itself, one file each.

mod cluster_nodes;
mod console_notice;
mod health_check;
mod loader;
pub(crate) mod members;
mod plugins;
mod probes;
mod server_list;
mod server_state;

pub(crate) use cluster_nodes::ClusterNodes;
pub(crate) use console_notice::ConsoleNotice;
pub(crate) use health_check::HealthCheck;
pub(crate) use loader::Loader;
pub(crate) use plugins::ShowPlugins;
pub(crate) use probes::Probe;
pub(crate) use server_list::ServerList;
pub(crate) use server_state::{NACOS_VERSION, ServerState};
