//! What a story runs on.

mod auto;
mod cluster;
mod fields;
mod logs;
mod registry;
mod stores;
mod swarm;
mod sweep;

pub(crate) use swarm::gossip_settings;
pub(crate) use sweep::{exchange_bytes, sweep};

use crate::{
    recorder::Recorder,
    story::{CacheConsistency, ProcessChange, Request, Setup},
    trace::Protocol,
};
use base::{Duration, Instant};

/// Running machines, numbered as the nodes of the story. A scene records what they do.
pub(crate) trait Scene {
    fn recorder(&mut self) -> &mut Recorder;

    /// Processes the next event. If there is none until this time, moves the clock there and
    /// returns false.
    fn advance(&mut self, until: Instant) -> bool;

    /// Cuts or mends one direction.
    fn set_cut(&mut self, from: usize, to: usize, is_cut: bool);

    fn set_latency(&mut self, from: usize, to: usize, latency: Duration);

    /// With `None`, the disk is as fast as at the start.
    fn set_disk_time(&mut self, machine: usize, time: Option<Duration>);

    /// Only a stopped machine is started, and only a running one is changed otherwise.
    fn change_process(&mut self, machine: usize, change: ProcessChange);

    /// Loses the message in flight that has this number in the recorder.
    fn drop_message(&mut self, number: u64);

    /// Only for a running node that has an election timer.
    fn expire_election_timer(&mut self, machine: usize);

    /// Only in the mode `auto`. A node reads the setting at its next start.
    fn configure_cache(&mut self, consistency: CacheConsistency);

    /// Sends a request, whose values are all given.
    fn send(&mut self, request: &Request, routine: bool);

    /// Whether all running nodes serve clients, and all replicas have caught up. The events do not
    /// show this.
    fn is_settled(&self) -> bool;

    /// Number of fsyncs so far.
    fn syncs(&self) -> u64;

    /// Violations of safety in the run so far.
    fn violations(&self) -> Vec<String>;
}

/// Starts the cluster of a story, and runs it until it serves. The story's time begins then.
///
/// # Errors
/// If the cluster does not form.
pub(crate) fn start(setup: &Setup) -> Result<Box<dyn Scene>, String> {
    Ok(match setup.protocol {
        Protocol::Gossip => Box::new(swarm::Swarm::new(setup)),
        Protocol::Consensus(_) | Protocol::Distro | Protocol::Slots | Protocol::Auto => {
            Box::new(cluster::Cluster::new(setup)?)
        }
    })
}

/// Range from which the time of a message is drawn.
fn around(latency: Duration) -> (Duration, Duration) {
    (latency * 9 / 10, latency * 11 / 10)
}
