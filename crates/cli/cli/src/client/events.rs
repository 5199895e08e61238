//! Reads server-sent events (WHATWG HTML §9.2). Supports only the features that Trine's server
//! uses.

use crate::problem::{Exit, Failure};
use http_body_util::BodyExt;
use http_client::Incoming;
use std::{collections::VecDeque, time::Duration};
use tokio::time::timeout;

/// Maximum time without data on a stream. The server sends data at least every 5 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// Maximum size of an event. The largest config fits, even with each byte escaped.
const EVENT_BYTES_MAX: usize = 64 << 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Event {
    pub(crate) name: String,
    pub(crate) data: String,
}

#[derive(Debug)]
pub(crate) struct EventStream {
    body: Incoming,
    parser: EventParser,
}

impl EventStream {
    pub(crate) fn new(body: Incoming) -> Self {
        Self { body, parser: EventParser::default() }
    }

    /// Id of the last complete event. A new stream can use it to resume after that event. Empty if
    /// the events have no ids.
    pub(crate) fn last_id(&self) -> &str {
        &self.parser.last_id
    }

    /// Returns the next event, or `None` at the end of the stream.
    pub(crate) async fn next(&mut self) -> Result<Option<Event>, Failure> {
        loop {
            if let Some(event) = self.parser.events.pop_front() {
                return Ok(Some(event));
            }
            let frame = timeout(IDLE_TIMEOUT, self.body.frame()).await;
            let frame = frame.map_err(|_| interrupted("the server sent nothing for 45 s"))?;
            let Some(frame) = frame else { return Ok(None) };
            let frame = frame.map_err(|error| interrupted(&error.to_string()))?;
            if let Ok(bytes) = frame.into_data() {
                self.parser.parse(&bytes)?;
            }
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

/// Splits bytes into lines, and combines lines to events.
#[derive(Debug, Default)]
struct EventParser {
    line: Vec<u8>,
    event: Event,
    events: VecDeque<Event>,
    /// Last id that was parsed. Its event may still be incomplete.
    id: String,
    last_id: String,
}

impl EventParser {
    fn parse(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        for &byte in bytes {
            if byte != b'\n' {
                self.line.push(byte);
                continue;
            }
            let line = std::mem::take(&mut self.line);
            self.end_line(&String::from_utf8_lossy(&line));
        }
        if self.line.len() + self.event.data.len() > EVENT_BYTES_MAX {
            return Err(interrupted("an event is larger than 64 MiB"));
        }
        Ok(())
    }

    fn end_line(&mut self, line: &str) {
        let line = line.strip_suffix('\r').unwrap_or(line);
        if line.is_empty() {
            self.last_id.clone_from(&self.id);
            let event = std::mem::take(&mut self.event);
            if !event.data.is_empty() {
                self.events.push_back(event);
            }
            return;
        }
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => value.clone_into(&mut self.event.name),
            "data" => {
                if !self.event.data.is_empty() {
                    self.event.data.push('\n');
                }
                self.event.data.push_str(value);
            }
            "id" => value.clone_into(&mut self.id),
            // Comments (an empty field name) and unknown fields are ignored.
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_parsed_from_chunks_of_any_size() {
        let text = ": beat\n\nevent: service\nid: 5\ndata: {\"a\":1}\n\nid: 6\n\ndata: x\r\ndata: y\r\n\r\n";
        let event = |name: &str, data: &str| Event { name: name.into(), data: data.into() };
        for size in 1..text.len() {
            let mut parser = EventParser::default();
            for chunk in text.as_bytes().chunks(size) {
                parser.parse(chunk).expect("short enough");
            }
            assert_eq!(parser.events, [event("service", "{\"a\":1}"), event("", "x\ny")], "{size}");
            assert_eq!(parser.last_id, "6");
        }
    }

    #[test]
    fn id_of_incomplete_event_does_not_count() {
        let mut parser = EventParser::default();
        parser.parse(b"id: 5\ndata: x\n\nid: 6\ndata: y\n").expect("short enough");
        assert_eq!(parser.last_id, "5");
    }
}
