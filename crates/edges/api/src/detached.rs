//! The context of a heavy operation on a worker thread.

use crate::{
    ConsoleFacts, auth,
    op::cache::Cache,
    operation::{Api, Context, Next},
    problem::Problem,
};
use access::Principal;
use base::{LogIndex, Now};
use edge::{BoxedStep, Detach, Login, QuotaOwner, Requirement, Views};
use std::{cell::Cell, sync::Arc};

/// Owns the values of a [`Context`].
pub(crate) struct DetachedContext {
    facts: ConsoleFacts,
    address: Arc<str>,
    principal: Principal,
    token: Option<Box<str>>,
    requirement: Requirement,
    cache: Option<Cache>,
    logged_in: Cell<Option<Arc<str>>>,
    read_index: Cell<LogIndex>,
}

impl Detach for Api {
    type Detached = DetachedContext;

    fn owner(cx: &Context<'_>) -> QuotaOwner {
        cx.quota_owner()
    }

    fn detach(cx: &Context<'_>) -> DetachedContext {
        DetachedContext {
            facts: cx.facts.clone(),
            address: Arc::clone(cx.address),
            principal: cx.principal.clone(),
            token: cx.token.map(Into::into),
            requirement: cx.requirement.clone(),
            cache: cx.cache.cloned(),
            logged_in: Cell::new(None),
            read_index: Cell::new(LogIndex(0)),
        }
    }

    fn readmit(copy: &mut DetachedContext, now: Now, views: &dyn Views) -> Result<(), Problem> {
        let token = copy.token.as_deref().filter(|_| copy.facts.login != Login::Open);
        let admitted = copy.requirement.readmit(now, views, &copy.principal, token);
        copy.read_index.set(admitted.map_err(|why| auth::refusal(&copy.principal, &why))?);
        Ok(())
    }

    fn enter(
        copy: &mut DetachedContext,
        now: Now,
        views: &dyn Views,
        step: BoxedStep<Self>,
    ) -> Next {
        step(&mut Context {
            now,
            facts: &copy.facts,
            address: &copy.address,
            views,
            principal: &copy.principal,
            token: copy.token.as_deref(),
            requirement: &copy.requirement,
            cache: copy.cache.as_ref(),
            logged_in: &copy.logged_in,
            read_index: &copy.read_index,
        })
    }

    fn attach(cx: &mut Context<'_>, copy: DetachedContext) {
        cx.logged_in.swap(&copy.logged_in);
        cx.read_index.swap(&copy.read_index);
    }
}
