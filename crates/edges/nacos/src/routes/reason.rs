//! Error texts for the calls of the Nacos API that Trine refuses. Each text gives the client the
//! reason and, if there is one, the alternative in Trine.

pub(super) const AI_IMPORT: &str = "the server does not connect to addresses that a request names; send the tools as `toolSpecification`";
pub(crate) const AI_KINDS: &str = "the AI registry of Trine has MCP servers, skills and, over gRPC only, A2A cards, but no prompts, other agent APIs, agent specs, pipelines or imports; store such data as configs";
pub(crate) const AI_LIFECYCLE: &str = "there are no drafts, reviews, labels, scopes or imports of MCP servers; create or update a version, which is online at once, and read the server for its versions";
pub(super) const AI_SEARCH: &str =
    "there is no search by keywords; use `list` of the admin API, or `/nacos/v0/servers`";
pub(super) const CLIENT_METRICS: &str = "the server does not query the caches of clients; the listeners of a config show the md5 of each client";
pub(super) const COPILOT: &str = "Trine has no assistant, and sends no data to a language model";
pub(super) const ID_GENERATORS: &str =
    "ids are indexes of the replicated log, so there are no id generators";
pub(super) const JRAFT: &str =
    "Trine does not use JRaft; manage leader and members with `trine cluster`";
pub(super) const LOCAL_CACHE: &str =
    "each node reads its own replica of the configs, so there is no cache to refresh";
pub(super) const LOG_LEVEL: &str =
    "Trine has no Java loggers; set `log.level` and reload the settings";
pub(super) const MCP_HEARTBEATS: &str = "these heartbeats name only a client, and Trine tracks HTTP registrations by service and address; use gRPC, the default of the SDK (`nacosAiMcpTransportMode=grpc`), or register an instance in the `serviceRef` of the MCP server with `/nacos/v3/client/ns/instance`";
pub(super) const MEMBERS: &str =
    "members change through the replicated log; add and remove them with `trine cluster`";
pub(super) const PLUGINS: &str = "Trine has no plugins; its features are turned on by settings";
pub(super) const PUSH_STATE: &str = "the counters of pushes are in `/metrics`";
pub(super) const QUOTAS: &str =
    "groups have no quotas, and those of namespaces are fixed, so the change would have no effect";
pub(super) const SKILL_PARTS: &str = "a skill is uploaded and downloaded as one zip file, and is online at once; there are no drafts, reviews, scopes, tags or batches";
pub(super) const SQL: &str = "Trine has no SQL database; use export and import, or `trine backup`";
pub(super) const VISIBILITY: &str =
    "there are no private resources; grant access with roles and permissions";
