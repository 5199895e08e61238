//! Times every route and every reading command of the CLI, in a usual installation and in one of
//! ten times its size.

mod caller;
pub(super) mod installation;
mod table;

use crate::{
    problem::{Problem, WrongReply},
    process,
    row::{Row, millis},
    server::ServerSource,
};
use caller::{Caller, Outcome, User};
use installation::Installation;
use std::time::Duration;
use table::{Case, Recipe};

/// The cost of a route is the median of this many calls.
const CALLS: usize = 5;
/// A route gets fewer calls once they have taken this much CPU time.
const ROUTE_CPU_MAX: Duration = Duration::from_secs(1);
/// The growth of cheaper routes is noise.
const GROWING_CPU_MIN: Duration = Duration::from_millis(2);
const GROWTH_ROWS: usize = 20;

type Cost = Result<Duration, WrongReply>;

/// Returns the costs in the large installation, and then their growth, each the highest first.
pub(crate) async fn run(source: &ServerSource, only: &[String]) -> Result<Vec<Row>, Problem> {
    let mut cases = table::cases()?;
    cases.retain(|case| is_selected(&case.route, only));
    for Case { route, recipe } in &cases {
        if let Err(reason) = recipe {
            eprintln!("not timed: {route}: {reason}");
        }
    }
    let usual = costs(source, 1, &cases).await?;
    let (mut rows, mut growth) = (Vec::new(), Vec::new());
    for (name, large) in costs(source, 10, &cases).await? {
        let small = usual.iter().find(|it| it.0 == name).map_or(&large, |it| &it.1).clone();
        let mut row = Row::of(&name, large.clone().map_or(0.0, millis), "ms CPU");
        match (small, large) {
            (Ok(small), Ok(large)) if large >= GROWING_CPU_MIN => {
                growth.push(Row::of(
                    &format!("growth: {name}"),
                    large.div_duration_f64(small),
                    "×",
                ));
            }
            (small, large) => row.check(small.and(large).map(drop)),
        }
        rows.push(row);
    }
    for ranked in [&mut rows, &mut growth] {
        let figure = |row: &Row| row.measured().0.unwrap_or_default();
        ranked.sort_by(|a, b| figure(b).total_cmp(&figure(a)));
    }
    rows.extend(growth.into_iter().take(GROWTH_ROWS));
    Ok(rows)
}

/// Whether `--routes` selects this name.
pub(super) fn is_selected(name: &str, only: &[String]) -> bool {
    only.is_empty() || only.iter().any(|pattern| base::matches_pattern(pattern, name))
}

async fn costs(
    source: &ServerSource,
    scale: usize,
    cases: &[Case],
) -> Result<Vec<(String, Cost)>, Problem> {
    let installation = Installation::create(source, scale).await?;
    let mut caller = Caller::open(&installation).await?;
    let mut costs = Vec::new();
    for case in cases {
        let Ok(recipe) = &case.recipe else { continue };
        let route = &case.route;
        let cost_as = async |caller: &mut Caller<'_>, user| {
            cost(caller, installation.server.pid, (route, recipe), user).await
        };
        let cost = cost_as(&mut caller, User::Administrator).await?;
        let denied = || Err(WrongReply::new("the administrator was denied"));
        costs.push((route.clone(), cost.unwrap_or_else(denied)));
        if case.is_http_read() {
            let cost = cost_as(&mut caller, User::Restricted).await?;
            costs.extend(cost.map(|cost| (format!("{route}, restricted"), cost)));
        }
    }
    Ok(costs)
}

/// Returns `None` if the user may not call the route.
async fn cost(
    caller: &mut Caller<'_>,
    pid: u32,
    (route, recipe): (&str, &Recipe),
    user: User,
) -> Result<Option<Cost>, Problem> {
    let cpu = async || process::settled_cpu(&[pid]).await;
    let mut times = Vec::new();
    while times.len() < CALLS && times.iter().sum::<Duration>() < ROUTE_CPU_MAX {
        let call = match caller.prepare(route, recipe).await {
            Ok(call) => call,
            Err(wrong) => return Ok(Some(Err(wrong))),
        };
        let before = cpu().await?;
        match caller.send(call, user).await {
            Ok(Outcome::Reply(_)) => times.push(cpu().await?.saturating_sub(before)),
            Ok(Outcome::Denied) => return Ok(None),
            Err(wrong) => return Ok(Some(Err(wrong))),
        }
    }
    times.sort_unstable();
    Ok(Some(Ok(times[times.len() / 2])))
}
