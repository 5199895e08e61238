//! Routes whose paths are not under `/v1`, `/v2` or `/v3`.

use super::{Handler::*, Route};
use crate::{ai_ops::*, naming_ops::*, server_ops::*};

pub(super) const ROUTES: &[Route] = &[
    ("GET", "/actuator/health", Served(probes::actuator)),
    ("GET", "/serverlist", Served(server_list::from_http)),
    ("GET", "/prometheus", Served(prometheus::all)),
    ("GET", "/prometheus/namespaceId/{key}", PathValue(prometheus::within)),
    ("GET", "/v0/servers", Served(mcp::registry_api::servers)),
    ("GET", "/v0/servers/{key}", PathValueAndForm(mcp::registry_api::of_server)),
];
