//! Logins of users whom an identity provider authenticates.

use super::{Edge, Next, PasswordRefusal, Step, Then, VerifiedUser};
use crate::{IdentityError, Password, Reply, Request, Views, ask};
use access::{Change, ExternalUser, LoginAttempt, Outcome, PasswordDigest, Provider};
use std::sync::Arc;

/// Longest time for which the directory's answer about a password is reused. Some SDKs send the password with every
/// request.
const REUSE_MS: u64 = 60_000;

type Checked = Result<VerifiedUser, PasswordRefusal>;

/// The name to look up in the LDAP directory, or `None` if the password must be checked locally. The login of a local
/// user never involves the directory.
pub(super) fn directory_name(views: &dyn Views, user: &str) -> Option<Arc<str>> {
    if !views.has_provider(Provider::Ldap) || views.access().is_local(user) {
        return None;
    }
    ExternalUser::canonical_name(user)
}

impl<E: Edge> Step<E> {
    /// Stores the user and its roles if they have changed, and continues with the view that may issue its token.
    ///
    /// # Errors
    /// If the node is unavailable, or the next step fails.
    pub fn admit_external(
        cx: &mut E::Context<'_>,
        user: ExternalUser,
        then: impl Then<E, Result<VerifiedUser, IdentityError>>,
    ) -> Next<E> {
        let outcome = match E::views(cx).access().needs_sync(&user) {
            Ok(true) => {
                let change = Change::SyncExternalUser(user.clone());
                return Self::ask(ask::access::Change { change }, move |cx, outcome| {
                    Self::finish_external(cx, user, &outcome, then)
                });
            }
            Ok(false) => Outcome::Unchanged,
            Err(outcome) => outcome,
        };
        Self::finish_external(cx, user, &outcome, then)
    }

    fn finish_external(
        cx: &mut E::Context<'_>,
        user: ExternalUser,
        outcome: &Outcome,
        then: impl Then<E, Result<VerifiedUser, IdentityError>>,
    ) -> Next<E> {
        // The view decides, not the outcome: the name may have passed to another user since the change.
        let access = E::views(cx).access();
        if access.has_external_user(&user) {
            return then(cx, Ok(VerifiedUser { name: user.name, access }));
        }
        let why = match outcome {
            Outcome::Exists(_) => "another user already has this name",
            Outcome::Full { .. } => "the cluster has reached its limit of users",
            _ if user.roles.is_empty() => "none of the user's groups is mapped to a role",
            _ => "the user was changed during the login",
        };
        then(cx, Err(IdentityError::Refused(why)))
    }

    /// Checks a password with the directory. Failures are limited like those of local users.
    pub(super) fn check_with_directory(
        cx: &mut E::Context<'_>,
        user: Arc<str>,
        address: Arc<str>,
        password: Password,
        then: impl Then<E, Checked>,
    ) -> Next<E> {
        let views = E::views(cx);
        let access = views.access();
        let digest = reuse_key(views, &access, &user, &address, &password, E::now(cx).unix_ms);
        if views.is_verified(&digest) && access.provider_of(&user) == Some(Provider::Ldap) {
            return then(cx, Ok(VerifiedUser { name: user, access }));
        }
        let attempt = LoginAttempt { user, address, password: digest };
        let request = Request::Access(access::Request::Attempt(attempt.clone()));
        Ok(Self::send(request, move |cx, reply| match reply {
            Reply::Access(access::Reply::Proceed) => Self::bind(attempt, password, then),
            Reply::Access(access::Reply::KnownWrong) => then(cx, Err(PasswordRefusal::Wrong)),
            Reply::Access(access::Reply::TooManyFailures { retry_after }) => {
                then(cx, Err(PasswordRefusal::TooManyFailures(retry_after)))
            }
            reply => Err(E::error(cx, ask::unavailable(reply))),
        }))
    }

    fn bind(attempt: LoginAttempt, password: Password, then: impl Then<E, Checked>) -> Next<E> {
        let request = ask::identity::Bind { user: Arc::clone(&attempt.user), password };
        Self::ask(request, move |cx, answer| match answer {
            // Recording a right password allows its reuse, so the roles must be stored first.
            Ok(user) => Self::admit_external(cx, user, move |cx, admitted| match admitted {
                Ok(user) => Ok(Self::record_attempt(attempt, Ok(user), then)),
                Err(error) => then(cx, Err(PasswordRefusal::External(error))),
            }),
            Err(IdentityError::WrongPassword) => {
                Ok(Self::record_attempt(attempt, Err(PasswordRefusal::Wrong), then))
            }
            Err(error) => then(cx, Err(PasswordRefusal::External(error))),
        })
    }

    /// The result is valid even if it could not be recorded.
    fn record_attempt(attempt: LoginAttempt, result: Checked, then: impl Then<E, Checked>) -> Self {
        let request = access::Request::Attempted { attempt, right: result.is_ok() };
        Self::send(Request::Access(request), move |cx, _| then(cx, result))
    }
}

/// The key under which the directory's answer is remembered.
///
/// A remembered password is accepted even after too many failures. So it counts only for its address: otherwise anyone could
/// guess it without limit. It also counts only for the present owner of the name.
fn reuse_key(
    views: &dyn Views,
    access: &access::View,
    user: &str,
    address: &str,
    password: &Password,
    now_unix_ms: u64,
) -> PasswordDigest {
    let created_at = access.users.get(user).map_or(0, |row| row.tokens_since.0);
    let scope = format!("{user} {created_at} {address}");
    expiring(views.password_digest(&scope, &password.0), now_unix_ms)
}

/// Mixes the current period into a digest. Remembered results, right or wrong, must expire, because the directory does not
/// report a changed password. The period is never zero, so a check of a local password never finds these results.
fn expiring(digest: PasswordDigest, now_unix_ms: u64) -> PasswordDigest {
    let period = 1 + now_unix_ms / REUSE_MS;
    PasswordDigest((u128::from_be_bytes(digest.0) ^ u128::from(period)).to_be_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_result_is_reused_for_one_period_only() {
        let digest = PasswordDigest([7; 16]);
        assert_eq!(expiring(digest, 0), expiring(digest, REUSE_MS - 1));
        assert_ne!(expiring(digest, 0), expiring(digest, REUSE_MS));
        assert_ne!(expiring(digest, 0), digest);
    }
}
