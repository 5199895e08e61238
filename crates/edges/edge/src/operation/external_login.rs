//! Logins of users whom an identity provider authenticates.

use super::{Edge, Next, PasswordRefusal, Step, Then, VerifiedUser};
use crate::{IdentityError, Password, Reply, Request, Views, ask};
use access::{
    Change, ClientNetwork, ExternalUser, LoginAttempt, Outcome, PasswordDigest, Provider,
};
use std::sync::Arc;

type Checked = Result<VerifiedUser, PasswordRefusal>;

/// The name to look up in the LDAP directory, or `None` if the password must be checked locally.
/// The login of a local user never involves the directory.
pub(super) fn directory_name(views: &dyn Views, user: &str) -> Option<Arc<str>> {
    if !views.has_provider(Provider::Ldap) || views.access().is_local(user) {
        return None;
    }
    ExternalUser::canonical_name(user)
}

impl<E: Edge> Step<E> {
    /// Stores the user and its roles if they have changed, and continues with the view that may
    /// issue its token.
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
        // The view decides, not the outcome: the name may have passed to another user since the
        // change.
        let access = E::views(cx).access();
        if access.has_external_user(&user) {
            return then(cx, Ok(VerifiedUser { name: user.name, access }));
        }
        let why = match outcome {
            Outcome::Exists(_) => "another user already has this name",
            Outcome::Full { .. } => "the cluster has reached its limit of users",
            _ if user.roles.is_empty() => {
                "none of the user's groups is mapped to a role; the server's log lists them"
            }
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
        let digest = directory_digest(views, &views.access(), &user, &password);
        let attempt = LoginAttempt { user, address, password: digest };
        let request = Request::Access(access::Request::DirectoryAttempt(attempt.clone()));
        Ok(Self::send(request, move |cx, reply| match reply {
            Reply::Access(access::Reply::Proceed) => Self::bind(attempt, password, then),
            Reply::Access(access::Reply::KnownRight) => {
                Self::reuse_bind(cx, attempt, password, then)
            }
            Reply::Access(access::Reply::KnownWrong) => then(cx, Err(PasswordRefusal::Wrong)),
            Reply::Access(access::Reply::TooManyFailures { retry_after }) => {
                then(cx, Err(PasswordRefusal::TooManyFailures(retry_after)))
            }
            reply => Err(E::error(cx, ask::unavailable(reply))),
        }))
    }

    /// Accepts a password that the directory has just confirmed, unless the user was removed or
    /// replaced since.
    fn reuse_bind(
        cx: &mut E::Context<'_>,
        attempt: LoginAttempt,
        password: Password,
        then: impl Then<E, Checked>,
    ) -> Next<E> {
        let views = E::views(cx);
        let access = views.access();
        if access.provider_of(&attempt.user) == Some(Provider::Ldap)
            && directory_digest(views, &access, &attempt.user, &password) == attempt.password
        {
            return then(cx, Ok(VerifiedUser { name: attempt.user, access }));
        }
        Self::bind(attempt, password, then)
    }

    /// An attempt without an answer stays counted: a directory may delay only its answers to wrong
    /// passwords.
    fn bind(attempt: LoginAttempt, password: Password, then: impl Then<E, Checked>) -> Next<E> {
        let client = ClientNetwork::of(&attempt.address);
        let request = ask::identity::Bind { client, user: Arc::clone(&attempt.user), password };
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

/// The digest under which the directory's answer is remembered. It is valid only for the present
/// owner of the name, and differs from the digest in a check of a local password.
fn directory_digest(
    views: &dyn Views,
    access: &access::View,
    user: &str,
    password: &Password,
) -> PasswordDigest {
    let created_at = access.users.get(user).map_or(0, |row| row.tokens_since.0);
    views.password_digest(&format!("{user} {created_at}"), &password.0)
}
