//! Carries out `ACL SETUSER` and `ACL DELUSER` on the node.
//!
//! ACL rules modify the current state of a user. So this module reads that state from the node's
//! view of the users, and proposes the new state as a compare-and-swap. After a conflict with
//! another change, it retries with the newer view.

use super::AccountReply;
use access::{CacheUser, Change, NO_PASSWORD, Outcome};
use base::{Consistency, Demand};
use edge::{HostReply, HostRequest, Password, Reply, Request, Unavailable, UserAcl};
use std::{collections::VecDeque, sync::Arc};

/// Maximum number of retries after conflicts with other changes. At the next conflict, the client
/// receives an error.
const CONFLICTS_MAX: usize = 16;

/// Next step of an operation on the node.
#[derive(Debug)]
pub(super) enum Step {
    /// Send this request, and continue with its reply.
    Send(Box<Request>),
    Finish(AccountReply),
}

impl Step {
    pub fn send(request: Request) -> Self {
        Self::Send(Box::new(request))
    }
}

/// Arguments of `ACL SETUSER`.
#[derive(Debug)]
pub(super) struct UserUpdate {
    pub rules: Vec<String>,
    pub password: Option<Password>,
}

/// A running `ACL SETUSER` or `ACL DELUSER`.
#[derive(Debug)]
pub(super) struct UserChange {
    /// Users that are not changed yet.
    names: VecDeque<Arc<str>>,
    /// The update of `ACL SETUSER`. `None` for `ACL DELUSER`, which removes the users.
    update: Option<UserUpdate>,
    /// Hash that the update's password is being compared with.
    compared_hash: Option<Arc<str>>,
    /// Hash that is known to match the update's password.
    matching_hash: Option<Arc<str>>,
    changed: usize,
    conflicts: usize,
}

impl UserChange {
    /// Creates the change and returns its first request. That request is a linearizable read,
    /// because a stale view of the users could make a valid change fail.
    pub fn begin(names: Vec<Arc<str>>, update: Option<UserUpdate>) -> (Self, Step) {
        let names = names.into();
        let change = Self {
            names,
            update,
            compared_hash: None,
            matching_hash: None,
            changed: 0,
            conflicts: 0,
        };
        (change, Step::send(Request::Fresh(Demand::Prefer(Consistency::Linearizable))))
    }

    /// Continues with the reply to the last request.
    pub fn resume(&mut self, view: &Arc<access::View>, reply: Reply) -> Step {
        if reply == Reply::Unavailable(Unavailable::Starting) {
            return Step::Finish(AccountReply::Starting);
        }
        let step = self.record(reply).and_then(|()| self.next_step(view));
        step.unwrap_or_else(|reason| {
            Step::Finish(AccountReply::Failed(match self.changed {
                0 => reason,
                changed => format!("{reason}; {changed} other users were already removed"),
            }))
        })
    }

    fn record(&mut self, reply: Reply) -> Result<(), String> {
        match reply {
            Reply::Fresh(_) => {}
            Reply::Host(HostReply::Hashed(hash)) => self.matching_hash = Some(hash),
            Reply::Host(HostReply::Verified(true)) => {
                self.matching_hash = self.compared_hash.take()
            }
            Reply::Host(HostReply::Verified(false)) => {
                return Err("the user has another password, and can have only one: put `resetpass` before the new password".into());
            }
            Reply::Access(access::Reply::Outcome(outcome)) => return self.record_outcome(outcome),
            Reply::Access(access::Reply::Refused(reason)) => return Err(reason),
            Reply::Unavailable(reason) => return Err(reason.to_string()),
            other => panic!("no request of a user change has the reply {other:?}"),
        }
        Ok(())
    }

