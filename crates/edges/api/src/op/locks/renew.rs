//! POST /v1/locks/{key}: renews a lock.

use crate::op::{lock_outcome, lock_right, not_held};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{Grant, Renewal};
use base::Duration;
use lock::{Outcome, Request, Token};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let Renewal { token, ttl_ms } = request.json()?;
    let (token, ttl) = (Token(token), ttl_ms.map(Duration::from_millis));
    Ok(Plan::new(lock_right(Action::Write, &key), LockRenew { key, token, ttl }))
}

#[derive(Debug)]
struct LockRenew {
    key: Arc<str>,
    token: Token,
    ttl: Option<Duration>,
}

impl Operation for LockRenew {
    fn resume(&mut self, _: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let key = Arc::clone(&self.key);
        if reply.is_none() {
            let (token, ttl) = (self.token, self.ttl);
            return Ok(Next::Request(edge::Request::Lock(Request::Renew { key, token, ttl })));
        }
        match lock_outcome(reply)? {
            Outcome::Renewed { token, ttl_ms } => {
                Ok(HttpResponse::json(&Grant { key, token: token.0, ttl_ms }))
            }
            Outcome::NotHeld { current } => Err(not_held(&key, current)),
            other @ (Outcome::Granted { .. }
            | Outcome::Held { .. }
            | Outcome::Holds { .. }
            | Outcome::TimedOut
            | Outcome::Released
            | Outcome::Full { .. }
            | Outcome::Ended) => {
                unexpected_reply(&Some(edge::Reply::Lock(lock::Reply::Outcome(other))))
            }
        }
    }
}
