//! Passes the logins that `Host` waits for to the identity providers.

use crate::{
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use access::Provider;
use host::Host;
use identity::{Failure, Providers, Warnings};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{sync::watch, task::JoinSet};
use tracing::Instrument;

/// Pause between two probes of a provider.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

/// Answers the requests of the host, each in a task of its own. The host limits their number.
pub(crate) async fn run(
    providers: Arc<Providers>,
    host: Arc<Host>,
    clock: Clock,
    mut phase: watch::Receiver<Phase>,
) {
    let (requested, waker) = waker::notify_one();
    host.identity_requests.signal.listen(waker);
    let mut probes = JoinSet::new();
    for provider in providers.configured() {
        let probe = monitor(Arc::clone(&providers), provider, Arc::clone(&host));
        spawn_in(&mut probes, probe.in_current_span());
    }
    let mut tasks = JoinSet::new();
    let mut calls = BTreeMap::new();
    let mut warnings = Warnings::default();
    loop {
        for (call, request) in host.identity_requests.take() {
            let provider = request.provider().label();
            let task = spawn_in(
                &mut tasks,
                Arc::clone(&providers).answer_in_time(request).in_current_span(),
            );
            calls.insert(task.id(), (call, provider));
        }
        let ended = tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            Some(ended) = tasks.join_next_with_id() => ended,
            () = requested.notified() => continue,
        };
        // A library may panic on a malformed response. The client must get an answer
        // nevertheless.
        let (task, answer) =
            ended.unwrap_or_else(|error| (error.id(), Err(Failure::Provider(error.to_string()))));
        let (call, provider) = calls.remove(&task).expect("each task has a call");
        let answer = answer.map_err(|failure| warnings.report(provider, failure));
        host.identity_answered(clock.now(), call, answer);
    }
}

/// Probes a provider for the metrics. Failed logins would be a poor signal: there may be no
/// login for hours, and anonymous clients can provoke errors.
async fn monitor(providers: Arc<Providers>, provider: Provider, host: Arc<Host>) {
    loop {
        let result = providers.probe(provider).await;
        host.views.record_probe(provider, result.is_ok());
        if let Err(Failure::Provider(error)) = result {
            tracing::warn!(provider = provider.label(), error, "identity provider unavailable");
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}
