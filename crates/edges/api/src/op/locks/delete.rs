//! DELETE /v1/locks/{key}: releases a lock. With `force=true`, even if another client holds the lock.

use crate::op::{lock_outcome, lock_right, not_held};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::WriteResult;
use lock::{Outcome, Request, Token};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let token = request.params.take_as::<u64>("token", "the token of a grant")?.map(Token);
    let force = request.params.take_as::<bool>("force", "true or false")?.unwrap_or(false);
    if token.is_some() == force {
        return Err(Problem::invalid(
            "nothing was released",
            "either `token` or `force=true` is required",
            "send the token of your grant; `force=true` takes the lock from its holder",
        ));
    }
    Ok(Plan::new(lock_right(Action::Write, &key), LockDelete { key, token }))
}

#[derive(Debug)]
struct LockDelete {
    key: Arc<str>,
    token: Option<Token>,
}

impl Operation for LockDelete {
    fn resume(&mut self, _: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let (key, token) = (Arc::clone(&self.key), self.token);
            return Ok(Next::Request(edge::Request::Lock(Request::Release { key, token })));
        }
        match lock_outcome(reply)? {
            Outcome::Released => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            Outcome::NotHeld { current } => Err(not_held(&self.key, current)),
            other @ (Outcome::Granted { .. }
            | Outcome::Held { .. }
            | Outcome::Holds { .. }
            | Outcome::TimedOut
            | Outcome::Renewed { .. }
            | Outcome::Full { .. }
            | Outcome::Ended) => {
                unexpected_reply(&Some(edge::Reply::Lock(lock::Reply::Outcome(other))))
            }
        }
    }
}
