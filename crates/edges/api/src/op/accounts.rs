//! Operations on users and roles, and the login.

pub(crate) mod account_change;
pub(crate) mod anonymous_clients;
pub(crate) mod api_tokens;
pub(crate) mod connections;
pub(crate) mod login;
pub(crate) mod me;
pub(crate) mod oidc_login;
pub(crate) mod password_put;
pub(crate) mod revocation;
pub(crate) mod role_change;
pub(crate) mod role_list;
pub(crate) mod user_list;
pub(crate) mod user_put;
