//! Operations on the AI registry of Nacos 3: MCP servers and skills.
//!
//! The AI registry has no plane of its own. It stores its data as ordinary configs and services, so replication, history,
//! backups and permissions work as for any other config or service.

mod capabilities;
mod commit;
mod mcp;
mod search;
mod skills;
mod store;

pub(crate) use capabilities::ShowCapabilities;
pub(crate) use mcp::{
    ChangeMcpEndpoint, ListMcpServers, PublishMcpServer, QueryMcpServer, ReadMcpRegistry,
    RemoveMcpServer,
};
pub(crate) use skills::{DownloadSkill, EditSkill, ShowSkills, UploadSkill};
