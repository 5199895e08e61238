//! The one place that decides who may change a protected namespace.

use super::{ChangeRequest, Person, ReviewRefusal, Verdict};
use crate::{Action, Command, Config, ConfigKey, Review};
use std::sync::Arc;

/// Something that a user may do with a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    Read,
    Write,
    Approve,
    /// Write without a review.
    WriteDirectly,
}

/// The replicated facts about namespaces and users, which another plane holds.
pub trait Authority {
    fn is_protected(&self, namespace: &str) -> bool;
    fn is_administrator(&self, user: &str) -> bool;
    fn allows(&self, user: &str, privilege: Privilege, key: &ConfigKey) -> bool;
    /// The user, or the creator of an API token. `None` if that person is unknown or was removed.
    fn person(&self, user: &str) -> Option<Person>;
}

type Admission = Result<(), ReviewRefusal>;

impl Config {
    /// Decides whether a committed command may be applied. `user` is the authenticated user who has
    /// requested it.
    ///
    /// # Errors
    /// If the command must have no effect.
    pub fn admit(
        &self,
        command: &Command,
        user: Option<&str>,
        authority: &dyn Authority,
    ) -> Admission {
        let gate = Gate { user, authority };
        match command {
            Command::Write { write, .. } => match &write.review {
                Review::Direct => write.keys().try_for_each(|key| gate.direct(&write.action, &key)),
                Review::Request(person) => {
                    write.keys().try_for_each(|key| gate.submit(person, &key))
                }
                Review::Bypass { .. } => require(
                    authority.is_administrator(gate.user()?),
                    ReviewRefusal::NotAdministrator,
                ),
            },
            Command::Decide { id, verdict, .. } => {
                self.change_requests.pending(*id)?.admit(*verdict, gate.user()?, authority)
            }
            // These continue a rollout that was admitted at its start, or change no config.
            Command::Rollout(_) | Command::History(_) => Ok(()),
        }
    }
}

/// The rules for the commands of one user.
struct Gate<'a> {
    user: Option<&'a str>,
    authority: &'a dyn Authority,
}

impl Gate<'_> {
    fn user(&self) -> Result<&str, ReviewRefusal> {
        self.user.ok_or(ReviewRefusal::LoginOff)
    }

    /// There is no wildcard, so a new action does not compile without a rule.
    fn direct(&self, action: &Action, key: &ConfigKey) -> Admission {
        match action {
            Action::Publish(_)
            | Action::Remove { .. }
            | Action::Describe { .. }
            | Action::StartRollout(_) => self.direct_write(key, ReviewRefusal::ReviewRequired),
            Action::PublishGray { .. }
            | Action::PatchGray { .. }
            | Action::RemoveGray { .. }
            | Action::RemoveWithGrays { .. }
            | Action::PromoteGray { .. }
            | Action::RecordPast(_) => self.direct_write(key, ReviewRefusal::BypassRequired),
            Action::Purge { .. } => self.purge(key),
            Action::StopRollout { .. } => self.stop_rollout(key),
        }
    }

    fn direct_write(&self, key: &ConfigKey, refusal: fn(ConfigKey) -> ReviewRefusal) -> Admission {
        if self.authority.is_protected(&key.namespace)
            && !self.authority.allows(self.user()?, Privilege::WriteDirectly, key)
        {
            return Err(refusal(key.clone()));
        }
        Ok(())
    }

    /// A purge destroys evidence, so it needs a reason even from those who may write directly.
    fn purge(&self, key: &ConfigKey) -> Admission {
        require(
            !self.authority.is_protected(&key.namespace),
            ReviewRefusal::BypassRequired(key.clone()),
        )
    }

    /// Clients return to the published version, so this needs no review.
    fn stop_rollout(&self, key: &ConfigKey) -> Admission {
        require(
            self.user.is_some() || !self.authority.is_protected(&key.namespace),
            ReviewRefusal::LoginOff,
        )
    }

    fn submit(&self, person: &Person, key: &ConfigKey) -> Admission {
        let user = self.user()?;
        let namespace = &key.namespace;
        require(
            self.authority.is_protected(namespace),
            ReviewRefusal::NotProtected(Arc::clone(namespace)),
        )?;
        check_author(user, person, std::iter::once(key), self.authority)
    }
}

impl ChangeRequest {
    /// Checks the people involved in a decision, with their present permissions.
    ///
    /// # Errors
    /// If `user` may not give this verdict.
    pub fn admit(&self, verdict: Verdict, user: &str, authority: &dyn Authority) -> Admission {
        if verdict == Verdict::Withdraw {
            let is_author = user == &*self.author.user || user == &*self.person.name;
            return require(is_author, ReviewRefusal::NotAuthor);
        }
        let reviewer = authority.person(user).filter(|person| *person.name == *user);
        let reviewer = reviewer.ok_or(ReviewRefusal::TokenReview)?;
        require(reviewer.id != self.person.id, ReviewRefusal::OwnRequest)?;
        let may = |privilege| self.keys().all(|key| authority.allows(user, privilege, key));
        require(may(Privilege::Approve) && may(Privilege::Read), ReviewRefusal::NotReviewer)?;
        if verdict == Verdict::Approve {
            check_author(&self.author.user, &self.person, self.keys(), authority)?;
        }
        Ok(())
    }
}

/// Checks that `user` still stands for `person`, and that both may write the configs.
fn check_author<'a>(
    user: &str,
    person: &Person,
    mut keys: impl Iterator<Item = &'a ConfigKey>,
    authority: &dyn Authority,
) -> Admission {
    let may_write = |name, key| authority.allows(name, Privilege::Write, key);
    let is_permitted = authority.person(user).as_ref() == Some(person)
        && keys.all(|key| may_write(user, key) && may_write(&person.name, key));
    require(is_permitted, ReviewRefusal::AuthorNotPermitted(user.into()))
}

fn require(condition: bool, refusal: ReviewRefusal) -> Admission {
    if condition { Ok(()) } else { Err(refusal) }
}
