//! Sessions, and the one rule by which all open connections follow a revocation.
//!
//! A session is the life of one login token. A login writes nothing to the log, so the tables know
//! only the sessions that have ended early.
//!
//! | change | [`LoginStatus`] | effect on a connection |
//! |---|---|---|
//! | the user is removed or disabled, or gets a new password that ends its tokens | `Revoked` | it closes |
//! | a logout, a rotation of the token key without grace, or the expiry of an API token | `Ended` | it receives no more pushes |
//! | a login token expires | `Valid` | none, because SDKs do not subscribe again with their next token |
//! | a permission is lost | `Valid` | it loses what needed the permission |

use crate::{Authorization, Origin, Outcome, View, apply::Decision, edit::Edit};
use base::{Duration, Revision};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt, sync::Arc};

/// Maximum number of ended sessions of one user whose tokens have not expired. One more ends all
/// sessions of that user.
pub const ENDED_SESSIONS_MAX: usize = 64;
/// Time for which an ended session is kept after its expiry, because a node whose clock is behind
/// still accepts its token. `apply` uses it, so all releases must agree on it.
const KEPT_AFTER_EXPIRY: Duration = Duration::from_secs(300);

/// Identifies a session. It shows too little of its token to be a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SessionId {
    /// The first bytes of the token's signature, so that tokens of older releases have one, too.
    pub(crate) number: u64,
    /// Expiry of the token, in seconds since 1970.
    pub(crate) expires_s: u64,
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.number)
    }
}

/// The sessions of one user that have ended before their expiry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedSessions {
    sessions: BTreeSet<SessionId>,
    /// All sessions that began before this revision have ended, too.
    all_before: Revision,
}

/// The proof of identity on which a connection or a subscription rests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedLogin {
    pub authorization: Authorization,
    /// `None` for a password or an API token.
    pub session: Option<SessionId>,
}

/// What has become of a [`VerifiedLogin`]. The worst is the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoginStatus {
    Valid,
    /// Its token is no longer accepted, but its user may get another.
    Ended,
    /// Its password, its user or its API token is gone.
    Revoked,
}

impl View {
    /// Applies the table of this module.
    #[must_use]
    pub fn login_status(&self, login: &VerifiedLogin, now_unix_ms: u64) -> LoginStatus {
        let Authorization { user, logged_in_at, checked_at } = &login.authorization;
        let has_revoked_key =
            login.session.is_some() && self.retired_keys.were_revoked_after(*checked_at);
        // Whoever had that key could claim a login after all future password resets.
        let logged_in_at =
            if has_revoked_key { logged_in_at.min(checked_at) } else { logged_in_at };
        if self.is_revoked(user, *logged_in_at) {
            return LoginStatus::Revoked;
        }
        let has_ended = match (login.session, self.origins.get(user)) {
            (Some(session), _) => self.has_ended(user, session, *logged_in_at) || has_revoked_key,
            (None, Some(Origin::ApiToken(token))) => token.has_expired(now_unix_ms),
            (None, _) => false,
        };
        if has_ended { LoginStatus::Ended } else { LoginStatus::Valid }
    }

    /// Whether a login at this revision has the status [`LoginStatus::Revoked`].
    #[must_use]
    pub fn is_revoked(&self, user: &str, logged_in_at: Revision) -> bool {
        let is_api_token = matches!(self.origins.get(user), Some(Origin::ApiToken(_)));
        is_api_token && !self.roles.contains_key(user)
            || self.users.get(user).is_none_or(|row| logged_in_at < row.tokens_since)
    }

    /// Whether a user lacks any role or permission that it had in an earlier view.
    #[must_use]
    pub fn has_lost_permission(&self, earlier: &Self, user: &str) -> bool {
        let is_kept = |role: &Arc<str>| {
            let has_all = |former: &BTreeSet<_>| {
                self.permissions.get(role).is_some_and(|all| former.is_subset(all))
            };
            self.roles.get(user).is_some_and(|roles| roles.contains(role))
                && earlier.permissions.get(role).is_none_or(has_all)
        };
        !earlier.roles.get(user).into_iter().flatten().all(is_kept)
    }

    pub(crate) fn has_ended(&self, user: &str, session: SessionId, began: Revision) -> bool {
        self.ended_sessions
            .get(user)
            .is_some_and(|ended| began < ended.all_before || ended.sessions.contains(&session))
    }
}

/// Decides about a `Change::EndSession`.
pub(crate) fn end(
    view: &View,
    revision: Revision,
    user: &Arc<str>,
    session: SessionId,
    at_ms: u64,
) -> Decision {
    if !view.users.contains_key(user) {
        return Err(Outcome::Unknown("user"));
    }
    let mut ended =
        view.ended_sessions.get(user).map(|it| EndedSessions::clone(it)).unwrap_or_default();
    let oldest_s = (at_ms / 1000).saturating_sub(KEPT_AFTER_EXPIRY.as_secs());
    ended.sessions.retain(|it| it.expires_s > oldest_s);
    if !ended.sessions.insert(session) {
        return Ok(Vec::new());
    }
    if ended.sessions.len() > ENDED_SESSIONS_MAX {
        ended = EndedSessions { sessions: BTreeSet::new(), all_before: revision };
    }
    Ok(vec![Edit::SetEndedSessions(Arc::clone(user), Some(Arc::new(ended)))])
}

/// The edit that removes the row of a user who is removed.
pub(crate) fn forget(view: &View, user: &Arc<str>) -> Option<Edit> {
    view.ended_sessions.contains_key(user).then(|| Edit::SetEndedSessions(Arc::clone(user), None))
}
