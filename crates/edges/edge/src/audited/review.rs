//! Audit events for change requests, and for writes that bypass the review.

use super::data::of_configs;
use crate::Reply;
use audit::{Category, Event, list};
use config::{Outcome, Request, RequestedChange, ReviewRequest, Verdict};

pub(super) fn of_review(request: &ReviewRequest) -> Option<Event> {
    Some(match request {
        ReviewRequest::Submit { write, note, .. } => {
            Event::new(Category::Config, "config.request.create", of_configs(write)?.resource)
                .with(format_args!("note={note:?}"))
        }
        ReviewRequest::Decide { id, verdict, comment, .. } => {
            let action = match verdict {
                Verdict::Approve => "config.request.approve",
                Verdict::Reject => "config.request.reject",
                Verdict::Withdraw => "config.request.withdraw",
            };
            let event = Event::new(Category::Config, action, format_args!("change request {id}"));
            if comment.is_empty() { event } else { event.with(format_args!("comment={comment:?}")) }
        }
        ReviewRequest::Bypass { write, reason } if matches!(**write, Request::Purge { .. }) => {
            of_configs(write)?.with(format_args!("reason={reason:?}"))
        }
        // Ordinary writes of configs must not evict this record.
        ReviewRequest::Bypass { write, reason } => {
            let Event { action, resource, detail, .. } = of_configs(write)?;
            let detail = format!("reason={reason:?} action={action} {detail}");
            Event::new(Category::Cluster, "config.bypass", resource).with(detail.trim_end())
        }
        ReviewRequest::Read { .. } => return None,
    })
}

impl Reply {
    /// Adds the facts to an event that only the log knows: the id, the author and the configs of a change request. This is
    /// part of `apply`, and so of the format.
    pub fn complete_audit_event(&self, event: &mut Event) {
        let Self::Config(config::Reply::Outcome(Outcome::ChangeRequest(request))) = self else {
            return;
        };
        let name = |RequestedChange { key, is_removal, .. }: &RequestedChange| {
            format!("{key}{}", if *is_removal { " (removed)" } else { "" })
        };
        event.resource = list(request.changes.iter().map(name)).into();
        let rollout = if request.rollout.is_some() { " rollout=true" } else { "" };
        let detail = format!(
            "request={} author={}{rollout} {}",
            request.id, request.person.name, event.detail
        );
        event.detail = detail.trim_end().into();
    }
}
