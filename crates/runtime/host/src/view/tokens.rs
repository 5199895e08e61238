//! Checks of access tokens for requests that reach no session.

use super::ViewStore;
use access::{Action, Denial, Principal, Resource};
use base::Now;
use edge::Views;
use std::sync::Arc;

impl ViewStore {
    /// Whether this access token allows reading the metrics. The token needs read permission on
    /// `Resource::Server`.
    #[must_use]
    pub fn may_scrape(&self, now: Now, token: &str) -> bool {
        let access = self.access();
        let principal =
            access.authenticate(token, self.agreed(now).unix_ms).unwrap_or(Principal::Anonymous);
        access.allows(&principal, Action::Read, &Resource::Server).is_ok()
    }

    /// Checks that this access token belongs to an administrator.
    ///
    /// # Errors
    /// The reason, and the name of the user if the token is valid.
    pub fn check_administrator(&self, now: Now, token: &str) -> Result<(), (Denial, Arc<str>)> {
        let access = self.access();
        let principal = access.authenticate(token, self.agreed(now).unix_ms);
        let principal = principal.map_err(|error| (error.denial(), Arc::default()))?;
        let allowed = access.allows(&principal, Action::Write, &Resource::Server);
        allowed.map_err(|_| (Denial::NoRight, principal.name().into()))
    }

    /// Whether a part of a request contains a valid token; see `access::View::finds_token`.
    #[must_use]
    pub fn finds_token(&self, now: Now, bytes: &[u8]) -> bool {
        self.access().finds_token(bytes, self.agreed(now).unix_ms)
    }
}
