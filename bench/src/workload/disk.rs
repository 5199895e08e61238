//! Bytes that a node writes to its disk, and keeps in its state tables, for each byte of new
//! configs.

use super::config;
use crate::{grpc::Grpc, problem::Problem, process, row::Row, server::Server};

/// Enough that the rows since the last checkpoint, which are not written yet, are at most 2 %.
const CONFIGS: usize = 2_000;
const CONTENT_BYTES: usize = 100_000;

pub(crate) async fn run(server: &Server) -> Result<Vec<Row>, Problem> {
    let mut client = Grpc::open(server.grpc, None).await?;
    let lines = config::content_of(0, CONTENT_BYTES - 10);
    let before = process::written_bytes(server.pid)?;
    for number in 0..CONFIGS {
        let content = format!("{number:010}{lines}");
        config::publish_grpc(&mut client, &format!("disk-{number}"), &content).await?;
    }
    let written = process::written_bytes(server.pid)? - before;
    let kept = process::file_bytes(server.pid, "tables.redb")?;
    let row = |name, bytes: u64| {
        Row::of(name, bytes as f64 / (CONFIGS * CONTENT_BYTES) as f64, "B per B")
    };
    Ok(vec![
        row("written to disk, new configs of 100 KB", written),
        row("kept in the tables, new configs of 100 KB", kept),
    ])
}
