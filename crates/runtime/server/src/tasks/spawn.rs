//! Starts tasks with a boxed future.
//!
//! Tokio compiles its task machinery anew for each type of future. All boxed futures with the same
//! output have one type, which shortens the build. The cost is one more allocation per task.

use std::pin::Pin;
use tokio::task::{AbortHandle, JoinHandle, JoinSet};

type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Like `tokio::spawn`.
pub(crate) fn spawn<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(Box::pin(future) as BoxedFuture<T>)
}

/// Like `JoinSet::spawn`.
pub(crate) fn spawn_in<T: Send + 'static>(
    tasks: &mut JoinSet<T>,
    future: impl Future<Output = T> + Send + 'static,
) -> AbortHandle {
    tasks.spawn(Box::pin(future) as BoxedFuture<T>)
}
