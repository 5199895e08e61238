//! PUT /v1/services/{name}: creates an empty service, or changes the settings of a service.

use super::{naming_reply, service_right};
use crate::{
    api::{ServiceUpdate, WriteResult},
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use edge::Reply;
use naming::{Outcome, Refusal, ServiceKey, ServiceMetadata};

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
    Ok(Plan::new(service_right(Action::Write, &key), ServicePut { key, update }))
}

#[derive(Debug)]
struct ServicePut {
    key: ServiceKey,
    /// New settings. `None` leaves an existing service unchanged.
    update: Option<ServiceUpdate>,
}

impl ServicePut {
    /// The service's current settings, overwritten with the values from the request.
    fn metadata(&self, cx: &Context<'_>) -> ServiceMetadata {
        let view = cx.views.service(&self.key);
        let current = view.and_then(|view| view.metadata.as_deref().cloned()).unwrap_or_default();
        let update = self.update.clone().unwrap_or_default();
        ServiceMetadata {
            protect_threshold: update.protect_threshold.unwrap_or(current.protect_threshold),
            metadata: update.metadata.unwrap_or(current.metadata),
            ..current
        }
    }
}

impl Operation for ServicePut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<Reply>) -> Result<Next, Problem> {
        let (service, metadata) = (self.key.clone(), self.metadata(cx));
        let request = |request| Ok(Next::Request(edge::Request::Naming(request)));
        match reply {
            None => request(naming::Request::CreateService { service, metadata }),
            Some(Reply::Naming(
                naming::Reply::Refused(Refusal::ServiceExists(_))
                | naming::Reply::Outcome(Outcome::Refused(Refusal::ServiceExists(_))),
            )) if self.update.is_some() => {
                request(naming::Request::UpdateService { service, metadata })
            }
            Some(Reply::Naming(
                naming::Reply::Refused(Refusal::ServiceExists(_))
                | naming::Reply::Outcome(Outcome::Refused(Refusal::ServiceExists(_))),
            )) => Ok(HttpResponse::json(&WriteResult { revision: None, changed: false })),
            reply => match naming_reply(reply)? {
                naming::Reply::Done => {
                    Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
                }
                other => unexpected_reply(&Some(Reply::Naming(other))),
            },
        }
    }
}
