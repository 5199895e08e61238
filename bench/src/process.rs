//! Reads the CPU time, memory and disk usage of server processes from the operating system.

use crate::problem::Problem;
use std::{os::unix::fs::MetadataExt, time::Duration};

/// Unit of `utime` and `stime`. USER_HZ is 100 on every Linux.
const TICK: Duration = Duration::from_millis(10);
/// Time for a server's threads to go to sleep, which is when the kernel adds up their CPU time.
const SETTLE: Duration = Duration::from_millis(2);

fn read(pid: u32, file: &str) -> Result<String, Problem> {
    std::fs::read_to_string(format!("/proc/{pid}/{file}"))
        .map_err(|source| Problem::Process { pid, source })
}

fn unreadable(pid: u32, what: &'static str) -> Problem {
    Problem::Process { pid, source: std::io::Error::other(what) }
}

/// CPU time of all threads of a process so far, in user and system mode.
///
/// It includes children that have ended, because Redis and Valkey fork to rewrite their files.
pub(crate) fn cpu(pid: u32) -> Result<Duration, Problem> {
    let stat = read(pid, "stat")?;
    ticks(&stat)
        .map(|ticks| TICK * ticks)
        .ok_or_else(|| unreadable(pid, "stat has no utime and stime"))
}

/// CPU time of the living threads of processes. Unlike [`cpu`], it is exact enough for one request.
pub(crate) async fn settled_cpu(pids: &[u32]) -> Result<Duration, Problem> {
    tokio::time::sleep(SETTLE).await;
    pids.iter().copied().map(cpu_of_threads).sum()
}

fn cpu_of_threads(pid: u32) -> Result<Duration, Problem> {
    let problem = |source| Problem::Process { pid, source };
    let mut nanos = 0;
    for thread in std::fs::read_dir(format!("/proc/{pid}/task")).map_err(problem)? {
        // The thread may just have ended.
        let times = std::fs::read_to_string(thread.map_err(problem)?.path().join("schedstat"));
        nanos += times.ok().and_then(|it| it.split(' ').next()?.parse().ok()).unwrap_or(0);
    }
    if nanos == 0 {
        return Err(unreadable(pid, "schedstat has no CPU time"));
    }
    Ok(Duration::from_nanos(nanos))
}

/// Total CPU time of several processes.
pub(crate) fn cpu_of(pids: &[u32]) -> Result<Duration, Problem> {
    pids.iter().map(|pid| cpu(*pid)).sum()
}

/// Sum of `utime`, `stime`, `cutime` and `cstime` from a line of `/proc/PID/stat` (fields 14 to 17;
/// field 2, the name, may contain anything).
fn ticks(stat: &str) -> Option<u32> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut fields = fields.split_whitespace().skip(11);
    (0..4).map(|_| fields.next()?.parse::<u32>().ok()).sum()
}

/// Resident memory of a process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Memory {
    pub(crate) rss_bytes: u64,
    /// The heap and the stacks. The rest of the RSS is mapped files, such as the program, which
    /// processes share and the kernel can evict.
    pub(crate) anonymous_bytes: u64,
}

pub(crate) fn memory(pid: u32) -> Result<Memory, Problem> {
    let status = read(pid, "status")?;
    let bytes = |label| {
        status_bytes(&status, label).ok_or_else(|| unreadable(pid, "status lacks VmRSS or RssAnon"))
    };
    Ok(Memory { rss_bytes: bytes("VmRSS:")?, anonymous_bytes: bytes("RssAnon:")? })
}

/// Highest resident memory so far, in bytes.
pub(crate) fn peak_rss_bytes(pid: u32) -> Result<u64, Problem> {
    status_bytes(&read(pid, "status")?, "VmHWM:")
        .ok_or_else(|| unreadable(pid, "status has no VmHWM"))
}

/// Lowers the peak to the current resident memory.
pub(crate) fn reset_peak_rss(pid: u32) -> Result<(), Problem> {
    std::fs::write(format!("/proc/{pid}/clear_refs"), "5")
        .map_err(|source| Problem::Process { pid, source })
}

fn status_bytes(status: &str, label: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(label))?;
    let kib: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1024)
}

/// The cores on which a process may run.
pub(crate) fn allowed_cores(pid: u32) -> Result<Vec<usize>, Problem> {
    let status = read(pid, "status")?;
    let list = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
    list.and_then(cores).ok_or_else(|| unreadable(pid, "status has no Cpus_allowed_list"))
}

/// Expands a list such as `0-2,5`.
fn cores(list: &str) -> Option<Vec<usize>> {
    let mut cores = Vec::new();
    for range in list.trim().split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        cores.extend(first.parse::<usize>().ok()?..=last.parse().ok()?);
    }
    Some(cores)
}

/// Bytes that a process has written to block devices so far.
pub(crate) fn written_bytes(pid: u32) -> Result<u64, Problem> {
    let io = read(pid, "io")?;
    let bytes = io.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok());
    bytes.ok_or_else(|| unreadable(pid, "io has no write_bytes"))
}

/// Disk space of a file that the process has open, in bytes.
pub(crate) fn file_bytes(pid: u32, name: &str) -> Result<u64, Problem> {
    let problem = |source| Problem::Process { pid, source };
    for entry in std::fs::read_dir(format!("/proc/{pid}/fd")).map_err(problem)? {
        let link = entry.map_err(problem)?.path();
        if link.read_link().is_ok_and(|target| target.ends_with(name)) {
            return Ok(link.metadata().map_err(problem)?.blocks() * 512);
        }
    }
    Err(unreadable(pid, "the file to measure is not open"))
}

/// Maximum number of open file descriptors of a process.
pub(crate) fn files_max(pid: u32) -> Result<usize, Problem> {
    let limits = read(pid, "limits")?;
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"));
    let soft = line.and_then(|rest| rest.split_whitespace().next()?.parse().ok());
    soft.ok_or_else(|| unreadable(pid, "limits has no 'Max open files'"))
}

#[cfg(test)]
mod tests {
    use super::{cores, ticks};

    #[test]
    fn core_list_is_expanded() {
        assert_eq!(cores("\t0-2,5"), Some(vec![0, 1, 2, 5]));
        assert_eq!(cores(""), None);
    }

    #[test]
    fn cpu_ticks_are_parsed_after_any_process_name() {
        let line = "7 (a) b (c) S 1 7 7 0 -1 4194560 9 0 0 0 123 45 3 1 20 0 5 0 100 0 0";
        assert_eq!(ticks(line), Some(172));
        assert_eq!(ticks("7 (a) S 1"), None);
    }
}
