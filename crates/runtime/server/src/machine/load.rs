//! Load of the machine, as reported by Linux. It is unknown on other systems.

use crate::tasks::phase::Phase;
use host::Host;
use membership::MachineLoad;
use std::{fs, sync::Arc, time::Duration};
use tokio::sync::watch;

/// Measurement interval. The processor load is the average over one interval.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// Reports the load to `Host` until the node stops.
pub(crate) async fn run(host: Arc<Host>, mut phase: watch::Receiver<Phase>) {
    let mut previous = read_cpu_times();
    // Ends if the processor times cannot be read, as on systems other than Linux.
    while previous.is_some() {
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = tokio::time::sleep(SAMPLE_INTERVAL) => {}
        }
        let current = read_cpu_times();
        host.clients.set_machine_load(machine_load(
            previous,
            current,
            fs::read_to_string("/proc/loadavg").ok().as_deref(),
        ));
        previous = current;
    }
}

/// CPU time of the whole machine since boot, in ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CpuTimes {
    idle: u64,
    total: u64,
}

fn read_cpu_times() -> Option<CpuTimes> {
    CpuTimes::parse(&fs::read_to_string("/proc/stat").ok()?)
}

impl CpuTimes {
    /// Parses the first line of `/proc/stat`: user, nice, system, idle, iowait, irq, softirq,
    /// steal. The guest times that follow are skipped, because user and nice already include them.
    fn parse(text: &str) -> Option<Self> {
        let mut words = text.lines().next()?.split_whitespace();
        if words.next() != Some("cpu") {
            return None;
        }
        let ticks: Vec<u64> = words.take(8).map_while(|word| word.parse().ok()).collect();
        let idle = ticks.get(3)?.saturating_add(*ticks.get(4)?);
        Some(Self { idle, total: ticks.iter().fold(0, |sum, ticks| sum.saturating_add(*ticks)) })
    }
}

fn machine_load(
    previous: Option<CpuTimes>,
    current: Option<CpuTimes>,
    load: Option<&str>,
) -> Option<MachineLoad> {
    let (previous, current) = (previous?, current?);
    let total = current.total.saturating_sub(previous.total);
    let idle = current.idle.saturating_sub(previous.idle).min(total);
    let cpu = (total - idle).saturating_mul(1000).checked_div(total)?;
    let load: f64 = load?.split_whitespace().next()?.parse().ok()?;
    Some(MachineLoad { load: (load * 1000.0) as u32, cpu: u32::try_from(cpu).ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machine_load_is_measured_in_thousandths() {
        let parse = |text| CpuTimes::parse(text);
        let previous = parse("cpu  100 0 100 700 100 0 0 0 0 0\ncpu0 1 2 3 4\n");
        assert_eq!(previous, Some(CpuTimes { idle: 800, total: 1000 }));
        let current = parse("cpu  150 0 150 900 100 0 0 0 50 0\n");
        let load = machine_load(previous, current, Some("0.65 0.20 0.01 1/200 77\n"));
        assert_eq!(load, Some(MachineLoad { load: 650, cpu: 333 }));
        assert_eq!(machine_load(previous, previous, Some("12.5")), None, "no time has passed");
        for junk in ["", "cpu0 1 2 3 4 5", "cpu a b", "cpu 1 2 3"] {
            assert_eq!(parse(junk), None, "{junk}");
        }
        assert_eq!(machine_load(previous, current, Some("x")), None);
        assert_eq!(machine_load(None, current, Some("1")), None);
    }
}
