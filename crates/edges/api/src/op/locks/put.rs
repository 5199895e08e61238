//! PUT /v1/locks/{key}: acquires a lock, and waits for it if requested. If the same owner already
//! holds the lock, renews it.

use crate::{
    names,
    op::lock_right,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{Acquisition, Grant};
use base::Duration;
use edge::ask::{
    self,
    lock::{Granted, NotGranted},
};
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
    Ok(Plan::new(lock_right(Action::Write, &key), move |_| {
        let acquire = ask::lock::Acquire { key: Arc::clone(&key), owner, ttl, wait };
        Step::ask(acquire, move |_, acquired| {
            let why = match acquired {
                Ok(Granted { token, ttl_ms }) => {
                    return json(&Grant { key, token: token.0, ttl_ms });
                }
                Err(NotGranted::Held(owner, token)) => {
                    format!("{owner} holds it with token {token}")
                }
                Err(NotGranted::TimedOut) => format!("it was not released within {wait:?}"),
            };
            let what = format!("the lock {key} was not granted");
            Err(Problem::new(409, "held", what, why, "wait longer for it, or try again later"))
        })
    }))
}
