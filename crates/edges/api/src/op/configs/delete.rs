//! DELETE /v1/configs/{data_id}: removes a config. With `stop_gray=true`, also its gray versions,
//! which their clients would otherwise keep receiving.

use crate::{
    condition,
    op::{config_right, missing_config},
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use base::{Consistency, Demand};
use config::{ConfigKey, GrayName};
use edge::{Object, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let stops_gray = request.params.take_as("stop_gray", "`true` or `false`")?.unwrap_or(false);
    request.if_match(Object::Config(key.clone()))?;
    request.gray_revision(Object::Grays(key.clone()))?;
    let right = config_right(Action::Write, &key);
    if !stops_gray {
        return Ok(Plan::new(right, |cx| remove(cx, key)));
    }
    let plan = Plan::new(right, |cx| {
        if !condition::are_logged(cx.views) {
            return remove_one_by_one(cx, key);
        }
        let remove = ask::config::RemoveWithGrays { key: key.clone(), author: cx.author() };
        Step::ask(remove, move |cx, existed| respond(cx, &key, existed))
    });
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

fn remove(cx: &Context<'_>, key: ConfigKey) -> Next {
    let remove = ask::config::Remove { key: key.clone(), author: cx.author() };
    Step::ask(remove, move |cx, existed| respond(cx, &key, existed))
}

/// Uses the commands that the previous release can read. The config goes first, because only the
/// first write has the conditions of the request.
fn remove_one_by_one(cx: &Context<'_>, key: ConfigKey) -> Next {
    let grays = cx.views.grays(&key);
    let names = grays.iter().flat_map(|grays| grays.without_rollout()).map(|it| it.rule.name());
    let names = names.collect();
    let remove = ask::config::Remove { key: key.clone(), author: cx.author() };
    Step::ask(remove, move |cx, existed| {
        if existed { remove_grays(cx, key, names) } else { Err(missing_config(cx, &key)) }
    })
}

fn remove_grays(cx: &Context<'_>, key: ConfigKey, mut names: Vec<GrayName>) -> Next {
    let Some(name) = names.pop() else { return written(true) };
    let remove = ask::config::RemoveGray { key: key.clone(), name, author: cx.author() };
    Step::ask(remove, |cx, _| remove_grays(cx, key, names))
}

fn respond(cx: &Context<'_>, key: &ConfigKey, existed: bool) -> Next {
    if existed { written(true) } else { Err(missing_config(cx, key)) }
}
