//! PUT /v1/locks/{key}: acquires a lock, and waits for it if requested. If the same owner already holds the lock,
//! renews it.

use crate::op::{lock_outcome, lock_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{Acquisition, Grant};
use base::Duration;
use lock::{Outcome, Request};
use std::sync::Arc;

/// Default duration of a lease.
const TTL_DEFAULT: Duration = Duration::from_secs(30);

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let Acquisition { owner, ttl_ms, wait_ms } = request.json()?;
    names::visible("name of a lock", &key)?;
    names::visible("owner", &owner)?;
    let ttl = ttl_ms.map_or(TTL_DEFAULT, Duration::from_millis);
    let wait = Duration::from_millis(wait_ms.unwrap_or(0));
    Ok(Plan::new(lock_right(Action::Write, &key), LockPut { key, owner, ttl, wait }))
}

#[derive(Debug)]
struct LockPut {
    key: Arc<str>,
    owner: Arc<str>,
    ttl: Duration,
    wait: Duration,
}

impl Operation for LockPut {
    fn resume(&mut self, _: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (key, owner) = (Arc::clone(&self.key), Arc::clone(&self.owner));
        if reply.is_none() {
            let (ttl, wait) = (self.ttl, self.wait);
            return Ok(Next::Request(edge::Request::Lock(Request::Acquire {
                key,
                owner,
                ttl,
                wait,
            })));
        }
        let held = |why: String| {
            Problem::new(
                409,
                "held",
                format!("the lock {} was not granted", self.key),
                why,
                "wait longer for it, or try again later",
            )
        };
        match lock_outcome(reply)? {
            Outcome::Granted { token, ttl_ms } => {
                Ok(HttpResponse::json(&Grant { key, token: token.0, ttl_ms }))
            }
            Outcome::Held { owner, token } => {
                Err(held(format!("{owner} holds it with token {token}")))
            }
            Outcome::TimedOut => Err(held(format!("it was not released within {:?}", self.wait))),
            other @ (Outcome::Renewed { .. }
            | Outcome::Released
            | Outcome::Holds { .. }
            | Outcome::NotHeld { .. }
            | Outcome::Full { .. }
            | Outcome::Ended) => {
                unexpected_reply(&Some(edge::Reply::Lock(lock::Reply::Outcome(other))))
            }
        }
    }
}
