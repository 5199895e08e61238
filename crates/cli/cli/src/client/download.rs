//! Downloads of any size, chunk by chunk.

use crate::problem::{Exit, Failure};
use bytes::Bytes;
use http_body_util::BodyExt;
use http_client::Incoming;
use std::time::Duration;
use tokio::time::timeout;

/// Maximum time without data.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct Download {
    body: Incoming,
    location: String,
}

impl Download {
    pub(super) fn new(body: Incoming, location: String) -> Self {
        Self { body, location }
    }

    /// Returns the next chunk, or `None` at the end of the response.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        loop {
            let frame = timeout(IDLE_TIMEOUT, self.body.frame()).await;
            let frame = frame.map_err(|_| self.interrupted("the server sent nothing for 60 s"))?;
            let Some(frame) = frame else { return Ok(None) };
            let frame = frame.map_err(|error| self.interrupted(&error.to_string()))?;
            if let Ok(bytes) = frame.into_data() {
                return Ok(Some(bytes));
            }
        }
    }

    fn interrupted(&self, why: &str) -> Failure {
        let (what, next) = ("the download was interrupted", "run the command again");
        Failure::new(Exit::Unavailable, "interrupted", what, why, next).at(&*self.location)
    }
}
