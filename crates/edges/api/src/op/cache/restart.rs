//! POST /v1/cache/stores/{store}/restart: replaces a store of this node by a new one. Nodes do not
//! forward this request.

use super::store_name;
use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::{Action, Resource};
use edge::{CacheDisk, CacheStatus, Right, ask};

const NOT_RESTARTED: &str = "nothing was restarted";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let accepts_loss = request.params.take_as("accept_loss", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let store = number(cx, &name).ok_or_else(|| unknown(cx, &name))?;
        if accepts_loss {
            return restart(store, name);
        }
        Step::ask(ask::cache::Status {}, move |_, stores| {
            if let Some((Some(overview), _)) = stores.iter().zip(1..).find(|it| it.1 == store) {
                check_keys(&overview.status)?;
            }
            restart(store, name)
        })
    }))
}

/// Fails if a store that still answers has keys that its successor could not read.
fn check_keys(status: &CacheStatus) -> Result<(), Problem> {
    let why = match status.disk {
        CacheDisk::Off if status.keys > 0 => "its keys are only in memory",
        CacheDisk::Failing => "its disk fails, so its last writes are only in memory",
        CacheDisk::Off | CacheDisk::Loading | CacheDisk::Ok | CacheDisk::Full => return Ok(()),
    };
    Err(Problem::conflict(
        NOT_RESTARTED,
        format!("the store answers, and {why}"),
        "to give them up, use `--accept-loss` (`accept_loss=true`)",
    ))
}

fn restart(store: usize, name: String) -> Next {
    Step::ask(ask::cache::Restart { store }, move |cx, replies| match replies.first() {
        None => Err(unknown(cx, &name)),
        Some(Some(())) => written(true),
        Some(None) => Err(Problem::new(
            503,
            "overloaded",
            "the new store did not answer",
            "the old one still waits for its disk, the files cannot be used, or another node runs the cache",
            "see the log of this node, and `trine cache info`",
        )),
    })
}

/// Reads the number or the name of a store. `None` if it is not a store of this node.
pub(super) fn number(cx: &Context<'_>, store: &str) -> Option<usize> {
    let number = store.rsplit('/').next()?.parse().ok()?;
    let is_local = store == store_name(&cx.node_name(), number);
    (is_local || !store.contains('/')).then_some(number)
}

fn unknown(cx: &Context<'_>, store: &str) -> Problem {
    Problem::conflict(
        NOT_RESTARTED,
        format!("{} has no store {store:?}", cx.node_name()),
        "send the request to the node of the store; `trine cache info` lists the stores",
    )
}
