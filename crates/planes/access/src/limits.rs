//! Limits of this plane. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Limit on failed logins of one user from one address.
pub const LOGIN_FAILURES: Limit = Limit::new("login_failures");
