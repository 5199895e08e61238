//! Review: the configs of a protected namespace change only when a second person approves.
//!
//! ```text
//!   Review::Direct ────────► log ─► admit ─► refused, unless its user may write directly
//!   Review::Request ───────► log ─► admit ─► a pending ChangeRequest with the present revisions
//!   Decide(id, verdict) ───► log ─► admit ─► closes the request; an approval also applies it
//!   Review::Bypass ────────► log ─► admit ─► the write, if its user is an administrator
//! ```
//!
//! [`Config::admit`] judges every command at its place in the log. So the rules do not depend on
//! the route, and a node that has not learned of a protection or a revocation yet is no way around
//! them.
//!
//! An approval changes the configs and closes the request in one entry. So a retry after a leader
//! change applies nothing twice.

mod admit;
mod apply;
mod model;
mod refusal;
mod store;

pub use admit::{Authority, Privilege};
pub use model::{
    ChangeRequest, Decision, Person, RequestState, RequestedChange, Reviewed, Verdict, Versions,
};
pub use refusal::ReviewRefusal;
pub(crate) use store::RequestStore;
pub use store::{CHANGE_REQUESTS_MAX, PENDING_REQUESTS_MAX};

use crate::{
    Action, Author, Command, Config, DetailsPatch, Output, Refusal, Reply, RolloutPlan,
    RolloutStart, StampedChange, StampedContent, check,
};
use base::{ConnectionId, Now, RequestId};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReviewRequest {
    /// Close a pending request.
    Decide { id: u64, verdict: Verdict, comment: Arc<str>, author: Author },
    /// Read one request, or all of them, newest first.
    Read { id: Option<u64> },
}

/// An action in the form in which a change request holds it.
pub(crate) struct Reviewable {
    /// At least one, all in the same namespace.
    pub(crate) changes: Vec<StampedChange>,
    pub(crate) rollout: Option<RolloutPlan>,
}

impl TryFrom<Action> for Reviewable {
    type Error = ReviewRefusal;

    fn try_from(action: Action) -> Result<Self, ReviewRefusal> {
        let (changes, rollout) = match action {
            Action::Publish(changes) if !changes.is_empty() => (changes, None),
            Action::Remove { key } => (vec![StampedChange::new(key, None, None)], None),
            Action::StartRollout(start) => {
                let RolloutStart { key, content, md5, encrypted_data_key, cas_md5, plan } = start;
                let to = Some(StampedContent { content, md5, details: Box::default() });
                let patch = Some(Box::new(DetailsPatch::of_key(encrypted_data_key)));
                let change = StampedChange { patch, ..StampedChange::new(key, cas_md5, to) };
                (vec![change], Some(*plan))
            }
            _ => return Err(ReviewRefusal::NotReviewable),
        };
        if changes.iter().any(|it| it.key.namespace != changes[0].key.namespace) {
            return Err(ReviewRefusal::SeveralNamespaces);
        }
        Ok(Self { changes, rollout })
    }
}

impl Config {
    pub(crate) fn review_request(
        &self,
        now: Now,
        to: ConnectionId,
        id: RequestId,
        request: ReviewRequest,
    ) -> Result<Output, Refusal> {
        let command = match request {
            ReviewRequest::Decide { id, verdict, comment, author } => {
                check::comment(&comment)?;
                check::author(&author)?;
                let decision = Decision { user: author.user, comment, at_ms: now.unix_ms };
                Command::Decide { id, verdict, decision }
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
        Ok(Output::Propose { to, id, command })
    }
}
