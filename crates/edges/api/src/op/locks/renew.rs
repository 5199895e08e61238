//! POST /v1/locks/{key}: renews a lock.

use crate::{
    op::{lock_right, not_held},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{Grant, Renewal};
use base::Duration;
use edge::ask;
use lock::Token;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let Renewal { token, ttl_ms } = request.json()?;
    let (token, ttl) = (Token(token), ttl_ms.map(Duration::from_millis));
    Ok(Plan::new(lock_right(Action::Write, &key), move |_| {
        Step::ask(ask::lock::Renew { key: Arc::clone(&key), token, ttl }, move |_, renewed| {
            let lease = renewed.map_err(|why| not_held(&key, why))?;
            json(&Grant { key, token: lease.token.0, ttl_ms: lease.ttl_ms })
        })
    }))
}
