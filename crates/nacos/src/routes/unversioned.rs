//! Routes without a version in their path.

use super::{Handler::*, Route};
use crate::{naming_ops::*, server_ops::*};

pub(super) const ROUTES: &[Route] = &[
    ("GET", "/actuator/health", Served(Probe::actuator)),
    ("GET", "/serverlist", Served(ServerList::from_http)),
    ("GET", "/prometheus", Served(ListTargets::all)),
    ("GET", "/prometheus/namespaceId/{key}", PathValue(ListTargets::within)),
];
