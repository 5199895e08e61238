//! DELETE /v1/configs/{data_id}: removes a config.

use super::put::refuse_conditions;
use crate::{
    op::{config_right, no_config},
    operation::{HttpRequest, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use edge::ask;
use http::header::{IF_MATCH, IF_NONE_MATCH};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    refuse_conditions(&request.headers, &[IF_MATCH, IF_NONE_MATCH])?;
    Ok(Plan::new(config_right(Action::Write, &key), |cx| {
        Step::ask(
            ask::config::Remove { key: key.clone(), author: cx.author() },
            move |_, existed| if existed { written(true) } else { Err(no_config(&key)) },
        )
    }))
}
