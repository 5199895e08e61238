//! Reports the request count and the memory of the process to `Host`, which records the load per
//! minute.

use super::clock::Clock;
use crate::{
    metrics::{process, requests::RequestCounters},
    tasks::phase::Phase,
};
use host::Host;
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;

const INTERVAL: Duration = Duration::from_secs(5);

/// Reports until the node stops.
pub(crate) async fn run(
    host: Arc<Host>,
    clock: Clock,
    counters: Arc<RequestCounters>,
    mut phase: watch::Receiver<Phase>,
) {
    loop {
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = tokio::time::sleep(INTERVAL) => {}
        }
        host.record_load(clock.now(), counters.total());
        if let Some(bytes) = process::resident_bytes() {
            host.views.set_memory(bytes);
        }
    }
}
