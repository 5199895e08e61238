//! DELETE /v1/services/{name}: removes a service without instances.

use crate::{
    op::service_right,
    operation::{HttpRequest, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use edge::{Object, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let key = request.params.service(&name)?;
    request.if_match(Object::Service(key.clone()))?;
    Ok(Plan::new(service_right(Action::Write, &key), |_| {
        Step::ask(ask::naming::RemoveService { service: key }, |_, ()| written(true))
    }))
}
