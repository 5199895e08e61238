//! Runs several requests at the same time.

use std::{future::poll_fn, pin::Pin, task::Poll};

/// Maximum number of concurrent requests. More would slow down the applications that use the
/// source.
const REQUESTS_MAX: usize = 8;

/// Runs `work` for all items, at most eight at the same time, and returns the results in any order.
/// Calls `progress` with the number of finished items after each one. Stops at the first error.
///
/// # Errors
/// The first error of `work`.
pub async fn in_parallel<T, R, E, F: Future<Output = Result<R, E>>>(
    items: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> F,
    mut progress: impl FnMut(usize),
) -> Result<Vec<R>, E> {
    let mut items = items.into_iter();
    let (mut running, mut results) = (Vec::new(), Vec::new());
    loop {
        while running.len() < REQUESTS_MAX
            && let Some(item) = items.next()
        {
            running.push(Box::pin(work(item)));
        }
        if running.is_empty() {
            return Ok(results);
        }
        results.push(take_finished(&mut running).await?);
        progress(results.len());
    }
}

/// Waits until one of the futures has finished, removes it, and returns its output.
async fn take_finished<F: Future>(running: &mut Vec<Pin<Box<F>>>) -> F::Output {
    poll_fn(|context| {
        for number in 0..running.len() {
            if let Poll::Ready(output) = running[number].as_mut().poll(context) {
                running.remove(number);
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}
