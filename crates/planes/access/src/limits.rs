//! Limits of this plane. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Limits on wrong passwords: for one user from one address, and the multiples of it for wider
/// scopes.
pub const LOGIN_FAILURES: Limit = Limit::new("login_failures");
