//! Review: the configs of a protected namespace change only when a second person approves.
//!
//! ```text
//!   any write ─────────────► log ─► admit ─► refused, unless its user may write directly
//!   Submit(write, note) ───► log ─► admit ─► a pending ChangeRequest with the present revisions
//!   Decide(id, verdict) ───► log ─► admit ─► closes the request; an approval also applies it
//!   Bypass(write, reason) ─► log ─► admit ─► the write, if its user is an administrator
//! ```
//!
//! [`Config::admit`] judges every command at its place in the log. So the rules do not depend on the route, and a node that
//! has not learned of a protection or a revocation yet is no way around them.
//!
//! An approval changes the configs and closes the request in one entry. So a retry after a leader change applies nothing twice.

mod admit;
mod apply;
mod model;
mod refusal;
pub(crate) mod rows;
mod store;

pub use admit::{Authority, Privilege};
pub use model::{
    ChangeRequest, Decision, Person, RequestState, RequestedChange, Verdict, Versions,
};
pub use refusal::ReviewRefusal;
pub(crate) use store::RequestStore;
pub use store::{CHANGE_REQUESTS_MAX, PENDING_REQUESTS_MAX};

use crate::{
    Author, Command, Config, DetailsPatch, Output, Refusal, Reply, Request, RolloutCommand,
    RolloutPlan, RolloutRequest, StampedChange, StampedContent, check,
};
use base::{ConnectionId, Now, RequestId};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReviewRequest {
    /// Store a write as a change request, instead of applying it. `person` is the one behind its author.
    Submit { write: Box<Request>, note: Arc<str>, person: Person },
    /// Close a pending request.
    Decide { id: u64, verdict: Verdict, comment: Arc<str>, author: Author },
    /// Apply a write without a review. The reason is for the audit log.
    Bypass { write: Box<Request>, reason: Arc<str> },
    /// Read one request, or all of them, newest first.
    Read { id: Option<u64> },
}

/// Replicated forms of [`ReviewRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReviewCommand {
    Submit(Box<Submission>),
    Decide { id: u64, verdict: Verdict, decision: Decision },
    Bypass(#[serde(deserialize_with = "crate::nesting::inner")] Box<Command>),
}

/// A change request before the log has given it an id and its base revisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Submission {
    /// At least one, all in the same namespace.
    pub changes: Vec<StampedChange>,
    pub rollout: Option<RolloutPlan>,
    pub note: Arc<str>,
    pub author: Author,
    pub person: Person,
    pub at_ms: u64,
}

impl Request {
    /// Whether the request changes a config or its history. Only these can be submitted, or bypass the review.
    #[must_use]
    pub fn is_write(&self) -> bool {
        match self {
            Self::Publish { .. }
            | Self::PublishWithMessage { .. }
            | Self::Annotated { .. }
            | Self::Remove { .. }
            | Self::PublishGray { .. }
            | Self::RemoveGray { .. }
            | Self::PublishMany { .. }
            | Self::Rollout(RolloutRequest::Start { .. } | RolloutRequest::Stop { .. })
            | Self::RecordPast { .. }
            | Self::PatchMany { .. }
            | Self::Describe { .. }
            | Self::PatchGray { .. }
            | Self::PromoteGray { .. }
            | Self::Purge { .. } => true,
            Self::Rollout(RolloutRequest::Read { .. })
            | Self::CheckMany { .. }
            | Self::Listen { .. }
            | Self::Received { .. }
            | Self::Unlisten { .. }
            | Self::History { .. }
            | Self::HistoryPage { .. }
            | Self::Deleted { .. }
            | Self::SetRetention { .. }
            | Self::Watch { .. }
            | Self::Unwatch { .. }
            | Self::ListenersAt { .. }
            | Self::Listeners { .. }
            | Self::Review(_) => false,
        }
    }
}

impl Command {
    /// The command that a bypass applies, or else this command.
    #[must_use]
    pub fn without_bypass(&self) -> &Self {
        match self {
            Self::Review(ReviewCommand::Bypass(write)) => write,
            other => other,
        }
    }
}

impl Config {
    pub(crate) fn review_request(
        &mut self,
        now: Now,
        to: ConnectionId,
        id: RequestId,
        request: ReviewRequest,
    ) -> Result<Output, Refusal> {
        let command = match request {
            ReviewRequest::Submit { write, note, person } => {
                check::explanation("note", &note)?;
                let write = self.command_of(now, to, id, *write)?;
                ReviewCommand::Submit(Box::new(Submission::of(write, note, person)?))
            }
            ReviewRequest::Decide { id, verdict, comment, author } => {
                check::comment(&comment)?;
                check::author(&author)?;
                let decision = Decision { user: author.user, comment, at_ms: now.unix_ms };
                ReviewCommand::Decide { id, verdict, decision }
            }
            ReviewRequest::Bypass { write, reason } => {
                check::explanation("reason", &reason)?;
                ReviewCommand::Bypass(Box::new(self.command_of(now, to, id, *write)?))
            }
            ReviewRequest::Read { .. } if self.restoring => {
                return Err(ReviewRefusal::Restoring.into());
            }
            ReviewRequest::Read { id: wanted } => {
                let all = self.change_requests.iter().rev();
                let found = all.filter(|it| wanted.is_none_or(|id| it.id == id)).cloned();
                return Ok(Output::Reply { to, id, reply: Reply::ChangeRequests(found.collect()) });
            }
        };
        Ok(Output::Propose { to, id, command: Command::Review(command) })
    }

    /// Validates a write as if it had been sent alone.
    pub(crate) fn command_of(
        &mut self,
        now: Now,
        to: ConnectionId,
        id: RequestId,
        write: Request,
    ) -> Result<Command, Refusal> {
        assert!(write.is_write(), "only writes are reviewed");
        let Output::Propose { command, .. } = self.answer(now, to, id, write)? else {
            unreachable!("a valid write is proposed")
        };
        Ok(command)
    }
}

impl Submission {
    fn of(write: Command, note: Arc<str>, person: Person) -> Result<Self, ReviewRefusal> {
        let (changes, rollout, author, at_ms) = match write {
            Command::Publish { changes, author, at_ms, message: _ } => {
                (changes, None, author, at_ms)
            }
            Command::Remove { key, author, at_ms } => {
                (vec![StampedChange::new(key, None, None)], None, author, at_ms)
            }
            Command::Rollout(RolloutCommand::Start {
                key,
                content,
                md5,
                encrypted_data_key,
                cas_md5,
                plan,
                author,
                at_ms,
            }) => {
                let to = Some(StampedContent { content, md5, details: Box::default() });
                let patch = Some(Box::new(DetailsPatch::of_key(encrypted_data_key)));
                let change = StampedChange { patch, ..StampedChange::new(key, cas_md5, to) };
                (vec![change], Some(*plan), author, at_ms)
            }
            Command::Annotated { write, .. } => return Self::of(*write, note, person),
            _ => return Err(ReviewRefusal::NotReviewable),
        };
        if changes.iter().any(|it| it.key.namespace != changes[0].key.namespace) {
            return Err(ReviewRefusal::SeveralNamespaces);
        }
        Ok(Self { changes, rollout, note, author, person, at_ms })
    }
}
