//! Time from the start of the process, with an empty folder, until both ports accept connections,
//! and until a client is served.

use crate::{
    load::Counters,
    problem::Problem,
    process,
    row::{Measure, Row},
    server::{self, ServerSource},
};
use std::time::{Duration, Instant};

const STARTS_MAX: usize = 50;

pub(crate) async fn run(source: &ServerSource, length: Duration) -> Result<Vec<Row>, Problem> {
    let ServerSource::Binary { name: _, kind, path } = source else {
        eprintln!("a running server has opened its ports long ago: nothing is measured");
        return Ok(Vec::new());
    };
    let (open, served) = (Counters::default(), Counters::default());
    let mut cpu = Duration::ZERO;
    let began = Instant::now();
    for _ in 0..STARTS_MAX {
        if began.elapsed() > length {
            break;
        }
        let data = server::data_folder()?;
        let starting = Instant::now();
        let mut server = server::start(*kind, path, data)?;
        server.wait_open().await?;
        open.count(Ok(starting.elapsed()));
        server.wait_ready().await?;
        served.count(Ok(starting.elapsed()));
        cpu += process::cpu(server.pid)?;
    }
    let row =
        |counters: &Counters, cpu| Row { per_second: None, ..counters.row(began.elapsed(), cpu) };
    let served = Row { workload: "until a client is served".to_owned(), ..row(&served, cpu) };
    let open = Row { cpu_micros: None, ..row(&open, Duration::ZERO) };
    Ok(vec![open.with_measure("until the ports are open", Measure::P99), served])
}
