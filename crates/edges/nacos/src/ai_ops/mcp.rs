//! MCP servers. Trine stores them in the same configs and services as Nacos, because gateways such
//! as Higress read these configs and services directly.
//!
//! | group | data id or service | content |
//! |---|---|---|
//! | `mcp-server-versions` | `ID-mcp-versions.json` | index: name, versions, latest version |
//! | `mcp-server` | `ID-VERSION-mcp-server.json` | specification, with a reference to the endpoint service |
//! | `mcp-tools`, `mcp-resources` | `ID-VERSION-mcp-tools.json`, `ID-VERSION-mcp-resources.json` | tools, resources |
//! | `mcp-endpoints` | `NAME::VERSION` | endpoints, unless the specification refers to another service |

pub(crate) mod endpoint;
pub(crate) mod list;
mod model;
pub(crate) mod publish;
pub(crate) mod query;
pub(crate) mod registry_api;
pub(crate) mod remove;
mod server;
