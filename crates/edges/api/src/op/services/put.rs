//! PUT /v1/services/{name}: creates an empty service, or changes the settings of a service.

use crate::{
    names,
    op::service_right,
    operation::{HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use api_types::ServiceUpdate;
use edge::ask::{self, Failure};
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
    Ok(Plan::new(service_right(Action::Write, &key), |_| put(key, update)))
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
