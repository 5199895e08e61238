//! Reads the counters of open TCP connections with `ss`.
//!
//! Each of its lines has the state, two queue sizes, the local address, the peer address, and then
//! fields such as `bytes_received:123`. Fields that are zero are left out.

use crate::problem::Problem;
use std::{collections::BTreeSet, process::Command};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Traffic {
    /// The payload, without headers and retransmissions.
    pub(crate) bytes: u64,
    /// Segments with a payload.
    pub(crate) segments: u64,
}

impl Traffic {
    /// What these processes have sent to each other.
    pub(crate) fn between(pids: &[u32]) -> Result<Self, Problem> {
        Ok(sum_between(&list(&["--processes"])?, pids))
    }

    /// What this network namespace has received from a subnet.
    pub(crate) fn received_from(subnet: &str) -> Result<Self, Problem> {
        Ok(sum(list(&["dst", subnet])?.lines()))
    }
}

fn list(arguments: &[&str]) -> Result<String, Problem> {
    let listed = Command::new("ss")
        .args(["--tcp", "--no-header", "--numeric", "--info", "--oneline"])
        .args(arguments)
        .output()
        .map_err(|error| Problem::Connections(error.to_string()))?;
    if !listed.status.success() {
        return Err(Problem::Connections(String::from_utf8_lossy(&listed.stderr).into_owned()));
    }
    Ok(String::from_utf8_lossy(&listed.stdout).into_owned())
}

fn sum_between(listed: &str, pids: &[u32]) -> Traffic {
    let names: Vec<String> = pids.iter().map(|pid| format!("pid={pid},")).collect();
    let ours = listed.lines().filter(|line| names.iter().any(|name| line.contains(name)));
    let local: BTreeSet<_> = ours.clone().map(|line| line.split_whitespace().nth(3)).collect();
    sum(ours.filter(|line| local.contains(&line.split_whitespace().nth(4))))
}

fn sum<'a>(lines: impl Iterator<Item = &'a str>) -> Traffic {
    let mut traffic = Traffic::default();
    for line in lines {
        traffic.bytes += counter(line, "bytes_received:");
        traffic.segments += counter(line, "data_segs_in:");
    }
    traffic
}

fn counter(line: &str, label: &str) -> u64 {
    line.split_whitespace().find_map(|word| word.strip_prefix(label)?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_connections_between_processes_are_counted() {
        let listed = r#"ESTAB 0 0 127.0.0.1:7 127.0.0.1:500 users:(("a",pid=1,fd=9)) bytes_received:100 data_segs_in:2
ESTAB 0 0 127.0.0.1:500 127.0.0.1:7 users:(("b",pid=2,fd=9)) bytes_received:20 data_segs_in:1
ESTAB 0 0 127.0.0.1:7 127.0.0.1:600 users:(("a",pid=1,fd=8)) bytes_received:3000
ESTAB 0 0 127.0.0.1:600 127.0.0.1:7 users:(("c",pid=22,fd=8)) bytes_received:40000
ESTAB 0 0 127.0.0.1:8 127.0.0.1:9 users:(("a",pid=1,fd=7)) cubic
"#;
        assert_eq!(sum_between(listed, &[1, 2]), Traffic { bytes: 120, segments: 3 });
        assert_eq!(sum_between("", &[1, 2]), Traffic::default());
    }
}
