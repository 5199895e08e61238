//! The parameters `request` and `bypass`, which all routes that write configs share.
//!
//! The session completes the write of such a call, so its operation knows nothing about the review.
//! The config plane enforces the rules, whether or not a route offers these parameters.

use crate::{
    operation::{HttpResponse, JSON, Next, Step, respond},
    params::Params,
    problem::Problem,
};
use api_types::ChangeRequestSummary;
use base::{Consistency, Demand};
use config::{Authority, ChangeRequest, Outcome, Review, ReviewRefusal, Verdict};
use edge::{Reply, Request, ReviewAuthority, Views};
use std::sync::Arc;

const NOTHING: &str = "nothing was changed";
/// Maximum number of approvers that a response names.
const APPROVERS_MAX: usize = 20;

/// A node may refuse a command of the review before it reaches the log, so its state must be
/// current.
pub(crate) const CONSISTENCY: Demand = Demand::AtLeast(Consistency::Linearizable);

/// The parameters that a route accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReviewOptions {
    None,
    Bypass,
    RequestOrBypass,
}

/// What the client has chosen for its write.
#[derive(Debug)]
pub(crate) enum ReviewChoice {
    Request { note: Arc<str> },
    Bypass { reason: Arc<str> },
}

impl ReviewOptions {
    pub(crate) fn take(self, params: &mut Params) -> Result<Option<ReviewChoice>, Problem> {
        let note = (self == Self::RequestOrBypass).then(|| params.take("request")).flatten();
        let reason = (self != Self::None).then(|| params.take("bypass")).flatten();
        match (note, reason) {
            (None, None) => Ok(None),
            (Some(note), None) => Ok(Some(ReviewChoice::Request { note: note.into() })),
            (None, Some(reason)) => Ok(Some(ReviewChoice::Bypass { reason: reason.into() })),
            (Some(_), Some(_)) => Err(Problem::invalid(
                NOTHING,
                "`request` and `bypass` exclude each other",
                "leave out one of them",
            )),
        }
    }
}

impl ReviewChoice {
    /// Sets the review of a step if it writes configs. `user` is empty without a login.
    pub(crate) fn add_to(&self, views: &dyn Views, user: &str, mut step: Step) -> Next {
        let Step::Ask(Request::Config(config::Request::Write(write)), _) = &mut step else {
            return Ok(step);
        };
        match self {
            Self::Request { .. } if user.is_empty() => {
                return Err(problem(&ReviewRefusal::LoginOff));
            }
            Self::Request { note } => {
                let person = ReviewAuthority(&views.access()).person(user);
                let person = person.ok_or_else(|| problem(&ReviewRefusal::UnknownCreator))?;
                write.note = Arc::clone(note);
                write.review = Review::Request(person);
            }
            Self::Bypass { reason } => {
                // If the view lacks a new protection, the plane rejects the direct write.
                let access = views.access();
                if write.keys().any(|key| access.is_protected(&key.namespace)) {
                    write.review = Review::Bypass { reason: Arc::clone(reason) };
                }
            }
        }
        Ok(step)
    }
}

/// Ends a call whose write has become a change request. Its operation handles all other replies,
/// such as a conflict.
pub(crate) fn accepted(views: &dyn Views, reply: &Reply) -> Option<Next> {
    match reply {
        Reply::Config(config::Reply::Outcome(Outcome::ChangeRequest(request)))
            if request.is_pending() =>
        {
            let approvers = Some(approvers(&views.access(), request));
            let summary = ChangeRequestSummary { approvers, ..request.as_ref().into() };
            Some(respond(HttpResponse::of(202, JSON, &summary)))
        }
        _ => None,
    }
}

/// The people whom the author can ask for a review. Administrators are the last resort.
pub(crate) fn approvers(access: &access::View, request: &ChangeRequest) -> Vec<Arc<str>> {
    let mut users: Vec<&Arc<str>> = access.users.keys().collect();
    users.sort_by_cached_key(|user| access.is_administrator(user));
    let authority = ReviewAuthority(access);
    // The rules for a rejection concern only the reviewer.
    let reviewers =
        users.into_iter().filter(|user| request.admit(Verdict::Reject, user, &authority).is_ok());
    reviewers.take(APPROVERS_MAX).cloned().collect()
}

pub(crate) fn problem(refusal: &ReviewRefusal) -> Problem {
    use ReviewRefusal as R;
    let why = refusal.to_string();
    let next = advice(refusal);
    match refusal {
        R::ReviewRequired(_) => Problem::new(403, "review-required", NOTHING, why, next),
        R::BypassRequired(_) => Problem::new(403, "protected", NOTHING, why, next),
        R::LoginOff => Problem::new(403, "auth-off", NOTHING, why, next),
        R::AuthorNotPermitted(_) => Problem::new(403, "author-forbidden", NOTHING, why, next),
        R::NotAdministrator
        | R::UnknownCreator
        | R::TokenReview
        | R::OwnRequest
        | R::NotAuthor
        | R::NotReviewer => Problem::new(403, "forbidden", NOTHING, why, next),
        R::NotProtected(_) | R::RolloutRunning(_) => Problem::conflict(NOTHING, why, next),
        R::NotReviewable | R::SeveralNamespaces | R::Blank(_) => {
            Problem::invalid(NOTHING, why, next)
        }
        R::Unknown(_) => Problem::not_found(why, next),
        R::Closed(_) => Problem::new(409, "request-closed", NOTHING, why, next),
        R::Outdated(_) => Problem::new(409, "request-outdated", NOTHING, why, next),
        R::TooLarge { .. } => Problem::new(413, "too-large", NOTHING, why, next),
        R::Full { .. } => Problem::limit(NOTHING, why, next),
        R::Restoring => Problem::new(503, "overloaded", "nothing was read", why, next),
    }
}

fn advice(refusal: &ReviewRefusal) -> &'static str {
    use ReviewRefusal as R;
    match refusal {
        R::ReviewRequired(_) | R::NotAdministrator => {
            "submit the change for review: repeat it with `--request NOTE` (`request=NOTE`)"
        }
        R::BypassRequired(_) | R::NotReviewable => {
            "an administrator can repeat it with `--bypass REASON` (`bypass=REASON`); to try a content on some clients, request a rollout"
        }
        R::LoginOff => "use a node with `auth = on`, and log in",
        R::UnknownCreator => "create a new token with `trine token create`",
        R::TokenReview => "log in as a person with `trine login`",
        R::OwnRequest => "ask another reviewer, or close it with `trine review withdraw`",
        R::NotAuthor => "reviewers can close it with `trine review reject`",
        R::NotReviewer => "ask an administrator for a permission such as `approve/prod:*:*`",
        R::AuthorNotPermitted(_) => "let a user with the permission submit the change",
        R::NotProtected(_) => "publish without `--request` (`request=`)",
        R::SeveralNamespaces | R::TooLarge { .. } => "split the change into several requests",
        R::Blank(_) => "explain the change in a few words",
        R::Unknown(_) => "`trine review list --all` lists the requests that you may read",
        R::Closed(_) => "`trine review show` shows who has closed it",
        R::Outdated(_) => {
            "reject or withdraw it, and submit a new request based on the current content"
        }
        R::RolloutRunning(_) => "stop it with `trine config rollout stop`, or reject the request",
        R::Full { .. } => "approve, reject or withdraw some of them: `trine review list`",
        R::Restoring => "wait a moment, or ask another node",
    }
}
