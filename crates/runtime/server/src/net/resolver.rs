//! Lookups of the names of nodes.
//!
//! If the first name server is dead, each lookup takes 5 s, which is all the time that a handshake
//! has. So a lookup runs in a task of its own, and its result is kept even if the caller has given
//! up. The next caller uses that result unless a new one arrives quickly. An outdated address does
//! no harm, because nodes authenticate each other.

use crate::tasks::spawn::spawn;
use membership::Address;
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    net::lookup_host,
    sync::watch,
    time::{Instant, timeout},
};
use tracing::Instrument;

/// Time for which a caller waits for a new result, if there is an earlier one.
const FRESH_RESULT_WAIT: Duration = Duration::from_millis(250);
/// A lookup that takes this long is logged.
const SLOW_LOOKUP: Duration = Duration::from_secs(1);
/// Maximum number of remembered names. A further one takes the place of another.
const NAMES_MAX: usize = 2 * membership::LINKS_MAX;

/// The addresses of a name, or the error of the system's resolver.
type Outcome = Result<Vec<SocketAddr>, String>;

/// Resolves names with the resolver of the operating system. Clones share their results.
#[derive(Clone, Default)]
pub(crate) struct Resolver(Arc<Mutex<BTreeMap<Address, Name>>>);

#[derive(Default)]
struct Name {
    /// Result of the last lookup that has succeeded.
    last: Option<Vec<SocketAddr>>,
    /// The running lookup. Callers share it, because it occupies a thread.
    running: Option<watch::Receiver<Option<Outcome>>>,
    was_slow: bool,
}

impl Resolver {
    /// The socket addresses of `address`. The caller limits the time.
    ///
    /// # Errors
    /// If the name has no address, or no name server answers.
    pub(crate) async fn lookup(&self, address: &Address) -> io::Result<Vec<SocketAddr>> {
        if let Ok(literal) = address.as_str().parse() {
            return Ok(vec![literal]);
        }
        let name = address.to_string();
        self.share(address, async { Ok(lookup_host(name).await?.collect()) }).await
    }

    /// Result of the last lookup of `address` that has succeeded.
    pub(crate) fn last(&self, address: &Address) -> Option<Vec<SocketAddr>> {
        self.names().get(address)?.last.clone()
    }

    async fn share(
        &self,
        address: &Address,
        lookup: impl Future<Output = io::Result<Vec<SocketAddr>>> + Send + 'static,
    ) -> io::Result<Vec<SocketAddr>> {
        let mut running = self.begin(address, lookup);
        let fresh = async {
            let outcome = running.wait_for(Option::is_some).await.map_err(io::Error::other)?;
            outcome.clone().expect("just awaited").map_err(io::Error::other)
        };
        match self.last(address) {
            Some(last) => timeout(FRESH_RESULT_WAIT, fresh).await.unwrap_or(Ok(last)),
            None => fresh.await,
        }
    }

    /// Starts `lookup`, unless one is running for this address.
    fn begin(
        &self,
        address: &Address,
        lookup: impl Future<Output = io::Result<Vec<SocketAddr>>> + Send + 'static,
    ) -> watch::Receiver<Option<Outcome>> {
        let mut names = self.names();
        if names.len() >= NAMES_MAX && !names.contains_key(address) {
            names.pop_first();
        }
        let start = || {
            let (sender, running) = watch::channel(None);
            let (resolver, address, began) = (self.clone(), address.clone(), Instant::now());
            let task = async move {
                let outcome = lookup.await.map_err(|error| error.to_string());
                resolver.finish(&address, &outcome, began.elapsed());
                sender.send_replace(Some(outcome));
            };
            spawn(task.in_current_span());
            running
        };
        names.entry(address.clone()).or_default().running.get_or_insert_with(start).clone()
    }

    fn finish(&self, address: &Address, outcome: &Outcome, took: Duration) {
        let mut names = self.names();
        let Some(name) = names.get_mut(address) else { return };
        name.running = None;
        if let Ok(found) = outcome {
            name.last = Some(found.clone());
        }
        let is_slow = took >= SLOW_LOOKUP;
        if !std::mem::replace(&mut name.was_slow, is_slow) && is_slow {
            let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
            tracing::warn!(%address, took_ms, "slow lookup of a node's name: check the name servers in /etc/resolv.conf");
        }
    }

    fn names(&self) -> MutexGuard<'_, BTreeMap<Address, Name>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    fn found(last_byte: u8) -> Vec<SocketAddr> {
        vec![([10, 0, 0, last_byte], 7848).into()]
    }

    #[tokio::test(start_paused = true)]
    async fn slow_lookup_serves_the_next_caller() {
        let (resolver, name) = (Resolver::default(), Address::new("n1:7848").expect("valid"));
        // Returns the result for a caller with a deadline, and the way to answer its lookup later.
        let ask = async || {
            let (answer, answered) = oneshot::channel();
            let lookup = resolver.share(&name, async { answered.await.map_err(io::Error::other) });
            let result = timeout(Duration::from_secs(5), lookup).await;
            (result.ok().map(|it| it.expect("an answer")), answer)
        };
        for (before, next) in [(None, found(1)), (Some(found(1)), found(2))] {
            let (result, answer) = ask().await;
            assert_eq!(result, before, "only an earlier result is there in time");
            answer.send(next.clone()).expect("the lookup outlives its caller");
            assert_eq!(ask().await.0, Some(next));
        }
        let failed = resolver.share(&name, async { Err(io::ErrorKind::NotFound.into()) }).await;
        assert!(failed.is_err());
        assert_eq!(resolver.last(&name), Some(found(2)));
    }
}
