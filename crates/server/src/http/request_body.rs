//! Request bodies, with limits on their size, their transfer time and the memory that they use together.

use super::activity::Activity;
use crate::{settings::limits::Limits, spawn::spawn};
use base::Limit;
use bytes::{Bytes, BytesMut};
use host::Host;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::time::Instant;

/// Counts the bytes of request bodies that are in memory and not processed yet.
#[derive(Default)]
pub(crate) struct BodyBudget(AtomicUsize);

/// Reason to reject a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BodyError {
    /// The body is longer than allowed for its path.
    TooLarge,
    /// The body arrived too slowly.
    TooSlow,
    /// The incomplete bodies of this connection, or of all connections, are too large together.
    OverBudget,
    /// The client ended the body early.
    Aborted,
}

/// Tracks one incoming body: the bytes that it has reserved in the budgets, and its deadline.
pub(crate) struct BodyUsage {
    limits: Arc<Limits>,
    total_budget: Arc<BodyBudget>,
    connection_budget: Arc<BodyBudget>,
    host: Arc<Host>,
    /// Bytes that this body has reserved in each of the two budgets.
    reserved_bytes: usize,
    deadline: Option<Instant>,
}

/// A body that is read in chunks, within the limits.
pub(crate) struct RequestBody {
    incoming: Incoming,
    activity: Arc<Activity>,
    usage: BodyUsage,
}

impl BodyBudget {
    fn reserve(&self, bytes: usize, bytes_max: usize) -> bool {
        let before = self.0.fetch_add(bytes, Ordering::Relaxed);
        let fits = before + bytes <= bytes_max;
        if !fits {
            self.release(bytes);
        }
        fits
    }

    fn release(&self, bytes: usize) {
        self.0.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl BodyUsage {
    /// The first budget is shared by all connections, the second one belongs to this connection.
    pub(crate) fn new(limits: Arc<Limits>, budgets: [Arc<BodyBudget>; 2], host: Arc<Host>) -> Self {
        let [total_budget, connection_budget] = budgets;
        let (reserved_bytes, deadline) = (0, None);
        Self { limits, total_budget, connection_budget, host, reserved_bytes, deadline }
    }

    /// Starts the timeout, unless it is already running.
    pub(crate) fn start(&mut self) {
        let deadline = Instant::now() + self.limits.body_timeout;
        self.deadline.get_or_insert(deadline);
    }

    /// Releases the budgets and stops the timeout, because the data received so far was processed.
    fn release(&mut self) {
        self.connection_budget.release(self.reserved_bytes);
        self.total_budget.release(self.reserved_bytes);
        self.reserved_bytes = 0;
        self.deadline = None;
    }

    /// Waits for the next chunk until the timeout.
    pub(crate) async fn before_deadline<T>(
        &self,
        chunk: impl Future<Output = T>,
    ) -> Result<T, BodyError> {
        match self.deadline {
            None => Ok(chunk.await),
            Some(deadline) => tokio::time::timeout_at(deadline, chunk)
                .await
                .map_err(|_| self.reject(crate::limits::BODY_TIMEOUT, BodyError::TooSlow)),
        }
    }

    /// Counts a rejection at `limit` in the metrics, and returns `error`.
    pub(crate) fn reject(&self, limit: Limit, error: BodyError) -> BodyError {
        self.host.counters.reject(limit);
        error
    }

    /// Counts a received chunk against both budgets, and extends the timeout.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<(), BodyError> {
        if !self.connection_budget.reserve(bytes, self.limits.connection_body_bytes_max) {
            return Err(self.reject(crate::limits::CONNECTION_BODIES, BodyError::OverBudget));
        }
        if !self.total_budget.reserve(bytes, self.limits.body_bytes_max) {
            self.connection_budget.release(bytes);
            return Err(self.reject(crate::limits::BODIES, BodyError::OverBudget));
        }
        self.reserved_bytes += bytes;
        let extension =
            Duration::from_secs_f64(bytes as f64 / f64::from(self.limits.body_rate_min));
        self.deadline = self.deadline.map(|deadline| deadline + extension);
        Ok(())
    }
}

impl Drop for BodyUsage {
    fn drop(&mut self) {
        self.release();
    }
}

impl RequestBody {
    pub(crate) fn new(incoming: Incoming, activity: Arc<Activity>, usage: BodyUsage) -> Self {
        Self { incoming, activity, usage }
    }

    /// Starts the timeout; see `BodyUsage::start`.
    pub(crate) fn start(&mut self) {
        self.usage.start();
    }

    /// Releases the budgets; see `BodyUsage::release`.
    pub(crate) fn release(&mut self) {
        self.usage.release();
    }

    /// Counts a rejection; see `BodyUsage::reject`.
    pub(crate) fn reject(&self, limit: Limit, error: BodyError) -> BodyError {
        self.usage.reject(limit, error)
    }

    /// Reads the next chunk; `None` at the end.
    pub(crate) async fn next_chunk(&mut self) -> Result<Option<Bytes>, BodyError> {
        loop {
            match self.usage.before_deadline(self.incoming.frame()).await? {
                None => return Ok(None),
                Some(Err(_)) => {
                    self.activity.record_aborted();
                    return Err(BodyError::Aborted);
                }
                Some(Ok(frame)) => {
                    if let Ok(data) = frame.into_data()
                        && !data.is_empty()
                    {
                        self.usage.reserve(data.len())?;
                        return Ok(Some(data));
                    }
                }
            }
        }
    }

    /// Reads the complete body. On failure, returns the reason and `self`, so that the caller can discard the unread data.
    pub(crate) async fn read_all(mut self, bytes_max: usize) -> Result<Bytes, (BodyError, Self)> {
        let announced_bytes = self.incoming.size_hint().lower();
        if announced_bytes > bytes_max as u64 {
            return Err((BodyError::TooLarge, self));
        }
        self.start();
        let mut body = BytesMut::new();
        loop {
            match self.next_chunk().await {
                Ok(None) => return Ok(body.freeze()),
                Ok(Some(chunk)) if body.len() + chunk.len() > bytes_max => {
                    return Err((BodyError::TooLarge, self));
                }
                Ok(Some(chunk)) => body.extend_from_slice(&chunk),
                Err(error) => return Err((error, self)),
            }
        }
    }

    /// Reads and discards further data for a while. If a connection is closed while data arrives, the client gets a
    /// reset and may lose the response.
    pub(crate) fn linger(mut self) {
        self.release();
        spawn(async move {
            let timeout = self.usage.limits.linger_timeout;
            let rest = async { while let Some(Ok(_)) = self.incoming.frame().await {} };
            // The result is irrelevant, because nothing waits for it.
            let _ = tokio::time::timeout(timeout, rest).await;
        });
    }
}
