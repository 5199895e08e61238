//! Operations on the AI registry of Nacos 3: MCP servers, A2A agent cards and skills.
//!
//! The AI registry has no plane of its own. It stores its data as ordinary configs and services, so
//! replication, history, backups and permissions work as for any other config or service.

pub(crate) mod a2a;
pub(crate) mod capabilities;
mod commit;
mod endpoint;
pub(crate) mod mcp;
mod search;
pub(crate) mod skills;
mod store;
