//! PUT /v1/services/{name}: creates an empty service, or changes the settings of a service.

use crate::op::{naming_reply, service_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{ServiceUpdate, WriteResult};
use edge::Reply;
use naming::{Outcome, Refusal, Request, ServiceKey, ServiceMetadata};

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

impl Operation for ServicePut {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<Reply>) -> Result<Next, Problem> {
        let service = self.key.clone();
        let changed = match reply {
            None => {
                return Ok(Next::Request(edge::Request::Naming(match self.update.take() {
                    None => {
                        Request::CreateService { service, metadata: ServiceMetadata::default() }
                    }
                    Some(ServiceUpdate { protect_threshold, metadata }) => {
                        Request::PatchService { service, protect_threshold, metadata }
                    }
                })));
            }
            Some(Reply::Naming(
                naming::Reply::Refused(Refusal::ServiceExists(_))
                | naming::Reply::Outcome(
                    Outcome::Refused(Refusal::ServiceExists(_)) | Outcome::Unchanged,
                ),
            )) => false,
            reply => match naming_reply(reply)? {
                naming::Reply::Done => true,
                other => unexpected_reply(&Some(Reply::Naming(other))),
            },
        };
        Ok(HttpResponse::json(&WriteResult { revision: None, changed }))
    }
}