    fn record_outcome(&mut self, outcome: Outcome) -> Result<(), String> {
        match outcome {
            Outcome::Changed | Outcome::Unchanged => {
                self.changed += usize::from(outcome == Outcome::Changed);
                self.names.pop_front();
            }
            Outcome::Conflict if self.conflicts < CONFLICTS_MAX => self.conflicts += 1,
            Outcome::Conflict => {
                return Err("other clients keep changing the user: try again".into());
            }
            Outcome::NotLocal => return Err("an identity provider manages this user".into()),
            Outcome::Full { what, limit } => {
                return Err(format!("there are {limit} {what} already: remove unused ones"));
            }
            Outcome::Exists(_)
            | Outcome::Unknown(_)
            | Outcome::LastAdministrator
            | Outcome::Protected => {
                panic!("`ReplaceCacheUser` cannot have the outcome {outcome:?}")
            }
        }
        Ok(())
    }

    fn next_step(&mut self, view: &Arc<access::View>) -> Result<Step, String> {
        if self.update.is_none() {
            self.names.retain(|name| view.users.contains_key(name));
        }
        // Checks all users before removing the first one, so that a refused command removes nobody.
        if self.changed == 0 {
            self.names.iter().try_for_each(|name| read_user(view, name).map(drop))?;
        }
        let Some(name) = self.names.front().cloned() else {
            return Ok(Step::Finish(AccountReply::Changed {
                users: self.changed,
                view: view.clone(),
            }));
        };
        let before = read_user(view, &name)?;
        let mut after =
            self.update.as_ref().map(|it| it.apply_rules(before.as_ref())).transpose()?;
        let password = self.update.as_ref().and_then(|update| update.password.clone());
        if let (Some(user), Some(password)) = (&mut after, password)
            && let Some(request) = self.add_password(&name, user, password, before.as_ref())
        {
            return Ok(Step::send(request.into()));
        }
        let change = Change::ReplaceCacheUser { name, before, after };
        Ok(Step::send(Request::Access(access::Request::Change(change))))
    }

    /// Sets the password hash of `user`. If the host must first hash or verify the password,
    /// returns that request instead.
    ///
    /// The change fails if the user already has a different password. Redis would keep both
    /// passwords, so the client expects the old one to stay valid, but Trine stores only one.
    fn add_password(
        &mut self,
        name: &Arc<str>,
        user: &mut CacheUser,
        password: Password,
        before: Option<&CacheUser>,
    ) -> Option<HostRequest> {
        match (&*user.password_hash, &self.matching_hash) {
            (NO_PASSWORD, Some(hash)) => user.password_hash = hash.clone(),
            (NO_PASSWORD, None) => {
                let current = before.map(|user| &*user.password_hash);
                return Some(HostRequest::hash(password, current));
            }
            (stored, Some(hash)) if stored == &**hash => {}
            _ => {
                self.compared_hash = Some(user.password_hash.clone());
                let user = name.clone();
                let hash = self.compared_hash.clone();
                return Some(HostRequest::Verify { user, password, hash });
            }
        }
        None
    }
}

impl UserUpdate {
    /// Applies the rules to `before`, and returns the resulting user. As in Redis, a new user
    /// starts disabled, without a password and without rights.
    fn apply_rules(&self, before: Option<&CacheUser>) -> Result<CacheUser, String> {
        let before =
            before.filter(|_| !self.rules.iter().any(|it| it.eq_ignore_ascii_case("reset")));
        let acl = before.map_or(Ok(UserAcl::default()), |user| UserAcl::parse(&user.rules));
        let mut acl =
            acl.map_err(|_| "the stored rules are from a newer release: begin with `reset`")?;
        let mut password_hash =
            before.map_or(NO_PASSWORD.into(), |user| user.password_hash.clone());
        for rule in &self.rules {
            acl.apply(rule).expect("the store has validated the rules");
            if UserAcl::resets_password(rule) {
                password_hash = NO_PASSWORD.into();
            }
        }
        Ok(CacheUser { password_hash, rules: acl.to_string().into() })
    }
}

fn read_user(view: &access::View, name: &str) -> Result<Option<CacheUser>, String> {
    view.cache_user(name).map_err(|role| {
        format!("ACL commands cannot change the user {name}, because the role {role} has permissions or users that they do not manage: use `trine user` and `trine role`")
    })
}
