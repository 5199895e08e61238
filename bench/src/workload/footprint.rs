//! The memory of a config listener, for configs that all clients share and for those of a single
//! client.

use super::config;
use crate::{grpc::Grpc, problem::Problem, process, row::Row, server::Server};
use std::time::Duration;
use tokio::time::sleep;

const CONNECTIONS: u32 = 200;
const KEYS_EACH: u32 = 1_000;
/// Time for the server to return free memory.
const SETTLE: Duration = Duration::from_secs(5);

pub(crate) async fn run(server: &Server) -> Result<Vec<Row>, Problem> {
    let mut clients = Vec::new();
    for _ in 0..CONNECTIONS {
        clients.push(Grpc::open(server.grpc, None).await?);
    }
    let mut rows = Vec::new();
    for (kind, stride) in [("shared", 0), ("own", KEYS_EACH)] {
        let before = process::rss_bytes(server.pid)?;
        for (number, client) in (0..).zip(&mut clients) {
            let keys = (0..KEYS_EACH).map(|key| format!("{kind}-{}", number * stride + key));
            config::listen(client, keys).await?;
        }
        sleep(SETTLE).await;
        let grown = process::rss_bytes(server.pid)?.saturating_sub(before);
        let each = grown as f64 / f64::from(CONNECTIONS * KEYS_EACH);
        rows.push(Row::of(&format!("memory per listener, {kind} configs"), each, "B"));
    }
    Ok(rows)
}
