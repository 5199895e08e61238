//! Errors as `application/problem+json` (RFC 9457): what, where, why, and what to do next.

use crate::operation::HttpResponse;
use access::Denial;
use api_types::{InvalidSyntax, UnpublishedConfig, rfc3339};
use edge::{BelowFloor, Unavailable};
use std::{num::NonZeroU64, sync::Arc};

/// Error response of a call.
#[derive(Clone, Debug)]
pub(crate) struct Problem {
    pub(crate) status: u16,
    /// Short and stable, e.g. `not-found`.
    code: &'static str,
    what: Box<str>,
    why: Box<str>,
    next: Box<str>,
    /// Methods that the path allows, for status 405.
    pub(crate) allow: Option<Box<str>>,
    detail: Option<Box<Detail>>,
    /// Reason why the request was denied, and the user name in the request.
    pub(crate) denial: Option<(Denial, Arc<str>)>,
}

/// Facts about a problem that programs can use.
#[derive(Clone, Debug)]
enum Detail {
    /// Oldest time that can be requested, in Unix milliseconds.
    Oldest(NonZeroU64),
    Syntax(InvalidSyntax),
    Conflicts(Vec<UnpublishedConfig>),
}

impl Problem {
    pub(crate) fn new(
        status: u16,
        code: &'static str,
        what: impl Into<Box<str>>,
        why: impl Into<Box<str>>,
        next: impl Into<Box<str>>,
    ) -> Self {
        let (what, why, next) = (what.into(), why.into(), next.into());
        Self { status, code, what, why, next, allow: None, detail: None, denial: None }
    }

    /// Marks the problem as a denial, to be counted and logged.
    pub(crate) fn denied(self, why: Denial, user: impl Into<Arc<str>>) -> Self {
        Self { denial: Some((why, user.into())), ..self }
    }

    /// Adds the configs that prevent an import.
    pub(crate) fn with_conflicts(self, configs: Vec<UnpublishedConfig>) -> Self {
        Self { detail: Some(Box::new(Detail::Conflicts(configs))), ..self }
    }

    /// Replaces the statement of what failed.
    pub(crate) fn with_what(self, what: impl Into<Box<str>>) -> Self {
        Self { what: what.into(), ..self }
    }

    /// Status 400: the request is invalid.
    pub(crate) fn invalid(
        what: impl Into<Box<str>>,
        why: impl Into<Box<str>>,
        next: impl Into<Box<str>>,
    ) -> Self {
        Self::new(400, "invalid", what, why, next)
    }

    /// Status 404: the named item does not exist.
    pub(crate) fn not_found(what: impl Into<Box<str>>, next: impl Into<Box<str>>) -> Self {
        Self::new(404, "not-found", what, "this node has no entry with this name", next)
    }

    /// Status 409: the current state does not allow the request.
    pub(crate) fn conflict(
        what: impl Into<Box<str>>,
        why: impl Into<Box<str>>,
        next: impl Into<Box<str>>,
    ) -> Self {
        Self::new(409, "conflict", what, why, next)
    }

    /// Status 503, with the check that holds up the start. Waiting does not help with all of them.
    pub(crate) fn starting(health: &edge::Health) -> Self {
        let general = Self::unavailable(Unavailable::Starting);
        let next =
            "remove this cause, unless it passes by itself; /readyz?verbose shows all checks";
        match health.reason() {
            Some(why) => Self { why: why.into(), next: next.into(), ..general },
            None => general,
        }
    }

    /// Status 410: the state at the requested time is no longer stored.
    pub(crate) fn too_old(what: impl Into<Box<str>>, oldest_ms: u64) -> Self {
        let why = format!("the oldest known state is of {}", rfc3339(oldest_ms));
        let problem = Self::new(410, "too-old", what, why, "ask for a later time");
        Self { detail: NonZeroU64::new(oldest_ms).map(Detail::Oldest).map(Box::new), ..problem }
    }

    /// Status 422: a content does not have the format of its config.
    pub(crate) fn invalid_syntax(error: InvalidSyntax) -> Self {
        let InvalidSyntax { namespace, group, data_id, format, line, column, reason } = &error;
        let problem = Self::new(
            422,
            "invalid-syntax",
            format!("nothing was published: {namespace}/{group}/{data_id} is not valid {format}"),
            format!("line {line}, column {column}: {reason}"),
            "correct the content, or publish it anyway with `--allow-invalid` (`allow_invalid=true`)",
        );
        Self { detail: Some(Box::new(Detail::Syntax(error))), ..problem }
    }

