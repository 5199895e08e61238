//! Random faults, drawn from a seed.

use super::host::NODE_TIMEOUT;
use super::world::World;
use base::Duration;
use slots::{Command, FailoverMode};

impl World {
    /// Causes `count` random faults, then repairs everything and waits until the cluster works
    /// again.
    pub fn survive_faults(&mut self, count: usize) {
        for _ in 0..count {
            self.cause_fault();
            let pause = self.rng.below(NODE_TIMEOUT.as_millis() as u64 * 3);
            self.pass(Duration::from_millis(pause));
        }
        self.cuts.heal();
        for host in 0..self.hosts.len() {
            self.hosts[host].store_hangs = false;
            if self.hosts[host].bus.is_none() {
                self.start(host);
            }
        }
        self.pass_until(Duration::from_secs(60), World::is_settled);
    }

    fn cause_fault(&mut self) {
        let hosts = self.hosts.len();
        let host = self.rng.below(hosts as u64) as usize;
        let running = self.hosts[host].bus.is_some();
        match self.rng.below(10) {
            0..=2 if running => {
                let power_failure = self.rng.below(2) == 0;
                self.log(format_args!("kill {host} power_failure={power_failure}"));
                self.kill(host, power_failure);
            }
            0..=2 => {
                self.log(format_args!("start {host}"));
                self.start(host);
            }
            3 => {
                let other = self.rng.below(hosts as u64) as usize;
                self.log(format_args!("cut {host} from {other}"));
                self.cuts.cut(host, [other]);
            }
            4 => {
                let sides = self.rng.next_u64();
                self.log(format_args!("cut {:b}", sides % (1 << hosts)));
                self.cuts.split(hosts, |host| sides >> host & 1 == 0);
            }
            5 | 6 => {
                self.log(format_args!("heal"));
                self.cuts.heal();
            }
            7 if running => {
                let time =
                    Duration::from_millis(self.rng.below(NODE_TIMEOUT.as_millis() as u64 * 3));
                self.log(format_args!("stop {host} for {time:?}"));
                self.hosts[host].stopped_until = Some(self.now.after(time));
            }
            8 if running && self.hosts[host].stopped_until.is_none() => {
                let result = self.run(host, Command::Failover(FailoverMode::Coordinated));
                self.log(format_args!("failover {host} {result:?}"));
            }
            9 => {
                self.log(format_args!("store {host} hangs or continues"));
                self.hosts[host].store_hangs ^= true;
            }
            _ => {}
        }
    }

    pub fn log(&self, text: std::fmt::Arguments<'_>) {
        if std::env::var_os("SHOW_LOG").is_some() {
            println!("{} {text}", self.now);
        }
    }
}
