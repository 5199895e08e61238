//! Memory of a server when it is empty and with 100 000 instances, and its idle CPU with these
//! instances.

use super::naming;
use crate::{
    grpc::Grpc,
    problem::Problem,
    process,
    row::{Measure, Row},
    server::Server,
};
use std::time::{Duration, Instant};

pub(super) const CONNECTIONS: u16 = 10;
pub(super) const SERVICES_EACH: u16 = 100;
pub(super) const HOSTS: u16 = 100;
/// Pause before measuring memory, so that the server can release temporary allocations.
const SETTLE: Duration = Duration::from_secs(2);
/// Minimum duration for measuring idle CPU. Linux counts CPU time in ticks of 10 ms, so a shorter
/// measurement would be too imprecise.
pub(super) const IDLE_LENGTH_MIN: Duration = Duration::from_secs(10);

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    tokio::time::sleep(SETTLE).await;
    let idle = Row { memory: Some(process::memory(server.pid)?), ..Row::default() };
    let (cpu, began) = (process::cpu(server.pid)?, Instant::now());
    let mut owners = Vec::new();
    for connection in 0..CONNECTIONS {
        let mut owner = Grpc::open(server.grpc, None).await?;
        for number in 0..SERVICES_EACH {
            naming::register_hosts(&mut owner, &service(connection, number), HOSTS).await?;
        }
        owners.push(owner);
    }
    let spent = process::cpu(server.pid)?.saturating_sub(cpu);
    let instances = u64::from(CONNECTIONS * SERVICES_EACH) * u64::from(HOSTS);
    let filled = Row {
        operations: instances,
        per_second: Some(instances as f64 / began.elapsed().as_secs_f64()),
        cpu_micros: Some(spent.as_secs_f64() * 1e6 / instances as f64),
        ..Row::default()
    };
    tokio::time::sleep(SETTLE).await;
    let filled = Row { memory: Some(process::memory(server.pid)?), ..filled };

    let length = length.max(IDLE_LENGTH_MIN);
    let cpu = process::cpu(server.pid)?;
    tokio::time::sleep(length).await;
    let spent = process::cpu(server.pid)?.saturating_sub(cpu);
    let percent = 100.0 * spent.as_secs_f64() / length.as_secs_f64();
    let mut still = Row { cpu_percent: Some(percent), ..Row::default() };

    // All instances must still be listed. The cost of this check is not measured.
    for (connection, owner) in (0..CONNECTIONS).zip(&mut owners) {
        for number in 0..SERVICES_EACH {
            let there = naming::query(owner, &service(connection, number), HOSTS).await;
            still.operations += 1;
            if let Err(wrong) = there {
                still.wrong += 1;
                still.first_wrong.get_or_insert(wrong);
            }
        }
    }
    let thousands = instances / 1_000;
    let registered = format!("memory, {thousands} 000 instances");
    let nothing = format!("idle, {thousands} 000 instances");
    Ok(vec![
        idle.with_measure("memory, idle", Measure::Memory),
        filled.with_measure(&registered, Measure::Memory),
        still.with_measure(&nothing, Measure::CpuShare),
    ])
}

pub(super) fn service(connection: u16, number: u16) -> String {
    format!("kept-{connection}-{number}")
}
