//! Bursts of table writes. A commit needs a majority, so a burst delays it mainly if a majority of
//! the nodes has one at the same time.
//!
//! A thread samples whether each node's table thread is asleep. That costs CPU, which is why other
//! workloads measure the latency.

use crate::{
    cluster::{Cluster, NODES},
    problem::Problem,
    row::Row,
    workload::{commit::Written, config::PUBLISHERS},
};
use std::{
    fs, io,
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

const THREAD_NAME: &str = "disk-tables";
const SAMPLE_PAUSE: Duration = Duration::from_millis(1);
/// Number of consecutive busy samples that make a burst.
const BURST_SAMPLES_MIN: usize = 10;

pub(crate) async fn run(cluster: &Cluster, length: Duration) -> Result<Vec<Row>, Problem> {
    let leader = cluster.expect_leader().await?;
    let processes = cluster.processes();
    let sampler = thread::spawn(move || sample(&processes, length));
    let written = Written::run(&cluster.nodes, leader, (PUBLISHERS, 512), length).await?;
    let samples = sampler.join().expect("it does not panic");
    let samples = samples.map_err(|source| Problem::System { what: THREAD_NAME, source })?;
    let bursting = nodes_in_burst(&samples);
    let share = |name, nodes_min: usize| {
        let count = bursting.iter().filter(|nodes| **nodes >= nodes_min).count();
        Row::of(name, 100.0 * count as f64 / bursting.len() as f64, "% of the time")
    };
    Ok(vec![
        written.verify().await?.with_name("table writes: the load"),
        share("table writes: a burst on any node", 1),
        share("table writes: a burst on a majority", NODES / 2 + 1),
    ])
}

/// For each process, whether its table thread was running or waiting for the disk at each sample.
fn sample(processes: &[u32], length: Duration) -> io::Result<Vec<Vec<bool>>> {
    let files = processes.iter().copied().map(stat_file).collect::<io::Result<Vec<_>>>()?;
    let mut samples = vec![Vec::new(); files.len()];
    let began = Instant::now();
    while began.elapsed() < length {
        for (file, busy) in files.iter().zip(&mut samples) {
            busy.push(!fs::read_to_string(file)?.contains(") S "));
        }
        thread::sleep(SAMPLE_PAUSE);
    }
    Ok(samples)
}

fn stat_file(pid: u32) -> io::Result<PathBuf> {
    for task in fs::read_dir(format!("/proc/{pid}/task"))? {
        let file = task?.path().join("stat");
        // Other threads may end meanwhile.
        if fs::read_to_string(&file).is_ok_and(|stat| stat.contains(THREAD_NAME)) {
            return Ok(file);
        }
    }
    Err(io::Error::other(format!("process {pid} has no such thread")))
}

/// The number of nodes that are in a burst at each sample.
fn nodes_in_burst(samples: &[Vec<bool>]) -> Vec<usize> {
    let mut counts = vec![0; samples[0].len()];
    for busy in samples {
        let runs = busy.chunk_by(|a, b| a == b);
        let in_burst = runs.flat_map(|run| {
            std::iter::repeat_n(run[0] && run.len() >= BURST_SAMPLES_MIN, run.len())
        });
        for (count, is_in_burst) in counts.iter_mut().zip(in_burst) {
            *count += usize::from(is_in_burst);
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_runs_count_as_bursts() {
        let samples = [0..10, 2..12, 0..9]
            .map(|busy| (0..13).map(|at| busy.contains(&at)).collect::<Vec<_>>());
        assert_eq!(nodes_in_burst(&samples), [1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 1, 1, 0]);
    }
}
