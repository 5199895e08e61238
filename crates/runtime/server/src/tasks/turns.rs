//! Makes slow work of many connections take turns.
//!
//! Tokio runs ready tasks in order. Hundreds of connections with a millisecond of work each would
//! all run before the timer and the links to peers, and so delay the heartbeats.

use super::{spawn::spawn_in, threads::run_slow};
use std::{panic::resume_unwind, sync::Arc};
use tokio::{
    sync::Mutex,
    task::{JoinSet, yield_now},
};

/// A queue in order of arrival. Its length is bounded by the limits on connections and streams.
#[derive(Clone, Default)]
pub(crate) struct Turns(Arc<Mutex<()>>);

impl Turns {
    /// Returns after all earlier callers, and after the other tasks of a thread have run.
    pub(crate) async fn wait(&self) {
        self.take(yield_now()).await;
    }

    /// Runs `work` after that of all earlier callers, while another thread serves the connections.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        self.take(async { run_slow(work) }).await
    }

    /// The turn is a task of its own. A connection could block the queue, because it does not poll
    /// its requests while its client reads nothing. Dropping the future gives up the place.
    async fn take<T: Send + 'static>(&self, turn: impl Future<Output = T> + Send + 'static) -> T {
        let queue = Arc::clone(&self.0);
        let mut task = JoinSet::new();
        spawn_in(&mut task, async move {
            let _held = queue.lock().await;
            turn.await
        });
        match task.join_next().await.expect("there is one task") {
            Ok(value) => value,
            Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
            // The runtime shuts down, and drops the caller next.
            Err(_) => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        pin::pin,
        sync::atomic::{AtomicUsize, Ordering},
        task::{Context, Waker},
    };

    #[tokio::test]
    async fn other_tasks_run_between_turns() {
        let (turns, passed) = (Turns::default(), Arc::new(AtomicUsize::new(0)));
        for _ in 0..100 {
            let (turns, passed) = (turns.clone(), Arc::clone(&passed));
            tokio::spawn(async move {
                turns.wait().await;
                passed.fetch_add(1, Ordering::Relaxed);
            });
        }
        let mut seen = 0;
        while seen < 100 {
            yield_now().await;
            let before = std::mem::replace(&mut seen, passed.load(Ordering::Relaxed));
            assert!(seen - before <= 1, "{} turns in a row", seen - before);
        }
    }

    #[tokio::test]
    async fn caller_that_is_not_polled_blocks_nobody() {
        let turns = Turns::default();
        let mut stalled = pin!(turns.wait());
        assert!(stalled.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        assert_eq!(turns.run(|| 7).await, 7);
    }

    #[tokio::test]
    async fn work_of_a_caller_that_left_does_not_run() {
        let (turns, runs) = (Turns::default(), Arc::new(AtomicUsize::new(0)));
        let count = || {
            let runs = Arc::clone(&runs);
            move || runs.fetch_add(1, Ordering::Relaxed)
        };
        let mut left = Box::pin(turns.run(count()));
        assert!(left.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        drop(left);
        assert_eq!(turns.run(count()).await, 0);
    }
}
