//! Server properties for consoles and Spring: `GET /v1/console/server/state`,
//! `/v3/console/server/state` and `/v3/admin/core/state`.

use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use edge::Login;
use serde::Serialize;

/// Nacos version that this edge emulates. Clients use the version to decide which requests to send.
pub(crate) const NACOS_VERSION: &str = "2.5.1";
/// Nacos version that the v3 API reports. It differs from `NACOS_VERSION`, because Nacos 2 has no
/// v3 API.
const NACOS_V3_VERSION: &str = "3.3.0";

const DAY_MS: u64 = 24 * 3_600_000;

/// As in Nacos, this needs no login, because consoles read it first, and scripts use it as a health
/// check.
pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::Ready, show))
}

fn show(context: &mut Context<'_>) -> Next {
    #[derive(Serialize)]
    struct State {
        version: &'static str,
        startup_mode: &'static str,
        /// Null means both registry and config center.
        function_mode: Option<&'static str>,
        auth_system_type: &'static str,
        auth_enabled: &'static str,
        login_page_enabled: &'static str,
        console_ui_enabled: &'static str,
        auth_admin_request: &'static str,
        config_retention_days: String,
        #[serde(rename = "maxContent")]
        max_content: String,
        server_port: String,
    }
    let auth_enabled = match context.facts.login {
        Login::Required | Login::Warn => "true",
        Login::Open => "false",
    };
    // If this value is true, consoles offer to create the administrator. It stays false until
    // the node has caught up, because an administrator may exist that the node has not
    // replicated yet.
    let needs_administrator = context.facts.login != Login::Open
        && context.views.is_caught_up()
        && context.views.access().administrators().next().is_none();
    respond(Response::json(&State {
        version: context.transport.api().name(NACOS_VERSION, NACOS_V3_VERSION),
        startup_mode: "cluster",
        function_mode: None,
        auth_system_type: "nacos",
        auth_enabled,
        login_page_enabled: auth_enabled,
        console_ui_enabled: "true",
        auth_admin_request: if needs_administrator { "true" } else { "false" },
        config_retention_days: (context.views.config_retention().age_ms / DAY_MS).to_string(),
        max_content: context.facts.limits.config_content_bytes_max.to_string(),
        server_port: context.facts.local.port().to_string(),
    }))
}
