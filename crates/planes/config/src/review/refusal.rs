//! Reasons why the review refuses a command.

use crate::ConfigKey;
use std::sync::Arc;

/// In each case, nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReviewRefusal {
    #[error("{0} is in a protected namespace, so a second person must approve its changes")]
    ReviewRequired(ConfigKey),
    #[error(
        "{0} is in a protected namespace, and a change request cannot contain this kind of change"
    )]
    BypassRequired(ConfigKey),
    #[error("protected namespaces can be changed only through nodes with `auth = on`")]
    LoginOff,
    #[error("only administrators can bypass the review")]
    NotAdministrator,
    #[error("the creator of this API token is unknown, or is no longer a user")]
    UnknownCreator,
    #[error("API tokens cannot review change requests")]
    TokenReview,
    #[error("nobody can review their own request, or that of an API token that they created")]
    OwnRequest,
    #[error("only its author can withdraw a request")]
    NotAuthor,
    #[error("a reviewer needs the permissions to read and to approve every config in the request")]
    NotReviewer,
    #[error("the author {0} has no permission to write all configs in the request")]
    AuthorNotPermitted(Arc<str>),
    #[error("the namespace {0} is not protected")]
    NotProtected(Arc<str>),
    #[error("a change request can only publish configs, delete them, or start a rollout")]
    NotReviewable,
    #[error("all configs of a change request must be in the same namespace")]
    SeveralNamespaces,
    #[error("the {0} is blank")]
    Blank(&'static str),
    #[error("there is no change request {0}")]
    Unknown(u64),
    #[error("change request {0} is already closed")]
    Closed(u64),
    #[error("{0} has changed since the request was submitted")]
    Outdated(ConfigKey),
    #[error("a rollout of {0} is running, and the approval would end it")]
    RolloutRunning(ConfigKey),
    #[error("the old or the new versions in the request exceed {bytes_max} bytes")]
    TooLarge { bytes_max: u64 },
    #[error(
        "the {scope} can have at most {count_max} pending change requests, with {bytes_max} bytes in total"
    )]
    Full { scope: &'static str, count_max: usize, bytes_max: u64 },
    #[error("this node is loading a snapshot")]
    Restoring,
}

impl ReviewRefusal {
    /// Whether the reason lies in who has asked.
    #[must_use]
    pub fn is_denial(&self) -> bool {
        matches!(
            self,
            Self::ReviewRequired(_)
                | Self::BypassRequired(_)
                | Self::LoginOff
                | Self::NotAdministrator
                | Self::UnknownCreator
                | Self::TokenReview
                | Self::OwnRequest
                | Self::NotAuthor
                | Self::NotReviewer
                | Self::AuthorNotPermitted(_)
        )
    }

    pub(crate) fn limit(&self) -> Option<base::Limit> {
        matches!(self, Self::TooLarge { .. } | Self::Full { .. })
            .then_some(crate::limits::CHANGE_REQUESTS)
    }
}
