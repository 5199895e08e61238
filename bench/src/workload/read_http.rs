//! Config read over HTTP.

use super::{config, list_http::connections};
use crate::{
    http::Http,
    load,
    problem::Problem,
    row::{Measure, Row},
    server::Server,
};
use std::time::Duration;

/// Publishes the config `read`, and returns its content.
pub(crate) async fn publish(server: &Server) -> Result<String, Problem> {
    let content = config::content(7);
    config::publish_http(&mut Http::open(server.api).await?, "read", &content).await?;
    config::wait_until_readable(server.api, "read", &content).await?;
    Ok(content)
}

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let content = publish(server).await?;
    let workers = connections(server).await?;
    let operation =
        async move |client: &mut Http, _| config::read_http(client, "read", &content).await;
    let row = load::closed_loop(server, length, workers, operation).await?;
    Ok(vec![row.with_measure("config read HTTP", Measure::Cpu)])
}
