//! Routes of v3: the client API, and the API for users and permissions.

use super::{Handler::*, Route, reason};
use crate::{access_ops::*, config_ops::*, naming_ops::*};
use edge::Cost::{Heavy, Light};

pub(super) const ROUTES: &[Route] = &[
    ("POST", "/v3/client/ns/instance", Served(Light, register::from_http_v3)),
    ("DELETE", "/v3/client/ns/instance", Served(Light, deregister::from_http)),
    ("GET", "/v3/client/ns/instance/list", Served(Light, query_service::from_http_v3)),
    ("GET", "/v3/client/cs/config", Served(Light, query::from_http_v3)),
    ("POST", "/v3/auth/user/login", Served(Light, login::from_http)),
    ("POST", "/v3/auth/user/admin", Served(Light, administrator::from_http)),
    ("POST", "/v3/auth/user", Served(Light, accounts::create_user)),
    ("PUT", "/v3/auth/user", Served(Light, accounts::set_password)),
    ("DELETE", "/v3/auth/user", Served(Light, accounts::remove_user)),
    ("GET", "/v3/auth/user/list", Served(Heavy, accounts::users)),
    ("GET", "/v3/auth/user/search", Served(Heavy, account_search::users)),
    ("POST", "/v3/auth/role", Served(Light, accounts::grant)),
    ("DELETE", "/v3/auth/role", Served(Light, accounts::revoke)),
    ("GET", "/v3/auth/role/list", Served(Heavy, accounts::roles)),
    ("GET", "/v3/auth/role/search", Served(Heavy, account_search::roles)),
    ("POST", "/v3/auth/permission", Served(Light, accounts::permit)),
    ("DELETE", "/v3/auth/permission", Served(Light, accounts::forbid)),
    ("GET", "/v3/auth/permission", Served(Light, account_search::permission)),
    ("GET", "/v3/auth/permission/list", Served(Heavy, accounts::permissions)),
    ("POST", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
    ("DELETE", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
];
