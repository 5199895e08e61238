//! Password check, shared by all client protocols.

use super::{Edge, Next, Step, Then, external_login::directory_name};
use crate::{HostReply, HostRequest, IdentityError, Password, Reply, Request, Views, ask};
use access::{LoginAttempt, PASSWORD_BYTES_MAX, PasswordDigest};
use base::Duration;
use std::sync::Arc;

/// Longest name of a user, in bytes.
const USER_BYTES_MAX: usize = 64;

/// Checks one password of one user.
///
/// A check needs up to three requests: for permission to try the password, for the comparison with
/// the hash, and to report the result. The first one is never skipped, and its reply may already
/// contain the result of an earlier check. An unknown user takes the same steps and the same time.
/// If the user's hash changes in between, the check begins again.
#[derive(Debug)]
pub struct PasswordCheck {
    attempt: LoginAttempt,
    password: Password,
    /// The result of the comparison with the hash.
    matches: Option<bool>,
}

/// The next step of a [`PasswordCheck`].
#[derive(Debug)]
pub enum PasswordStep {
    /// Send this request and continue with its reply.
    Ask(Request),
    /// The password belongs to this user.
    Right(Arc<str>),
    /// The user is unknown or the password is wrong.
    Wrong,
    /// The password was not tried, because too many different ones were wrong.
    TooManyFailures {
        /// Time until the next attempt.
        retry_after: Duration,
    },
    /// The reply does not belong to the check, or the node was unavailable.
    Failed(Reply),
}

impl PasswordCheck {
    /// Creates a check, or returns `None` if the name or the password is longer than allowed. This
    /// does not reveal which users exist.
    #[must_use]
    pub fn new(views: &dyn Views, address: Arc<str>, user: &str, password: &str) -> Option<Self> {
        if user.len() > USER_BYTES_MAX || password.len() > PASSWORD_BYTES_MAX {
            return None;
        }
        let digest = views.password_digest(user, password);
        let attempt = LoginAttempt { user: user.into(), address, password: digest };
        Some(Self { attempt, password: Password(password.to_owned()), matches: None })
    }

    /// Identifies the user, the address and the password. It differs after the user's password has
    /// changed.
    #[must_use]
    pub fn attempt(&self) -> &LoginAttempt {
        &self.attempt
    }

    /// Returns the first step.
    #[must_use]
    pub fn begin(&self) -> PasswordStep {
        PasswordStep::Ask(Request::Access(access::Request::Attempt(self.attempt.clone())))
    }

    /// Continues with the reply to the last request.
    pub fn resume(&mut self, views: &dyn Views, reply: Reply) -> PasswordStep {
        match (self.matches, reply) {
            // The user was removed or got a new password during the check, so the result is about a
            // former hash.
            (Some(_), _) | (None, Reply::Access(access::Reply::KnownRight))
                if self.is_outdated(views) =>
            {
                self.attempt.password = self.digest(views);
                self.matches = None;
                self.begin()
            }
            // The result is valid even if it could not be recorded.
            (Some(matches), _) => self.last_step(matches),
            (None, Reply::Access(access::Reply::Proceed)) => {
                let hash = views.access().login_hash(&self.attempt.user).map(Into::into);
                let (user, password) = (self.attempt.user.clone(), self.password.clone());
                PasswordStep::Ask(HostRequest::Verify { user, password, hash }.into())
            }
            (None, Reply::Access(access::Reply::KnownRight)) => self.last_step(true),
            (None, Reply::Access(access::Reply::KnownWrong)) => PasswordStep::Wrong,
            (None, Reply::Access(access::Reply::TooManyFailures { retry_after })) => {
                PasswordStep::TooManyFailures { retry_after }
            }
            (None, Reply::Host(HostReply::Verified(matches))) => {
                self.matches = Some(matches);
                let attempt = self.attempt.clone();
                let attempted = access::Request::Attempted { attempt, right: matches };
                PasswordStep::Ask(Request::Access(attempted))
            }
            (None, reply) => PasswordStep::Failed(reply),
        }
    }

    /// Digest of the password together with the user's current hash.
    fn digest(&self, views: &dyn Views) -> PasswordDigest {
        views.password_digest(&self.attempt.user, &self.password.0)
    }

    fn is_outdated(&self, views: &dyn Views) -> bool {
        self.digest(views) != self.attempt.password
    }

    fn last_step(&self, matches: bool) -> PasswordStep {
        if matches { PasswordStep::Right(self.attempt.user.clone()) } else { PasswordStep::Wrong }
    }
}

/// A user whose password was right.
#[derive(Debug)]
pub struct VerifiedUser {
    /// Name of the user.
    pub name: Arc<str>,
    /// The accounts from before the end of the check, as `View::issue` requires them.
    pub access: Arc<access::View>,
}

/// Reason why a password was not accepted: see [`PasswordStep`].
#[derive(Clone, Copy, Debug)]
pub enum PasswordRefusal {
    /// The user is unknown or the password is wrong.
    Wrong,
    /// The next attempt is allowed after this time.
    TooManyFailures(Duration),
    /// The directory is unavailable, or its user may not log in.
    External(IdentityError),
}

impl<E: Edge> Step<E> {
    /// Runs a check from [`PasswordCheck::new`], and continues with its result. Unlike the check
    /// itself, this also accepts the users of an LDAP directory.
    ///
    /// # Errors
    /// If the node is unavailable, or the next step fails.
    pub fn check_password(
        cx: &mut E::Context<'_>,
        check: Option<PasswordCheck>,
        then: impl Then<E, Result<VerifiedUser, PasswordRefusal>>,
    ) -> Next<E> {
        let Some(check) = check else { return then(cx, Err(PasswordRefusal::Wrong)) };
        match directory_name(E::views(cx), &check.attempt.user) {
            Some(user) => {
                Self::check_with_directory(cx, user, check.attempt.address, check.password, then)
            }
            None => Self::continue_check(cx, check, None, then),
        }
    }

    fn continue_check(
        cx: &mut E::Context<'_>,
        mut check: PasswordCheck,
        reply: Option<Reply>,
        then: impl Then<E, Result<VerifiedUser, PasswordRefusal>>,
    ) -> Next<E> {
        let views = E::views(cx);
        let access = views.access();
        let step = match reply {
            None => check.begin(),
            Some(reply) => check.resume(views, reply),
        };
        match step {
            PasswordStep::Ask(request) => Ok(Self::send(request, |cx, reply| {
                Self::continue_check(cx, check, Some(reply), then)
            })),
            PasswordStep::Right(name) => then(cx, Ok(VerifiedUser { name, access })),
            PasswordStep::Wrong => then(cx, Err(PasswordRefusal::Wrong)),
            PasswordStep::TooManyFailures { retry_after } => {
                then(cx, Err(PasswordRefusal::TooManyFailures(retry_after)))
            }
            PasswordStep::Failed(reply) => Err(E::error(cx, ask::unavailable(reply))),
        }
    }
}
