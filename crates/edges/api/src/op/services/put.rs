//! PUT /v1/services/{name}: creates an empty service, or changes the settings of a service.

use crate::{
    condition, names,
    op::service_right,
    operation::{HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use api_types::ServiceUpdate;
use edge::{
    Object,
    ask::{self, Failure},
};
use naming::{Refusal, ServiceKey, ServiceMetadata};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let key = request.params.service(&name)?;
    names::visible("service name", &name)?;
    let update = if request.body.is_empty() { None } else { Some(request.json()?) };
    if let Some(ServiceUpdate { protect_threshold, metadata }) = &update {
        if let Some(share) = protect_threshold
            && !(0.0..=1.0).contains(share)
        {
            return Err(Problem::invalid(
                format!("`protect_threshold` is {share}"),
                "it must be a share from 0 to 1",
                "0 turns it off",
            ));
        }
        metadata.as_ref().map_or(Ok(()), names::metadata)?;
    }
    if update.is_some() {
        request.if_match(Object::Service(key.clone()))?;
    }
    let must_exist = !request.conditions.is_empty();
    let right = service_right(Action::Write, &key);
    Ok(if request.creates_only()? {
        Plan::new(right, |_| create(key, update.unwrap_or_default()))
    } else {
        Plan::new(right, move |cx| {
            // A deleted service has the version of one with default settings.
            if must_exist && cx.views.service(&key).is_none() {
                return Err(condition::no_longer_exists(&Object::Service(key)));
            }
            put(key, update)
        })
    })
}

/// The registry decides whether the service exists, because it also knows the ephemeral instances.
fn create(service: ServiceKey, update: ServiceUpdate) -> Next {
    let metadata = ServiceMetadata {
        protect_threshold: update.protect_threshold.unwrap_or_default(),
        metadata: update.metadata.unwrap_or_default(),
        ..ServiceMetadata::default()
    };
    let object = Object::Service(service.clone());
    Step::try_ask(
        ask::naming::CreateService { service, metadata },
        move |cx, created| match created {
            Ok(()) => written(true),
            Err(Failure::Naming(Refusal::ServiceExists(_))) => {
                Err(condition::already_exists(&object))
            }
            Err(failure) => Err(crate::op::problem(cx, failure)),
        },
    )
}

/// Without an update, an existing service stays unchanged.
fn put(service: ServiceKey, update: Option<ServiceUpdate>) -> Next {
    if let Some(ServiceUpdate { protect_threshold, metadata }) = update {
        let patch = ask::naming::PatchService { service, protect_threshold, metadata };
        return Step::ask(patch, |_, changed| written(changed));
    }
    let create = ask::naming::CreateService { service, metadata: ServiceMetadata::default() };
    Step::try_ask(create, |cx, created| match created {
        Ok(()) => written(true),
        Err(Failure::Naming(Refusal::ServiceExists(_))) => written(false),
        Err(failure) => Err(crate::op::problem(cx, failure)),
    })
}
