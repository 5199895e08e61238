//! gRPC query of a service with 10 hosts.

use super::naming::{self, HOSTS};
use crate::{
    grpc::Grpc,
    load,
    problem::Problem,
    row::{Measure, Row},
    server::Server,
};
use std::time::Duration;

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut owner = Grpc::open(server.grpc, None).await?;
    naming::register_hosts(&mut owner, "queried", HOSTS).await?;
    let mut rows = Vec::new();
    for in_flight in [1, 8] {
        let client = Grpc::open(server.grpc, None).await?;
        let row = load::closed_loop(
            server,
            length,
            vec![client; in_flight],
            async |client: &mut Grpc, _| naming::query(client, "queried", HOSTS).await,
        )
        .await?;
        let name = format!("gRPC query of {HOSTS} hosts, {in_flight} in flight");
        rows.push(row.with_measure(&name, Measure::Cpu));
    }
    Ok(rows)
}
