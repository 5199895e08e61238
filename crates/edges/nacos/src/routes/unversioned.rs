//! Routes whose paths are not under `/v1`, `/v2` or `/v3`.

use super::{Handler::*, Route};
use crate::{ai_ops::*, naming_ops::*, server_ops::*};

pub(super) const ROUTES: &[Route] = &[
    ("GET", "/actuator/health", Served(Probe::actuator)),
    ("GET", "/serverlist", Served(ServerList::from_http)),
    ("GET", "/prometheus", Served(ListTargets::all)),
    ("GET", "/prometheus/namespaceId/{key}", PathValue(ListTargets::within)),
    ("GET", "/v0/servers", Served(ReadMcpRegistry::servers)),
    ("GET", "/v0/servers/{key}", PathValueAndForm(ReadMcpRegistry::of_server)),
];
