//! Routes of the AI registry. The first matching route is used, so routes that refuse a whole path
//! prefix come last.

use super::{Handler::*, Route, reason};
use crate::ai_ops::*;
use edge::Cost::{Heavy, Light};

/// Routes for management, which the admin API and the console API share.
macro_rules! management {
    ($api:literal) => {
        management! { $api:
            "GET" "mcp" Served(Light, mcp::query::from_http),
            "POST" "mcp" Served(Light, mcp::publish::create),
            "PUT" "mcp" Served(Light, mcp::publish::update),
            "DELETE" "mcp" Served(Heavy, mcp::remove::from_http),
            "GET" "mcp/list" Served(Heavy, mcp::list::from_http),
            "GET" "mcp/importToolsFromMcp" Refused(reason::AI_IMPORT),
            "GET" "mcp/{key}" Refused(reason::AI_LIFECYCLE),
            "POST" "mcp/{key}" Refused(reason::AI_LIFECYCLE),
            "PUT" "mcp/{key}" Refused(reason::AI_LIFECYCLE),
            "DELETE" "mcp/{key}" Refused(reason::AI_LIFECYCLE),
            "GET" "skills" Served(Light, skills::show::one),
            "DELETE" "skills" Served(Light, skills::edit::remove),
            "GET" "skills/list" Served(Heavy, skills::show::list),
            "GET" "skills/version/download" Served(Heavy, skills::download::from_admin),
            "POST" "skills/upload" Served(Heavy, skills::upload::from_http),
            "PUT" "skills/labels" Served(Light, skills::edit::labels),
            "GET" "skills/{key}" Refused(reason::SKILL_PARTS),
            "POST" "skills/{key}" Refused(reason::SKILL_PARTS),
            "PUT" "skills/{key}" Refused(reason::SKILL_PARTS),
            "DELETE" "skills/{key}" Refused(reason::SKILL_PARTS),
            "GET" "{key}" Refused(reason::AI_KINDS),
            "POST" "{key}" Refused(reason::AI_KINDS),
            "PUT" "{key}" Refused(reason::AI_KINDS),
            "DELETE" "{key}" Refused(reason::AI_KINDS),
        }
    };
    ($api:literal: $($verb:literal $path:literal $handler:expr,)*) => {
        &[$(($verb, concat!("/v3/", $api, "/ai/", $path), $handler),)*]
    };
}

pub(super) const ADMIN_ROUTES: &[Route] = management!("admin");
pub(super) const CONSOLE_ROUTES: &[Route] = management!("console");

pub(super) const CLIENT_ROUTES: &[Route] = &[
    ("GET", "/v3/client/ai/capabilities", Served(Light, capabilities::from_http)),
    ("GET", "/v3/client/ai/mcp", Served(Light, mcp::query::from_http)),
    ("POST", "/v3/client/ai/mcp", Served(Light, mcp::publish::from_client)),
    ("POST", "/v3/client/ai/mcp/endpoints", Refused(reason::MCP_HEARTBEATS)),
    ("DELETE", "/v3/client/ai/mcp/endpoints", Refused(reason::MCP_HEARTBEATS)),
    ("PUT", "/v3/client/ai/mcp/endpoints/heartbeat", Refused(reason::MCP_HEARTBEATS)),
    ("GET", "/v3/client/ai/mcp/search", Refused(reason::AI_SEARCH)),
    ("GET", "/v3/client/ai/skills", Served(Light, skills::download::from_client)),
    ("GET", "/v3/client/ai/skills/search", Refused(reason::AI_SEARCH)),
    ("GET", "/v3/client/ai/{key}", Refused(reason::AI_KINDS)),
    ("POST", "/v3/client/ai/{key}", Refused(reason::AI_KINDS)),
    ("PUT", "/v3/client/ai/{key}", Refused(reason::AI_KINDS)),
    ("DELETE", "/v3/client/ai/{key}", Refused(reason::AI_KINDS)),
];
