//! Config read over HTTP.

use super::{config, list_http::connections};
use crate::{
    http::Http,
    load,
    problem::{Problem, WrongReply},
    row::{Goal, Row},
    server::Server,
};
use std::time::Duration;

pub(crate) const GOAL: Goal = Goal::CpuMicros(9.0);

/// Content of the config `read`.
pub(crate) fn content() -> String {
    config::content(7)
}

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let content = content();
    let mut workers = connections(server).await?;
    let client = workers.first_mut().ok_or_else(|| WrongReply::new("no connections"))?;
    config::publish_http(client, "read", &content).await?;
    config::wait_until_readable(server.api, "read", &content).await?;
    let operation =
        async move |client: &mut Http, _| config::read_http(client, "read", &content).await;
    let row = load::closed_loop(server, length, workers, operation).await?;
    Ok(vec![row.with_goal("config read HTTP", GOAL)])
}
