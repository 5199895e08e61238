//! DELETE /v1/locks/{key}: releases a lock. With `force=true`, even if another client holds the
//! lock.

use crate::{
    op::{lock_right, not_held},
    operation::{HttpRequest, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use edge::{Object, ask};
use lock::Token;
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
    request.if_match(Object::Lock(Arc::clone(&key)))?;
    Ok(Plan::new(lock_right(Action::Write, &key), move |_| {
        Step::ask(ask::lock::Release { key: Arc::clone(&key), token }, move |_, released| {
            released.map_err(|why| not_held(&key, why))?;
            written(true)
        })
    }))
}
