//! POST /v1/reload: reads the settings and certificates of this node again.

use crate::{
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Reload;
use edge::{Right, ask};

pub(crate) fn parse(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), |_| {
        Step::ask(ask::host::Reload {}, |_, reloaded| {
            let next = "correct the file, then reload again; the previous settings remain in use";
            let what = "the settings were not reloaded";
            let reloaded = reloaded.map_err(|why| {
                Problem::new(422, "invalid-settings", what, why.to_string(), next)
            })?;
            let texts = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
            json(&Reload {
                applied: texts(reloaded.applied),
                need_restart: texts(reloaded.need_restart),
            })
        })
    }))
}
