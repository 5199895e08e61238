//! Routes of v3: the client API, and the API for users and permissions.

use super::{Handler::*, Route, reason};
use crate::{access_ops::*, config_ops::*, naming_ops::*};

pub(super) const ROUTES: &[Route] = &[
    ("POST", "/v3/client/ns/instance", Served(Register::from_http_v3)),
    ("DELETE", "/v3/client/ns/instance", Served(Deregister::from_http)),
    ("GET", "/v3/client/ns/instance/list", Served(QueryService::from_http_v3)),
    ("GET", "/v3/client/cs/config", Served(QueryConfig::from_http_v3)),
    ("POST", "/v3/auth/user/login", Served(LogIn::from_http)),
    ("POST", "/v3/auth/user/admin", Served(CreateAdministrator::from_http)),
    ("POST", "/v3/auth/user", Served(ChangeAccount::create_user)),
    ("PUT", "/v3/auth/user", Served(ChangeAccount::set_password)),
    ("DELETE", "/v3/auth/user", Served(ChangeAccount::remove_user)),
    ("GET", "/v3/auth/user/list", Served(ListAccounts::users)),
    ("GET", "/v3/auth/user/search", Served(SearchAccounts::users)),
    ("POST", "/v3/auth/role", Served(ChangeAccount::grant)),
    ("DELETE", "/v3/auth/role", Served(ChangeAccount::revoke)),
    ("GET", "/v3/auth/role/list", Served(ListAccounts::roles)),
    ("GET", "/v3/auth/role/search", Served(SearchAccounts::roles)),
    ("POST", "/v3/auth/permission", Served(ChangeAccount::permit)),
    ("DELETE", "/v3/auth/permission", Served(ChangeAccount::forbid)),
    ("GET", "/v3/auth/permission", Served(SearchAccounts::permission)),
    ("GET", "/v3/auth/permission/list", Served(ListAccounts::permissions)),
    ("POST", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
    ("DELETE", "/v3/auth/visibility", Refused(reason::VISIBILITY)),
];