    /// Status 429: a limit is reached.
    pub(crate) fn limit(
        what: impl Into<Box<str>>,
        why: impl Into<Box<str>>,
        next: impl Into<Box<str>>,
    ) -> Self {
        Self::new(429, "limit", what, why, next)
    }

    /// Error for a request that the node could not process, for this reason.
    pub(crate) fn unavailable(reason: Unavailable) -> Self {
        let (status, code, what, why, next) = match reason {
            Unavailable::Starting => (
                503,
                "starting",
                "the node is not ready",
                "it is still reading its disk, or waiting for other nodes",
                "try again in a moment; /readyz?verbose shows the details",
            ),
            Unavailable::NoLeader => (
                503,
                "no-leader",
                "nothing was written",
                "writes need the leader, and no leader is known",
                "check `trine status`, or try another node; reads still work with consistency=stale",
            ),
            Unavailable::SlowLink => (
                503,
                "slow-link",
                "nothing was written",
                "the write took more than 1.5 s from this node to the leader, which rejects such late writes",
                "try again, send it to the leader (see `trine cluster members`), or make it smaller",
            ),
            Unavailable::OutcomeUnknown => (
                504,
                "outcome-unknown",
                "the outcome of the write is unknown",
                "the write was sent to the leader, and not confirmed in time",
                "read the current state before you try again",
            ),
            Unavailable::DiskFull => (
                507,
                "disk-full",
                "nothing was written",
                "the disk of the data directory is (nearly) full",
                "free disk space on the node",
            ),
            Unavailable::Overloaded => (
                503,
                "overloaded",
                "nothing was done",
                "a queue of the node is full",
                "try again in a moment, or another node",
            ),
            Unavailable::TooManyQueries => (
                503,
                "overloaded",
                "nothing was done",
                "too many requests of this user or address, or too much data, wait for other nodes",
                "try again in a moment, or add `node=` and the name of this node",
            ),
            Unavailable::NotFinalized => return Self::not_finalized(),
            Unavailable::TooLarge => {
                let why = "the change is too large for one log entry";
                return Self::invalid("nothing was written", why, "split or shorten it");
            }
            Unavailable::Revoked => (
                403,
                "forbidden",
                "nothing was written",
                "the login or the permission has been revoked",
                "log in again, or ask an administrator for the permission",
            ),
            Unavailable::Stopping => {
                (503, "stopping", "nothing was done", "the node is stopping", "use another node")
            }
        };
        Self::new(status, code, what, why, next)
    }

    fn not_finalized() -> Self {
        let why = "the previous release cannot read this change, so it waits for the upgrade to be finalized";
        let next = "upgrade all nodes, then run `trine cluster finalize-upgrade`";
        Self::new(503, "not-finalized", "nothing was written", why, next)
    }

    /// Status 503: the node cannot prove the level that the reader has named.
    pub(crate) fn below_floor(below: &BelowFloor) -> Self {
        Self::new(
            503,
            "too-stale",
            format!("the node cannot answer with the consistency `{}`", below.floor),
            below.to_string(),
            "try again, or another node; `consistency=stale` (`-c stale`) reads the state of this node",
        )
    }

    /// Status 400: the reader has named a floor for ephemeral instances.
    pub(crate) fn not_in_log() -> Self {
        Self::invalid(
            "only a service with persistent instances has a consistency above `stale`",
            "ephemeral instances are not in the log, so no node can prove that it has the newest ones",
            "leave out `consistency`",
        )
    }

    /// The response does not fit into the output budget.
    pub(crate) fn no_room() -> Self {
        let why = "too many large responses are not read yet";
        Self::new(503, "overloaded", "nothing was sent", why, "try again in a moment")
    }

    /// Converts the problem to the API type. `location` names the request and the node.
    pub(crate) fn describe(&self, location: &str) -> api_types::Problem {
        let [what, why, next] =
            [&self.what, &self.why, &self.next].map(|it| edge::shorten_error((**it).into()));
        let mut problem =
            api_types::Problem::new(self.status, self.code, &*what, &*why, &*next, location);
        match self.detail.as_deref() {
            Some(Detail::Oldest(ms)) => problem.oldest = Some(rfc3339(ms.get())),
            Some(Detail::Syntax(error)) => problem.syntax = Some(Box::new(error.clone())),
            Some(Detail::Conflicts(configs)) => problem.conflicts = Some(configs.clone()),
            None => {}
        }
        problem
    }

    pub(crate) fn response(&self, location: &str) -> HttpResponse {
        HttpResponse::of(self.status, "application/problem+json", &self.describe(location))
    }
}
