//! Routes of v3: the client API, and the API for users and permissions.

use super::{Handler::*, Route, reason};
use crate::{access_ops::*, config_ops::*, naming_ops::*};

pub(super) const ROUTES: &[Route] = &[
    ("POST", "/v3/client/ns/instance", Served(register::from_http_v3)),
    ("DELETE", "/v3/client/ns/instance", Served(deregister::from_http)),
    ("GET", "/v3/client/ns/instance/list", Served(query_service::from_http_v3)),
    ("GET", "/v3/client/cs/config", Served(query::from_http_v3)),
    ("POST", "/v3/auth/user/login", Served(login::from_http)),
    ("POST", "/v3/auth/user/admin", Served(administrator::from_http)),
    ("POST", "/v3/auth/user", Served(accounts::create_user)),
    ("PUT", "/v3/auth/user", Served(accounts::set_password)),
    ("DELETE", "/v3/auth/user", Served(accounts::remove_user)),
    ("GET", "/v3/auth/user/list", Served(accounts::users)),
    ("GET", "/v3/auth/user/search", Served(account_search::users)),
    ("POST", "/v3/auth/role", Served(accounts::grant)),
    ("DELETE", "/v3/auth/role", Served(accounts::revoke)),
    ("GET", "/v3/auth/role/list", Served(accounts::roles)),
    ("GET", "/v3/auth/role/search", Served(account_search::roles)),
    ("POST", "/v3/auth/permission", Served(accounts::permit)),
    ("DELETE", "/v3/auth/permission", Served(accounts::forbid)),
    ("GET", "/v3/auth/permission", Served(account_search::permission)),
    ("GET", "/v3/auth/permission/list", Served(accounts::permissions)),
    ("POST", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
    ("DELETE", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
];
