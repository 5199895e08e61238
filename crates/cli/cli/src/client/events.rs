//! Reads server-sent events (WHATWG HTML §9.2).

use crate::problem::{Exit, Failure};
use bytes::Bytes;
use http_body_util::BodyExt;
use http_client::Incoming;
use sse_core::{SseDecoder, SseEvent};
use std::{num::NonZeroUsize, time::Duration};
use tokio::time::timeout;

/// Maximum time without data on a stream. The server sends data at least every 5 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// Maximum size of an event. The largest config fits, even with each byte escaped.
const EVENT_BYTES_MAX: NonZeroUsize = NonZeroUsize::new(64 << 20).expect("above zero");

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    pub(crate) name: String,
    pub(crate) data: String,
}

#[derive(Debug)]
pub(crate) struct EventStream {
    body: Incoming,
    unread: Bytes,
    decoder: SseDecoder,
}

impl EventStream {
    pub(crate) fn new(body: Incoming) -> Self {
        Self { body, unread: Bytes::new(), decoder: SseDecoder::with_limit(EVENT_BYTES_MAX) }
    }

    /// Id of the last complete event. A new stream can use it to resume after that event. Empty if
    /// the events have no ids.
    pub(crate) fn last_id(&self) -> &str {
        self.decoder.last_event_id().map_or("", |id| id)
    }

    /// Returns the next event, or `None` at the end of the stream.
    pub(crate) async fn next(&mut self) -> Result<Option<Event>, Failure> {
        loop {
            while let Some(event) = self.decoder.next(&mut self.unread) {
                let event = event.map_err(|_| interrupted("an event is larger than 64 MiB"))?;
                if let SseEvent::Message(message) = event {
                    return Ok(Some(Event { name: message.event.into(), data: message.data }));
                }
            }
            let frame = timeout(IDLE_TIMEOUT, self.body.frame()).await;
            let frame = frame.map_err(|_| interrupted("the server sent nothing for 45 s"))?;
            let Some(frame) = frame else { return Ok(None) };
            let frame = frame.map_err(|error| interrupted(&error.to_string()))?;
            self.unread = frame.into_data().unwrap_or_default();
        }
    }
}

fn interrupted(why: &str) -> Failure {
    Failure::new(
        Exit::Unavailable,
        "stream-broken",
        "the event stream was interrupted",
        why,
        "run the command again",
    )
}
