//! DELETE /v1/services/{name}: removes a service without instances.

use crate::op::{naming_reply, service_right};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::WriteResult;
use naming::ServiceKey;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let key = request.params.service(&name)?;
    Ok(Plan::new(service_right(Action::Write, &key), ServiceDelete { key }))
}

#[derive(Debug)]
struct ServiceDelete {
    key: ServiceKey,
}

impl Operation for ServiceDelete {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let service = self.key.clone();
            return Ok(Next::Request(edge::Request::Naming(naming::Request::RemoveService {
                service,
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
}
