//! Limits of this plane. The metrics count rejections under their labels.

use base::Limit;

/// Failed logins of a user from one address.
pub const LOGIN_FAILURES: Limit = Limit::new("login_failures");
