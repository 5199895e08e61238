//! Routes whose paths are not under `/v1`, `/v2` or `/v3`.

use super::{Handler::*, Route};
use crate::{ai_ops::*, naming_ops::*, server_ops::*};
use edge::Cost::{Heavy, Light};

pub(super) const ROUTES: &[Route] = &[
    ("GET", "/actuator/health", Served(Light, probes::actuator)),
    ("GET", "/serverlist", Served(Light, server_list::from_http)),
    ("GET", "/prometheus", Served(Heavy, prometheus::all)),
    ("GET", "/prometheus/namespaceId/{key}", PathValue(Heavy, prometheus::within)),
    ("GET", "/v0/servers", Served(Heavy, mcp::registry_api::servers)),
    ("GET", "/v0/servers/{key}", PathValueAndForm(Heavy, mcp::registry_api::of_server)),
];
